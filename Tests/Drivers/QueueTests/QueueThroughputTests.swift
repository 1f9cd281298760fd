import AWSWire
import Accounting
import EventModel
import Queues
import Testing

/// The throughput of FIFO queues: without a limit, unless the account has a quota (spec: control §13.2).
@Suite struct QueueThroughputTests {
    private static let byGroup: JSONObject = [
        "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId",
    ]
    private static let refusal = "Account 111122223333 has reached its quota: fifoMessagesPerSecond is 3."

    private func make(_ attributes: JSONObject = [:], quota: Int? = 3) throws -> (QueueBench, String) {
        let bench = try QueueBench()
        if let quota { bench.ledger.apply([bench.account: [.fifoMessagesPerSecond: quota]]) }
        var all: JSONObject = ["FifoQueue": "true", "ContentBasedDeduplication": "true"]
        all.members += attributes.members
        return (bench, try bench.create("q.fifo", all))
    }

    /// Sends messages to the groups, and returns the codes of those that fail.
    private func sendBatch(_ bench: QueueBench, _ url: String, _ groups: [String]) throws -> [String?] {
        let entries = groups.enumerated().map { index, group in
            JSONValue.object([
                "Id": .string("\(index)"), "MessageBody": .string("\(bench.clock.now) \(index)"),
                "MessageGroupId": .string(group),
            ])
        }
        let output = try bench.call("SendMessageBatch", ["QueueUrl": .string(url), "Entries": .array(entries)])
        let failed = (output["Failed"]?.array ?? []).compactMap(\.object)
        #expect((output["Successful"]?.array ?? []).count + failed.count == groups.count)
        return groups.indices.map { index in
            failed.first { $0["Id"]?.string == "\(index)" }?["Code"]?.string
        }
    }

    @Test func aQueueHasOneLimitForAllGroups() throws {
        let (bench, url) = try make()
        for number in 0..<3 { try bench.send("\(number)", to: url, ["MessageGroupId": .string("g\(number)")]) }
        let fourth: JSONObject = ["QueueUrl": .string(url), "MessageBody": "3", "MessageGroupId": "other"]
        #expect(try bench.fail("SendMessage", fourth) == AWSError(.queueThrottled, Self.refusal))
        bench.advance(.seconds(1))
        try bench.call("SendMessage", fourth)
        let other = try bench.create("other.fifo", ["FifoQueue": "true", "ContentBasedDeduplication": "true"])
        for number in 0..<3 { try bench.send("\(number)", to: other, ["MessageGroupId": "g"]) }
    }

    @Test func aBusyGroupLeavesTheLimitsOfOthersAlone() throws {
        let (bench, url) = try make(Self.byGroup)
        #expect(try sendBatch(bench, url, ["busy", "busy", "busy"]) == [nil, nil, nil])
        bench.advance(.milliseconds(1))
        let throttled = "RequestThrottled"
        #expect(try sendBatch(bench, url, ["busy", "calm", "busy", "calm"]) == [throttled, nil, throttled, nil])
        // The AWS SDKs repeat only a call that fails as a whole.
        let entry: JSONValue = ["Id": "a", "MessageBody": "x", "MessageGroupId": "busy"]
        let whole: JSONObject = ["QueueUrl": .string(url), "Entries": .array([entry])]
        #expect(try bench.fail("SendMessageBatch", whole) == AWSError(.queueThrottled, Self.refusal))
        bench.advance(.seconds(1))
        #expect(try sendBatch(bench, url, ["busy", "busy"]) == [nil, nil])
    }

    @Test func thereIsNoLimitWithoutAQuotaOrForStandardQueues() throws {
        let (bench, url) = try make(quota: nil)
        for _ in 0..<100 {
            #expect(try sendBatch(bench, url, Array(repeating: "g", count: 10)).allSatisfy { $0 == nil })
        }
        let (limited, _) = try make()
        let standard = try limited.create("standard")
        for _ in 0..<10 { try limited.send("x", to: standard, ["MessageGroupId": "g"]) }
    }

    @Test func aLimitForEachGroupNeedsDeduplicationForEachGroup() throws {
        let (bench, url) = try make(Self.byGroup)
        func change(_ attributes: JSONObject) throws -> AWSError {
            try bench.fail("SetQueueAttributes", ["QueueUrl": .string(url), "Attributes": .object(attributes)])
        }
        let error = try change(["DeduplicationScope": "queue"])
        #expect(error.kind == .invalidAttributeValue && error.message.contains("perMessageGroupId"), "\(error.message)")
        #expect(try change(["FifoThroughputLimit": "perGroup"]).kind == .invalidAttributeValue)
        let both: JSONObject = ["DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue"]
        try bench.call("SetQueueAttributes", ["QueueUrl": .string(url), "Attributes": .object(both)])
        let attributes = try bench.attributes(url, ["DeduplicationScope", "FifoThroughputLimit"])
        #expect(attributes == both)
    }
}
