import EventModel
import EventsAPI
import FunctionsAPI
import IdentityAPI
import MemoryPorts
import Queues
import QueuesAPI
import SansIO
import SchedulerAPI
import Testing

@testable import AWSWire
@testable import Router

/// What the audit log records of calls (docs/reference/audit-log.md).
@Suite struct AuditTests {
    /// Keeps lines, and lets answers go when a test says so.
    private final class Lines: AuditLog {
        var texts: [String] = []
        var isSlow = false
        var held: [() -> Void] = []

        func write(_ line: [UInt8], completion: (() -> Void)?) {
            texts.append(String(decoding: line, as: UTF8.self))
            if isSlow { held += [completion].compactMap { $0 } } else { completion?() }
        }

        var records: [JSONObject] { texts.compactMap { (try? JSONValue(parsing: $0))?.object } }

        /// The last record that says something about an operation.
        func last(_ name: String) -> JSONObject { records.last { $0["eventName"]?.string == name } ?? [:] }
    }

    private let scene = APIScene()
    private let lines = Lines()

    private let queue = "arn:aws:sqs:us-east-1:111122223333:q"

    private init() {
        scene.front.trail = AuditTrail(log: lines, clock: scene.shard, seed: 1)
    }

    private func text(_ input: JSONObject) -> String { JSONValue.object(input).text }

    private func call(_ operation: String, _ input: JSONObject) { scene.events(operation, text(input)) }

