import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import SansIO
import Testing

extension DenyScene {
    var brokerDestination: String { arn("events", "mqtt-destination/m") }

    /// Scenes have none by default, because its connection keeps the clock busy. Later fields replace the defaults.
    func createBrokerDestination(_ fields: String = "'Name':'m'") {
        root("sources:CreateDestination", "'Name':'m','Url':'mqtts://broker.example.com','Topic':'t',\(fields)")
    }
}

/// A ``DenyScene`` whose default bus publishes the details of all events to `shop/SHOP/command`.
struct BrokerTargetScene {
    let base = DenyScene()
    var broker: MemoryBroker { base.broker }

    init(_ fields: String = "'Name':'m'", target: String = "'Id':'t'") {
        base.createBrokerDestination("'Topic':'shop/{$.detail.shop}/command',\(fields)")
        attach(target)
    }

    var targetFields: String {
        "'Arn':'\(base.brokerDestination)','RoleArn':'\(base.role)','DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'}"
    }

    func attach(_ fields: String = "'Id':'t'", on bus: String = "default") {
        let rule = "'EventBusName':'\(bus)','EventPattern':\(PipeScene.quoted("{'version':['0']}"))"
        base.root("events:PutRule", "'Name':'r',\(rule)")
        let target = "{'Id':'t','InputPath':'$.detail',\(targetFields),\(fields)}"
        base.root("events:PutTargets", "'Rule':'r','EventBusName':'\(bus)','Targets':[\(target)]")
    }

    func wait(_ seconds: Int = 1) { base.api.shard.advance(by: .seconds(seconds)) }

    func put(_ details: String...) {
        let entries = details.map { "{\(DenyScene.event),'Detail':\(PipeScene.quoted($0))}" }
        base.root("events:PutEvents", "'Entries':[\(entries.joined(separator: ","))]")
        wait()
    }

    func update(_ fields: String) {
        base.root("sources:UpdateDestination", "'Name':'m',\(fields)")
        wait()
    }

    /// Topic and payload of each message that the broker has taken.
    var published: [String] {
        broker.published.map { "\($0.topic) \(String(decoding: $0.payload, as: UTF8.self).replacing("\"", with: "'"))" }
    }

    var shown: JSONObject { base.root("sources:DescribeDestination", "'Name':'m'") }
    var letters: String { base.receive("dead") }
}
