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

@testable import RetainedBuses
@testable import RouterTestSupport
@testable import Subscribers

/// A pull queue is a view of its subscriber's position.
@Suite struct PullTests {
    @Test func theBacklogStaysInTheLog() throws {
        let pull = try PullScene()
        var sends = 0
        pull.scene.node.store.onSend = { _ in sends += 1 }
        pull.scene.wait(60)
        let rows = try pull.scene.rows()
        try pull.scene.publish(2_500)
        pull.scene.wait(120)
        #expect(try pull.scene.rows() == rows && pull.scene.subscribers.waitingBytes == 0)
        #expect(try pull.counts() == [2_500, 0])
        let first = try pull.receive(1_000)
        #expect(first.numbers == Array(1...first.count) && first.count > 10)
        #expect(first.allSatisfy { $0.content.origin?.sequence == UInt64($0.number) && $0.receiveCount == 1 })
        #expect(try pull.counts() == [UInt64(2_500 - first.count), UInt64(first.count)])
        #expect(try pull.delete(first).allSatisfy { $0 == .deleted })
        #expect(try first.numbers + pull.drain(1_000) == Array(1...2_500))
        #expect(try pull.counts() == [0, 0] && sends == 0)
        pull.scene.wait(120)
        #expect(pull.scene.subscribers.waitingBytes == 0)
        #expect(pull.scene.node.parts.retainedBuses.hold(pull.scene.bus, false) == 2_501)
    }

    @Test func aLongPollGetsTheNextEvent() throws {
        let pull = try PullScene()
        var got: [Int] = []
        for _ in 0..<2 {
            pull.queues.receive(QueueReceive(wait: .seconds(20)), from: pull.key) {
                got += ((try? $0.get()) ?? []).numbers
            }
        }
        pull.scene.wait(15)
        try pull.scene.publish(3)
        pull.scene.wait(0.1)
        #expect(got == [1, 2])
    }

    @Test func anEmptyQueueAnswersAtOnce() throws {
        let pull = try PullScene()
        let start = pull.scene.node.shard.now
        #expect(try pull.receive().isEmpty && pull.receive().isEmpty)
        #expect(pull.scene.node.shard.now - start < .milliseconds(100))
    }

    @Test(arguments: [false, true]) func receiptsSurviveACrash(fifo: Bool) throws {
        let pull = try PullScene(fifo: fifo)
        try pull.scene.publish(6, groups: 6)
        let first = try pull.receive(4)
        try pull.delete(first[1...1])
        pull.scene.node.restart()
        #expect(try pull.delete(first[2...2]) == [.deleted])
        #expect(try pull.hide(first[3], for: 100))
        pull.scene.node.restart()
        #expect(try pull.drain() == [5, 6])
        pull.scene.wait(30)
        let again = try pull.receive(hiding: 600)
        #expect(again.numbers == [1] && again.first?.receiveCount == 2)
        #expect(again.first?.content == first[0].content && again.first?.sentAt == first[0].sentAt)
        #expect(again.first?.firstReceivedAt == first[0].firstReceivedAt)
        pull.scene.wait(70)
        #expect(try pull.drain() == [4])
    }

    @Test func aMessageThatAlwaysReturnsHoldsUpNoOtherAndIsRedriven() throws {
        let letters = "arn:aws:sqs:us-east-1:\(RouterScene.b):letters"
        let policy = QueueAttribute("RedrivePolicy", #"{"deadLetterTargetArn":"\#(letters)","maxReceiveCount":3}"#)
        let pull = try PullScene(attributes: [policy])
        _ = pull.scene.queue("letters")
        try pull.scene.publish(40)
        var seen: [Int] = []
        while case let messages = try pull.receive(), !messages.isEmpty {
            for message in messages where message.number == 7 { try pull.hide(message, for: 0) }
            try pull.delete(messages.filter { $0.number != 7 })
            seen += messages.numbers
        }
        #expect(
            seen.sorted() == (Array(1...40) + [7, 7]).sorted() && seen.lastIndex(of: 7)! > seen.firstIndex(of: 11)!
        )
        _ = try pull.queues.startMove(from: pull.scene.node.queueKey("letters", of: RouterScene.b), to: nil, rate: nil)
            .get()
        pull.scene.wait(1)
        let back = try pull.receive()
        #expect(back.numbers == [7] && back.first?.content.origin?.sequence == 7)
    }

    @Test func aWithdrawalStopsWhatIsOnlyReadAhead() throws {
        let pull = try PullScene()
        try pull.scene.publish(30)
        let first = try pull.receive(2)
        try pull.scene.allow(false)
        #expect(try pull.receive().isEmpty)
        pull.scene.wait(1)
        pull.scene.node.restart()
        pull.scene.wait(30)
        #expect(try pull.drain() == first.numbers)
        try pull.scene.allow(true)
        pull.scene.wait(30)
        #expect(try pull.drain() == Array(3...30))
    }

