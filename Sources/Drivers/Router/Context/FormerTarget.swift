import EventModel
import StorePorts

/// A target with the pattern that its rule had before an edge's template removed, disabled or changed either.
package struct FormerTarget: Equatable {
    /// Tells it from other patterns of the same revision. Later ones have higher numbers.
    package let number: UInt64
    package let bus: BusAddress
    /// The key of the target's revision.
    package let key: UInt64
    package let pattern: String
    /// The ``TargetRevision/path`` of each target that takes over its events.
    package var successors: [String] = []
    /// Whether the target is about to be removed. Until then, its events do not also go to a successor.
    package var isLeaving: Bool = false
    /// Whether it takes events from other cells, because a backlog is still to arrive.
    package var isForBacklog: Bool = false

    static let prefix: String = "former-target/"

    package init(number: UInt64, bus: BusAddress, key: UInt64, pattern: String) {
        self.number = number
        self.bus = bus
        self.key = key
        self.pattern = pattern
    }

    init?(_ entry: ConfigurationEntry) {
        guard let row = (try? JSONValue(parsing: entry.value))?.object,
            let number = entry.key.split(separator: "/").last.flatMap({ UInt64($0) }),
            let bus = row["bus"]?.string.flatMap({ BusAddress(arn: $0) }),
            let key = row["key"]?.string.flatMap({ UInt64($0) }), let pattern = row["pattern"]?.string
        else { return nil }
        self.init(number: number, bus: bus, key: key, pattern: pattern)
        successors = row["successors"]?.array?.compactMap(\.string) ?? []
        isLeaving = row["isLeaving"]?.bool == true
        isForBacklog = row["isForBacklog"]?.bool == true
    }

    var rowKey: String { "\(Self.prefix)\(bus.region)/\(bus.account)/\(number)" }

    var rowValue: [UInt8] {
        JSONValue.object([
            "bus": .string(bus.arn), "key": .string(String(key)), "pattern": .string(pattern),
            "successors": .array(successors.map(JSONValue.string)), "isLeaving": .bool(isLeaving),
            "isForBacklog": .bool(isForBacklog),
        ]).bytes
    }
}

extension TargetRevision {
    /// `RULE/ID`, which identifies a target on its bus through all its revisions.
    package var path: String { "\(rule)/\(target.id)" }
}

extension Target {
    /// Whether a definition differs from this one at most in its id.
    package func deliversLike(_ other: JSONObject) -> Bool {
        definition.members.count == other.members.count
            && definition.members.allSatisfy { $0.key == "Id" || other[$0.key] == $0.value }
    }
}
