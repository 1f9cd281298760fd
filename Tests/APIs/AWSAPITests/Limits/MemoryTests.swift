import Accounting
import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

/// What pipes and mappings count in the memory ledger, and what a node does near its limit.
@Suite struct MemoryTests {
    private let scene = PipeScene()
    private var ledger: MemoryLedger { scene.base.router.ledger.memory }

    private func send(_ count: Int, bytes: Int) {
        for _ in 0..<count {
            scene.base.root(
                "sqs:SendMessage",
                "'QueueUrl':'in','MessageBody':'\(String(repeating: "x", count: bytes))'"
            )
        }
    }

    /// Runs the node, and returns the most that was reserved for a use.
    private func peak(of use: MemoryUse, seconds: Int) -> Int {
        (0..<seconds * 4).reduce(0) { most, _ in
            scene.base.api.shard.advance(by: .milliseconds(250))
            return max(most, ledger.bytes(for: use))
        }
    }

    private func respond(_ body: String, after delay: Duration) {
        scene.base.client.script = { _ in .response(HTTPResponse(status: 200, body: Array(body.utf8)), after: delay) }
    }

    @Test func scheduleGroupsCountWithTheirTags() {
        let before = ledger.bytes(for: .resources)
        let tags = (0..<50).map { "{'Key':'k\($0)','Value':'\(String(repeating: "v", count: 250))'}" }.joined(
            separator: ","
        )
        scene.base.root("scheduler:CreateScheduleGroup", "'Name':'tagged','Tags':[\(tags)]")
        #expect(ledger.bytes(for: .resources) > before + 12_500)
        ledger.limits.accountResources = 1
        #expect(scene.base.error("scheduler:CreateScheduleGroup", "'Name':'h'").contains("catalogMegabytes"))
        scene.base.root("scheduler:DeleteScheduleGroup", "'Name':'tagged'")
        scene.base.api.shard.advance(by: .seconds(5))
        #expect(ledger.bytes(for: .resources) == before)
    }

    @Test(arguments: [1 << 20, 1_000])
    func renderedInputWaitsForMemoryAndAllArrives(limit: Int) {
        ledger.limits[.rendered] = limit
        respond("{}", after: .seconds(1))
        send(20, bytes: 500)
        let template = "'EnrichmentParameters':{'InputTemplate':'\(String(repeating: "<$.body>", count: 100))'}"
        let baseline = ledger.bytes
        for pipe in 0..<5 { scene.create("'Name':'p\(pipe)','Enrichment':'\(scene.base.destination)',\(template)") }
        #expect(ledger.waitingCount > 0)
        #expect((200_000...max(limit / 2, 210_000)).contains(peak(of: .rendered, seconds: 28)))
        #expect(scene.left == [0, 0] && scene.base.client.sent.count == 20)
        for pipe in 0..<5 { scene.call("DeletePipe", "'Name':'p\(pipe)'") }
        #expect(ledger.bytes == baseline && ledger.waitingCount == 0)
    }

