import EventModel
import MemoryPorts
import Testing

/// ARNs name the partition of their region (spec: control §3.1).
@Suite struct PartitionTests {
    @Test(arguments: [
        ("eu-west-1", "aws"), ("cn-north-1", "aws-cn"), ("us-gov-west-1", "aws-us-gov"), ("eusc-de-east-1", "aws-eusc"),
    ])
    func anEventCrossesAccountsInEveryPartition(region: String, partition: String) {
        let scene = APIScene()
        scene.region = region
        let identity = scene.form("Action=GetCallerIdentity&Version=2011-06-15", service: "sts")
        #expect(identity.text.contains("<Arn>arn:\(partition):iam::111122223333:root</Arn>"))
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        let attributes = scene.queues("GetQueueAttributes", #"{"QueueUrl":"q","AttributeNames":["QueueArn"]}"#)
        let queue = "arn:\(partition):sqs:\(region):111122223333:q"
        #expect(attributes.body["Attributes"]?.object?["QueueArn"]?.string == queue)
        let bus = "arn:\(partition):events:\(region):111122223333:event-bus/b"
        #expect(scene.events("CreateEventBus", #"{"Name":"b"}"#).body["EventBusArn"]?.string == bus)
        let rule = scene.events("PutRule", #"{"Name":"r","EventBusName":"b","EventPattern":"{\"source\":[\"s\"]}"}"#)
        #expect(rule.body["RuleArn"]?.string == "arn:\(partition):events:\(region):111122223333:rule/b/r")
        let target = #"{"Rule":"r","EventBusName":"\#(bus)","Targets":[{"Id":"q","Arn":"\#(queue)"}]}"#
        #expect(scene.events("PutTargets", target).body["FailedEntryCount"] == .integer(0))
        let entry = #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}","EventBusName":"\#(bus)"}]}"#
        #expect(scene.events("PutEvents", entry, as: "b").code == "AccessDeniedException")
        let policy =
            #"{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":"#
            + #"\"arn:\#(partition):iam::444455556666:root\"},\"Action\":\"events:PutEvents\",\"Resource\":\"\#(bus)\"}}"#
        #expect(scene.events("PutPermission", #"{"EventBusName":"b","Policy":"\#(policy)"}"#).status == 200)
        #expect(scene.events("PutEvents", entry, as: "b").body["FailedEntryCount"] == .integer(0))
        scene.shard.advance(by: .seconds(1))
        #expect(scene.queues("ReceiveMessage", #"{"QueueUrl":"q"}"#).body["Messages"]?.array?.count == 1)
    }

    @Test func aPartitionOfAnotherRegionIsNoneOfOurs() {
        let scene = APIScene()
        let rule = "arn:aws-cn:events:us-east-1:111122223333:rule/r"
        #expect(scene.events("ListTagsForResource", #"{"ResourceARN":"\#(rule)"}"#).status == 400)
        // Versions that knew only one partition have stored such ARNs.
        #expect(ARN("arn:aws:events:cn-north-1:111122223333:event-bus/b")?.hasPartitionOfRegion == true)
    }
}
