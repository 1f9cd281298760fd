import EventModel
import MQTT
import SansIO
import ServiceKit
import StorePorts

/// A subscription at an MQTT broker, whose messages become events on a bus of the same account and region.
package struct BrokerSource: Sendable {
    /// Its `Kind` among the sources.
    package static let kindName: String = "mqtt"

    package let name: String
    package internal(set) var bus: String
    package internal(set) var settings: BrokerSourceSettings
    package internal(set) var access: BrokerAccess
    package let created: Timestamp
    /// The filters of the broker's session. With them, the next process recognizes a lost session, and filters to unsubscribe.
    var knownFilters: [String] = []
    /// How long the broker last said that it keeps the session. It is stored, because a paused source cannot ask again.
    var sessionExpirySeconds: UInt32?
    /// A paused source is disconnected, and its session at the broker collects the messages.
    package internal(set) var isPaused: Bool = false

    /// Whether a change that was authorized for one may be applied to the other.
    func hasSameDefinition(as other: BrokerSource) -> Bool {
        created == other.created && bus == other.bus && access == other.access
            && JSONValue.object(settings.object).bytes == JSONValue.object(other.settings.object).bytes
    }
}

extension BrokerSource: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("mqtt-source")
    package static let restoration: Restoration = .goesBackWithSecrets(title: "MQTT sources")
    package static let pluralName: String = "MQTT sources"
    package static let sealedFields: [String] = BrokerAccess.sealedFields

    package init?(_ object: JSONObject) {
        guard let name = object["name"]?.string, let bus = object["bus"]?.string,
            let given = object["settings"]?.object, let settings = try? BrokerSourceSettings(given, name: name),
            let access = BrokerAccess(stored: object), let created = object["created"]?.integer
        else { return nil }
        let time = Timestamp(milliseconds: Int64(created))
        self.init(name: name, bus: bus, settings: settings, access: access, created: time)
        knownFilters = object["knownFilters"]?.array?.compactMap(\.string) ?? []
        sessionExpirySeconds = object["sessionExpiry"]?.integer.flatMap { UInt32(exactly: $0) }
        isPaused = object["paused"]?.bool ?? false
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "name": .string(name), "bus": .string(bus), "settings": .object(settings.object),
            "created": .integer(created.milliseconds), "knownFilters": .array(knownFilters.map(JSONValue.string)),
        ]
        object["sessionExpiry"] = sessionExpirySeconds.map { .integer($0) }
        if isPaused { object["paused"] = true }
        access.write(to: &object)
        return object
    }

    /// The connection with its TLS buffers, and the filters as two other dialects read them. Messages count separately.
    package var compiledBytes: Int {
        let translated: [String] = settings.topics.filter { $0.utf8.contains { ".*>".utf8.contains($0) } }
        return translated.reduce(96 << 10) { $0 + 2 * $1.utf8.count }
    }
}
