import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import SansIO
import Testing

/// Subscribers whose targets are MQTT destinations and log groups.
@Suite struct SubscriberOutletTests {
    /// Subscribes a target to a new bus, and publishes two events. Returns the subscriber's ARN.
    private func deliver(to target: String, in base: DenyScene) -> String {
        let bus = base.root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        let invocation = "'InvokeConfiguration':{'TargetArn':'\(target)','RoleArn':'\(base.role)'}"
        let made = base.root(
            "eventbridgev2:CreateSubscriber",
            "'Name':'s','Type':'FIFO','EventBusArn':'\(bus)',\(invocation)"
        )
        let entries = [1, 2].map { "{'Source':'s','DetailType':'t','Detail':\(PipeScene.quoted("{'shop':\($0)}"))}" }
        base.root("eventbridgev2:PutEvents", "'EventBusArn':'\(bus)','Entries':[\(entries.joined(separator: ","))]")
        base.api.shard.advance(by: .seconds(5))
        return made["SubscriberArn"]?.string ?? ""
    }

    private func shops(_ bodies: [[UInt8]]) -> [Int?] {
        bodies.map { JSONObject(untrusted: $0)?["detail"]?.object?["shop"]?.integer }
    }

    @Test(arguments: [false, true]) func aBrokerGetsTheDataAtItsTopic(isSilentAtFirst: Bool) {
        let scene = BrokerTargetScene()
        if isSilentAtFirst { scene.broker.publishCode = { _ in nil } }
        _ = deliver(to: scene.base.brokerDestination, in: scene.base)
        scene.broker.publishCode = { _ in 0 }
        scene.wait(120)
        #expect(scene.published.map { $0.prefix(14) } == ["shop/1/command", "shop/2/command"])
        #expect(shops(scene.broker.published.map { Array($0.payload) }) == [1, 2])
    }

    @Test(arguments: [false, true]) func aLogGroupGetsTheDataInTheSubscribersStream(isMissingAtFirst: Bool) {
        let scene = LogScene()
        if isMissingAtFirst { scene.call("DeleteLogGroup") }
        let subscriber = deliver(to: scene.arn, in: scene.base)
        if isMissingAtFirst { scene.call("CreateLogGroup") }
        scene.wait(120)
        #expect(shops(scene.messages().map { Array($0.utf8) }) == [1, 2])
        let streams = LogScene.values("logStreamName", in: scene.call("FilterLogEvents"))
        #expect(Set(streams) == ["s/\(subscriber.suffix(25))"])
    }
}
