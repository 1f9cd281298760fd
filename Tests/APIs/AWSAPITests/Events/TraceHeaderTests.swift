import EventModel
import MemoryPorts
import SansIO
import Testing

/// `X-Amzn-Trace-Id` of a call reaches the consumer (spec: patterns §1.10).
@Suite struct TraceHeaderTests {
    private static let trace = "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1"
    private let scene = APIScene()

    init() {
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#)
        scene.events(
            "PutTargets",
            #"{"Rule":"r","Targets":[{"Id":"q","Arn":"arn:aws:sqs:us-east-1:111122223333:q"}]}"#
        )
    }

    private func call(_ target: String, _ input: String, trace: String) -> APIScene.Answer {
        let service = target.hasPrefix("AWSEvents") ? "events" : "sqs"
        var request = scene.request(target, input, service: service)
        request.headers.append(HTTPField("x-amzn-trace-id", trace))
        return scene.call(request)
    }

    /// The traces of the messages in the queue; an empty text for none.
    private func received() -> [String] {
        scene.shard.advance(by: .seconds(1))
        let input = #"{"QueueUrl":"q","MaxNumberOfMessages":10,"MessageSystemAttributeNames":["AWSTraceHeader"]}"#
        let messages = scene.queues("ReceiveMessage", input).body["Messages"]?.array ?? []
        return messages.map { $0.object?["Attributes"]?.object?["AWSTraceHeader"]?.string ?? "" }
    }

    @Test func messagesHaveTheTraceOfTheirCallUnlessTheyHaveOne() {
        let sent = call("AmazonSQS.SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#, trace: Self.trace)
        #expect(sent.body["MD5OfMessageSystemAttributes"] == nil, "digests cover what the request has")
        #expect(received() == [Self.trace])
        let own = #"{"AWSTraceHeader":{"DataType":"String","StringValue":"Root=own"}}"#
        let entries =
            #"[{"Id":"a","MessageBody":"m"},{"Id":"b","MessageBody":"m","MessageSystemAttributes":\#(own)}]"#
        _ = call("AmazonSQS.SendMessageBatch", #"{"QueueUrl":"q","Entries":\#(entries)}"#, trace: Self.trace)
        #expect(received().sorted() == [Self.trace, "Root=own"])
        _ = call("AmazonSQS.SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#, trace: "nonsense")
        #expect(received() == [""])
    }

    @Test func eventsHaveTheTraceOfTheirCallUnlessTheyHaveOne() {
        let other = "Root=1-00000000-000000000000000000000000"
        func entry(_ more: String = "") -> String { #"{"Source":"s","DetailType":"t","Detail":"{}"\#(more)}"# }
        let entries = [entry(), entry(#","TraceHeader":"\#(other)""#), entry(#","TraceHeader":"malformed""#)]
        let input = #"{"Entries":[\#(entries.joined(separator: ","))]}"#
        #expect(call("AWSEvents.PutEvents", input, trace: Self.trace).body["FailedEntryCount"] == .integer(0))
        #expect(received().sorted() == ["", other, Self.trace].sorted())
        _ = call("AWSEvents.PutEvents", #"{"Entries":[\#(entry())]}"#, trace: "Sampled=1")
        let made = received().first ?? ""
        #expect(made.hasPrefix("Root=1-6968def") && made.hasSuffix(";Sampled=1"), "\(made)")
        #expect(made.utf8.count == Self.trace.utf8.count)
    }
}
