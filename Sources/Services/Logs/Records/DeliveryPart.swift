import EventModel
import ServiceKit
import StorePorts

/// A delivery source, a delivery destination, or a delivery that connects two of them (spec: logs §5).
///
/// Its name in the table is the resource of its ARN, such as `delivery-source:NAME`.
package struct DeliveryPart: TaggedRecord {
    package enum Role: String, CaseIterable, Sendable {
        case source = "delivery-source"
        case destination = "delivery-destination"
        case delivery

        package func key(_ name: String, beside other: ResourceKey) -> ResourceKey {
            other.sibling(DeliveryPart.kind, "\(rawValue):\(name)")
        }
    }

    package static let kind: ResourceKey.Kind = ResourceKey.Kind("log-delivery")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "log deliveries with their sources and destinations"
    package static let maximumTags: Int = 50
    package static let maximumPerRegion: Int = 1_000
    package static let maximumPerBus: Int = 10

    /// The fields as responses show them.
    package var fields: JSONObject
    /// The ARN of the bus of a source or a delivery.
    package var bus: String?
    /// The policy of a destination.
    package var policy: String?
    package var tags: [Tag] = []

    package init(fields: JSONObject) { self.fields = fields }

    package init?(_ object: JSONObject) {
        guard let fields = object["fields"]?.object else { return nil }
        (self.fields, bus, policy) = (fields, object["bus"]?.string, object["policy"]?.string)
    }

    package var object: JSONObject {
        var object: JSONObject = ["fields": .object(fields)]
        object["bus"] = bus.map(JSONValue.string)
        object["policy"] = policy.map(JSONValue.string)
        return object
    }

    /// The log group of a destination.
    package var group: ResourceKey? {
        let text = fields["deliveryDestinationConfiguration"]?.object?["destinationResourceArn"]?.string
        return text.flatMap { ARN($0) }.flatMap { ResourceKey(logGroup: $0) }
    }

    /// The source and the destination of the delivery with this key; nil for the other roles.
    package func ends(at key: ResourceKey) -> (source: ResourceKey, destination: ResourceKey)? {
        guard let source = fields["deliverySourceName"]?.string,
            let destination = fields["deliveryDestinationArn"]?.string.flatMap({ ARN($0) })
        else { return nil }
        return (Role.source.key(source, beside: key), key.sibling(Self.kind, destination.resource))
    }
}

extension ResourceKey {
    /// The ``DeliveryPart`` that an ARN names; nil for any other ARN.
    package init?(deliveryPart arn: ARN) {
        guard arn.service == "logs", let account = AccountID(arn.account),
            DeliveryPart.Role.allCases.contains(where: { arn.resource.hasPrefix("\($0.rawValue):") })
        else { return nil }
        self.init(DeliveryPart.kind, region: arn.region, account: account, name: arn.resource)
    }
}
