import Accounting
import Assembly
import BusFeeds
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts
import Testing

@testable import RouterTestSupport
@testable import Subscribers

/// A FIFO pull queue keeps the order of each group, and copies only what is stuck.
@Suite struct PullGroupTests {
    private let pull: PullScene
    private var scene: SubscriberScene { pull.scene }

    init() throws { pull = try PullScene(fifo: true) }

    @Test func aGroupHasOneBatchInFlight() throws {
        try scene.publish(12, groups: 3)
        let batches = [try pull.receive(2), try pull.receive(5), try pull.receive(5)]
        #expect(batches.map(\.numbers) == [[1, 4], [2, 3, 5, 8, 11], []])
        try pull.delete(batches[0].prefix(1))
        #expect(try pull.receive().isEmpty)
        try pull.delete(batches[0].suffix(1))
        #expect(try pull.receive().numbers == [7, 10] && pull.rows() == 0)
    }

    @Test func aSingleStuckGroupIsNotCopied() throws {
        try scene.publish(300)
        #expect(try pull.receive(1, hiding: 600).numbers == [1])
        for _ in 0..<30 { #expect(try pull.receive(wait: 9).isEmpty) }
        #expect(try pull.rows() == 1 && pull.counts() == [299, 1])
        scene.wait(400)
        #expect(try pull.drain() == Array(1...300) && pull.rows() == 0)
    }

    @Test(arguments: [false, true]) func aStuckGroupHoldsUpNoOther(restarts: Bool) throws {
        // The stuck group has more bytes than the look-ahead.
        try scene.publish(600, groups: 3, padding: 60_000)
        let stuck = try pull.receive(1, hiding: 3_600)
        if restarts {
            scene.wait(61)
            scene.node.restart()
        }
        #expect(try pull.drain(20).sorted() == (1...600).filter { $0 % 3 != 1 })
        #expect(try pull.counts() == [199, 1] && scene.subscribers.waitingBytes < 10 << 20)
        #expect(try (1..<201).contains(pull.rows()))
        try pull.delete(stuck)
        #expect(try pull.drain(20) == (2...600).filter { $0 % 3 == 1 })
    }

    @Test func theLagLeavesOutWhatHasOvertakenAStuckGroup() throws {
        try scene.publish(9, groups: 3)
        let stuck = try pull.receive(1, hiding: 600)
        #expect(try pull.drain().count == 6 && scene.status(pull.subscriber).lagEvents == 3)
        try pull.delete(stuck)
        #expect(try pull.drain() == [4, 7] && scene.status(pull.subscriber).lagEvents == 0)
    }

    @Test(arguments: 0..<12) func aWiderFilterKeepsTheOrderOfEachGroup(seed: Int) throws {
        var generator = SeededGenerator(seed: UInt64(seed))
        let matched = [1] + (2...18).filter { _ in Bool.random(using: &generator) }
        try scene.update(pull.subscriber) { $0.filter = FeedFilter(data: #"{"n":\#(matched)}"#) }
        try scene.publish(18, groups: 3)
        let stuck = try pull.receive(1, hiding: 600)
        var numbers = try stuck.numbers + pull.drain()
        if seed.isMultiple(of: 2) { scene.node.restart() }
        try scene.update(pull.subscriber) { $0.filter = FeedFilter() }
        try pull.delete(stuck)
        numbers += try pull.drain()
        #expect(Set(numbers).isSuperset(of: matched) && Set(numbers).count == numbers.count)
        for group in 0..<3 {
            let own = numbers.filter { $0 % 3 == group }
            #expect(own == own.sorted())
        }
    }

    @Test func aFullAccountLetsThePositionWait() throws {
        scene.node.router.ledger.apply([RouterScene.b: [.storedMegabytes: 1]])
        try scene.publish(900, groups: 3, padding: 60_000)
        let stuck = try pull.receive(1, hiding: 3_600)
        let others = try pull.drain(20)
        #expect(try others.count < 600 && pull.rows() < 100 && scene.status(pull.subscriber).wait == .accountFull)
        try pull.delete(stuck)
        #expect(try (others + pull.drain(20)).sorted() == Array(2...900))
    }

    @Test func aLateDeletionFails() throws {
        try scene.publish(3)
        let first = try pull.receive(2)
        scene.wait(31)
        #expect(try pull.delete(first) == [.expired, .expired])
        #expect(try pull.drain() == [1, 2, 3])
    }

    @Test func aRepeatedReceiveGetsTheSameMessages() throws {
        try scene.publish(5)
        let first = try pull.receive(3, attempt: "a")
        let second = try pull.receive(3, attempt: "a")
        #expect(first.numbers == [1, 2, 3] && second == first)
    }

    @Test func aRedrivenMessageWaitsForItsGroup() throws {
        let letters = scene.queue("letters.fifo")
        let policy = (
            name: "RedrivePolicy", value: #"{"deadLetterTargetArn":"\#(letters)","maxReceiveCount":1}"# as String?
        )
        try scene.result { pull.queues.update(pull.key, attributes: [policy], completion: $0) }.get()
        try scene.publish(3)
        try pull.hide(try pull.receive(1)[0], for: 0)
        let second = try pull.receive(1)
        #expect(second.numbers == [2])
        _ = try pull.queues.startMove(from: scene.node.queueKey("letters.fifo", of: RouterScene.b), to: nil, rate: nil)
            .get()
        scene.wait(1)
        #expect(try pull.receive().isEmpty)
        try pull.delete(second)
        #expect(try pull.drain() == [1, 3])
    }

    @Test func aFailedWriteOfRowsLosesNothing() throws {
        try scene.publish(6, groups: 2)
        _ = try pull.receive(2, hiding: 5)
        scene.node.store.faults.isFailing = true
        scene.wait(20)
        scene.node.store.faults.isFailing = false
        scene.wait(5)
        let numbers = try pull.drain()
        #expect(numbers.filter { $0 % 2 == 1 } == [1, 3, 5] && numbers.filter { $0 % 2 == 0 } == [2, 4, 6])
    }
}
