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

@Suite struct PositionTests {
    @Test func aSubscriberGoesFromThePastToThePresent() throws {
        let scene = try SubscriberScene()
        try scene.publish(1_500)
        let late = try scene.subscribe("late", to: scene.queue()) { $0.start = .horizon }
        try scene.subscribe("live", to: scene.queue("live"))
        try scene.publish(500)
        scene.wait(5)
        #expect(scene.numbers() == Array(1...2_000) && scene.numbers(in: "live") == Array(1_501...2_000))
        let status = try scene.status(late)
        #expect(status.position.next == 2_001 && status.lagEvents == 0 && status.wait == nil && !status.isReplaying)
    }

    @Test(arguments: 1...6) func crashesAndStoreFaultsRepeatNothingInALocalQueue(seed: UInt64) throws {
        let scene = try SubscriberScene()
        var generator = SeededGenerator(seed: seed)
        try scene.publish(3_000)
        var sends = 0
        scene.node.store.onSend = { [unowned scene] send in
            guard send.row != nil else { return }
            sends += 1
            // The node stops soon after some of the writes.
            if Bool.random(using: &generator) { scene.node.store.faults.isFailing = true }
        }
        try scene.subscribe(to: scene.queue()) { $0.start = .horizon }
        for _ in 0..<30 {
            scene.wait(0.5)
            scene.node.store.faults.isFailing = false
            if Bool.random(using: &generator) { scene.node.store.synchronise() }
            if Bool.random(using: &generator) { scene.node.restart() }
        }
        scene.node.store.onSend = nil
        scene.node.store.faults.isFailing = false
        scene.wait(120)
        #expect(scene.numbers() == Array(1...3_000) && sends > 10)
        #expect(try scene.parked() == 0)
    }