    @Test func largeResponsesOfAnEnrichmentAreLimitedAndAllArrive() {
        ledger.limits[.enriched] = 100_000
        respond(#"{"v":"\#(String(repeating: "x", count: 40_000))"}"#, after: .seconds(1))
        send(8, bytes: 10)
        let destination = "'\(scene.base.destination)'"
        scene.create("'Enrichment':\(destination),'Target':\(destination)")
        #expect((40_000...50_000).contains(peak(of: .enriched, seconds: 90)))
        #expect(scene.left == [0, 0] && scene.base.client.sent.count { $0.request.content.count > 40_000 } == 8)
        #expect(ledger.bytes == ledger.bytes(for: .resources))
    }

    @Test func pollersReceiveNoMoreThanTheyCanHold() {
        ledger.limits[.messages] = 200_000
        respond("{}", after: .seconds(1))
        send(20, bytes: 10_000)
        for pipe in 0..<5 { scene.create("'Name':'p\(pipe)','Target':'\(scene.base.destination)'") }
        #expect((20_000...100_000).contains(peak(of: .messages, seconds: 25)))
        #expect(scene.left == [0, 0] && scene.base.client.sent.count == 20)
    }

    /// A filter with 1,000 branches that all have so many fields.
    private static func criteria(fields: Int) -> String {
        let shared = (0..<fields).map { "'k\($0)':[1]" }.joined(separator: ",")
        let choice = "{'$or':[" + (0..<10).map { "{'x\($0)':[1]}" }.joined(separator: ",") + "]}"
        let pattern = "{'d':{\(shared)},'a':\(choice),'b':\(choice),'c':\(choice)}"
        return "'FilterCriteria':{'Filters':[{'Pattern':\(PipeScene.quoted(pattern))}]}"
    }

    @Test func theFiltersOfPipesCountAsCompiled() {
        ledger.limits.accountResources = 16 << 20
        let baseline = ledger.bytes
        #expect(scene.tryCreating("'SourceParameters':{\(Self.criteria(fields: 200))}").contains("8388608 bytes"))
        let filter = "'SourceParameters':{\(Self.criteria(fields: 70))}"
        for name in ["a", "b"] { scene.create("'Name':'\(name)',\(filter)") }
        #expect(scene.tryCreating(filter).contains("limits.catalogMegabytes"))
        scene.call("UpdatePipe", "'Name':'a','Description':'as large as before'")
        for name in ["a", "b"] { scene.call("DeletePipe", "'Name':'\(name)'") }
        #expect(ledger.bytes == baseline)
    }

    @Test func theFiltersOfMappingsCountAsCompiled() {
        ledger.limits.accountResources = 8 << 20
        func create(_ queue: String, fields: Int) -> String {
            let route = "'FunctionName':'deployed','EventSourceArn':'\(scene.base.arn("sqs", queue))'"
            return scene.base.error("lambda:CreateEventSourceMapping", "\(route),\(Self.criteria(fields: fields))")
        }
        #expect(create("in", fields: 200).contains("8388608 bytes"))
        #expect(create("in", fields: 70) == "")
        #expect(create("out", fields: 70).contains("limits.catalogMegabytes"))
    }

    private final class Gauge: MemoryGauge {
        let limitBytes = 1_000
        var bytes = 0

        func usedBytes() -> Int { bytes }
        func releaseUnused() {}
    }

    @Test func nearItsLimitANodeRefusesOnlyNewWork() {
        let gauge = Gauge()
        let api = APIScene { $0.memoryGauge = gauge }
        var log: [String] = []
        api.onNotice = { if case .service(let notice) = $0 { log.append(notice.message) } }
        let (queue, message) = (#"{"QueueUrl":"q"}"#, #"{"QueueUrl":"q","MessageBody":"m"}"#)
        let event = #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#
        api.queues("CreateQueue", #"{"QueueName":"q"}"#)
        api.queues("SendMessage", message)
        gauge.bytes = 900
        api.shard.advance(by: .seconds(1))
        let refused = [
            api.queues("SendMessage", message), api.queues("CreateQueue", #"{"QueueName":"r"}"#),
            api.events("PutEvents", event),
        ]
        #expect(refused.allSatisfy { $0.code?.contains("Throttl") == true && $0.text.contains("short of memory") })
        #expect(!api.router.intake.hasRoom(), "peers, webhooks, schedules and replays wait")
        let receipt = api.queues("ReceiveMessage", queue).body["Messages"]?.array?.first?.object?["ReceiptHandle"]
        #expect(api.queues("DeleteMessage", #"{"QueueUrl":"q","ReceiptHandle":\#(receipt?.text ?? "")}"#).status == 200)
        #expect(api.queues("ListQueues", "{}").status == 200 && api.queues("DeleteQueue", queue).status == 200)
        gauge.bytes = 800
        api.shard.advance(by: .seconds(2))
        #expect(api.events("PutEvents", event).status == 200)
        #expect(log == ["the node is short of memory, and refuses new work", "the node has enough memory again"])
    }
}