    @Test func aRewindReplacesWhatItReadsAgainAndKeepsOlderMessages() throws {
        let pull = try PullScene()
        try pull.scene.publish(20)
        let rows = try pull.receive(6, hiding: 100)
        pull.scene.wait(61)
        let received = try pull.receive(4, hiding: 39)
        try pull.rewind(to: 4)
        let again = try pull.receive(100)
        #expect(again.numbers == Array(4...20) && again.allSatisfy { $0.receiveCount == 1 })
        #expect(try pull.delete(rows[3...] + received).allSatisfy { $0 == .missing })
        pull.scene.node.restart()
        pull.scene.wait(40)
        #expect(try pull.drain().sorted() == Array(1...20))
        #expect(throws: SubscriberError.self) { try pull.rewind(to: 22) }
        try pull.rewind(to: 21)
        #expect(try pull.counts() == [0, 0])
    }

    @Test func aSubscriberCanStartAtASequence() throws {
        let scene = try SubscriberScene()
        try scene.publish(5)
        try scene.subscribe { ($0.start, $0.startSequence) = (.horizon, 4) }
        scene.wait(1)
        #expect(scene.script.delivered.sorted() == [4, 5])
        #expect(throws: SubscriberError.self) {
            try scene.subscribe("t") { ($0.start, $0.startSequence) = (.horizon, 7) }
        }
    }

    @Test func aPurgeMovesToTheEnd() throws {
        let pull = try PullScene()
        try pull.scene.publish(20)
        _ = try pull.receive()
        try pull.scene.result { pull.queues.purge(pull.key, completion: $0) }.get()
        #expect(try pull.counts() == [0, 0])
        try pull.scene.publish(1)
        pull.scene.wait(60)
        #expect(try pull.drain() == [21])
    }

    @Test func withAFilterTheCountReachesZeroWithoutAConsumer() throws {
        let pull = try PullScene { $0.filter = FeedFilter(data: #"{"n":[{"numeric":["<",4]}]}"#) }
        try pull.scene.publish(3)
        #expect(try pull.drain() == [1, 2, 3])
        pull.scene.wait(120)
        try pull.scene.publish(500)
        _ = try pull.counts()
        pull.scene.wait(30)
        #expect(try pull.counts() == [0, 0])
    }

    @Test func aFailedExpressionMakesADeadLetter() throws {
        let expression = "{% $events.Data.n = 2 ? $error('no') : $events.Data.n %}"
        let pull = try PullScene {
            $0.configuration["Transformer"] =
                .object(["Type": "JSONATA", "JsonataConfiguration": .object(["Expression": .string(expression)])])
        }
        try pull.scene.publish(4)
        #expect(try pull.drain() == [1, 3, 4])
        pull.scene.wait(60)
        #expect(pull.queues.keptQueues(of: RouterScene.b).map(\.size.count) == [1])
        #expect(try pull.scene.status(pull.subscriber).position.next == 5)
    }

    @Test func aDelayCountsFromThePublication() throws {
        let pull = try PullScene(attributes: [QueueAttribute("DelaySeconds", "8")])
        try pull.scene.publish(2)
        let start = pull.scene.node.shard.now
        #expect(try pull.receive().isEmpty)
        #expect(try pull.receive(wait: 9).numbers == [1, 2])
        #expect((.seconds(7)...(.seconds(8.1))).contains(pull.scene.node.shard.now - start))
    }

    @Test func aPauseKeepsTheLagAndTheReceivedMessages() throws {
        let pull = try PullScene()
        try pull.scene.publish(5)
        _ = try pull.receive(2)
        try pull.scene.update(pull.subscriber) { $0.isRunning = false }
        pull.scene.wait(31)
        #expect(try pull.drain() == [1, 2] && pull.counts() == [3, 0])
        try pull.scene.update(pull.subscriber) { $0.isRunning = true }
        #expect(try pull.drain() == [3, 4, 5])
    }

    @Test func withoutItsQueueThePositionWaits() throws {
        let pull = try PullScene()
        try pull.scene.publish(6)
        try pull.delete(try pull.receive(4).prefix(2))
        try pull.scene.result { pull.queues.remove(pull.key, completion: $0) }.get()
        pull.scene.wait(3_600)
        #expect(try pull.scene.status(pull.subscriber).position.next == 3 && pull.scene.parked() == 0)
        try PullScene.createQueue(pull.key, in: pull.scene)
        #expect(try pull.drain() == [3, 4, 5, 6] && pull.rows() == 0)
    }

    @Test func theReceivedMessagesOfADeletedSubscriberStay() throws {
        let pull = try PullScene()
        try pull.scene.publish(6)
        _ = try pull.receive(2)
        _ = try pull.scene.result { pull.scene.subscribers.delete(pull.subscriber, completion: $0) }.get()
        pull.scene.wait(120)
        #expect(try pull.drain() == [1, 2] && pull.scene.rows() == [:])
        try pull.scene.subscribe("t", to: pull.key.description)
        try pull.scene.publish(1)
        #expect(try pull.drain() == [7])
    }

    @Test func itRefusesOtherSources() throws {
        let pull = try PullScene()
        let (scene, node) = (pull.scene, pull.scene.node)
        let sent = try scene.result {
            pull.queues.send([OutgoingMessage(body: [49], sender: "x")], to: pull.key, completion: $0)
        }
        #expect(sent == .failure(.pull(pull.key.pullRefusal)))
        #expect(throws: SubscriberError.self) { try scene.subscribe("t", to: pull.key.description) }
        // The rule is older than its queue.
        let later = node.queueKey("later", of: RouterScene.b)
        node.putRule(
            "r",
            pattern: #"{"source":["s"]}"#,
            on: node.bus(of: RouterScene.b),
            targets: [(later.description, [:])]
        )
        try PullScene.createQueue(later, in: scene)
        node.put("s", by: RouterScene.b)
        scene.wait(60)
        #expect(node.drain("later", of: RouterScene.b).isEmpty)
        #expect(pull.queues.keptQueues(of: RouterScene.b).map(\.size.count) == [1])
    }

    @Test func aReceivedMessageBecomesARowBeforeTheRetentionTakesIt() throws {
        let pull = try PullScene(retentionDays: 1)
        try pull.scene.publish(3)
        pull.scene.wait(60)
        let expiry = try #require(try pull.scene.status(pull.subscriber).feed?.expiry)
        try pull.scene.update(pull.subscriber) { $0.isRunning = false }
        pull.scene.node.shard.advance(by: expiry - pull.scene.node.router.clock.wall - .seconds(5))
        try pull.scene.update(pull.subscriber) { $0.isRunning = true }
        #expect(try pull.receive(1, hiding: 3_700).numbers == [1])
        pull.scene.wait(0.1)
        pull.scene.node.restart()
        pull.scene.wait(3_800)
        #expect(try pull.drain() == [1] && pull.scene.status(pull.subscriber).gaps.count == 1)
    }

    @Test func aFullDiskLetsConsumersCatchUp() throws {
        let pull = try PullScene()
        try pull.scene.publish(50)
        pull.scene.node.store.faults.isFull = true
        #expect(try pull.drain(10) == Array(1...50))
    }

    @Test func aMixedCellRefusesAPullQueue() throws {
        let scene = try SubscriberScene()
        let key = scene.node.queueKey("p", of: RouterScene.b)
        scene.node.store.faults.commonFormat = StoreMark.oldestMemberFormat
        #expect(throws: QueueFault.store(StoreError(.failed, StoreError.upgradeRequired))) {
            try PullScene.createQueue(key, in: scene)
        }
        scene.node.store.faults.commonFormat = .max
        try PullScene.createQueue(key, in: scene)
        scene.node.restart()
        #expect(scene.node.router.queues.queue(key)?.attributes.isPull == true)
    }

    @Test(arguments: [false, true]) func aQueueWithoutConsumersIsUnattended(isPull: Bool) throws {
        let pull = try PullScene()
        let scene = pull.scene
        let subscriber = isPull ? pull.subscriber : try scene.subscribe("t", to: scene.queue())
        scene.wait(1_000)
        #expect(try scene.status(subscriber).queue?.isUnattended == false)
        try scene.publish(7)
        scene.wait(1_000)
        let queue = try #require(try scene.status(subscriber).queue)
        #expect(queue.isUnattended && queue.isPull == isPull && queue.messages == 7 && queue.oldest! >= .seconds(1_000))
        #expect(try (isPull ? pull.drain() : scene.numbers()).count == 7)
        #expect(try scene.status(subscriber).queue?.isUnattended == false)
    }

    @Test func aPositionWithReceiptsIsReadAsItWasWritten() {
        var generator = SeededGenerator(seed: 5)
        for _ in 0..<200 {
            var progress = Progress(SubscriberRun(), after: nil)
            var receipt = StoredReceipt(time: Timestamp(milliseconds: 7), hiddenUntil: .zero, target: generator.next())
            for _ in 0..<Int.random(in: 0...20, using: &generator) {
                let sequence = UInt64.random(in: 1...60, using: &generator)
                progress.finish(sequence..<sequence + 2)
                receipt.add(sequence, ref: sequence + UInt64.random(in: 0...1, using: &generator) << 62)
            }
            progress.receipts = [receipt]
            progress.hasReplacedRows = Bool.random(using: &generator)
            for isPulled in [false, true] { #expect(Progress(bytes: progress.bytes(isPulled: isPulled)) == progress) }
        }
    }
}
