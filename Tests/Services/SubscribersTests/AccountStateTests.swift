import AccountMigration
import Accounting
import Assembly
import BusFeeds
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport
@testable import Subscribers

/// What the state of its account, or a revocation, does to a subscriber and to its hold on the log.
@Suite struct AccountStateTests {
    private let scene: SubscriberScene
    private let a = RouterScene.a
    private let b = RouterScene.b
    private var router: EventRouter { scene.node.router }
    private var hold: UInt64? { scene.node.parts.retainedBuses.hold(scene.bus, false) }

    init() throws { scene = try SubscriberScene() }

    private func passRounds() { scene.node.shard.advance(by: SilentReaders.interval * 2 + .seconds(120)) }

    @Test(arguments: [true, false]) func aRevokedSubscriberGetsNothingMore(isRunning: Bool) throws {
        let arn = try scene.subscribe()
        try scene.publish(3)
        scene.wait(5)
        if !isRunning { try scene.update(arn) { $0.isRunning = false } }
        try scene.result { scene.node.parts.busReaders.revoke(arn, owner: a, completion: $0) }.get()
        try scene.publish(3)
        scene.wait(300)
        #expect(scene.subscribers.record(arn)?.isRevoked == true && hold == nil)
        scene.node.restart()
        scene.wait(60)
        #expect(try scene.status(arn).wait == .revoked && scene.script.delivered == [1, 2, 3])
        #expect(throws: SubscriberError.revoked) { try scene.update(arn) { $0.isRunning = true } }
        _ = try scene.result { scene.subscribers.delete(arn, completion: $0) }.get()
        scene.wait(10)
        #expect(try scene.rows() == [:])
    }

    @Test func aFullQuotaHoldsThePosition() throws {
        router.ledger.apply([b: [.storedMegabytes: 1]])
        let arn = try scene.subscribe(to: scene.queue())
        try scene.publish(40, padding: 100_000)
        scene.wait(600)
        let status = try scene.status(arn)
        #expect(status.wait != nil && status.position.next < 20 && hold == status.position.next)
        #expect(try scene.parked() == 0 && router.queues.keptQueues(of: b).isEmpty)
        router.ledger.apply([b: [.storedMegabytes: 100]])
        scene.wait(300)
        #expect(scene.numbers().sorted() == Array(1...40))
    }

    @Test(arguments: [RouterScene.a, RouterScene.b]) func aSuspensionHoldsThePosition(of account: AccountID) throws {
        let arn = try scene.subscribe { ($0.isRunning, $0.isOrdered) = (false, true) }
        try scene.publish(20)
        scene.script.latency = { .seconds(1) }
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(2.5)
        _ = try scene.result { router.suspend(account, reason: "unpaid", completion: $0) }.get()
        if account == b { try scene.publish(5) }
        scene.wait(60)
        let attempts = scene.script.attempts
        passRounds()
        #expect(scene.script.attempts == attempts && hold != nil)
        if account == b { #expect(attempts < 20 && scene.subscribers.knownStatus(of: arn)?.wait == .accountPaused) }
        _ = try scene.result { router.resume(account, completion: $0) }.get()
        try scene.publish(5)
        scene.wait(120)
        #expect(try scene.script.delivered == Array(1...scene.published) && scene.parked() == 0)
    }

    @Test func aSubscriberThatItsAccountDoesNotKnowIsForgotten() throws {
        let paused = try scene.subscribe("paused") { $0.isRunning = false }
        let lost = scene.record("lost", to: Script.arn)
        let readers = scene.node.parts.busReaders
        _ = try scene.result {
            readers.perform(.attach(lost.attachment, .point(.horizon)), on: lost.link, completion: $0)
        }
        .get()
        try scene.publish(3)
        scene.node.restart()
        passRounds()
        #expect(scene.node.parts.busReaders.readers(of: scene.bus, limit: 9).map(\.link.subscriber) == [paused])
        #expect(hold == 1)
    }

    @Test func aPurgeEndsTheHold() throws {
        try scene.subscribe { $0.isRunning = false }
        try scene.publish(3)
        router.host([a])
        passRounds()
        #expect(hold == 1)
        try scene.result { scene.node.parts.moves.purges.begin(b, completion: $0) }.get()
        passRounds()
        #expect(hold == nil && !scene.node.parts.retainedBuses.isInUse(scene.bus))
    }

    @Test func aForgottenSubscriberThatReturnsAttachesAgain() throws {
        let arn = try scene.subscribe { $0.isRunning = false }
        let link = FeedLink(bus: scene.bus, subscriber: arn)
        try scene.publish(3)
        _ = try scene.result { scene.node.parts.busReaders.perform(.detach, on: link, completion: $0) }.get()
        scene.wait(300)
        #expect(hold == 1)
    }
}
