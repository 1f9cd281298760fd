import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

@testable import RouterTestSupport

/// What a tenant hears of the messages that expire in its queues.
@Suite struct ExpiryNoticeTests {
    private let health = HealthScene()

    private func send(_ count: Int) throws {
        for _ in 0..<count { try health.call("sqs:SendMessage", "'QueueUrl':'q','MessageBody':'secret'") }
    }

    @Test func deletedMessagesAreAnnouncedOnceInAnHour() throws {
        try health.call("sqs:CreateQueue", "'QueueName':'q','Attributes':{'MessageRetentionPeriod':'60'}")
        try send(2)
        health.wait(130)
        let notice = try #require(try health.notices().first)
        #expect(
            notice["detail-type"] == "Events Discarded" && notice["resources"] == .array([.string(health.queue("q"))])
        )
        #expect(notice["detail"]?.object?["discarded"] == 2)
        try send(3)
        health.wait(3_000)
        #expect(try health.notices().isEmpty)
        health.wait(700)
        #expect(try health.notices().map { $0["detail"]?.object?["discarded"] } == [3])
    }

    @Test func deadLettersExpireOnlyWithARetentionOfTheirQueue() throws {
        try health.call("sqs:CreateQueue", "'QueueName':'q','Attributes':{'MessageRetentionPeriod':'600'}")
        let fields: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(health.queue("q"))])]
        health.route("r", to: HealthScene.hook, fields)
        health.script.always(Script.refused)
        health.put()
        health.wait(10)
        let letters = try health.targets().first?["letters"]?.array?.first?.object
        #expect((letters?["expires"]?.integer ?? 0) - (letters?["oldest"]?.integer ?? 0) == 600_000)
    }

    @Test func keptMessagesAreAnnounced() throws {
        health.scene.createQueue("q")
        try send(2)
        health.scene.router.queues.lifetime = { _, _ in .seconds(30) }
        health.wait(65)
        let notice = try #require(try health.notices().first)
        #expect(notice["detail-type"] == "Letters Kept" && notice["detail"]?.object?["letters"] == 2)
        #expect(notice["detail"]?.object?["queues"] == .array([.string(health.queue("kept:queue/q"))]))
        #expect(try health.summary().isEmpty)
    }
}
