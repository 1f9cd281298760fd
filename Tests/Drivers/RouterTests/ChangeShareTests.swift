import Accounting
import EventModel
import MemoryPorts
import Queues
import Router
import Testing

@testable import RouterTestSupport
@testable import RuleCatalog

/// Changes and move tasks of one account leave room and turns for the others.
@Suite struct ChangeShareTests {
    private let scene: RouterScene

    init() {
        scene = RouterScene()
        scene.router.ledger.hasSeveralAccounts = true
    }

    @Test func aFloodOfQueueChangesDelaysAnotherAccountByTwo() {
        var created = 0
        var refused = 0
        for number in 0..<1_100 {
            scene.router.queues.create(scene.queueKey("q\(number)"), attributes: [], tags: []) { result in
                if case .success = result { created += 1 } else { refused += 1 }
            }
        }
        // One is under way, and seven eighths of 1,000 wait.
        #expect(refused == 1_100 - 876)
        var before: Int?
        scene.router.queues.create(scene.queueKey("q", of: RouterScene.b), attributes: [], tags: []) { result in
            if case .success = result { before = created }
        }
        scene.shard.run()
        #expect(before == 2)
        #expect(created == 876)
    }

    @Test func aFloodOfBusChangesDelaysAnotherAccountByTwo() {
        var created = 0
        for number in 0..<50 {
            scene.router.catalog.createBus(Bus(created: scene.shard.now), at: scene.bus("b\(number)")) { result in
                if case .success = result { created += 1 }
            }
        }
        var before: Int?
        let other = scene.bus("b", of: RouterScene.b)
        scene.router.catalog.createBus(Bus(created: scene.shard.now), at: other) { _ in before = created }
        scene.shard.run()
        #expect(before == 2)
        #expect(created == 50)
    }

    @Test func moveTasksOfOneAccountLeaveRoomForAnother() {
        func make(_ name: String, _ account: AccountID) {
            let dead = scene.createQueue("\(name)-dead", of: account)
            let policy = #"{"deadLetterTargetArn":"\#(dead)","maxReceiveCount":1}"#
            let attributes = [QueueAttribute("RedrivePolicy", policy)]
            scene.router.queues.create(scene.queueKey(name, of: account), attributes: attributes, tags: []) { _ in }
            scene.shard.run()
        }
        func isStarted(_ name: String, _ account: AccountID) -> Bool {
            let source = scene.queueKey("\(name)-dead", of: account)
            guard case .success = scene.router.queues.startMove(from: source, to: nil, rate: nil) else { return false }
            return true
        }
        for number in 0..<100 { make("q\(number)", RouterScene.a) }
        make("q", RouterScene.b)
        // No task ends before the shard runs again.
        let started = (0..<100).filter { isStarted("q\($0)", RouterScene.a) }
        #expect(started.count == 88)
        #expect(isStarted("q", RouterScene.b))
    }
}
