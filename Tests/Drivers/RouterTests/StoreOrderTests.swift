import EventModel
import MemoryPorts
import Queues
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Accounts take turns in the store, so the router tells it whose work is whose, and relies on no order between accounts.
@Suite struct StoreOrderTests {
    @Test func aWriteHasEndedOnceAllEarlierOnesHaveEndedToo() {
        var writes = EventWrites()
        let numbers = (0..<4).map { _ in writes.begin() }
        writes.end(numbers[2])
        writes.end(numbers[1])
        #expect(writes.ended == 0)
        writes.end(numbers[0])
        #expect(writes.ended == 3 && writes.begun == 4)
        writes.end(numbers[3])
        #expect(writes.ended == 4)
    }

    @Test func theOwnerOfAQueueOrRulePaysForItsWork() throws {
        let scene = RouterScene()
        let queue = scene.createQueue("q", of: RouterScene.b)
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        let payer = try #require(scene.store.payer)
        let number = try #require(scene.router.queues.queue(scene.queueKey("q", of: RouterScene.b))?.number)
        #expect(payer(.queue(number)) == RouterScene.b.number)
        let target = try #require(scene.router.catalog.state.revisions.keys.first)
        #expect(payer(.target(target)) == RouterScene.a.number)
        #expect(payer(.configuration) == nil && payer(.queue(number + 1)) == nil)
    }
}
