import EventModel
import MemoryPorts
import Testing

/// The sequence numbers of messages in FIFO queues (spec: control §13.3).
@Suite struct QueueSequenceTests {
    /// A consumer that leaves out the numbers it has seen must not miss a message.
    @Test func twoTargetsGiveAnEventTwoNumbers() {
        let scene = APIScene()
        scene.queues("CreateQueue", #"{"QueueName":"q.fifo","Attributes":{"FifoQueue":"true"}}"#)
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#)
        let target = #""Arn":"arn:aws:sqs:us-east-1:111122223333:q.fifo","SqsParameters":{"MessageGroupId":"g"}"#
        scene.events("PutTargets", #"{"Rule":"r","Targets":[{"Id":"1",\#(target)},{"Id":"2",\#(target)}]}"#)
        scene.events("PutEvents", #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#)
        scene.shard.advance(by: .seconds(1))
        let input = #"{"QueueUrl":"q.fifo","MaxNumberOfMessages":10,"MessageSystemAttributeNames":["SequenceNumber"]}"#
        let messages = scene.queues("ReceiveMessage", input).body["Messages"]?.array ?? []
        let numbers = messages.compactMap { $0.object?["Attributes"]?.object?["SequenceNumber"]?.string }
        #expect(numbers.count == 2 && numbers[0] < numbers[1], "\(numbers)")
    }
}
