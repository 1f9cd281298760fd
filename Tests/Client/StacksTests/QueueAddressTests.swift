import EventModel
import StackCalls
import StackResources
import Testing

@Suite struct QueueAddressTests {
    @Test(arguments: ["/111122223333/q", "/111122223333/other", "/111122223333/other#/111122223333/q"])
    func aQueueKeepsItsRecordedHostAndItsOwnPath(path: String) throws {
        let scene = try StackScene()
        try scene.call(.sqs, "CreateQueue", #"{"QueueName":"q"}"#)
        try scene.call(.sqs, "SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#)
        let type = try #require(ResourceTypes.named("AWS::SQS::Queue"))
        let recorded = ResourceIdentity(reference: "https://east.example.com:8443" + path)
        let spec = ResourceSpec(owner: "", properties: ["QueueName": "q"])
        let live = try #require(try type.read(spec, identity: recorded, at: scene.site()))
        #expect(live.identity.reference == "https://east.example.com:8443/111122223333/q")
        #expect(try type.contents(of: live, at: scene.site()) == "1 message")
    }
}
