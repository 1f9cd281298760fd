import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// Several events for a service of AWS in one call.
@Suite struct ServiceBatchTests {
    /// A target that gets two events in one call, and an answer that refuses the second one.
    struct Example: CustomTestStringConvertible, Sendable {
        var testDescription: String { service }
        var service: String
        var resource: String
        var members: JSONObject = [:]
        /// In the body, `TIME` stands for the time of the events.
        var body: String
        var answer: String
        /// Code and text of the dead letter; empty if the event is retried.
        var letter: [String] = []
    }

    private static let role: JSONValue = .string("arn:aws:iam::\(RouterScene.a):role/r")
    private static let records = [1, 2].map { Base64.encode(Array(#"{"n":\#($0)}"#.utf8)) }

    static let examples: [Example] = [
        Example(
            service: "sns",
            resource: "orders",
            members: ["InputPath": "$.detail"],
            body: "Action=PublishBatch&Version=2010-03-31&TopicArn=arn%3Aaws%3Asns%3Aus-east-1%3A111122223333%3Aorders"
                + "&PublishBatchRequestEntries.member.1.Id=0"
                + "&PublishBatchRequestEntries.member.1.Message=%7B%22n%22%3A1%7D"
                + "&PublishBatchRequestEntries.member.2.Id=1"
                + "&PublishBatchRequestEntries.member.2.Message=%7B%22n%22%3A2%7D",
            answer: "<PublishBatchResponse><PublishBatchResult><Failed><member><Id>1</Id><Code>InvalidParameter</Code>"
                + "<Message>Too long &amp; wide</Message><SenderFault>true</SenderFault></member></Failed><Successful>"
                + "<member><Id>0</Id><MessageId>m</MessageId></member></Successful></PublishBatchResult>"
                + "</PublishBatchResponse>",
            letter: [
                "INVALID_PARAMETER",
                "Too long & wide (Service: AmazonSNS; Status Code: 200; Error Code: InvalidParameter)",
            ]
        ),
        Example(
            service: "sqs",
            resource: "orders",
            members: ["InputPath": "$.detail"],
            body: #"{"QueueUrl":"https://sqs.us-east-1.example.com/111122223333/orders","Entries":["#
                + #"{"Id":"0","MessageBody":"{\"n\":1}"},{"Id":"1","MessageBody":"{\"n\":2}"}]}"#,
            answer: #"{"Successful":[{"Id":"0"}],"Failed":[{"Id":"1","SenderFault":false,"Code":"New","Message":"x"}]}"#
        ),
        Example(
            service: "kinesis",
            resource: "stream/clicks",
            members: [
                "InputPath": "$.detail", "RoleArn": role,
                "KinesisParameters": .object(["PartitionKeyPath": "$.detail.n"]),
            ],
            body: #"{"StreamName":"clicks","StreamARN":"arn:aws:kinesis:us-east-1:111122223333:stream/clicks","#
                + #""Records":[{"Data":"\#(records[0])","PartitionKey":"1"},"#
                + #"{"Data":"\#(records[1])","PartitionKey":"2"}]}"#,
            answer: #"{"FailedRecordCount":1,"Records":[{"SequenceNumber":"1","ShardId":"s"},"#
                + #"{"ErrorCode":"ProvisionedThroughputExceededException","ErrorMessage":"slow"}]}"#
        ),
        Example(
            service: "firehose",
            resource: "deliverystream/lake",
            members: ["InputPath": "$.detail", "RoleArn": role],
            body: #"{"DeliveryStreamName":"lake","Records":[{"Data":"\#(records[0])"},{"Data":"\#(records[1])"}]}"#,
            answer: #"{"FailedPutCount":1,"RequestResponses":[{"RecordId":"a"},"#
                + #"{"ErrorCode":"ServiceUnavailableException","ErrorMessage":"slow"}]}"#
        ),
        Example(
            service: "events",
            resource: "event-bus/b",
            body: #"{"Entries":["#
                + [1, 2].map { n in
                    #"{"EventBusName":"arn:aws:events:us-east-1:111122223333:event-bus/b","Detail":"{\"n\":\#(n)}","#
                        + #""Source":"shop","DetailType":"T","Resources":[],"Time":TIME}"#
                }.joined(separator: ",") + "]}",
            answer: #"{"FailedEntryCount":1,"Entries":[{"EventId":"a"},"#
                + #"{"ErrorCode":"MalformedDetail","ErrorMessage":"Detail is malformed."}]}"#,
            letter: [
                "INVALID_PARAMETER",
                "Detail is malformed. (Service: AmazonEventBridge; Status Code: 200; Error Code: MalformedDetail)",
            ]
        ),
    ]

    @Test(arguments: examples) func eachEntryHasItsOwnOutcome(_ example: Example) throws {
        let bench = ServiceScene { _ in ServiceScene.answer(200, example.answer) }
        bench.putRule(ServiceScene.arn(example.service, example.resource), example.members)
        let time = bench.scene.shard.now.seconds
        bench.put([#"{"n":1}"#, #"{"n":2}"#])
        #expect(bench.requests.count == 1)
        let body = String(decoding: try #require(bench.requests.first).body, as: UTF8.self)
        #expect(body == example.body.replacing("TIME", with: "\(time)"))
        let book = bench.scene.book(bench.scene.bus())
        #expect(book.delivered == 1 && book.waiting == (example.letter.isEmpty ? 1 : 0))
        let letters = bench.deadLetters()
        #expect(letters == (example.letter.isEmpty ? [] : [example.letter]))
    }

    /// An access key may have the permission for PutRecord only.
    @Test func theEventsOfARefusedBatchGoOneByOneForAMinute() {
        let bench = ServiceScene { request in
            guard ServiceScene.operation(request) == "PutRecords" else { return ServiceScene.ok }
            return ServiceScene.answer(400, #"{"__type":"AccessDeniedException","message":"no"}"#)
        }
        bench.putRule(ServiceScene.arn("kinesis", "stream/clicks"), ["RoleArn": Self.role])
        bench.put(["{}", "{}", "{}"])
        bench.put(["{}", "{}"])
        var expected = ["PutRecords"] + [String](repeating: "PutRecord", count: 5)
        #expect(bench.requests.map(ServiceScene.operation) == expected)
        bench.scene.shard.advance(by: .seconds(60))
        bench.put(["{}", "{}"])
        expected += ["PutRecords", "PutRecord", "PutRecord"]
        #expect(bench.requests.map(ServiceScene.operation) == expected)
        #expect(bench.scene.book(bench.scene.bus()).delivered == 7)
    }

    @Test func anEntryThatTheAnswerLeavesOutGoesAgain() {
        let bench = ServiceScene { _ in ServiceScene.answer(200, #"{"Successful":[{"Id":"1"}]}"#) }
        bench.putRule(ServiceScene.arn("sqs", "orders"))
        bench.put([#"{"n":"first"}"#, #"{"n":"second"}"#])
        #expect(bench.requests.map(ServiceScene.operation) == ["SendMessageBatch", "SendMessage"])
        let body = String(decoding: bench.requests.last?.body ?? [], as: UTF8.self)
        #expect(body.contains("first") && !body.contains("second"))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 2)
    }

    @Test(arguments: ["ThrottlingException", "InternalFailure", "an endless answer"])
    func aFailureOfTheWholeCallConcernsEveryEntry(_ failure: String) {
        let bench = ServiceScene { _ in
            guard failure.hasPrefix("an") else { return ServiceScene.answer(400, #"{"__type":"\#(failure)"}"#) }
            // Nobody can tell what it says about the entries.
            return .response(HTTPResponse(status: 200, body: [UInt8](repeating: 0x20, count: 2 << 20)))
        }
        bench.putRule(ServiceScene.arn("sqs", "orders"))
        bench.put(["{}", "{}"])
        let book = bench.scene.book(bench.scene.bus())
        #expect(bench.requests.count == 1 && book.waiting == 2 && book.failedAttempts == 2)
    }

    @Test func aLogStreamIsCreatedForABatch() {
        var hasStream = false
        let bench = ServiceScene { request in
            if ServiceScene.operation(request) == "CreateLogStream" { hasStream = true }
            guard !hasStream else { return ServiceScene.answer(200, #"{"nextSequenceToken":"1"}"#) }
            return ServiceScene.answer(400, #"{"__type":"ResourceNotFoundException","message":"no stream"}"#)
        }
        bench.putRule(ServiceScene.arn("logs", "log-group:shop"))
        bench.put(["{}", "{}"])
        #expect(bench.requests.map(ServiceScene.operation) == ["PutLogEvents", "CreateLogStream", "PutLogEvents"])
        #expect(bench.scene.book(bench.scene.bus()).delivered == 2)
    }

    @Test func logEventsOfWhichSomeWereDroppedGoOneByOne() {
        let bench = ServiceScene { request in
            let isOld = String(decoding: request.body, as: UTF8.self).contains("ancient")
            return ServiceScene.answer(200, isOld ? #"{"rejectedLogEventsInfo":{"tooOldLogEventEndIndex":1}}"# : "{}")
        }
        bench.putRule(ServiceScene.arn("logs", "log-group:shop"))
        bench.put([#"{"is":"ancient"}"#, #"{"is":"new"}"#])
        #expect(bench.requests.count == 3 && bench.scene.book(bench.scene.bus()).delivered == 1)
        #expect(bench.deadLetters().map(\.first) == ["INVALID_PARAMETER"])
    }

    /// Events that share a call count each for the number of calls at a time, which begins at 16.
    @Test func batchesKeepWithinTheLimitOfTheTarget() {
        let bench = ServiceScene { request in
            let members = (try? JSONValue(parsing: request.body))?.object
            let ids = (members?["Entries"]?.array ?? []).compactMap { $0.object?["Id"]?.text }
            let list = ids.map { #"{"Id":\#($0)}"# }.joined(separator: ",")
            let answer = HTTPResponse(status: 200, body: Array(#"{"Successful":[\#(list)]}"#.utf8))
            return .response(answer, after: .milliseconds(10))
        }
        bench.putRule(ServiceScene.arn("sqs", "orders"))
        bench.put([String](repeating: "{}", count: 40))
        let sizes = bench.requests.map { request in
            (try? JSONValue(parsing: request.body))?.object?["Entries"]?.array?.count ?? 1
        }
        #expect(sizes == [10, 6])
        bench.scene.shard.advance(by: .seconds(1))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 40)
        #expect(bench.requests.count < 10)
    }

    private func divide(_ service: String, _ entries: [(bytes: Int, time: Int)], now: Int = 0) throws -> [[Int]] {
        let batch = try #require(TargetService.all.first { $0.name == service }?.batch)
        let waiting = entries.map { entry in
            ServiceEntry(input: .members(["timestamp": .integer(entry.time)], of: [:]), bytes: entry.bytes) { _ in }
        }
        return batch.divide(waiting, now: Timestamp(milliseconds: Int64(now))).map { $0.map(\.bytes) }
    }

    @Test func batchesHaveLimits() throws {
        let messages = try divide("sqs", [(bytes: Int, time: Int)](repeating: (100, 0), count: 23))
        #expect(messages.map(\.count) == [10, 10, 3])
        let records = try divide("kinesis", [(bytes: Int, time: Int)](repeating: (100, 0), count: 501))
        #expect(records.map(\.count) == [500, 1])
        // What no batch takes goes alone, and the service tells the reason.
        let sizes = try divide("sqs", [(200_000, 0), (100_000, 0), (10, 0), (262_144, 0), (20, 0)])
        #expect(sizes == [[200_000], [262_144], [100_000, 10, 20]])
    }

    /// AWS refuses log events that are not in order or lie more than a day apart.
    @Test func logEventsShareACallByTheirTimes() throws {
        let hour = 3_600_000
        let now = 500_000 * hour
        let times = [(1, now), (2, now - 1), (3, now - 23 * hour), (4, now + 2 * hour), (5, now - 2), (6, Int.min)]
        let calls = try divide("logs", times.map { (bytes: $0.0, time: $0.1) }, now: now)
        #expect(calls == [[6], [3], [4], [5, 2, 1]])
    }
}