    @Test func aLazyWriteBesideThatOfTheQueueDoesNotTakeThePositionBack() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue())
        try scene.publish(1)
        scene.wait(0.1)
        scene.node.store.onSend = { [unowned scene] _ in
            let pumps = scene.subscribers.pumps
            pumps[arn]?.reader.position.save(within: .zero)
            pumps.host.saveNow()
        }
        try scene.publish(1)
        scene.wait(0.1)
        scene.node.store.onSend = nil
        #expect(scene.subscribers.pumps[arn]?.reader.position.saved.position.next == 2)
        scene.node.store.synchronise()
        scene.node.restart()
        scene.wait(2)
        #expect(scene.numbers() == [1, 2])
    }

    @Test(arguments: [false, true]) func theWriteToTheRetryQueueStoresThePosition(isOrdered: Bool) throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: "arn:aws:sqs:us-east-1:\(RouterScene.b):q") {
            $0.isOrdered = isOrdered
            $0.configuration["RetryPolicy"] = .object(["MaxRetryAttempts": 185, "MaxEventAgeInSeconds": 86_400])
        }
        scene.wait(1)
        // The store never finishes the lazy writes of the position.
        scene.node.store.faults.stalledConfiguration = PositionRows.prefix
        try scene.publish(300, groups: 3, padding: 4_000)
        scene.wait(30)
        #expect(try scene.parked() == 300 && scene.subscribers.pumps[arn]?.reader.position.saved.position.next == 1)
        scene.node.store.synchronise()
        scene.node.restart()
        scene.node.store.faults.stalledConfiguration = nil
        _ = scene.queue()
        scene.wait(1_000)
        let numbers = scene.numbers()
        #expect(numbers.sorted() == Array(1...300))
    }

    @Test func aCrashRepeatsOnlyTheLastSecondAtOtherTargets() throws {
        let scene = try SubscriberScene()
        try scene.subscribe()
        try scene.publish(10)
        scene.wait(2)
        try scene.publish(5)
        scene.wait(0.1)
        scene.node.restart()
        scene.wait(2)
        #expect(scene.script.delivered == Array(1...15) + Array(11...15))
    }

    @Test func aStoppedSubscriberWritesNothingAndResumesOrSkips() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue())
        try scene.publish(3)
        scene.wait(1)
        try scene.update(arn) { $0.isRunning = false }
        let rows = try scene.rows()
        try scene.publish(200)
        scene.wait(600)
        scene.node.restart()
        let status = try scene.status(arn)
        #expect(status.wait == .stopped && status.lagEvents == 200 && status.lag ?? .zero >= .seconds(600))
        #expect(try scene.rows() == rows && scene.numbers() == [1, 2, 3])
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(1)
        #expect(scene.numbers() == Array(4...203))

        try scene.update(arn) { $0.isRunning = false }
        try scene.publish(7)
        try scene.update(arn, skipsBacklog: true) { $0.isRunning = true }
        try scene.publish(1)
        scene.wait(1)
        #expect(scene.numbers() == [211])
    }

    @Test(arguments: ["q", "q.fifo"]) func aRewindDeliversAgainAndSurvivesACrash(queue: String) throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue(queue)) { $0.isOrdered = true }
        try scene.publish(4, groups: 4)
        scene.wait(1)
        try scene.update(arn) { $0.isRunning = false }
        _ = try scene.result { scene.subscribers.rewind(arn, to: .horizon, completion: $0) }.get()
        scene.node.restart()
        #expect(try scene.status(arn).isReplaying)
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(1)
        #expect(scene.numbers(in: queue).sorted() == [1, 1, 2, 2, 3, 3, 4, 4])
    }

    @Test(arguments: ["", #","replay-name":"old""#])
    func aRewoundEventPassesTheFIFOQueueOfARule(replay: String) throws {
        let scene = try SubscriberScene()
        let bus = scene.node.bus(of: RouterScene.b)
        let group: JSONObject = ["SqsParameters": .object(["MessageGroupId": "g"])]
        scene.node.putRule("r", pattern: #"{"source":["s"]}"#, on: bus, targets: [(scene.queue("q.fifo"), group)])
        let arn = try scene.subscribe(to: bus.arn)
        let envelope = """
            {"version":"0","id":"00000000-0000-4000-8000-000000000001","detail-type":"t","source":"s","account":"\(RouterScene.a)",\
            "time":"2026-01-01T00:00:00Z","region":"us-east-1"\(replay),"resources":[],"detail":{}}
            """
        var entry = PublishedEntry(data: Array(envelope.utf8)[...], contentType: "application/eventbridge+json")
        entry.kind = (source: "s", detailType: "t")
        let buses = scene.node.parts.retainedBuses
        _ = try scene.result {
            buses.publish([entry], to: scene.bus, by: RouterScene.a, contentBased: false, completion: $0)
        }
        .get()
        var names = [replay.isEmpty ? nil : "old"]
        for _ in 1...2 {
            scene.wait(2)
            let record = try scene.result { scene.subscribers.rewind(arn, to: .horizon, completion: $0) }.get()
            // Unlike a count, this does not go back with a restore.
            #expect(abs(Int64(record.run.number) - scene.node.router.clock.wall.seconds) <= 1)
            names.append("rewind-\(record.run.number)-\(arn.id)")
        }
        scene.wait(2)
        let events = scene.node.drain("q.fifo", of: RouterScene.b).compactMap { JSONObject(untrusted: $0.content.body) }
        #expect(events.map { $0["replay-name"]?.string } == names && Set(events.map { $0["id"]?.string }).count == 1)
    }

    @Test func aChangedFilterAppliesFromThePosition() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe { $0.filter.metadata = #"{"parity":["odd"]}"# }
        try scene.publish(4)
        scene.wait(20)
        scene.script.failure = { _ in Script.unreachable }
        try scene.publish(4)
        scene.wait(60)
        try scene.update(arn) { $0.filter.metadata = #"{"parity":["even"]}"# }
        scene.script.failure = { _ in nil }
        scene.wait(400)
        #expect(scene.script.delivered == [1, 3, 6, 8])
    }

    @Test func thePositionPassesUnmatchedEventsDurably() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe { $0.filter.metadata = #"{"parity":["neither"]}"# }
        try scene.publish(50)
        scene.wait(120)
        scene.node.restart()
        #expect(scene.subscribers.knownStatus(of: arn)?.position.next == 51 && scene.script.attempts == 0)
    }

    @Test func eventsWaitForTheirBatchUntilTheWindowEnds() throws {
        let scene = try SubscriberScene()
        try scene.subscribe {
            $0.configuration["BatchConfiguration"] = .object(["MaxBatchSize": 300, "MaxBatchWindowInSeconds": 60])
        }
        try scene.publish(320)
        scene.wait(50)
        #expect(scene.script.calls.map(\.count) == [300])
        scene.wait(20)
        #expect(scene.script.calls.map(\.count) == [300, 20])
        #expect(
            scene.script.calls.last?.allSatisfy { scene.node.router.clock.now - $0.acceptedAt < .seconds(20) } == true
        )
    }

    @Test func aNodeThatDrainsBeforeItStopsRepeatsNothing() throws {
        let scene = try SubscriberScene()
        scene.script.concurrency = 4
        scene.script.latency = { .milliseconds(100) }
        try scene.subscribe()
        try scene.publish(100)
        scene.wait(0.55)
        scene.node.router.isDraining = true
        scene.wait(0.2)
        #expect(scene.node.router.activeDeliveries == 0 && scene.script.delivered.count < 100)
        scene.node.restart()
        scene.wait(10)
        #expect(scene.script.delivered == Array(1...100))
    }

    @Test func anEndPointEndsTheDelivery() throws {
        let scene = try SubscriberScene()
        try scene.publish(40)
        let end = scene.node.shard.now + .seconds(1)
        scene.wait(5)
        try scene.publish(5)
        let arn = try scene.subscribe { ($0.start, $0.end) = (.horizon, end) }
        scene.wait(5)
        scene.node.restart()
        scene.wait(5)
        let status = try scene.status(arn)
        #expect(scene.script.delivered == Array(1...40) && status.wait == .ended && status.lagEvents == 0)
    }

    @Test func aLaggingSubscriberIsWarnedAndThenToldOfItsGap() throws {
        let scene = try SubscriberScene(retentionDays: 1)
        scene.listenForNotices()
        let arn = try scene.subscribe { $0.isRunning = false }
        try scene.publish(30)
        // Whole days expire, so these events last for 35 hours.
        scene.wait(24 * 3_600)
        #expect(try scene.notices() == [])
        scene.wait(4 * 3_600)
        #expect(try scene.notices() == ["Events Expiring"])
        scene.wait(20 * 3_600)
        try scene.publish(2)
        try scene.update(arn) { $0.isRunning = true }
        scene.wait(30)
        scene.node.restart()
        #expect(try scene.status(arn).gaps.map(\.sequences) == [1..<31] && scene.script.delivered == [31, 32])
        #expect(try scene.notices().contains("Events Discarded"))
    }

    @Test func thePositionWaitsWhileThePermissionIsWithdrawn() throws {
        let scene = try SubscriberScene()
        scene.listenForNotices()
        let arn = try scene.subscribe()
        try scene.allow(false)
        try scene.publish(3)
        scene.wait(120)
        guard case .owner(let refusal)? = try scene.status(arn).wait else { throw SubscriberError.notFound }
        #expect(try refusal.code == .denied && scene.script.delivered == [] && scene.notices() == ["Target Failing"])
        try scene.allow(true)
        scene.wait(120)
        #expect(try scene.script.delivered == [1, 2, 3] && scene.notices() == ["Target Recovered"])
    }

    @Test(arguments: [true, false]) func aWithdrawnSubscriberDoesNotKnowItsLag(isRunning: Bool) throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe { $0.isRunning = isRunning }
        scene.wait(5)
        try scene.allow(false)
        try scene.publish(3)
        scene.wait(120)
        #expect(try !scene.status(arn).isLagCurrent)
        try scene.allow(true)
        scene.wait(120)
        let status = try scene.status(arn)
        #expect(status.isLagCurrent && status.lagEvents == (isRunning ? 0 : 3))
    }

    @Test func aRefusedOrDeletedSubscriberLeavesNothing() throws {
        let scene = try SubscriberScene()
        let arn = try scene.subscribe(to: scene.queue())
        try scene.publish(3)
        scene.wait(20)
        _ = try scene.result { scene.subscribers.delete(arn, completion: $0) }.get()
        #expect(!scene.node.parts.retainedBuses.isInUse(scene.bus))
        try scene.allow(false)
        #expect(throws: SubscriberError.self) { try scene.subscribe("other") }
        try scene.publish(3)
        scene.wait(10)
        #expect(try scene.rows() == [:] && scene.numbers() == [1, 2, 3])
        #expect(scene.node.router.catalog.state.index.revisions(of: RouterScene.b).isEmpty)
    }

    @Test func manySlowSubscribersHoldBoundedMemoryAndLetAFastOnePass() throws {
        let scene = try SubscriberScene()
        scene.script.concurrency = 1
        scene.script.latency = { .seconds(20) }
        try scene.publish(60, padding: 8_000)
        for index in 0..<200 { try scene.subscribe("s\(index)") { $0.start = .horizon } }
        try scene.subscribe("fast", to: scene.queue()) { $0.start = .horizon }
        var most = 0
        for _ in 0..<50 {
            scene.wait(0.1)
            most = max(most, scene.subscribers.waitingBytes)
        }
        #expect(scene.numbers() == Array(1...60) && (1...33 << 20).contains(most))
    }
}
