import EventModel
import SansIO
import Testing

/// Responses of SQS that were recorded at AWS (spec: control §13).
@Suite struct RecordedQueueTests {
    private let scene = APIScene()
    private let arn = "arn:aws:sqs:us-east-1:111122223333:q"

    init() {
        create("q", [:])
        create("q.fifo", ["FifoQueue": "true"])
    }

    @discardableResult
    private func call(_ operation: String, _ input: JSONObject) -> APIScene.Answer {
        scene.queues(operation, JSONValue.object(input).text)
    }

    @discardableResult
    private func create(_ name: JSONValue, _ attributes: JSONObject) -> APIScene.Answer {
        call("CreateQueue", ["QueueName": name, "Attributes": .object(attributes)])
    }

    @discardableResult
    private func set(_ attributes: JSONObject, of queue: JSONValue = "q") -> APIScene.Answer {
        call("SetQueueAttributes", ["QueueUrl": queue, "Attributes": .object(attributes)])
    }

    private func get(_ name: String, of queue: JSONValue = "q") -> String? {
        call("GetQueueAttributes", ["QueueUrl": queue, "AttributeNames": .array(["All"])]).body["Attributes"]?.object?[
            name
        ]?.string
    }

    private func expect(_ response: APIScene.Answer, _ code: String, _ message: String, status: Int = 400) {
        #expect(response.headers.contains(HTTPField("x-amzn-query-error", "\(code);Sender")))
        #expect(response.message == message)
        #expect(response.status == status)
    }

