import AWSWire
import EventModel
import Queues
import QueuesAPI
import Testing

/// FIFO queues as their clients see them (spec: control §13.2, §13.3).
@Suite struct QueueFIFOTests {
    private func make(_ attributes: JSONObject = [:], name: String = "q.fifo") throws -> (QueueBench, String) {
        let bench = try QueueBench()
        return (bench, try create(bench, attributes, name: name))
    }

    private func create(_ bench: QueueBench, _ attributes: JSONObject = [:], name: String) throws -> String {
        var all: JSONObject = ["FifoQueue": "true"]
        all.members += attributes.members
        return try bench.create(name, all)
    }

    @discardableResult
    private func send(
        _ bench: QueueBench,
        _ body: String,
        to url: String,
        group: String = "g",
        id: String? = nil
    ) throws -> JSONObject {
        let members: JSONObject = [
            "MessageGroupId": .string(group), "MessageDeduplicationId": .string(id ?? "\(group)-\(body)"),
        ]
        return try bench.send(body, to: url, members)
    }

    private func bodies(_ bench: QueueBench, _ url: String, _ limit: Int = 10) throws -> [String?] {
        try bench.receive(url, ["MaxNumberOfMessages": .integer(limit)]).map { $0["Body"]?.string }
    }

    @Test func aGroupIsInOrderAndBlocksNobody() throws {
        let (bench, url) = try make(["VisibilityTimeout": "30"])
        for body in ["1", "2", "3"] { try send(bench, body, to: url, group: "a") }
        try send(bench, "4", to: url, group: "b")
        let first = try bench.receive(url, ["MaxNumberOfMessages": 2, "AttributeNames": ["All"]])
        #expect(first.map { $0["Body"] } == ["1", "2"])
        let numbers = first.compactMap { $0["Attributes"]?.object?["SequenceNumber"]?.string }
        #expect(numbers.count == 2 && numbers[0] < numbers[1] && numbers[0].utf8.count == 39)
        #expect(first[0]["Attributes"]?.object?["MessageGroupId"] == "a")
        #expect(first[0]["Attributes"]?.object?["MessageDeduplicationId"] == "a-1")
        #expect(try bodies(bench, url) == ["4"])
        // A worker that waits gets the rest when the group is free, also on a restarted node.
        let after = try QueueBench(after: bench)
        let waiting = try after.start("ReceiveMessage", ["QueueUrl": .string(url), "WaitTimeSeconds": 20])
        for (index, message) in first.enumerated() {
            #expect(waiting.bodies == nil)
            try after.call(
                "DeleteMessage",
                ["QueueUrl": .string(url), "ReceiptHandle": try #require(message["ReceiptHandle"])]
            )
            #expect(waiting.bodies == (index == 1 ? ["3"] : nil))
        }
    }

    @Test func aRepetitionHasTheIdOfTheFirst() throws {
        let (bench, url) = try make(["ContentBasedDeduplication": "true"])
        let first = try send(bench, "1", to: url, id: "x")
        #expect(try send(bench, "2", to: url, group: "other", id: "x")["MessageId"] == first["MessageId"])
        #expect(try send(bench, "3", to: url, id: "x")["SequenceNumber"] == first["SequenceNumber"])
        for _ in 0..<2 { try bench.send("same", to: url, ["MessageGroupId": "g"]) }
        #expect(try bodies(bench, url) == ["1", "same"])
        bench.advance(.seconds(300))
        #expect(try send(bench, "4", to: url, id: "x")["MessageId"] != first["MessageId"])
        let scoped = try create(bench, ["DeduplicationScope": "messageGroup"], name: "scoped.fifo")
        for group in ["a", "b", "a"] { try send(bench, group, to: scoped, group: group, id: "x") }
        #expect(try bodies(bench, scoped) == ["a", "b"])
    }

    @Test func messagesNeedAGroupAndAnId() throws {
        let (bench, url) = try make()
        func fault(_ members: JSONObject, to url: String) throws -> String {
            var input: JSONObject = ["QueueUrl": .string(url), "MessageBody": "x"]
            input.members += members.members
            return try bench.fail("SendMessage", input).message
        }
        #expect(try fault([:], to: url) == "The request must contain the parameter MessageGroupId.")
        #expect(try fault(["MessageGroupId": "g"], to: url).contains("ContentBasedDeduplication enabled"))
        let delayed: JSONObject = ["MessageGroupId": "g", "MessageDeduplicationId": "1", "DelaySeconds": 5]
        #expect(try fault(delayed, to: url).hasPrefix("Value 5 for parameter DelaySeconds is invalid."))
        let standard = try bench.create("q")
        #expect(
            try fault(["MessageDeduplicationId": "1"], to: standard)
                .hasPrefix("Value 1 for parameter MessageDeduplicationId is invalid.")
        )
    }

