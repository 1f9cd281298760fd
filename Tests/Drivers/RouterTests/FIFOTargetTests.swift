import EventModel
import MemoryPorts
import Queues
import Scheduler
import Testing

@testable import Router
@testable import RouterTestSupport

/// FIFO queues as targets of rules and schedules (spec: patterns §4.8, §4.9).
@Suite struct FIFOTargetTests {
    private let scene = RouterScene()
    private let everything = #"{"source":["shop"]}"#

    private func drain(_ name: String) -> [ReceivedQueueMessage] {
        var found: [ReceivedQueueMessage] = []
        let receive = QueueReceive(limit: 10, visibilityTimeout: .seconds(60))
        scene.router.queues.receive(receive, from: scene.queueKey(name)) { found = (try? $0.get()) ?? [] }
        scene.shard.run()
        return found
    }

    @Test func thePathChoosesTheGroupOfEachEvent() throws {
        let queue = scene.createQueue("q.fifo")
        let parameters: JSONObject = ["SqsParameters": .object(["MessageGroupId": .string("$.detail.customer")])]
        scene.putRule("r", pattern: everything, on: scene.bus(), targets: [(queue, parameters)])
        for customer in ["a", "a", "b"] { scene.put("shop", detail: #"{"customer":"\#(customer)"}"#) }
        scene.put("shop", detail: #"{"customer":"with space"}"#)
        let messages = drain("q.fifo")
        #expect(messages.map(\.content.groupID) == ["a", "a", "b"])
        let events = try messages.map { try JSONValue(parsing: $0.content.body).object }
        let ids = events.map { $0?["id"]?.string }
        #expect(messages.map(\.content.deduplicationID) == ids, "the event's id guards against retries")
        #expect(drain("q.fifo").isEmpty)
    }

    @Test func twoRulesGiveTwoMessagesAndAScheduleOne() {
        let queue = scene.createQueue("q.fifo")
        let parameters: JSONObject = ["SqsParameters": .object(["MessageGroupId": .string("all")])]
        for name in ["r", "s"] {
            scene.putRule(name, pattern: everything, on: scene.bus(), targets: [(queue, parameters)])
        }
        scene.put("shop")
        #expect(drain("q.fifo").map(\.content.groupID) == ["all", "all"])
        let scheduled = scene.createQueue("scheduled.fifo")
        scene.createSchedule("s", scheduled, parameters)
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(drain("scheduled.fifo").map(\.content.groupID) == ["all"])
    }
}
