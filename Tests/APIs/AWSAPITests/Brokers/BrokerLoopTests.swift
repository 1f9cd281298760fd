import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import SansIO
import Testing

/// Sources and destinations at one broker do not loop.
@Suite struct BrokerLoopTests {
    private static let versions = ["5", "3.1.1"]

    private func createSource(
        _ name: String,
        _ filter: String,
        _ version: String,
        bus: String,
        in scene: BrokerTargetScene
    ) {
        let access = "'Url':'mqtts://broker.example.com','Protocol':'\(version)'"
        scene.base.root(
            "sources:CreateSource",
            "'Name':'\(name)','Kind':'mqtt','EventBusName':'\(bus)',\(access),'Settings':{'Topics':['\(filter)']}"
        )
        scene.wait()
    }

    @Test(arguments: versions, versions) func aSourceIgnoresTheEchoesOfItsBus(ofSource: String, ofTarget: String) {
        let scene = BrokerTargetScene(
            "'Topic':'shop/1','Protocol':'\(ofTarget)'",
            target: "'InputPath':'$.detail.payload'"
        )
        createSource("all", "shop/#", ofSource, bus: "default", in: scene)
        // The messages of the device equal the echoes in topic and payload.
        for count in [2, 4] {
            for _ in 0..<2 { scene.broker.publish("shop/1", "7") }
            scene.wait(5)
            #expect(scene.published == Array(repeating: "shop/1 7", count: count) && scene.broker.backlog == 0)
        }
    }

    @Test(arguments: versions) func aLoopThroughTwoBusesEnds(version: String) {
        let scene = BrokerTargetScene("'Topic':'to/b','Protocol':'\(version)'")
        scene.base.createBrokerDestination("'Name':'back','Topic':'to/default','Protocol':'\(version)'")
        scene.attach("'Arn':'\(scene.base.arn("events", "mqtt-destination/back"))'", on: "b")
        for bus in ["default", "b"] { createSource(bus, "to/\(bus)", version, bus: bus, in: scene) }
        scene.put("{}")
        scene.wait(5)
        #expect(scene.broker.published.map(\.topic) == ["to/b", "to/default"] && scene.broker.backlog == 0)
    }

    @Test(arguments: versions) func aLoopThroughAPipeEnds(version: String) {
        let scene = BrokerTargetScene("'Topic':'t','Protocol':'\(version)'")
        let (base, queue) = (scene.base, scene.base.arn("sqs", "K"))
        base.root("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t','Arn':'\(queue)'}]")
        let ends = "'Source':'\(queue)','Target':'\(base.brokerDestination)'"
        base.root("pipes:CreatePipe", "'Name':'x','RoleArn':'\(base.role)',\(ends),\(PipeScene.template("again"))")
        createSource("all", "t", version, bus: "default", in: scene)
        scene.put("{}")
        scene.wait(60)
        #expect(scene.published.count == 16)
    }

    @Test(arguments: [("3.1.1", "5"), ("5", "3.1.1"), ("3.1.1", "3.1.1")])
    func aLoopThroughAnotherURLOfTheBrokerEnds(ofSource: String, ofTarget: String) {
        let fields = "'Url':'mqtts://alias.example.com','Topic':'t','Protocol':'\(ofTarget)'"
        let scene = BrokerTargetScene(fields, target: "'InputPath':'$.detail.payload'")
        createSource("all", "t", ofSource, bus: "default", in: scene)
        for payload in ["7", "7", "8"] { scene.broker.publish("t", payload) }
        scene.wait(5)
        let shown = scene.base.root("sources:DescribeSource", "'Name':'all'")
        #expect(scene.published.count == 3 * 16 && scene.broker.backlog == 0)
        #expect(shown["Dropped"]?.integer == 3 && shown["Refusals"]?.text.contains("LOOP_DETECTED") == true)
        #expect(shown["Problems"]?.text.contains("A loop with a destination") == true)
    }

    /// Without a pause, it is the missing echo of the first message that tells the brokers apart.
    @Test(arguments: [1_000, 10]) func forwardingToAnotherBrokerIsNoLoop(pause: Int) {
        let fields = "'Url':'mqtts://other.example.com','Topic':'t'"
        let scene = BrokerTargetScene(fields, target: "'InputPath':'$.detail.payload'")
        createSource("all", "t", "3.1.1", bus: "default", in: scene)
        scene.broker.relaysClients = false
        for payload in [pause == 10 ? "0" : "7"] + Array(repeating: "7", count: 39) {
            scene.broker.publish("t", payload)
            scene.base.api.shard.advance(by: .milliseconds(pause))
        }
        scene.wait()
        #expect(scene.published.count == 40)
    }

    @Test func aDestinationCannotTakeTheSessionOfASource() {
        let scene = BrokerTargetScene()
        createSource("all", "t", "5", bus: "default", in: scene)
        let id = scene.base.root("sources:DescribeSource", "'Name':'all'")["ClientId"]?.string ?? ""
        #expect(
            scene.base.error("sources:UpdateDestination", "'Name':'m','ClientId':'\(id)'").contains(
                "uses this ClientId"
            )
        )
    }

    @Test func aRefusedPublishDoesNotHideAnEqualMessageOfADevice() {
        let scene = BrokerTargetScene("'Topic':'t'", target: "'InputPath':'$.detail.payload'")
        createSource("all", "t", "3.1.1", bus: "default", in: scene)
        scene.broker.publishCode = { _ in 0x87 }
        scene.put("{'payload':7}")
        scene.broker.publishCode = { _ in 0 }
        scene.broker.publish("t", "7")
        scene.wait(5)
        #expect(scene.published == ["t 7"])
    }
}
