import Authorization
import EventModel
import MQTT
import SansIO
import ServiceKit
import StorePorts

/// A topic at an MQTT broker, to which rules, schedules and pipes of the same account and region can publish.
package struct BrokerDestination {
    package let access: BrokerAccess
    package let topic: TopicTemplate
    package let retains: Bool
    package let created: Timestamp
    package var payloadFormat: PayloadFormat = .json
    package var isPaused: Bool = false
    /// When the last pause ended.
    var resumed: Timestamp?
}

extension BrokerDestination: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("mqtt-destination")
    package static let restoration: Restoration = .goesBackWithSecrets(title: "MQTT destinations")
    package static let pluralName: String = "MQTT destinations"
    package static let sealedFields: [String] = BrokerAccess.sealedFields

    package init?(_ object: JSONObject) {
        guard let access = BrokerAccess(stored: object), let text = object["topic"]?.string,
            let topic = try? TopicTemplate(text), let retains = object["retain"]?.bool,
            let created = object["created"]?.integer,
            let format = PayloadFormat(rawValue: object["payloadFormat"]?.string ?? PayloadFormat.json.rawValue)
        else { return nil }
        self.init(access: access, topic: topic, retains: retains, created: Timestamp(milliseconds: Int64(created)))
        payloadFormat = format
        isPaused = object["paused"]?.bool ?? false
        resumed = object["resumed"]?.integer.map { Timestamp(milliseconds: Int64($0)) }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "topic": .string(topic.text), "retain": .bool(retains), "created": .integer(created.milliseconds),
        ]
        if payloadFormat != .json { object["payloadFormat"] = .string(payloadFormat.rawValue) }
        if isPaused { object["paused"] = true }
        object["resumed"] = resumed.map { .integer($0.milliseconds) }
        access.write(to: &object)
        return object
    }

    /// Includes the connection with its TLS buffers.
    package var compiledBytes: Int { topic.footprint + (96 << 10) }
}

extension ResourceKey {
    /// Parses the ARN of an MQTT destination, in any partition.
    package init?(destination arn: ARN) {
        let prefix = "\(BrokerDestination.kind.rawValue)/".utf8
        guard arn.service == "events", arn.resource.utf8.starts(with: prefix), let account = AccountID(arn.account)
        else { return nil }
        let name = String(Substring(arn.resource.utf8.dropFirst(prefix.count)))
        self.init(BrokerDestination.kind, region: arn.region, account: account, name: name)
    }

    package var destinationARN: String {
        "arn:\(ARN.partition(of: region)):events:\(region):\(account):\(kind.rawValue)/\(name)"
    }
}

extension Resolved where Address == ResourceKey {
    /// Resolves a destination that may not exist.
    package init(destination key: ResourceKey) {
        let resource = PolicyResource(arn: key.destinationARN, account: key.account, region: key.region)
        self.init(address: key, resource: resource)
    }
}