    @Test func aChangeIsRecordedAsCloudTrailDoes() {
        let tag: JSONObject = ["Key": "K", "Value": "v"]
        call("PutRule", ["Name": "r", "EventPattern": #"{"source":["shop"]}"#, "Tags": .array([.object(tag)])])
        scene.events("DescribeRule", #"{"Name":"r"}"#)
        scene.events("PutEvents", #"{"Entries":[{"Source":"shop","DetailType":"t","Detail":"{}"}]}"#)
        #expect(lines.texts.count == 1, "what only reads and what carries events is left out")
        let record = lines.last("PutRule")
        #expect(record["eventSource"] == "events.amazonaws.com")
        #expect(record["awsRegion"] == "us-east-1")
        #expect(record["sourceIPAddress"] == "127.0.0.1")
        #expect(record["recipientAccountId"] == "111122223333")
        #expect(record["readOnly"] == false)
        #expect(record["userIdentity"]?.object?["type"] == "Root")
        #expect(record["userIdentity"]?.object?["accessKeyId"] == "AKIAAAAAAAAAAAAAAAAA")
        let parameters: JSONObject = [
            "name": "r", "eventPattern": #"{"source":["shop"]}"#,
            "tags": .array([.object(["key": "K", "value": "v"])]),
        ]
        #expect(record["requestParameters"] == .object(parameters))
        #expect(record["responseElements"] == .object(["ruleArn": "arn:aws:events:us-east-1:111122223333:rule/r"]))
    }

    @Test func theAnswerToAChangeWaitsForItsRecord() {
        lines.isSlow = true
        let reply = CapturedReply()
        scene.front.handle(scene.request("AWSEvents.CreateEventBus", #"{"Name":"b"}"#, service: "events"), reply)
        scene.shard.run()
        #expect(reply.response == nil && lines.held.count == 1)
        for go in lines.held { go() }
        #expect(reply.response?.status == 200)
    }

    @Test func secretsNeverAppear() {
        let secret = "S3cret-in-a-member"
        let basic: JSONObject = ["BasicAuthParameters": .object(["Username": "u", "Password": .string(secret)])]
        call("CreateConnection", ["Name": "c", "AuthorizationType": "BASIC", "AuthParameters": .object(basic)])
        // A mistyped member is hidden like the right one.
        call("CreateConnection", ["Name": "c!", "authParameters": .object(basic)])
        let target: JSONObject = ["Id": "1", "Arn": .string(queue), "Input": .string("{\(secret)")]
        call("PutTargets", ["Rule": "r", "Targets": .array([.object(target)])])
        call("CreateApiDestination", ["Name": "d", "InvocationEndpoint": .string("https://a/\(secret)")])
        var request = scene.plain("AWSEvents.PutRule", #"{"Name":"\#(secret)"}"#)
        request.headers.append(HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=\(secret), Signature=x"))
        #expect(scene.call(request).code == "IncompleteSignatureException")
        #expect(lines.texts.count == 5)
        #expect(lines.texts.allSatisfy { !$0.contains(secret) }, "\(lines.texts)")
        #expect(text(lines.last("PutTargets")).contains("HIDDEN_DUE_TO_SECURITY_REASONS"))
    }

    @Test(arguments: [false, true], ["S3cret", "S3cret!"])
    func theInputOfAScheduleWithAKeyNeverAppears(isUnderKey: Bool, name: String) throws {
        let arn = try #require(ARN("arn:aws:scheduler:::aws-sdk:sqs:createQueue"))
        let call = OperationCall(
            name: try #require(OperationName(arn)),
            input: ["QueueName": .string(name)],
            bytes: 32,
            role: "arn:aws:iam::111122223333:role/r",
            session: "s",
            account: scene.accounts[0],
            region: "us-east-1",
            source: "arn:aws:scheduler:us-east-1:111122223333:schedule/default/s",
            isUnderKey: isUnderKey
        )
        scene.front.run(call) { _ in }
        scene.shard.run()
        #expect(lines.last("CreateQueue")["sourceIPAddress"] == "scheduler.amazonaws.com")
        #expect(lines.texts.contains { $0.contains("S3cret") } == !isUnderKey, "\(lines.texts)")
    }

    @Test func aFloodOfRefusalsIsCounted() {
        let request = scene.signed(
            scene.plain("AWSEvents.PutEvents", "{}"),
            service: "events",
            secret: "another/Secret/Key0123456789abcdefghij"
        )
        for _ in 0..<1_000 { _ = scene.call(request) }
        #expect(lines.texts.count == 3)
        #expect(lines.last("PutEvents")["errorCode"] == "InvalidSignatureException")
        #expect(lines.last("PutEvents")["userIdentity"]?.object?["type"] == "Unknown")
        scene.shard.advance(by: .seconds(60))
        #expect(lines.texts.count == 4)
        #expect(lines.last("PutEvents")["additionalEventData"]?.object?["refusals"] == 997)
        scene.shard.advance(by: .seconds(600))
        #expect(lines.texts.count == 4, "nothing is said of a quiet time")
    }

    @Test func refusedDataCallsNameTheCaller() {
        let bus = "arn:aws:events:us-east-1:111122223333:event-bus/default"
        let entry = #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}","EventBusName":"\#(bus)"}]}"#
        #expect(scene.events("PutEvents", entry, as: "b").code == "AccessDeniedException")
        let record = lines.last("PutEvents")
        #expect(record["userIdentity"]?.object?["accountId"] == "444455556666")
        #expect(record["eventCategory"] == "Data")
        #expect(record["errorMessage"]?.string?.contains(bus) ?? false)
        #expect(record["requestParameters"] == .null)
    }

    @Test func rulesSeeChangesAsEvents() {
        scene.front.trail?.announce(through: scene.router)
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage",
            "Resource":"*"}]}
            """
        scene.queues("CreateQueue", text(["QueueName": "q", "Attributes": .object(["Policy": .string(policy)])]))
        let pattern = #"{"source":["aws.sqs"],"detail":{"eventName":["DeleteQueue"]}}"#
        call("PutRule", ["Name": "watch", "EventPattern": .string(pattern)])
        let target: JSONObject = ["Id": "1", "Arn": .string(queue)]
        call("PutTargets", ["Rule": "watch", "Targets": .array([.object(target)])])
        scene.queues("CreateQueue", #"{"QueueName":"other"}"#)
        scene.queues("DeleteQueue", #"{"QueueUrl":"http://127.0.0.1:8010/111122223333/other"}"#)
        let receive = #"{"QueueUrl":"http://127.0.0.1:8010/111122223333/q","MaxNumberOfMessages":10}"#
        let answer = scene.queues("ReceiveMessage", receive)
        let bodies = answer.body["Messages"]?.array?.compactMap { $0.object?["Body"]?.string } ?? []
        #expect(bodies.count == 1)
        let event = bodies.first.flatMap { (try? JSONValue(parsing: $0))?.object } ?? [:]
        #expect(event["detail-type"] == "AWS API Call via CloudTrail")
        #expect(event["detail"] == .object(lines.last("DeleteQueue")))
        let bus = BusAddress(region: "us-east-1", account: scene.accounts[0], name: "default")
        #expect(scene.router.books[bus]?.accepted == 1, "events that no rule matches leave no trace")
    }

    @Test func theOwnerOfABusHearsOfForeignChanges() {
        scene.front.trail?.announce(through: scene.router)
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Sid":"s","Effect":"Allow","Principal":{"AWS":"444455556666"},
            "Action":"events:PutRule","Resource":"arn:aws:events:us-east-1:111122223333:rule/*"}]}
            """
        call("PutPermission", ["Policy": .string(policy)])
        let pattern = #"{"detail":{"userIdentity":{"accountId":["444455556666"]}}}"#
        call("PutRule", ["Name": "watch", "EventPattern": .string(pattern)])
        let bus = "arn:aws:events:us-east-1:111122223333:event-bus/default"
        let rule: JSONObject = ["Name": "x", "EventPattern": #"{"source":["s"]}"#, "EventBusName": .string(bus)]
        #expect(scene.events("PutRule", text(rule), as: "b").status == 200)
        let address = BusAddress(region: "us-east-1", account: scene.accounts[0], name: "default")
        #expect(scene.router.books[address]?.matched == 1)
        #expect(lines.last("PutRule")["sharedEventID"] != nil)
    }

    @Test func whiteSpaceDoesNotHideAPolicy() {
        let statement = #"{"Effect":"Allow","Principal":"*","Action":"events:PutEvents","Resource":"*"}"#
        call(
            "PutPermission",
            ["Policy": .string(#"{"Statement":[\#(String(repeating: " ", count: 5_000))\#(statement)]}"#)]
        )
        let recorded = lines.last("PutPermission")["requestParameters"]?.object?["policy"]?.string
        #expect(recorded == #"{"Statement":[\#(statement)]}"#)
    }

    @Test func aRepeatedFieldIsRecordedOnceWithTheValueThatTookEffect() {
        call("PutRule", ["Name": "r", "EventPattern": #"{"source":["shop"]}"#])
        let ignored = String(repeating: #""Targets":[{"Id":"ignored"}],"#, count: 20_000)
        let effective = #""Targets":[{"Id":"ignored","Id":"t","Arn":"\#(queue)"}]"#
        #expect(scene.events("PutTargets", #"{"Rule":"r",\#(ignored)\#(effective)}"#).status == 200)
        #expect(lines.records.count(where: { $0["eventName"] == "PutTargets" }) == 1)
        let recorded = lines.last("PutTargets")["requestParameters"]?.text
        #expect(recorded == #"{"rule":"r","targets":[{"id":"t","arn":"\#(queue)"}]}"#)
    }

    @Test(arguments: ["1", "null", "[]", "{}", #""\u0001\u0001""#, #""\#(String(repeating: "😀", count: 20))""#])
    func paddingNeitherGrowsARecordNorHidesAField(padding: String) {
        call("PutRule", ["Name": "r", "EventPattern": #"{"source":["shop"]}"#])
        let list = { (element: String) in "[\(Array(repeating: element, count: 100).joined(separator: ","))]" }
        let first = #"{"RetryPolicy":{"x":\#(list(list(padding)))},"Id":"a","Arn":"\#(queue)-a"}"#
        scene.events("PutTargets", #"{"Targets":[\#(first),{"Id":"b","Arn":"\#(queue)-b"}],"Rule":"r"}"#)
        let record = JSONValue.object(lines.last("PutTargets")).text
        #expect(record.contains("\(queue)-a") && record.contains("\(queue)-b") && record.contains(#""rule":"r""#))
        scene.events("PutTargets", #"{"Targets":\#(list(list(padding))),"Rule":"r"}"#)
        #expect(lines.texts.count == 3 && lines.texts.allSatisfy { $0.utf8.count < 65_536 })
    }
}
