import MQTT
import SansIO
import Testing

@Suite struct MQTTParserTests {
    private func parse(_ bytes: [UInt8], _ version: MQTTVersion = .v5, limit: Int = 100) throws -> [MQTTPacket] {
        var (parser, packets) = (MQTTParser(version: version, maximumPayloadBytes: limit), [MQTTPacket]())
        parser.append(bytes)
        while let packet = try parser.next() { packets.append(packet) }
        return packets
    }

    private func message(in bytes: [UInt8], limit: Int = 100) throws -> MQTTMessage? {
        if case .publish(7, let message) = try parse(bytes, limit: limit).first { message } else { nil }
    }

    @Test func packetsHaveTheBytesOfTheSpecification() {
        var options = MQTTOptions(version: .v311, clientID: "c", username: "u", password: "p", filters: ["a"])
        var session = MQTTSession(options, now: .zero)
        #expect(
            session.takeOutput() == [0x10, 19, 0, 4, 77, 81, 84, 84, 4, 0xC0, 0, 30, 0, 1, 99, 0, 1, 117, 0, 1, 112]
        )
        (options.version, options.username, options.password) = (.v5, nil, nil)
        session = MQTTSession(options, now: .zero)
        let properties: [UInt8] = [8, 0x11, 255, 255, 255, 255, 0x21, 4, 0]
        #expect(session.takeOutput() == [0x10, 22, 0, 4, 77, 81, 84, 84, 5, 0, 0, 30] + properties + [0, 1, 99])
        _ = session.receive([0x20, 3, 0, 0, 0], now: .zero)
        #expect(session.takeOutput() == [0x82, 7, 0, 1, 0, 0, 1, 97, 0x11])
        let publish = MQTTPacket.publish(
            id: 258,
            MQTTMessage(topic: "a", payload: [9], isRetained: true, properties: [.init("k", "v")])
        )
        #expect(publish.encoded(.v311) == [0x33, 6, 0, 1, 97, 1, 2, 9])
        #expect(publish.encoded(.v5) == [0x33, 14, 0, 1, 97, 1, 2, 7, 0x26, 0, 1, 107, 0, 1, 118, 9])
    }

    @Test(arguments: MQTTVersion.allCases) func packetsSurviveAnySplit(version: MQTTVersion) throws {
        var random = SeededGenerator(seed: 2)
        let properties =
            version == .v5
            ? MQTTProperties([.maximumQoS: 1, .maximumPacketSize: 70_000], reason: "é") : MQTTProperties()
        let code: UInt8 = version == .v5 ? 0x87 : 0
        var packets: [MQTTPacket] = [
            .connAck(hasSession: true, code: 0, properties), .step(.pubAck, id: 65_535, code: code, properties),
            .step(.pubRel, id: 1, code: 0, MQTTProperties()), .subscribe(id: 1, filter: "a/#", options: 1),
            .subAck(id: 2, code: 0x80, properties), .unsubscribe(id: 3, filter: "+"), .unsubAck(id: 4, code: code),
            .pingReq, .pingResp, .disconnect(code: code, properties),
        ]
        // Around the sizes at which the length takes a further byte.
        for size in [0] + Array(118...128) + Array(16_374...16_384) {
            packets.append(.publish(id: 9, MQTTMessage(topic: "t", payload: [UInt8](repeating: 7, count: size))))
        }
        for largest in [3, 200, 70_000] {
            packets.shuffle(using: &random)
            var rest = packets.flatMap { $0.encoded(version) }[...]
            var (parser, parsed) = (MQTTParser(version: version, maximumPayloadBytes: 20_000), [MQTTPacket]())
            while !rest.isEmpty {
                let part = Array(rest.prefix(.random(in: 1...largest, using: &random)))
                rest = rest.dropFirst(part.count)
                parser.append(part)
                while let packet = try parser.next() { parsed.append(packet) }
            }
            #expect(parsed == packets)
            #expect(parser.bufferedBytes == 0)
        }
    }

    @Test func theLargestPacketIsSkippedWithoutBeingBuffered() throws {
        var parser = MQTTParser(version: .v311, maximumPayloadBytes: 1 << 20)
        parser.append([0x32, 0xFF, 0xFF, 0xFF, 0x7F, 0, 1, 97, 0, 7])
        let (size, read) = (268_435_455 - 5, [UInt8](repeating: 1, count: 65_536))
        for _ in 0..<size / read.count {
            parser.append(read)
            try #require(try parser.next() == nil && parser.bufferedBytes <= MQTTParser.headBytes + 5)
        }
        parser.append(read.prefix(size % read.count) + [0xD0, 0])
        var expected = MQTTMessage(topic: "a", payload: Array(read.prefix(MQTTMessage.excerptBytes)))
        expected.flaw = .tooLarge(bytes: size)
        #expect(try parser.next() == .publish(id: 7, expected))
        #expect(try parser.next() == .pingResp)
    }

    @Test func theLimitAppliesToThePayloadAlone() throws {
        let sent = MQTTMessage(topic: String(repeating: "t", count: 65_535), payload: [UInt8](repeating: 1, count: 100))
        let bytes = MQTTPacket.publish(id: 7, sent).encoded(.v5)
        #expect(try message(in: bytes, limit: 100) == sent)
        #expect(try message(in: bytes, limit: 99)?.flaw == .tooLarge(bytes: 100))
    }

    @Test(
        arguments: [
            [0, 1, 0xFF, 0, 7, 0], [0, 0, 0, 7, 0], [0, 1, 35, 0, 7, 0], [0, 1, 0, 0, 7, 0], [0, 1, 97, 0, 7, 1, 0x7F],
            [0, 1, 97, 0, 7, 9], [0, 1, 97, 0, 7],
        ] as [[UInt8]]
    )
    func anUnreadableMessageCanStillBeAcknowledged(body: [UInt8]) throws {
        let flaw = try message(in: [0x32, UInt8(body.count)] + body)?.flaw
        guard case .unreadable = flaw else { throw TestFailure(found: flaw) }
    }

    @Test func unusedPropertiesAreSkippedAndUserPropertiesLimited() throws {
        let unused: [UInt8] = [0x01, 1, 0x02, 0, 0, 0, 9, 0x03, 0, 1, 97, 0x09, 0, 1, 0xFF, 0x0B, 0x81, 1]
        let bytes: [UInt8] = [0x32, 25, 0, 1, 97, 0, 7, 18] + unused + [5]
        #expect(try message(in: bytes) == MQTTMessage(topic: "a", payload: [5]))
        let many = MQTTMessage(topic: "a", payload: [5], properties: (0..<500).map { .init("\($0)", "") })
        let parsed = try message(in: MQTTPacket.publish(id: 7, many).encoded(.v5))
        #expect(parsed == MQTTMessage(topic: "a", payload: [5], properties: Array(many.properties.prefix(64))))
    }

    @Test(
        arguments: [
            [0x00, 0], [0xF0, 0], [0x21, 2, 0, 0], [0x20, 2, 2, 0], [0x20, 1, 0], [0xD0, 1, 0], [0x40, 2, 0, 0],
            [0x36, 5, 0, 1, 97, 0, 1], [0x32, 5, 0, 1, 97, 0, 0], [0x30, 2, 0, 9], [0x30, 0x80, 0x80, 0x80, 0x80],
            [0x90, 0xFF, 0xFF, 0x7F], [0x20, 4, 0, 0, 1, 0x7F],
        ] as [[UInt8]]
    )
    func malformedPacketsAreErrors(bytes: [UInt8]) {
        #expect(throws: MalformedPacket.self) { try parse(bytes) }
    }

    private struct TestFailure: Error {
        var found: MQTTMessage.Flaw?
    }
}
