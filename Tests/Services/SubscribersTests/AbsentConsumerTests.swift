import Assembly
import BusFeeds
import Delivery
import EventModel
import MemoryPorts
import Queues
import SansIO
import ServiceKit
import Testing

@testable import Health
@testable import RetainedBuses
@testable import Router
@testable import RouterTestSupport
@testable import Subscribers

/// What a subscriber's account and the owner of its bus hear when nobody reads.
@Suite struct AbsentConsumerTests {
    private final class Seen {
        var bodies: Set<String> = []
    }

    private let scene: SubscriberScene
    private let seen = Seen()
    private var health: HealthMonitor { scene.node.parts.health }

    init() throws {
        scene = try SubscriberScene()
        scene.listenForNotices()
        let (node, owner) = (scene.node, RouterScene.a)
        let targets: [(String, JSONObject)] = [(node.createQueue("notices", of: owner), [:])]
        node.putRule("n", pattern: #"{"source":["aws.busbar"]}"#, on: node.bus(of: owner), targets: targets)
    }

    private func subscribe(isPull: Bool) throws -> SubscriberARN {
        let key = scene.node.queueKey("q", of: RouterScene.b)
        _ = try scene.result {
            scene.node.router.queues.create(key, attributes: isPull ? [.pull] : [], tags: [], completion: $0)
        }.get()
        return try scene.subscribe(to: key.description)
    }

    private func notices() throws -> [String] { try notices(of: RouterScene.b).map(\.type) }

    /// The new ones. A crash can make a received message visible again, while a repeated notice would have another time.
    private func notices(of account: AccountID) throws -> [(type: String, detail: JSONObject)] {
        try scene.node.bodies("notices", of: account).compactMap { body -> (type: String, detail: JSONObject)? in
            guard seen.bodies.insert(body).inserted else { return nil }
            let event = try JSONValue(parsing: body).object
            return (event?["detail-type"]?.string ?? "", event?["detail"]?.object ?? [:])
        }
    }

    private func holds() -> [TargetStatus] {
        health.names(of: RouterScene.a).compactMap(health.status(of:)).filter { $0.state == .holding }
    }

    private func skip(hours: Int) {
        scene.wait(70)
        scene.node.shard.crash()
        scene.node.shard.advance(by: .seconds(hours * 3_600))
        scene.node.restart()
    }

    @Test(arguments: [false, true]) func anAbsenceIsAnnouncedOnceAndSoIsItsEnd(isPull: Bool) throws {
        let arn = try subscribe(isPull: isPull)
        try scene.publish(5)
        scene.wait(14 * 60)
        #expect(health.status(ofSubscriber: arn) == nil)
        scene.wait(4 * 60)
        let first = try notices(of: RouterScene.b)
        #expect(first.map(\.type) == ["Target Failing"])
        #expect(first.first?.detail["code"] == "NO_CONSUMER" && first.first?.detail["messages"] == 5)
        #expect(first.first?.detail["oldest"] != nil && health.subscriberProblems.unattended == 1)
        // Neither further events nor a new node show a consumer.
        for minutes in [1, 6, 20] {
            scene.node.restart()
            for _ in 0..<minutes {
                #expect(health.status(ofSubscriber: arn)?.state == .failing)
                try scene.publish(1)
                scene.wait(60)
            }
        }
        #expect(try notices() == [])
        _ = scene.numbers()
        #expect(health.status(ofSubscriber: arn) == nil)
        scene.wait(70)
        #expect(try notices() == ["Target Recovered"] && health.subscriberProblems.unattended == 0)
        #expect(try notices(of: RouterScene.a).isEmpty)
    }

    @Test(arguments: [false, true]) func anObstacleThatPassesDoesNotEndAnAbsence(isPull: Bool) throws {
        let arn = try subscribe(isPull: isPull)
        try scene.publish(5)
        scene.wait(18 * 60)
        #expect(try notices() == ["Target Failing"])
        scene.node.restart()
        try scene.allow(false)
        scene.wait(180)
        try scene.allow(true)
        scene.wait(300)
        #expect(try notices() == [] && health.status(ofSubscriber: arn)?.state == .failing)
    }

    @Test(arguments: [false, true]) func aPauseEndsAnAbsenceWithoutANotice(isPull: Bool) throws {
        let arn = try subscribe(isPull: isPull)
        try scene.publish(5)
        scene.wait(18 * 60)
        #expect(try notices() == ["Target Failing"])
        try scene.update(arn) { $0.isRunning = false }
        scene.wait(20 * 60)
        #expect(try notices() == [] && health.status(ofSubscriber: arn) == nil)
    }

    @Test(arguments: [false, true]) func anEmptyQueueNeedsNoConsumer(isPull: Bool) throws {
        let arn = try subscribe(isPull: isPull)
        scene.wait(30 * 60)
        #expect(try notices() == [] && health.status(ofSubscriber: arn) == nil)
    }

    @Test func theOwnerHearsOnceOfAHoldAndHowToEndIt() throws {
        let arn = try subscribe(isPull: true)
        try scene.publish(5)
        skip(hours: 21)
        scene.wait(2 * 3_600)
        #expect(try notices(of: RouterScene.a).isEmpty && holds().isEmpty)
        scene.wait(1.5 * 3_600)
        let told = try notices(of: RouterScene.a)
        let detail = try #require(told.first?.detail)
        #expect(told.map(\.type) == ["Log Held"] && detail["waiting"] == 5 && detail["oldest"] != nil)
        #expect(detail["command"]?.string == "busbar subscription revoke \(arn) --bus \(scene.bus)")
        let text = String(decoding: JSONValue.object(detail).bytes, as: UTF8.self)
        #expect(!text.contains("sqs") && !text.contains("NO_CONSUMER"))
        for _ in 1...2 {
            scene.node.restart()
            #expect(holds().map(\.name.rule) == [arn.description])
            scene.wait(1.5 * 3_600)
        }
        #expect(try notices(of: RouterScene.a).isEmpty && health.subscriberProblems.holding == 1)
        try scene.result { scene.node.parts.busReaders.revoke(arn, owner: RouterScene.a, completion: $0) }.get()
        #expect(holds().isEmpty)
        scene.wait(120)
        #expect(try notices(of: RouterScene.a).isEmpty && health.names(of: RouterScene.a).isEmpty)
    }

    @Test func aHoldEndsWhenItsSubscriberCatchesUpAndTheNextIsAnnouncedAgain() throws {
        let arn = try scene.subscribe()
        for _ in 1...2 {
            try scene.update(arn) { $0.isRunning = false }
            try scene.publish(3)
            skip(hours: 30)
            scene.wait(1.5 * 3_600)
            #expect(try notices(of: RouterScene.a).map(\.type) == ["Log Held"])
            try scene.update(arn) { $0.isRunning = true }
            scene.wait(120)
            #expect(holds().isEmpty)
        }
    }

    /// The owner knows as little of these as of a subscriber in another cell.
    @Test(arguments: [RouterScene.a, RouterScene.b]) func onlyAPositionThatRestsIsAHold(account: AccountID) throws {
        try scene.publish(30)
        skip(hours: 24)
        let record = scene.record("s", to: Script.arn)
        let arn = SubscriberARN(region: "us-east-1", account: account, name: "s", id: record.arn.id)
        var attachment = record.attachment
        attachment.author = Subscription(
            account: account,
            principal: "arn:aws:iam::\(account):root",
            session: "",
            organization: nil
        )
        func perform(_ request: FeedRequest) throws -> BusPosition {
            let link = FeedLink(bus: scene.bus, subscriber: arn)
            return try scene.result { scene.node.parts.busReaders.perform(request, on: link, completion: $0) }.get()
                .position
        }
        var position = try perform(.attach(attachment, .point(.horizon)))
        for (step, isHeld) in [(1, false), (0, true), (1, true)] as [(UInt64, Bool)] {
            for _ in 1...10 {
                position.next += step
                _ = try perform(.report(position))
                scene.wait(600)
            }
            #expect(holds().count == (isHeld ? 1 : 0))
        }
        #expect(try notices(of: RouterScene.a).map(\.type) == ["Log Held"])
    }

    @Test func aRetentionOfTheOwnerIsToldAndNeverHeld() throws {
        #expect(try scene.status(scene.subscribe()).feed?.retentionDays == nil)
        let limited = try SubscriberScene(retentionDays: 7)
        let arn = try limited.subscribe { $0.isRunning = false }
        #expect(try limited.status(arn).feed?.retentionDays == 7)
        try limited.publish(3)
        limited.wait(26 * 3_600)
        #expect(limited.node.parts.health.subscriberProblems.holding == 0)
    }
}
