import AccountMigration
import Delivery
import EventModel
import PeerProtocol
import Queues
import SansIO
import Simulation
import StorePorts
import Testing

@testable import Arrivals
@testable import Router
@testable import RuleCatalog

@Suite struct RecoveredDeliveryMoveTests {
    /// After a crash, the journal can lack the notes of deliveries whose messages were written.
    @Test(arguments: [[], [1], [0, 2, 3], [0, 1, 2, 3, 4]])
    func aDeliveryThatIsAlreadyQueuedIsNotRepeated(queued: [Int]) throws {
        let scene = AccountMoveScene()
        try scene.freeze()
        let context = scene.peers.cell(0).router.context
        let target = try #require(context.catalog.state.index.revisions(of: scene.a).first)
        let queue = try #require(context.queues.queue(QueueKey(region: "us-east-1", account: scene.a, name: "q")))
        let (bodies, now) = ((0..<5).map { Array(#"{"detail":{"n":"\#($0)"}}"#.utf8) }, context.clock.now)
        let records = bodies.map {
            IntakeRecord(acceptedAt: now, event: StoredEvent(traceHeader: "", envelope: $0).encoded, targets: [target])
        }
        var sequences: [UInt64] = []
        context.store.append(records, settling: []) { sequences = (try? $0.get()) ?? [] }
        scene.peers.run(.milliseconds(50))
        let batch = queued.map {
            let ref = DeliveryRef(event: sequences[$0], target: target)
            return QueueDelivery(ref: ref, payload: bodies[$0][...], acceptedAt: now)
        }
        context.queues.pause([])
        context.queues.deliver(batch, to: queue.key.arn, settling: [], finishing: [], mayRepeat: false, isDurable: true)
        {
            #expect((try? $0.get()) != nil)
        }
        scene.peers.run(.milliseconds(50))
        scene.peers.crash(0)
        scene.peers.restart(0)
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
        #expect(scene.peers.numbers(scene.a, on: 1).sorted() == ["0", "1", "2", "3", "4"])
    }
}
