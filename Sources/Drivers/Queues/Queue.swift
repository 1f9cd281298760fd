import EventModel
import SansIO
import StorePorts

/// A queue as the catalog knows it.
public struct Queue: Sendable, Equatable {
    /// Region, owner and name.
    public let key: QueueKey
    /// The text of the ARN, which each call for the queue needs.
    package let arnText: String
    /// The store's key for the queue's messages; never reused after the queue is deleted.
    public var number: UInt64
    /// When the queue was created.
    public var createdAt: Timestamp
    /// When the attributes last changed.
    public var modifiedAt: Timestamp
    /// The attributes that were set.
    public var attributes: QueueAttributes
    /// The tags, sorted by key.
    public var tags: [Tag]
    /// The queue's numbers in the cells from which it has moved, the latest last.
    var formerNumbers: [UInt64]
    /// The bytes of a kept queue that count for no quota; nil for all.
    var exemptBytes: Int?

    init(
        key: QueueKey,
        number: UInt64,
        createdAt: Timestamp,
        modifiedAt: Timestamp,
        attributes: QueueAttributes,
        tags: [Tag],
        formerNumbers: [UInt64] = []
    ) {
        (self.key, arnText, self.number) = (key, key.description, number)
        (self.createdAt, self.modifiedAt) = (createdAt, modifiedAt)
        (self.attributes, self.tags, self.formerNumbers) = (attributes, tags, formerNumbers)
    }

    /// The queue's ARN.
    public var arn: ARN { key.arn }
}

extension Queue {
    var configuration: [UInt8] {
        let attributes = attributes.values.map { JSONObject.Member(key: $0.name, value: .string($0.value)) }
        let tags = tags.map { JSONObject.Member(key: $0.key, value: .string($0.value)) }
        var members: JSONObject = [
            "number": .integer(number),
            "created": .integer(createdAt.milliseconds),
            "modified": .integer(modifiedAt.milliseconds),
            "attributes": .object(JSONObject(attributes)),
            "tags": .object(JSONObject(tags)),
        ]
        if !formerNumbers.isEmpty { members["formerNumbers"] = .array(formerNumbers.map { .string("\($0)") }) }
        members["exemptBytes"] = exemptBytes.map { .integer($0) }
        return JSONValue.object(members).bytes
    }

    /// The write of the queue's row.
    var write: ConfigurationChange {
        var change = ConfigurationChange(key: key.configurationKey, value: configuration)
        if attributes.isPull { change.minimumFormat = StoreMark.formatWithPulling }
        return change
    }

    /// Reads a configuration entry; nil when ``configuration`` did not write it.
    init?(_ entry: ConfigurationEntry) {
        guard let key = QueueKey(configurationKey: entry.key),
            let object = (try? JSONValue(parsing: entry.value, maximumDepth: 8))?.object,
            case .number(let lexeme)? = object["number"], let number = UInt64(lexeme),
            let created = object["created"]?.integer, let modified = object["modified"]?.integer,
            let attributes = Self.pairs(object["attributes"]), let tags = Self.pairs(object["tags"])
        else { return nil }
        self.init(
            key: key,
            number: number,
            createdAt: Timestamp(milliseconds: Int64(created)),
            modifiedAt: Timestamp(milliseconds: Int64(modified)),
            attributes: QueueAttributes(attributes.map { QueueAttribute($0.key, $0.value) }),
            tags: tags.map { Tag(key: $0.key, value: $0.value) },
            formerNumbers: object["formerNumbers"]?.array?.compactMap { UInt64($0.string ?? "") } ?? []
        )
        exemptBytes = object["exemptBytes"]?.integer
    }

    private static func pairs(_ value: JSONValue?) -> [(key: String, value: String)]? {
        guard let members = value?.object?.members else { return nil }
        var result: [(key: String, value: String)] = []
        for member in members {
            guard let text = member.value.string else { return nil }
            result.append((member.key, text))
        }
        return result
    }

    /// Adds and removes tags; an existing key gets the new value.
    mutating func changeTags(_ added: [Tag], removing removed: [String] = []) {
        tags = tags.merging(added, removing: removed).sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
    }
}