    @Test(arguments: ["ContentBasedDeduplication", "SqsManagedSseEnabled"], ["True", "False", "TRUE"])
    func booleansMayHaveAnyCase(name: String, value: String) {
        scene.encrypt()
        for _ in 0..<2 { #expect(create("b.fifo", ["FifoQueue": "True", name: .string(value)]).status == 200) }
        #expect(get("FifoQueue", of: "b.fifo") == "true" && get(name, of: "b.fifo") == value.lowercased())
        set([name: .string(value)], of: "q.fifo")
        #expect(get(name, of: "q.fifo") == value.lowercased())
    }

    @Test func managedEncryptionReadsTrueOnlyOnAnEncryptedStore() {
        let name = "SqsManagedSseEnabled"
        #expect(create("asks", ["SqsManagedSseEnabled": "true"]).status == 200)
        #expect(create("declines", ["SqsManagedSseEnabled": "false"]).status == 200)
        #expect([get(name), get(name, of: "asks"), get(name, of: "declines")] == ["false", "false", "false"])
        #expect(create("asks", ["SqsManagedSseEnabled": "true"]).status == 200)
        #expect(create("asks", ["SqsManagedSseEnabled": "false"]).status == 200)
        scene.encrypt()
        #expect([get(name), get(name, of: "asks"), get(name, of: "declines")] == ["true", "true", "false"])
        #expect(create("asks", ["SqsManagedSseEnabled": "false"]).status == 400)
    }

    @Test func removingAKeyLeavesEncryptionOff() {
        scene.encrypt()
        set(["KmsMasterKeyId": "alias/aws/sqs", "KmsDataKeyReusePeriodSeconds": "600"])
        #expect(get("SqsManagedSseEnabled") == "false")
        set(["KmsMasterKeyId": "", "KmsDataKeyReusePeriodSeconds": "300"])
        #expect(get("SqsManagedSseEnabled") == "false")
        #expect(get("KmsMasterKeyId") == nil && get("KmsDataKeyReusePeriodSeconds") == nil)
    }

    @Test func attributeErrors() {
        expect(
            set(["KmsMasterKeyId": "k", "SqsManagedSseEnabled": "True"]),
            "InvalidAttributeName",
            "You can use one type of server-side encryption (SSE) at one time. You can either enable KMS SSE or SQS SSE."
        )
        expect(
            create("s", ["ContentBasedDeduplication": "false"]),
            "InvalidAttributeName",
            "Unknown Attribute ContentBasedDeduplication."
        )
        expect(
            set(["FifoQueue": "false"], of: "q.fifo"),
            "InvalidAttributeValue",
            "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported."
        )
        #expect(set(["FifoQueue": "true"], of: "q.fifo").status == 200)
    }

    @Test(arguments: ["a b", "", String(repeating: "a", count: 129)]) func invalidIDs(id: String) {
        for (queue, name) in [("q", "MessageGroupId"), ("q.fifo", "MessageDeduplicationId")] {
            expect(
                call("SendMessage", ["QueueUrl": .string(queue), "MessageBody": "x", name: .string(id)]),
                "InvalidParameterValue",
                "Value \(id) for parameter \(name) is invalid. Reason: \(name) can only include alphanumeric and "
                    + "punctuation characters. 1 to 128 in length."
            )
        }
    }

    @Test func aResourceThatIsNoARNMatchesNothing() {
        let policy = #"{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:*","Resource":"q"}]}"#
        set(["Policy": .string(policy)])
        #expect(get("Policy") == policy)
        let message = #"{"QueueUrl":"/111122223333/q","MessageBody":"x"}"#
        #expect(scene.queues("SendMessage", message).status == 200)
        #expect(scene.queues("SendMessage", message, as: "b").status == 403)
        #expect(scene.events("PutPermission", JSONValue.object(["Policy": .string(policy)]).text).status == 400)
    }

    @Test func aQueueWithoutAPolicy() {
        #expect(call("GetQueueAttributes", ["QueueUrl": "q", "AttributeNames": .array(["Policy"])]).text == "{}")
        expect(
            call("RemovePermission", ["QueueUrl": "q", "Label": "old"]),
            "InvalidParameterValue",
            "Value old for parameter Label is invalid. Reason: can't find label."
        )
        scene.queues("AddPermission", #"{"QueueUrl":"q","Label":"l","AWSAccountIds":["444455556666"],"Actions":["*"]}"#)
        #expect(get("Policy")?.hasPrefix(#"{"Version":"2008-10-17""#) == true)
    }

    private var redrive: JSONValue { .string(#"{"deadLetterTargetArn":"\#(arn)","maxReceiveCount":1}"#) }

    @Test func aQueueThatIsItsOwnDeadLetterQueueKeepsItsMessages() {
        set(["RedrivePolicy": redrive, "VisibilityTimeout": "0"])
        #expect(get("RedrivePolicy") == redrive.string)
        call("SendMessage", ["QueueUrl": "q", "MessageBody": "x"])
        call("StartMessageMoveTask", ["SourceArn": .string(arn)])
        for _ in 0..<3 { #expect(call("ReceiveMessage", ["QueueUrl": "q"]).body["Messages"]?.array?.count == 1) }
        #expect(call("DeleteQueue", ["QueueUrl": "q"]).status == 200)
    }

    @Test func taskHandles() throws {
        create("q2", ["RedrivePolicy": redrive])
        for _ in 0..<3 { call("SendMessage", ["QueueUrl": "q", "MessageBody": "x"]) }
        let task: JSONObject = [
            "SourceArn": .string(arn), "DestinationArn": .string(arn + "2"), "MaxNumberOfMessagesPerSecond": 1,
        ]
        let handle = try #require(call("StartMessageMoveTask", task).body["TaskHandle"]?.string)
        let fields = try JSONValue(parsing: Base64.decode(handle.utf8.span) ?? []).object
        let id = try #require(fields?["taskId"]?.string)
        #expect(id.count == 36 && fields?["sourceArn"]?.string == arn)
        func cancel(_ text: String) -> APIScene.Answer {
            call("CancelMessageMoveTask", ["TaskHandle": .string(Base64.encode(Array(text.utf8)))])
        }
        let noQueue = "The resource that you specified for the SourceArn parameter doesn't exist."
        for (source, text) in [(arn + "3", noQueue), (arn + "2", "Task does not exist.")] {
            expect(
                cancel(#"{"taskId":"\#(id)","sourceArn":"\#(source)"}"#),
                "ResourceNotFoundException",
                text,
                status: 404
            )
        }
        #expect(call("CancelMessageMoveTask", ["TaskHandle": .string(handle)]).status == 200)
    }
}
