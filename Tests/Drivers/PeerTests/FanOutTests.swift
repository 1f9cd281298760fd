import Cluster
import Compression
import EventModel
import Membership
import PeerProtocol
import SansIO
import Testing

@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// One event for many accounts of another cell crosses the link once, and each copy is decided by itself.
@Suite struct FanOutTests {
    /// Stands in front of a receiver.
    private final class Interceptor: HTTPRequestHandler {
        let receiver: PeerReceiver
        let identity: CertificateIdentity
        /// So many responses to shared frames are lost.
        var lostResponses = 0
        private(set) var sharedFrames = 0

        init(_ scene: PeerScene) {
            receiver = scene.cell(1).receiver
            identity = scene.machines[0].certificate.identity
            scene.machines[1].requestHandler = self
        }

        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            guard request.target == PeerPath.events else { return receiver.handle(request, reply) }
            let isShared = SharedFrame.isShared(request.body)
            if isShared { sharedFrames += 1 }
            receiver.handle(request.body, from: identity) { [self] verdicts in
                if isShared, lostResponses > 0 {
                    lostResponses -= 1
                    return reply.send(HTTPResponse(status: 502))
                }
                reply.send(HTTPResponse(status: 200, body: verdicts.encoded()))
            }
        }
    }

    private let owner = PeerScene.a
    private let subscribers = (1...8).compactMap { AccountID(number: 200_000_000_000 + $0) }

    /// The first event has arrived, so the sender knows what the other cell accepts.
    private func openScene(isEdge: Bool = false, _ adjust: (PeerScene) -> Void = { _ in }) -> PeerScene {
        let scene = PeerScene()
        adjust(scene)
        scene.addCell([owner])
        scene.addCell(Set(subscribers), uplinkTo: isEdge ? [0] : [])
        let letters = scene.createQueue("dlq", of: owner, on: 0)
        for account in subscribers {
            scene.collect(account, on: 1)
            scene.allow(owner, on: account, of: 1)
            let more: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(letters)])]
            scene.putRule("\(account)", on: scene.bus(owner), of: 0, to: scene.bus(account).arn, more)
        }
        scene.run(.seconds(5))
        put(0...0, in: scene)
        scene.run(.seconds(2))
        #expect(subscribers.allSatisfy { scene.numbers($0, on: 1) == ["0"] })
        return scene
    }

    private func put(_ numbers: ClosedRange<Int>, bytes: Int = 1_000, in scene: PeerScene) {
        for number in numbers {
            var random = SeededGenerator(seed: UInt64(number))
            let text = String(
                decoding: (0..<bytes).map { _ in UInt8.random(in: 97...122, using: &random) },
                as: UTF8.self
            )
            let entry = PutEventsEntry(
                source: "test",
                detailType: "T",
                detail: Array(#"{"n":"\#(number)","t":"\#(text)"}"#.utf8)
            )
            let putter = EventPutter(
                account: owner,
                arn: "arn:aws:iam::\(owner):root",
                region: "us-east-1",
                now: scene.machines[0].now
            )
            scene.cell(0).router.putEvents([entry], by: putter) { _ in }
        }
    }

    private func expectArrival(of numbers: ClosedRange<Int>, at accounts: [AccountID]? = nil, in scene: PeerScene) {
        for account in accounts ?? subscribers {
            #expect(scene.numbers(account, on: 1).compactMap { Int($0) }.sorted() == Array(numbers), "\(account)")
        }
        #expect(scene.cell(1).receiver.expandedFrames.bytes == 0)
    }

    @Test(arguments: [false, true]) func eachBodyCrossesTheLinkOnce(isEdge: Bool) {
        let scene = openScene(isEdge: isEdge)
        let before = scene.cell(0).forwarder.statistics
        put(1...16, in: scene)
        scene.run(.seconds(5))
        expectArrival(of: 1...16, in: scene)
        let after = scene.cell(0).forwarder.statistics
        // Each event has one body, and claims for each of its copies.
        #expect(after.bytes - before.bytes < 16 * (1_300 + 8 * 300))
        #expect(after.sharedBytes - before.sharedBytes > 16 * 7 * 1_100)
        #expect(after.failures.isEmpty)
    }

    @Test func theLargestEventArrivesEverywhere() {
        let scene = openScene()
        let bytes = Quotas().putEventsBytes - 100
        put(1...1, bytes: bytes, in: scene)
        scene.run(.seconds(60))
        expectArrival(of: 1...1, in: scene)
        #expect(scene.cell(0).forwarder.statistics.sharedBytes >= 4 * bytes)
    }

    @Test func aDenyStopsOnlyTheCopyOfItsAccount() {
        let scene = openScene()
        let deny =
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"events:PutEvents","Resource":"*"}]}"#
        // The first copy is the one that carries the body.
        let denied = [subscribers[0], subscribers[4]]
        for account in denied { scene.putPolicy(deny, on: account, of: 1) }
        put(1...3, in: scene)
        scene.run(.seconds(5))
        expectArrival(of: 1...3, at: subscribers.filter { !denied.contains($0) }, in: scene)
        #expect(denied.allSatisfy { scene.numbers($0, on: 1).isEmpty })
        #expect(scene.numbers(owner, on: 0, queue: "dlq").sorted() == ["1", "1", "2", "2", "3", "3"])
        #expect(scene.cell(0).forwarder.statistics.sharedBytes > 0)
    }

    @Test func aLostResponseRepeatsNoCopy() {
        let scene = openScene()
        let interceptor = Interceptor(scene)
        interceptor.lostResponses = 1
        put(1...5, in: scene)
        scene.run(.seconds(120))
        expectArrival(of: 1...5, in: scene)
        #expect(scene.cell(0).forwarder.statistics.verdicts["duplicate", default: 0] >= 8)
    }

    @Test func orderedRulesKeepTheirOrder() {
        let scene = openScene()
        for account in subscribers {
            let tag = EventModel.Tag(key: Rule.orderTag, value: "source")
            scene.cell(0).router.changeTags(of: .rule("\(account)", scene.bus(owner)), set: [tag], remove: []) { _ in }
        }
        scene.run(.seconds(1))
        put(1...100, in: scene)
        scene.run(.seconds(30))
        for account in subscribers { #expect(scene.numbers(account, on: 1) == (1...100).map(String.init)) }
        #expect(scene.cell(0).forwarder.statistics.sharedBytes > 0)
    }

    @Test func aBacklogArrivesAfterAnOutageAndACrashOfTheSender() {
        let scene = openScene()
        scene.machines[1].stop()
        put(1...200, in: scene)
        scene.run(.seconds(30))
        scene.crash(0)
        scene.restart(1)
        scene.restart(0)
        scene.run(.seconds(600))
        expectArrival(of: 1...200, in: scene)
    }

    @Test func aReceiverWithoutMemoryForTheExpandedFramesThrottlesAndLosesNothing() {
        let scene = openScene { $0.peers.appendingBytesPerCell = 200 << 10 }
        put(1...64, in: scene)
        scene.run(.seconds(120))
        expectArrival(of: 1...64, in: scene)
        #expect(scene.cell(0).forwarder.statistics.verdicts["throttled", default: 0] > 0)
        #expect(scene.numbers(owner, on: 0, queue: "dlq").isEmpty)
    }

    @Test func aCorruptFrameIsRefusedAndFreesItsMemory() {
        let scene = openScene()
        let frame: [UInt8] = [UInt8(ascii: "F"), UInt8(ascii: "W"), 0x41, 0, 0, 0, 0, 20, 0, 2, 0, 16, 200, 1]
        var answer: VerdictFrame?
        scene.cell(1).receiver.handle(frame, from: scene.machines[0].certificate.identity) { answer = $0 }
        #expect(answer?.status == .tooLarge && scene.cell(1).receiver.expandedFrames.bytes == 0)
    }

    @Test func aSenderLeavesMemoryForOthers() {
        var frames = ExpandedFrames(bytesOfSender: 100)
        let senders = (0..<4).map { CellIdentity(authority: "example.com", cell: "c\($0)") }
        let granted = senders.map { sender in (0..<100).count { _ in frames.reserve(10, for: sender) } }
        #expect(granted == [10, 10, 10, 5] && frames.bytes == 350)
        frames.release(100, of: senders[0])
        let hasRoom = frames.reserve(10, for: senders[3])
        #expect(hasRoom)
    }
}
