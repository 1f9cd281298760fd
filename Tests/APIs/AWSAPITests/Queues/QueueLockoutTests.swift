import EventModel
import Testing

/// The root of an account and policies of its queues that deny everything (spec: control §13.2).
@Suite struct QueueLockoutTests {
    /// A common baseline: nothing without TLS. The scene speaks plain HTTP.
    private static let onlyTLS =
        #"{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"sqs:*\","#
        + #"\"Resource\":\"*\",\"Condition\":{\"Bool\":{\"aws:SecureTransport\":\"false\"}}}}"#

    @Test func theRootReadsChangesAndDeletesWhateverAPolicyDenies() {
        let scene = APIScene()
        let create = #"{"QueueName":"q","Attributes":{"Policy":"\#(Self.onlyTLS)"}}"#
        #expect(scene.queues("CreateQueue", create).status == 200)
        #expect(scene.queues("SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#).status == 403, "messages obey")
        #expect(scene.queues("ReceiveMessage", #"{"QueueUrl":"q"}"#).status == 403)
        #expect(scene.queues("PurgeQueue", #"{"QueueUrl":"q"}"#).status == 403)
        #expect(scene.queues("CreateQueue", create).status == 200, "the same queue again")
        #expect(scene.queues("GetQueueUrl", #"{"QueueName":"q"}"#).status == 200)
        let read = scene.queues("GetQueueAttributes", #"{"QueueUrl":"q","AttributeNames":["Policy"]}"#)
        #expect(read.body["Attributes"]?.object?["Policy"]?.string?.contains("SecureTransport") == true)
        #expect(scene.queues("SetQueueAttributes", #"{"QueueUrl":"q","Attributes":{"Policy":""}}"#).status == 200)
        #expect(scene.queues("SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#).status == 200)
        let again = #"{"QueueUrl":"q","Attributes":{"Policy":"\#(Self.onlyTLS)"}}"#
        #expect(scene.queues("SetQueueAttributes", again).status == 200)
        let foreign = #"{"QueueUrl":"http://x/111122223333/q"}"#
        #expect(scene.queues("DeleteQueue", foreign, as: "b").status == 403, "another account's root is not above it")
        #expect(scene.queues("DeleteQueue", #"{"QueueUrl":"q"}"#).status == 200)
    }
}