    @Test func attributesAreChecked() throws {
        let (bench, url) = try make()
        let all = try bench.attributes(url)
        #expect(all["FifoQueue"] == "true" && all["ContentBasedDeduplication"] == "false")
        #expect(all["DeduplicationScope"] == "queue" && all["FifoThroughputLimit"] == "perQueue")
        let set = { (attributes: JSONObject) in
            try bench.fail("SetQueueAttributes", ["QueueUrl": .string(url), "Attributes": .object(attributes)]).kind
        }
        #expect(try set(["FifoQueue": "false"]) == .invalidAttributeValue)
        #expect(try set(["FifoThroughputLimit": "perMessageGroupId"]) == .invalidAttributeValue)
        #expect(try set(["DeduplicationScope": "x"]) == .invalidAttributeValue)
        try bench.call(
            "SetQueueAttributes",
            [
                "QueueUrl": .string(url),
                "Attributes": ["FifoThroughputLimit": "perMessageGroupId", "DeduplicationScope": "messageGroup"],
            ]
        )
        for (name, attributes) in [("q", ["FifoQueue": "true"]), ("z.fifo", [:])] as [(String, JSONObject)] {
            let input: JSONObject = ["QueueName": .string(name), "Attributes": .object(attributes)]
            #expect(try bench.fail("CreateQueue", input).kind == .invalidParameterValue)
        }
        _ = try bench.create("standard")
        let policy = "{\"deadLetterTargetArn\":\"\(bench.key("standard"))\",\"maxReceiveCount\":1}"
        #expect(try set(["RedrivePolicy": .string(policy)]) == .invalidParameterValue)
    }

    @Test func anExpiredReceiptDeletesNothing() throws {
        let (bench, url) = try make(["VisibilityTimeout": "30"])
        try send(bench, "1", to: url)
        let handle = try #require(try bench.receive(url).first?["ReceiptHandle"])
        bench.advance(.seconds(30))
        let input: JSONObject = ["QueueUrl": .string(url), "ReceiptHandle": handle]
        #expect(try bench.fail("DeleteMessage", input).message.hasSuffix("The receipt handle has expired."))
        let entries: JSONValue = [["Id": "a", "ReceiptHandle": handle]]
        let batch = try bench.call("DeleteMessageBatch", ["QueueUrl": .string(url), "Entries": entries])
        #expect(batch["Failed"]?.array?.count == 1)
        let latest = try #require(try bench.receive(url).first?["ReceiptHandle"])
        try bench.call("DeleteMessage", ["QueueUrl": .string(url), "ReceiptHandle": latest])
        #expect(try bench.attributes(url)["ApproximateNumberOfMessagesNotVisible"] == "0")
    }

    /// The first worker was too slow, and a second one has the message.
    @Test func anOldReceiptDoesNotUnlockTheGroup() throws {
        let (bench, url) = try make(["VisibilityTimeout": "30"])
        for body in ["1", "2"] { try send(bench, body, to: url) }
        let old = try #require(try bench.receive(url).first?["ReceiptHandle"])
        bench.advance(.seconds(30))
        let latest = try #require(try bench.receive(url).first?["ReceiptHandle"])
        var change: JSONObject = ["QueueUrl": .string(url), "ReceiptHandle": old, "VisibilityTimeout": 0]
        let error = try bench.fail("ChangeMessageVisibility", change)
        #expect(error.kind == .invalidParameterValue && error.message.contains("not available"), "\(error.message)")
        let entries: JSONValue = [["Id": "a", "ReceiptHandle": old, "VisibilityTimeout": 0]]
        let batch = try bench.call("ChangeMessageVisibilityBatch", ["QueueUrl": .string(url), "Entries": entries])
        #expect(batch["Failed"]?.array?.count == 1)
        #expect(try bodies(bench, url).isEmpty)
        change["ReceiptHandle"] = latest
        try bench.call("ChangeMessageVisibility", change)
        #expect(try bodies(bench, url) == ["1", "2"])
    }

    @Test func aNewDelayHoldsForTheMessagesInTheQueue() throws {
        let (former, url) = try make(["DelaySeconds": "0"])
        let delay = { (seconds: JSONValue) -> JSONObject in
            ["QueueUrl": .string(url), "Attributes": .object(["DelaySeconds": seconds])]
        }
        try send(former, "1", to: url)
        try former.call("SetQueueAttributes", delay("60"))
        let bench = try QueueBench(after: former)
        try send(bench, "2", to: url)
        #expect(try bodies(bench, url).isEmpty)
        try bench.call("SetQueueAttributes", delay("0"))
        try send(bench, "3", to: url)
        #expect(try bodies(bench, url) == ["1", "2", "3"])
        try bench.call("PurgeQueue", ["QueueUrl": .string(url)])
        try send(bench, "4", to: url)
        #expect(try bodies(bench, url) == ["4"])
    }

