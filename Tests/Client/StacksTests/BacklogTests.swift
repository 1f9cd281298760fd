import EventModel
import StackCalls
import Stacks
import Testing

/// A queue tells the age of its oldest message.
@Suite struct BacklogTests {
    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private func send(delay: Int) throws {
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'{}','DelaySeconds':\(delay)")
    }

    @Test func onlyItsNameSelectsTheAgeOfTheOldestMessage() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        let name = "ApproximateAgeOfOldestMessage"
        func age() throws -> String? {
            let fields = "\(EngineBench.url("q")),'AttributeNames':['\(name)']"
            return try bench.call(.sqs, "GetQueueAttributes", fields)["Attributes"]?.object?[name]?.string
        }
        #expect(try age() == nil)
        try send(delay: 0)
        bench.scene.advance(by: .seconds(70))
        #expect(try age() == "70")
        #expect(try bench.attribute(name, of: "q") == nil)
    }
}
