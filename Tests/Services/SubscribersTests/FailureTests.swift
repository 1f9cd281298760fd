import Assembly
import BusFeeds
import Delivery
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

@Suite struct FailureTests {
    @Test(
        arguments: [Script.unreachable, Script.ambiguous, Script.busy, .permanent("NO_RESOURCE", "gone")],
        [true, false]
    )
    func nothingIsWrittenWhileTheTargetIsDown(failure: DeliveryFailure, isOrdered: Bool) throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe { $0.isOrdered = isOrdered }
        scene.script.failure = { _ in failure }
        scene.wait(5)
        let rows = try scene.rows()
        try scene.publish(600, groups: 3)
        scene.wait(900)
        #expect(try scene.rows() == rows && scene.parked() == 0 && scene.status(arn).position.next == 1)
        #expect(scene.script.attempts < 1_500)
        scene.script.failure = { _ in nil }
        scene.wait(400)
        #expect(scene.script.delivered.sorted() == Array(1...600))
        if isOrdered { expectOrder(scene.script.delivered, groups: 3) }
    }

    @Test func aMissingQueueGetsEverythingOnceItExists() throws {
        let scene = try SubscriberScene()
        scene.listenForNotices()
        try scene.subscribe(to: "arn:aws:sqs:us-east-1:\(RouterScene.b):q")
        try scene.publish(20)
        scene.wait(300)
        _ = scene.queue()
        scene.wait(120)
        #expect(try scene.numbers() == Array(1...20) && scene.notices() == ["Target Failing", "Target Recovered"])
    }

    @Test func anotherCellCanRecognizeWhatIsSentAgain() throws {
        let scene = try SubscriberScene()
        scene.script.isPipelined = true
        try scene.subscribe()
        scene.script.failure = { _ in Script.unreachable }
        try scene.publish(5)
        scene.wait(20)
        scene.script.failure = { _ in nil }
        scene.wait(400)
        #expect(scene.script.delivered == Array(1...5) && Set(scene.script.calls.joined().map(\.ref)).count == 5)
    }

    @Test func aFullDiskHoldsThePosition() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue()) { $0.isRunning = false }
        try scene.publish(20)
        scene.node.store.faults.isFull = true
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(60)
        #expect(try scene.status(arn).position.next == 1 && scene.parked() == 0)
        scene.node.store.faults.isFull = false
        scene.wait(120)
        #expect(scene.numbers() == Array(1...20))
    }

    @Test func aRetryPolicyIsUsedUpWhileTheTargetIsDown() throws {
        let scene = try SubscriberScene()
        let letters = scene.queue("letters")
        let arn = try scene.subscribe {
            $0.configuration["RetryPolicy"] = .object(["MaxRetryAttempts": 1, "MaxEventAgeInSeconds": 60])
            $0.configuration["OnFailureConfiguration"] = .object(["Arn": .string(letters)])
        }
        scene.script.failure = { _ in Script.unreachable }
        try scene.publish(50)
        scene.wait(400)
        #expect(try scene.status(arn).position.next == 51 && scene.numbers(in: "letters").count == 50)
    }

    @Test(arguments: [Script.ofEvent, Script.ambiguous], [1, 40])
    func badEventsAtTheHeadDoNotHoldUpLaterOnes(failure: DeliveryFailure, count: Int) throws {
        let scene = try SubscriberScene()
        scene.script.concurrency = 2
        let arn = try scene.subscribe()
        scene.script.failure = { $0 <= count ? failure : nil }
        try scene.publish(count)
        scene.wait(100)
        try scene.publish(10)
        scene.wait(300)
        let status = try scene.status(arn)
        #expect(scene.script.delivered.sorted() == Array(count + 1...count + 10))
        #expect(status.lagEvents == 0 && status.retrying == count)
        scene.script.failure = { _ in nil }
        scene.wait(1_000)
        #expect(scene.script.delivered.sorted() == Array(1...count + 10))
    }

    @Test(arguments: [Script.ofEvent, Script.ambiguous], [true, false])
    func aFailingGroupHoldsUpOnlyItself(failure: DeliveryFailure, takesChains: Bool) throws {
        let scene = try SubscriberScene()
        scene.script.takesChains = takesChains
        let arn = try scene.subscribe { $0.isOrdered = true }
        scene.script.failure = { $0 == 2 ? failure : nil }
        try scene.publish(1_200, groups: 2)
        scene.wait(120)
        #expect(scene.script.delivered == Array(stride(from: 1, to: 1_200, by: 2)))
        #expect(try scene.status(arn).retrying == 600)
        scene.script.failure = { _ in nil }
        scene.wait(1_000)
        #expect(scene.script.delivered.count == 1_200)
        expectOrder(scene.script.delivered, groups: 2)
    }

    @Test func aStoppedSubscriberRetriesNothingAndADeletedOneKeepsLetters() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe()
        scene.script.failure = { _ in Script.ofEvent }
        try scene.publish(1)
        scene.wait(0.1)
        try scene.update(arn) { $0.isRunning = false }
        scene.script.failure = { _ in nil }
        scene.node.restart()
        scene.wait(600)
        #expect(try scene.parked() == 1 && scene.script.delivered == [])
        _ = try scene.result { scene.subscribers.delete(arn, completion: $0) }.get()
        scene.wait(600)
        #expect(try scene.parked() == 0 && scene.script.delivered == [])
        let books = scene.node.router.books.filter { $0.key.account == RouterScene.b }
        #expect(books.map { "\($0.key.name) \($0.value.kept) \($0.value.waiting)" } == ["(subscribers) 1 0"])
    }

    @Test(arguments: ["running", "stopped", "changed", "restarted"], [true, false])
    func aDeletedSubscriberAttemptsNothingAndKeepsItsLettersInOrder(history: String, takesChains: Bool) throws {
        let scene = try SubscriberScene()
        scene.script.takesChains = takesChains
        let arn = try scene.subscribe { $0.isOrdered = true }
        scene.script.failure = { $0 == 2 ? Script.ofEvent : nil }
        try scene.publish(4, groups: 2)
        scene.wait(60)
        if history == "changed" {
            try scene.update(arn) { $0.configuration["BatchConfiguration"] = .object(["MaxBatchSize": 2]) }
        }
        try scene.publish(4, groups: 2)
        scene.wait(60)
        #expect(try scene.parked() == 4 && scene.script.delivered == [1, 3, 5, 7])
        if history == "stopped" { try scene.update(arn) { $0.isRunning = false } }
        _ = try scene.result { scene.subscribers.delete(arn, completion: $0) }.get()
        let calls = scene.script.calls.count
        if history == "restarted" { scene.node.restart() }
        scene.wait(600)
        #expect(try scene.parked() == 0 && scene.script.calls.count == calls)
        let request = LetterRequest(.peek, of: scene.node.queueKey("kept:subscriber/s", of: RouterScene.b))
        let letters = try scene.result { scene.node.router.deadLetters.page(request, completion: $0) }.get().letters
        #expect(letters.map { SubscriberScene.number(in: RetainedDocument($0.body[...])?.data ?? []) } == [2, 4, 6, 8])
        #expect(letters.allSatisfy { $0.code == "RESOURCE_NOT_FOUND" })
    }

    /// Outages, bad events, pauses and changes of the target, in any order.
    @Test(arguments: 1...12) func everyEventArrivesOnceAndInOrder(seed: UInt64) throws {
        let scene = try SubscriberScene()
        var generator = SeededGenerator(seed: seed)
        let (isOrdered, groups) = (seed % 4 != 0, Int.random(in: 1...7, using: &generator))
        scene.script.takesChains = Bool.random(using: &generator)
        scene.script.concurrency = [nil, 1, 8].randomElement(using: &generator) ?? nil
        scene.script.latency = { .milliseconds([1, 5, 50, 1_500].randomElement(using: &generator) ?? 1) }
        let arn = try scene.subscribe { $0.isOrdered = isOrdered }
        let failures = [Script.unreachable, Script.ambiguous, Script.busy, Script.ofEvent]
        for step in 0..<30 {
            try scene.publish(Int.random(in: 1...15, using: &generator), groups: groups)
            let percent = [0, 0, 10, 50, 100].randomElement(using: &generator) ?? 0
            scene.script.failure = { _ in
                Int.random(in: 0..<100, using: &generator) < percent ? failures.randomElement(using: &generator) : nil
            }
            switch Int.random(in: 0..<8, using: &generator) {
            case 0: try scene.update(arn) { $0.isRunning.toggle() }
            case 1:
                try scene.update(arn) {
                    $0.configuration["BatchConfiguration"] = .object(["MaxBatchSize": .integer(step + 1)])
                }
            default: break
            }
            scene.wait(Double.random(in: 0...8, using: &generator))
        }
        scene.script.failure = { _ in nil }
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(2_000)
        #expect(scene.script.delivered.sorted() == Array(1...scene.published))
        if isOrdered { expectOrder(scene.script.delivered, groups: groups) }
        #expect(try scene.status(arn).lagEvents == 0 && scene.subscribers.waitingBytes == 0)
        #expect(scene.node.router.targets.delivery.pendingBytes == 0)
    }

    private func expectOrder(_ numbers: [Int], groups: Int) {
        for group in 0..<groups {
            let own = numbers.filter { $0 % groups == group }
            #expect(own == own.sorted())
        }
    }
}