    /// The answer of the first receive was lost, and its groups would be blocked until the timeout.
    @Test func aRepeatedReceiveGetsTheSameMessages() throws {
        let (bench, url) = try make(["VisibilityTimeout": "30"])
        for body in ["1", "2", "3"] { try send(bench, body, to: url) }
        let attempt: JSONObject = ["MaxNumberOfMessages": 2, "ReceiveRequestAttemptId": "x"]
        let first = try bench.receive(url, attempt)
        bench.advance(.seconds(20))
        let again = try bench.receive(url, attempt)
        #expect(again.map { $0["Body"] } == ["1", "2"])
        #expect(again == first, "the receipt handles are the same")
        bench.advance(.seconds(20))
        #expect(try bodies(bench, url).isEmpty, "the timeout begins again")
        try bench.call(
            "DeleteMessage",
            ["QueueUrl": .string(url), "ReceiptHandle": try #require(again[0]["ReceiptHandle"])]
        )
        try expectRefusal(of: attempt, bench, url)
        bench.advance(.seconds(10))
        try expectRefusal(of: attempt, bench, url)
        #expect(try bodies(bench, url) == ["2", "3"])
    }

    private func expectRefusal(of attempt: JSONObject, _ bench: QueueBench, _ url: String) throws {
        var input = attempt
        input["QueueUrl"] = .string(url)
        let error = try bench.fail("ReceiveMessage", input)
        #expect(error.kind.legacyCode == "InvalidParameterValue" && error.message.contains("ReceiveRequestAttemptId"))
    }

    @Test func aReceiveThatIsRepeatedAfterItsTimeoutIsANewOne() throws {
        let (bench, url) = try make(["VisibilityTimeout": "30"])
        try send(bench, "1", to: url)
        let first = try bench.receive(url, ["ReceiveRequestAttemptId": "x"])
        bench.advance(.seconds(30))
        let again = try bench.receive(url, ["ReceiveRequestAttemptId": "x"])
        #expect(again.map { $0["Body"] } == ["1"] && again != first)
    }

    @Test func aGroupThatWasNotSeenComesFirst() throws {
        let (bench, url) = try make(["VisibilityTimeout": "0"])
        for body in ["a", "b"] { try send(bench, body, to: url, group: body) }
        #expect(try bodies(bench, url, 1) == ["a"])
        #expect(try bodies(bench, url, 2) == ["b", "a"])
    }

    @Test func deadLettersKeepTheirGroupsAndMoveBack() throws {
        let bench = try QueueBench()
        let dead = try create(bench, name: "dead.fifo")
        let policy = "{\"deadLetterTargetArn\":\"\(bench.key("dead.fifo"))\",\"maxReceiveCount\":1}"
        let url = try create(bench, ["RedrivePolicy": .string(policy), "VisibilityTimeout": "1"], name: "q.fifo")
        for body in ["1", "2", "3"] { try send(bench, body, to: url) }
        #expect(try bodies(bench, url, 2) == ["1", "2"])
        bench.advance(.seconds(1))
        #expect(try bodies(bench, url) == ["3"])
        #expect(try bodies(bench, dead, 1) == ["1"])
        #expect(try bodies(bench, dead).isEmpty, "the group is blocked there, too")
        bench.advance(.seconds(30))
        try bench.call("StartMessageMoveTask", ["SourceArn": .string(bench.key("dead.fifo").description)])
        bench.advance(.seconds(1))
        #expect(try bodies(bench, url, 2) == ["1", "2"])
        try bench.call("PurgeQueue", ["QueueUrl": .string(url)])
        try send(bench, "4", to: url)
        #expect(try bodies(bench, url) == ["4"])
    }

    /// What it costs to pass a group on depends neither on its messages nor on the workers that wait for it.
    @Test func aGroupPassesFromWorkerToWorker() throws {
        let (bench, url) = try make()
        let input: JSONObject = ["QueueUrl": .string(url), "WaitTimeSeconds": 20, "MaxNumberOfMessages": 10]
        let workers = try (0..<5).map { _ in try bench.start("ReceiveMessage", input) }
        for number in 0..<45 { try send(bench, "\(number)", to: url) }
        var received: [String] = []
        var costs: [Int] = []
        for worker in workers {
            received += try #require(worker.bodies)
            let output = try #require(worker.results.first).get() ?? [:]
            let messages = (output["Messages"]?.array ?? []).compactMap(\.object)
            let entries = try messages.enumerated().map { index, message -> JSONValue in
                let handle = try #require(message["ReceiptHandle"])
                return ["Id": .string("\(index)"), "ReceiptHandle": handle]
            }
            let before = bench.turns.count
            try bench.call("DeleteMessageBatch", ["QueueUrl": .string(url), "Entries": .array(entries)])
            costs.append(bench.turns.count - before)
        }
        #expect(received == (0..<41).map { "\($0)" })
        #expect(costs == [3, 3, 3, 2, 1], "a deletion, a receive, and a look for other groups while workers wait")
    }

    /// A consumer that has the first message may keep it hidden for hours after it has expired.
    @Test func aMessageBehindAnExpiredOneReachesAWorkerThatWaits() throws {
        let (bench, url) = try make(["MessageRetentionPeriod": "90"])
        try send(bench, "old", to: url)
        #expect(try bench.receive(url, ["VisibilityTimeout": 3600]).count == 1)
        bench.advance(.seconds(110))
        try send(bench, "next", to: url)
        let waiting = try bench.start("ReceiveMessage", ["QueueUrl": .string(url), "WaitTimeSeconds": 20])
        #expect(waiting.bodies == nil)
        // Old messages are removed once a minute.
        bench.advance(.seconds(15))
        #expect(waiting.bodies == ["next"])
    }

    /// The group of a message makes a standard queue fair.
    @Test func aTenantWithABacklogDoesNotDelayOthers() throws {
        let bench = try QueueBench()
        let url = try bench.create("q")
        for number in 0..<50 { try bench.send("noisy\(number)", to: url, ["MessageGroupId": "noisy"]) }
        try bench.send("quiet", to: url, ["MessageGroupId": "quiet"])
        #expect(try bodies(bench, url, 2) == ["noisy0", "quiet"])
        #expect(try bodies(bench, url, 3) == ["noisy1", "noisy2", "noisy3"], "a message in flight blocks nobody")
    }

    @Test func aRepeatedReceiveDoesNotUndoAChangeOfVisibility() throws {
        let (bench, url) = try make()
        try send(bench, "1", to: url)
        let attempt: JSONObject = ["ReceiveRequestAttemptId": "x"]
        let handle = try #require(try bench.receive(url, attempt).first?["ReceiptHandle"])
        for _ in 0..<2 {
            bench.advance(.seconds(1))
            #expect(try bench.receive(url, attempt).first?["ReceiptHandle"] == handle)
        }
        try bench.call(
            "ChangeMessageVisibility",
            ["QueueUrl": .string(url), "ReceiptHandle": handle, "VisibilityTimeout": 99]
        )
        try expectRefusal(of: attempt, bench, url)
        bench.advance(.seconds(60))
        #expect(try bodies(bench, url).isEmpty)
    }

    @Test func aLongPollGetsAMessageThatReturnsAheadOfOneInFlight() throws {
        let (bench, url) = try make(["VisibilityTimeout": "5"])
        for body in ["A", "B", "C"] { try send(bench, body, to: url) }
        let input: JSONObject = ["QueueUrl": .string(url), "MaxNumberOfMessages": 10, "WaitTimeSeconds": 20]
        let handle = try #require(try bench.receive(url, input)[1]["ReceiptHandle"])
        try bench.call(
            "ChangeMessageVisibility",
            ["QueueUrl": .string(url), "ReceiptHandle": handle, "VisibilityTimeout": 99]
        )
        let waiting = try bench.start("ReceiveMessage", input)
        bench.advance(.seconds(6))
        #expect(waiting.bodies == ["A"])
    }

    @Test(arguments: [false, true], [false, true])
    func anIncompleteEntryFailsTheBatchOnlyIfStrict(isStrict: Bool, hasGroup: Bool) throws {
        let bench = try QueueBench(isStrict: isStrict)
        let url = try create(bench, name: "q.fifo")
        let valid: JSONValue = ["Id": "a", "MessageBody": "1", "MessageGroupId": "g", "MessageDeduplicationId": "1"]
        let other: JSONValue = [
            "Id": "b", "MessageBody": "2", hasGroup ? "MessageGroupId" : "MessageDeduplicationId": "x",
        ]
        let input: JSONObject = ["QueueUrl": .string(url), "Entries": [valid, other]]
        let text =
            hasGroup
            ? "The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly"
            : "The request must contain the parameter MessageGroupId."
        if isStrict {
            #expect(try bench.fail("SendMessageBatch", input) == AWSError(.invalidParameterValue, text))
        } else {
            #expect(
                try bench.call("SendMessageBatch", input)["Failed"]?.array?.first?.object?["Message"]?.string == text
            )
        }
        #expect(try bodies(bench, url) == (isStrict ? [] : ["1"]))
    }
}
