import AccountMigration
import Delivery
import EventModel
import Queues
import Router
import SansIO
import TestSupport
import Testing

@testable import Simulation

/// Kept letters of deliveries to other cells, and of an account that moves.
@Suite struct KeptForwardTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let numbers = (10..<40).map { "\($0)" }
    private var queue: QueueKey { QueueKey(keeping: .bus("default"), region: "us-east-1", account: a) }

    private func forwarding(_ target: JSONObject = [:], _ change: (PeerScene) -> Void = { _ in }) -> PeerScene {
        let scene = PeerScene()
        scene.peers.newAccountTime = .zero
        change(scene)
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.putRule("out", on: scene.bus(a), of: 0, to: scene.bus(b).arn, target)
        return scene
    }

    private func putAll(in scene: PeerScene) {
        for number in numbers {
            scene.put(number, by: a, on: 0)
            scene.run(.milliseconds(100))
        }
    }

    private func page(_ action: LetterRequest.Action, on cell: Int = 0, in scene: PeerScene) throws -> LetterPage {
        var result: Result<LetterPage, LetterFault>?
        scene.cell(cell).router.deadLetters.page(LetterRequest(action, of: queue)) { result = $0 }
        scene.run(.seconds(5))
        return try #require(result).get()
    }

    private func expectArrival(afterRedriveOf count: Int, in scene: PeerScene) throws {
        scene.allow(a, on: b, of: 1)
        scene.run(.seconds(600))
        #expect(scene.book(a, on: 0).kept == UInt64(count))
        #expect(try page(.redrive, in: scene).done == count)
        #expect(scene.numbers(b, on: 1).sorted() == numbers)
        #expect(scene.cell(0).router.filledKeptQueues.isEmpty)
        #expect(scene.cell(1).router.queues.accountsWithKeptQueues.isEmpty)
    }

    @Test func whatOutlastsTheRetentionIsKept() throws {
        let scene = forwarding { $0.peers.retention = .seconds(120) }
        scene.crash(1)
        putAll(in: scene)
        scene.run(.seconds(300))
        scene.restart(1)
        try expectArrival(afterRedriveOf: 30, in: scene)
    }

    @Test(arguments: [BacklogLimits.Overflow.dropOldest, .dropNewest])
    func whatAFullQueueEvictsIsKept(overflow: BacklogLimits.Overflow) throws {
        let scene = forwarding { ($0.peers.queues.maximumDeliveries, $0.peers.queues.overflow) = (20, overflow) }
        scene.allow(a, on: b, of: 1)
        scene.crash(1)
        putAll(in: scene)
        scene.run(.seconds(60))
        #expect(try page(.count, in: scene).groups.map(\.reason) == ["RESOURCE_LIMIT_EXCEEDED"])
        #expect(scene.cell(0).router.statistics.overflowed == 10)
        scene.restart(1)
        try expectArrival(afterRedriveOf: 10, in: scene)
    }

    /// The queue has no policy, does not exist, or is in an account that no cell hosts.
    @Test(arguments: ["\(PeerScene.b):q", "\(PeerScene.b):missing", "\(PeerScene.c):q"])
    func whatARemoteDeadLetterQueueDoesNotTakeIsKept(name: String) throws {
        let letters: JSONObject = ["Arn": .string("arn:aws:sqs:us-east-1:\(name)")]
        let scene = forwarding(["DeadLetterConfig": .object(letters)]) { $0.peers.retention = .seconds(120) }
        putAll(in: scene)
        scene.run(.seconds(400))
        #expect(try page(.count, in: scene).groups.map(\.reason) == ["NO_PERMISSIONS"])
        try expectArrival(afterRedriveOf: 30, in: scene)
    }

    @Test(arguments: [0, 1]) func aCrashDuringAMoveLeavesEachLetterOnceWithItsAccount(crashed: Int) throws {
        for step in 0..<TestScale.count(6, long: 30) {
            let scene = AccountMoveScene()
            let peers = scene.peers
            peers.putRule("late", on: peers.bus(a), of: 0, to: "arn:aws:sqs:us-east-1:\(a):late")
            putAll(in: peers)
            try scene.freeze()
            peers.run(.milliseconds(step * 150 / TestScale.count(6, long: 30)))
            peers.crash(crashed)
            peers.restart(crashed)
            peers.run(.seconds(120))
            try #require(scene.hosts.count == 1, "step \(step)")
            let host = scene.hosts[0]
            #expect(peers.cell(1 - host).router.queues.accountsWithKeptQueues.isEmpty, "step \(step)")
            peers.createQueue("late", of: a, on: host)
            #expect(try page(.redrive, on: host, in: peers).done == 30, "step \(step)")
            #expect(peers.numbers(a, on: host, queue: "late").sorted() == numbers, "step \(step)")
        }
    }
}
