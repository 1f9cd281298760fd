import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts
import Webhooks

/// A URL at which an outside sender delivers events to a bus of the same account and region.
package struct WebhookSource: Sendable {
    /// The namespace of delivery ids. It differs from that of an earlier source with this name, or with another `IdFrom`.
    var uuid: String
    package let name: String
    package internal(set) var bus: String
    package internal(set) var definition: SourceDefinition
    package let created: Timestamp
    var sealedSecret: String
    /// The secret before the last rotation, and when it stops working.
    var previous: (sealedSecret: String, end: Timestamp)?
    /// A paused source refuses authentic requests, so that their senders repeat them.
    package internal(set) var isPaused: Bool = false

    /// When the previous secret stops working; nil if it already has.
    package func overlapEnd(after now: Timestamp) -> Timestamp? { previous.flatMap { now < $0.end ? $0.end : nil } }
}

extension WebhookSource: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("webhook-source")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "webhook sources"
    /// The stored kind of a paused source.
    private static let pausedKind: String = "paused"
    package static let sealedFields: [String] = ["secret", "previousSecret"]

    package init?(_ object: JSONObject) {
        guard let uuid = object["uuid"]?.string, let name = object["name"]?.string, let bus = object["bus"]?.string,
            case let given = object["preset"]?.object ?? object,
            let kind = given["kind"]?.string.flatMap(SourceDefinition.Kind.init),
            let settings = given["settings"]?.object,
            let definition = try? SourceDefinition(kind, name: name, settings: settings),
            let created = object["created"]?.integer, let secret = object["secret"]?.string
        else { return nil }
        let time = Timestamp(milliseconds: Int64(created))
        self.init(uuid: uuid, name: name, bus: bus, definition: definition, created: time, sealedSecret: secret)
        isPaused = object["kind"]?.string == Self.pausedKind
        if let secret = object["previousSecret"]?.string, let end = object["previousEnd"]?.integer {
            previous = (secret, Timestamp(milliseconds: Int64(end)))
        }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "uuid": .string(uuid), "name": .string(name), "bus": .string(bus),
            "kind": .string(definition.kind.rawValue),
            "settings": .object(definition.settings), "created": .integer(created.milliseconds),
            "secret": .string(sealedSecret),
        ]
        let preset: JSONValue = .object([
            "kind": .string(definition.kind.rawValue), "settings": .object(definition.settings),
        ])
        if isPaused {
            (object["preset"], object["kind"], object["settings"]) = (preset, .string(Self.pausedKind), nil)
        } else if let settings = definition.settingsAsHMAC {
            // A node of a release without this kind must be able to lead the cell, and to adopt the account.
            object["preset"] = preset
            (object["kind"], object["settings"]) = (.string(SourceDefinition.Kind.hmac.rawValue), .object(settings))
        }
        object["previousSecret"] = previous.map { .string($0.sealedSecret) }
        object["previousEnd"] = previous.map { .integer($0.end.milliseconds) }
        return object
    }
}

extension ResourceKey {
    package init(_ path: SourcePath) {
        self.init(WebhookSource.kind, region: path.region, account: path.account, name: path.name)
    }

    package var sourcePath: SourcePath { SourcePath(account: account, region: region, name: name) }

    package var sourceARN: String {
        "arn:\(ARN.partition(of: region)):events:\(region):\(account):\(kind.rawValue)/\(name)"
    }

    /// A bus in the account and region of a source.
    package func bus(named name: String) -> BusAddress { BusAddress(region: region, account: account, name: name) }
}
