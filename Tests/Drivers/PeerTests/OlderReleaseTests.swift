import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

/// A release runs beside the last one only.
@Suite struct OlderReleaseTests {
    /// Responds as version 0.4.0 does: it announces compression only, and cannot read the shared form.
    private final class OlderNode: HTTPRequestHandler, PeerFrameHandler {
        private(set) var events = 0

        private func verdicts(on bytes: [UInt8]) -> [UInt8] {
            var answer: VerdictFrame
            do throws(FrameError) {
                answer = VerdictFrame(verdicts: try ForwardFrame(decoding: bytes).items.map { _ in .accepted })
            } catch {
                answer = VerdictFrame(refusing: error)
            }
            (answer.takesCompressed, answer.takesShared) = (true, false)
            events += answer.verdicts.count
            return answer.encoded()
        }

        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            guard request.target == PeerPath.events else { return reply.send(HTTPResponse(status: 204)) }
            reply.send(HTTPResponse(status: 200, body: verdicts(on: request.body)))
        }

        func answer(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            completion(verdicts(on: frame))
        }

        func explain(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            completion(verdicts(on: frame))
        }
    }

    private let a = PeerScene.a
    private let b = PeerScene.b
    private let scene = PeerScene()

    private func open() {
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(a, on: 0, to: b)
        scene.run(.seconds(5))
    }

    @Test func eventsWaitUntilAnOlderCellIsUpgraded() {
        open()
        let (older, upgraded) = (OlderNode(), scene.machines[1].requestHandler)
        scene.machines[1].requestHandler = older
        var logged: [String] = []
        scene.cell(0).forwarder.releases.onOutdated = { logged.append($1) }
        for number in 1...3 {
            scene.put("\(number)", by: a, on: 0)
            scene.run(.seconds(60))
        }
        #expect(older.events == 0)
        #expect(logged.count == 1 && logged.allSatisfy { $0.contains("cell c1") && $0.contains("Upgrade it to 0.6.0") })
        #expect(scene.cell(0).forwarder.cells.first?.trouble?.contains("Upgrade it to 0.6.0") == true)
        scene.machines[1].requestHandler = upgraded
        scene.run(.seconds(900))
        #expect(scene.numbers(b, on: 1).sorted() == ["1", "2", "3"])
    }

    @Test func anOlderEdgeHandsOverItsBacklogAndGetsNothing() throws {
        scene.addCell([a])
        scene.collect(a, on: 0)
        scene.allow(b, on: a, of: 0)
        scene.run(.seconds(1))
        let (forwarder, older) = (scene.cell(0).forwarder, OlderNode())
        let channel = OlderUplink(PeerScene.names(1, [b]))
        forwarder.uplinks.accepted(channel, path: PeerPath.uplink)
        channel.hear(ChannelMessage(.greeting, body: UplinkGreeting(accounts: [b]).encoded))
        let origin = EventOrigin(account: b, time: scene.machines[0].now, region: "us-east-1")
        let id = "00000000-0000-4000-8000-000000000000"
        let event = EventEnvelope(id: id, detailType: "T", source: "test", origin: origin, resources: [])
        let entry = ForwardEntry(
            id: DeliveryID(event: 1, target: 1),
            sourceAccount: b,
            principal: "arn:aws:iam::\(b):root",
            session: "",
            bus: scene.bus(a).arn,
            envelope: try event.bytes(detail: Array(#"{"n":"1"}"#.utf8))
        )
        channel.hear(ChannelMessage(.question, number: 1, body: ForwardFrame.encode([entry], origin: 1)))
        scene.run(.seconds(1))
        #expect(scene.numbers(a, on: 0) == ["1"])

        var failure: ForwardFailure?
        forwarder.forward(entry, to: b) { if case .failure(let error) = $0 { failure = error } }
        scene.run(.milliseconds(100))
        let question = try #require(channel.sent.last { $0.kind == .question })
        older.answer(question.body, from: channel.identity) {
            channel.hear(ChannelMessage(.answer, number: question.number, body: $0))
        }
        scene.run(.milliseconds(100))
        #expect(older.events == 0 && failure?.message.contains("Upgrade it to 0.6.0") == true)
    }

    @Test func aCallToACellThatStatesAnOlderVersionFailsAtOnce() {
        open()
        let forwarder = scene.cell(0).forwarder
        func failure(stating version: String) -> CallFailure? {
            forwarder.releases.statedVersion = { _ in version }
            var failure: CallFailure?
            forwarder.call(CallFrame(method: "none", account: b, source: a, body: []), timeout: .seconds(10)) {
                if case .failure(let error) = $0 { failure = error }
            }
            scene.run(.seconds(1))
            return failure
        }
        let refusal = failure(stating: "busbar/0.5.0")
        #expect(refusal?.code == .unavailable && refusal?.message.contains("Upgrade it to 0.6.0") == true)
        #expect(failure(stating: "busbar/0.6.0")?.code == .unsupported, "the other cell has read it")
    }

    @Test func versionsCompareByNumber() {
        #expect(["busbar/0.1.0", "busbar/0.5.12", "0.4.0"].allSatisfy(PeerReleases.isOutdated))
        #expect(
            !["busbar/0.6.0", "busbar/0.10.0", "busbar/1.0.0", "", "bench"].contains(where: PeerReleases.isOutdated)
        )
    }
}

/// The uplink of an edge that sends neither terms nor the id of its process.
private final class OlderUplink: PeerChannel {
    let identity: CertificateIdentity
    var onMessage: (([UInt8]) -> Void)?
    var onClose: ((PeerLinkError?) -> Void)?
    var onDrained: (() -> Void)?
    let unsentBytes = 0
    let receivedBytes = 0
    let isRetired = false
    private(set) var sent: [ChannelMessage] = []

    init(_ identity: CertificateIdentity) { self.identity = identity }

    func send(_ message: [UInt8]) {
        if let message = try? ChannelMessage.decode(message) { sent.append(message) }
    }

    func close() {}

    func hear(_ message: ChannelMessage) { onMessage?(message.encoded) }
}
