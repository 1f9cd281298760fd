import MQTT
import SansIO
import Testing

@Suite struct MQTTSessionTests {
    private let message = MQTTMessage(topic: "a", payload: [1])

    private func connected(filters: [String] = [], limits: [MQTTProperties.Number: UInt32] = [:]) -> MQTTSession {
        var session = MQTTSession(MQTTOptions(version: .v5, clientID: "c", filters: filters), now: .zero)
        _ = session.get(.connAck(hasSession: false, code: 0, MQTTProperties(limits)))
        for index in filters.indices { _ = session.get(.subAck(id: UInt16(index + 1), code: 1, MQTTProperties())) }
        _ = session.takeOutput()
        return session
    }

    private func ack(_ id: UInt16, _ step: MQTTPacket.Step = .pubAck, code: UInt8 = 0) -> MQTTPacket {
        .step(step, id: id, code: code, MQTTProperties())
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func acknowledgementsKeepTheOrderOfArrival(seed: UInt64) {
        var (session, random) = (connected(filters: ["a"]), SeededGenerator(seed: seed))
        let levels = (0..<30).map { _ in UInt8.random(in: 0...1, using: &random) }
        for (index, qos) in levels.enumerated() {
            _ = session.get(.publish(id: UInt16(100 - index), MQTTMessage(topic: "a", payload: [], qos: qos)))
        }
        var (open, sent) = (Set(levels.indices), [UInt8]())
        for index in levels.indices.shuffled(using: &random) {
            session.acknowledge([UInt64(index), UInt64(index), 1_000])
            open.remove(index)
            sent += session.takeOutput()
            let due = (0..<(open.min() ?? levels.count)).filter { levels[$0] == 1 }
            #expect(sent == due.flatMap { ack(UInt16(100 - $0)).encoded(.v5) })
        }
        #expect(session.bufferedBytes == 0)
    }

    @Test func aMessageThatIsSentAgainWhileHeldIsAcknowledgedOnce() {
        var (session, again) = (connected(filters: ["a"]), message)
        again.isDuplicate = true
        #expect(session.get(.publish(id: 5, message), .publish(id: 5, again)) == [.received(message, number: 0)])
        session.acknowledge([0, 1])
        #expect(session.takeOutput() == ack(5).encoded(.v5))
        #expect(session.get(.publish(id: 5, again)) == [.received(again, number: 1)])
    }

    @Test func qos2OfAnInheritedSessionDoesNotBlockIt() {
        var session = connected(filters: ["a"])
        _ = session.get(.publish(id: 5, MQTTMessage(topic: "a", payload: [], qos: 2)))
        #expect(session.takeOutput().isEmpty)
        session.acknowledge([0])
        _ = session.get(ack(5, .pubRel))
        #expect(session.takeOutput() == ack(5, .pubRec).encoded(.v5) + ack(5, .pubComp).encoded(.v5))
    }

    @Test func packetIDsWrapAroundThoseInFlight() throws {
        var session = connected()
        let stuck = try session.publish(message, now: .zero).get()
        var ids: Set<UInt16> = []
        for _ in 0..<65_540 {
            let id = try session.publish(message, now: .zero).get()
            ids.insert(id)
            _ = (session.get(ack(id)), session.takeOutput())
        }
        #expect(ids.count == 65_534 && ids.isDisjoint(with: [0, stuck]))
    }

    @Test func theBrokersLimitsFailOnlyTheMessageThatExceedsThem() throws {
        var session = connected(limits: [.maximumPacketSize: 9, .retainAvailable: 0, .receiveMaximum: 1])
        let long = String(repeating: "a", count: 70_000)
        for refused in [
            MQTTMessage(topic: "a", payload: [1, 2]), MQTTMessage(topic: "a", payload: [], isRetained: true),
            MQTTMessage(topic: "+", payload: []), MQTTMessage(topic: long, payload: []),
            MQTTMessage(topic: "a", payload: [], properties: [.init("k", long)]),
        ] {
            #expect(session.publish(refused, now: .zero).problem == .publishRejected)
        }
        #expect(session.takeOutput().isEmpty)
        let id = try session.publish(message, now: .zero).get()
        #expect(!session.canPublish)
        #expect(session.get(ack(id, code: 0x10), ack(id)) == [.published(id: id, nil)])
        #expect(session.canPublish)
        session = connected(limits: [.maximumQoS: 0])
        #expect(session.publish(message, now: .zero).problem == .qosLowered)
    }

    @Test func theBrokersKeepAliveApplies() {
        var session = connected(limits: [.serverKeepAlive: 4])
        #expect(session.deadline == .zero + .seconds(2))
        #expect(session.advance(to: session.deadline).isEmpty)
        #expect(session.takeOutput() == [0xC0, 0])
        #expect(session.advance(to: .zero + .seconds(6)).failure?.kind == .timedOut)
    }

    @Test func aSlowMessageBeforeSubAckIsNoTimeout() {
        var session = MQTTSession(MQTTOptions(version: .v5, clientID: "c", filters: ["a"]), now: .zero)
        _ = session.get(.connAck(hasSession: true, code: 0, MQTTProperties()))
        let bytes = MQTTPacket.publish(id: 1, MQTTMessage(topic: "a", payload: Array(repeating: 0, count: 2 << 20)))
            .encoded(.v5)
        var now = Timestamp.zero
        for start in stride(from: 0, to: bytes.count, by: 50_000) {
            now = now + .seconds(20)
            #expect(session.advance(to: now).isEmpty)
            _ = session.receive(Array(bytes.dropFirst(start).prefix(50_000)), now: now)
        }
        _ = session.receive(MQTTPacket.pingResp.encoded(.v5), now: now + .seconds(20))
        #expect(session.advance(to: now + .seconds(30)).failure?.kind == .timedOut)
    }

    @Test(arguments: [(10, 30), (1 << 20, 286)]) func aLargePublishGetsTimeForASlowLink(bytes: Int, seconds: Int) {
        var session = MQTTSession(MQTTOptions(version: .v5, clientID: "c"), now: .zero)
        _ = session.get(.connAck(hasSession: false, code: 0, MQTTProperties()))
        _ = session.publish(MQTTMessage(topic: "a", payload: Array(repeating: 0, count: bytes)), now: .zero)
        #expect(session.advance(to: .zero + .seconds(seconds - 1)).isEmpty)
        #expect(session.advance(to: .zero + .seconds(seconds)).failure?.kind == .timedOut)
    }

    @Test func refusalsAreExplainedInPrintableWords() {
        let fresh = MQTTSession(MQTTOptions(version: .v5, clientID: "c"), now: .zero)
        var session = fresh
        #expect(
            session.receive([0x20, 2, 0, 1], now: .zero).failure?.message.hasSuffix("other protocol version") == true
        )
        session = fresh
        let reason = MQTTProperties(reason: "\u{1B}[2J" + String(repeating: "x", count: 5_000))
        let text = "the broker refused the connection: not authorized (?[2J\(String(repeating: "x", count: 196)))"
        #expect(
            session.get(.connAck(hasSession: false, code: 0x87, reason)).failure == BrokerProblem(.unauthorized, text)
        )
    }

    @Test func packetsOutOfPlaceEndTheSession() {
        let fresh = MQTTSession(MQTTOptions(version: .v5, clientID: "c", filters: ["a"]), now: .zero)
        let cases: [(MQTTSession, MQTTPacket)] = [
            (fresh, .publish(id: 1, message)), (connected(), .publish(id: 1, message)), (connected(), .pingReq),
            (fresh, .connAck(hasSession: false, code: 0, MQTTProperties([.receiveMaximum: 0]))),
            (connected(), .connAck(hasSession: false, code: 0, MQTTProperties())),
        ]
        for (var session, packet) in cases {
            #expect(session.get(packet).failure?.kind == .malformed)
            #expect(session.get(.pingResp).isEmpty)
            #expect(!session.wantsBytes)
        }
    }
}

extension MQTTSession {
    fileprivate mutating func get(_ packets: MQTTPacket...) -> [Event] {
        receive(packets.flatMap { $0.encoded(.v5) }, now: .zero)
    }
}

extension [MQTTSession.Event] {
    fileprivate var failure: BrokerProblem? { if case .failed(let problem) = last { problem } else { nil } }
}

extension Result<UInt16, BrokerProblem> {
    fileprivate var problem: BrokerProblem.Kind? { if case .failure(let problem) = self { problem.kind } else { nil } }
}
