import EventModel
import Router
import SansIO

/// An archive: it keeps the events of a bus that match its pattern, for replays.
public struct Archive: Sendable, Equatable {
    /// The number under which the store keeps the events. Another archive of the same name has another number.
    public internal(set) var number: UInt64
    /// The bus whose events the archive keeps.
    public let bus: BusAddress
    /// When the archive was created.
    public let created: Timestamp
    /// The owner's description.
    public var description: String?
    /// The event pattern, byte for byte; nil for all events.
    public var pattern: String?
    /// How many days the archive keeps an event after it came; 0 for ever.
    public var retentionDays = 0
    /// The key identifier as given. The key ring has the key that it named.
    public var kmsKeyIdentifier: String?

    /// Creates an archive that keeps all events for ever.
    public init(number: UInt64, bus: BusAddress, created: Timestamp) {
        self.number = number
        self.bus = bus
        self.created = created
    }
}

extension CatalogCoding {
    static func encode(_ archive: Archive) -> JSONValue {
        var object: JSONObject = [
            "number": .integer(archive.number),
            "bus": .string(archive.bus.arn),
            "created": .integer(archive.created.milliseconds),
            "retentionDays": .integer(archive.retentionDays),
        ]
        object["description"] = archive.description.map(JSONValue.string)
        object["pattern"] = archive.pattern.map(JSONValue.string)
        object["kmsKeyIdentifier"] = archive.kmsKeyIdentifier.map(JSONValue.string)
        return .object(object)
    }

    static func archive(_ object: JSONObject) -> Archive? {
        guard case .number(let lexeme)? = object["number"], let number = UInt64(lexeme),
            let bus = object["bus"]?.string.flatMap(BusAddress.init(arn:)), let created = object["created"]?.integer,
            let retentionDays = object["retentionDays"]?.integer
        else { return nil }
        var archive = Archive(number: number, bus: bus, created: Timestamp(milliseconds: Int64(created)))
        archive.description = object["description"]?.string
        archive.pattern = object["pattern"]?.string
        archive.retentionDays = retentionDays
        archive.kmsKeyIdentifier = object["kmsKeyIdentifier"]?.string
        return archive
    }
}
