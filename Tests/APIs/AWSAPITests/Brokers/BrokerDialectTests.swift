import EventModel
import MQTT
import MemoryNode
import Testing

/// Destinations for plain devices, and at brokers that read topics in their own way.
@Suite struct BrokerDialectTests {
    private static let versions = ["5", "3.1.1"]
    private static let connAckOfRabbitMQ: [MQTTProperties.Number: UInt32] = [
        .maximumQoS: 1, .sharedSubscriptionAvailable: 0, .sessionExpiry: 86_400, .topicAliasMaximum: 16,
        .maximumPacketSize: 1 << 24,
    ]

    /// A scene whose source feeds the bus that publishes.
    private func loop(at dialect: MQTTDialect, destination: String, source: String, filters: String)
        -> BrokerTargetScene
    {
        let scene = BrokerTargetScene(destination, target: "'InputPath':'$.detail.payload'")
        scene.broker.dialect = dialect
        let fields = "'Name':'all','Kind':'mqtt','Url':'mqtts://broker.example.com','Settings':{'Topics':[\(filters)]}"
        scene.base.root("sources:CreateSource", "\(fields),\(source)")
        scene.wait()
        return scene
    }

    private func counts(_ scene: BrokerTargetScene) -> [Int?] {
        scene.wait(5)
        let shown = scene.base.root("sources:DescribeSource", "'Name':'all'")
        return ["Accepted", "Echoes", "Refused"].map { shown[$0]?.integer }
    }

    @Test func aRelayGetsBareTextOrBytes() throws {
        let fields = "'Topic':'home/{levels:$.detail.room}/set','PayloadFormat':'text'"
        let scene = BrokerTargetScene(fields, target: "'InputPath':'$.detail.state'")
        scene.put("{'room':'attic/lamp','state':'on'}", "{'room':'hall'}")
        #expect(scene.published == ["home/attic/lamp/set on"] && scene.letters.contains("selects nothing"))
        scene.update("'Topic':'t'")
        #expect(
            try scene.shown["PayloadFormat"] == "text" && scene.base.deliver().simulation.contains("selects nothing")
        )
        scene.update("'PayloadFormat':'binary'")
        scene.put("{'state':'AP8='}")
        #expect(scene.broker.published.last?.payload == [0, 255])
        scene.update("'PayloadFormat':'json'")
        scene.put("{'state':'on'}")
        #expect(scene.published.last == "t 'on'" && scene.shown["PayloadFormat"] == nil)
        #expect(scene.base.error("sources:UpdateDestination", "'Name':'m','PayloadFormat':'hex'").contains("binary"))
    }

    @Test func schedulesAndPipesPublishTextToo() {
        let scene = BrokerTargetScene("'Topic':'t','PayloadFormat':'text'")
        let (base, input) = (scene.base, PipeScene.quoted("'on'"))
        base.root(
            "scheduler:CreateSchedule",
            "'Name':'s',\(DenyScene.timing),'Target':{\(scene.targetFields),'Input':\(input)}"
        )
        scene.wait(30)
        let ends = "'Source':'\(base.arn("sqs", "K"))','Target':'\(base.brokerDestination)'"
        base.root(
            "pipes:CreatePipe",
            "'Name':'x','RoleArn':'\(base.role)',\(ends),\(PipeScene.template("<$.body.state>"))"
        )
        base.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':\(PipeScene.quoted("{'state':'off'}"))")
        scene.wait(5)
        #expect(scene.published == ["t on", "t off"])
    }

    @Test(arguments: versions, versions) func aRewrittenEchoIsIgnored(ofSource: String, ofTarget: String) {
        for topic in ["shop/v1.0/set", "shop/v1.0/a*"] {
            let scene = loop(
                at: .rabbitmq,
                destination: "'Topic':'\(topic)','Protocol':'\(ofTarget)'",
                source: "'Protocol':'\(ofSource)'",
                filters: "'shop/v1.0/#'"
            )
            scene.broker.publish("shop/v1.0/state", "7")
            #expect(counts(scene) == [1, 1, 0])
        }
    }

    @Test(arguments: [
        ("auto", "auto", [16, 0, 1]), ("rabbitmq", "auto", [1, 1, 0]), ("auto", "rabbitmq", [1, 1, 0]),
    ])
    func aLoopThatOnlyRabbitMQClosesEnds(ofSource: String, ofTarget: String, expected: [Int]) {
        let scene = loop(
            at: .rabbitmq,
            destination: "'Topic':'shop.set','Protocol':'3.1.1','Dialect':'\(ofTarget)'",
            source: "'Protocol':'3.1.1','Dialect':'\(ofSource)'",
            filters: "'shop/#'"
        )
        scene.broker.publish("shop/state", "7")
        #expect(counts(scene).compactMap { $0 } == expected)
    }

    @Test func aStandardBrokerLosesNoMessageToTheSimilarTopicOfADestination() {
        let version = "'Protocol':'3.1.1'"
        let scene = loop(
            at: .standard,
            destination: "'Topic':'shop.set',\(version)",
            source: version,
            filters: "'shop/#'"
        )
        for _ in 0..<20 {
            scene.broker.publish("shop/set", "7")
            scene.wait()
        }
        #expect(counts(scene) == [20, 0, 0])
    }

    @Test(arguments: [("'shop/*'", 1), ("'shop/>'", 1), ("'shop/*','shop/set'", 2)])
    func theWildcardsOfNATSBringNoLoop(filters: String, echoes: Int) {
        let version = "'Protocol':'3.1.1'"
        let scene = loop(at: .nats, destination: "'Topic':'shop/set',\(version)", source: version, filters: filters)
        scene.broker.publish("shop/state", "7")
        #expect(counts(scene) == [1, echoes, 0])
    }

    @Test(arguments: ["'Protocol':'5'", "'Protocol':'3.1.1','Dialect':'rabbitmq'"])
    func aDotAddsNoLevelAtRabbitMQ(fields: String) {
        let scene = BrokerTargetScene("'Topic':'{$.detail.shop}'")
        scene.put("{'shop':'17.door'}")
        #expect(scene.published.count == 1)
        scene.broker.limits = Self.connAckOfRabbitMQ
        scene.update("'ClientId':'other',\(fields)")
        scene.put("{'shop':'17.door'}", "{'shop':17}")
        #expect(scene.broker.published.map(\.topic) == ["17.door", "17"] && scene.letters.contains("contains a dot"))
        scene.update("'Dialect':'standard'")
        scene.put("{'shop':'18.door'}")
        #expect(scene.broker.published.last?.topic == "18.door")
    }

    @Test func aMessageThatWaitsForCONNACKIsCheckedAgainstIt() {
        let scene = BrokerTargetScene("'Topic':'{$.detail.shop}'")
        scene.wait()
        scene.broker.limits = Self.connAckOfRabbitMQ
        scene.broker.closesFor = { [broker = scene.broker] _ in broker.connects.count == 1 }
        scene.put("{'shop':'17.door'}", "{'shop':17}")
        scene.wait(5)
        #expect(scene.broker.published.map(\.topic) == ["17"] && scene.shown["Failed"] == 1)
        let letters = scene.letters
        #expect(letters.contains("INVALID_PARAMETER") && letters.contains("contains a dot"))
    }
}
