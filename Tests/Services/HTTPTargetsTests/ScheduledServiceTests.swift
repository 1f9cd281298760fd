import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// External services as targets of schedules.
@Suite struct ScheduledServiceTests {
    @Test func aServiceElsewhereGetsTheParameters() throws {
        let services = ServiceScene()
        let stream = ServiceScene.arn("kinesis", "stream/s")
        let key: JSONObject = ["PartitionKey": "k"]
        services.scene.createSchedule("s", stream, ["KinesisParameters": .object(key), "Input": "hello"])
        services.scene.shard.advance(by: RouterScene.untilOne)
        let request = try #require(services.requests.first)
        let members = try JSONValue(parsing: request.body).object
        #expect(members?["PartitionKey"]?.string == "k")
        #expect(members?["Data"]?.string == "aGVsbG8=")
    }

    private let publish = "arn:aws:scheduler:::aws-sdk:sns:publish"
    private let topic = ServiceScene.arn("sns", "t")

    @Test func aUniversalTargetPublishes() throws {
        let services = ServiceScene()
        let attributes = #""MessageAttributes":{"k":{"DataType":"String","StringValue":"v"}}"#
        let input =
            #"{"TopicArn":"\#(topic)","Message":"<aws.scheduler.attempt-number>","Subject":"a&b",\#(attributes)}"#
        #expect(services.scene.scheduleFault(publish, ["Input": .string(input)]) == nil)
        services.scene.createSchedule("s", publish, ["Input": .string(input)])
        services.scene.shard.advance(by: RouterScene.untilOne)
        let entry = "MessageAttributes.entry.1"
        let form =
            "Action=Publish&Version=2010-03-31&Message=1&Subject=a%26b&\(entry).Name=k&\(entry).Value.DataType=String"
            + "&\(entry).Value.StringValue=v&TopicArn=\(topic.replacing(":", with: "%3A"))"
        #expect(services.requests.map { String(decoding: $0.body, as: UTF8.self) } == [form])
    }

    @Test(arguments: [
        ("[]", "JSON object"), (#"{"Message":"m"}"#, "TopicArn"), (#"{"TopicArn":"@"}"#, "Message is required"),
        (#"{"TopicArn":"@/x","Message":"m"}"#, "TopicArn"), (#"{"TopicArn":"@","Message":{}}"#, "must be a string"),
        (#"{"TopicArn":"@.fifo","Message":"m"}"#, "MessageGroupId"),
        (#"{"TopicArn":"@","Message":"m","PhoneNumber":"1"}"#, "PhoneNumber is not supported"),
        (#"{"TopicArn":"@","Message":"m","MessageAttributes":{"k":"v"}}"#, "DataType"),
        (#"{"TopicArn":"arn:aws:sns:us-east-1:999999999999:t","Message":"m"}"#, "no entry in `services`"),
    ])
    func anInvalidPublishRequestIsRefused(input: String, reason: String) {
        let fault = ServiceScene().scene.scheduleFault(publish, ["Input": .string(input.replacing("@", with: topic))])
        #expect(fault?.contains(reason) == true)
    }

    @Test func aMissingTopicLeadsToADeadLetter() {
        let services = ServiceScene { _ in ServiceScene.answer(404, "<Error><Code>NotFound</Code></Error>") }
        let dead = JSONValue.object(["Arn": .string(ServiceScene.arn("sqs", "dead"))])
        let input = JSONValue.string(#"{"TopicArn":"\#(topic)","Message":"m"}"#)
        services.scene.createSchedule("s", publish, ["Input": input, "DeadLetterConfig": dead])
        services.scene.shard.advance(by: RouterScene.untilOne)
        #expect(services.deadLetters().map(\.first) == ["NotFound"])
    }
}
