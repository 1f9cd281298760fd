import EventModel
import SansIO

extension Schedule {
    /// The schedule as JSON. Members with their usual values are left out.
    var encoded: [UInt8] {
        var object = JSONObject()
        object[expression: "expression"] = expression
        object["created"] = .integer(created.milliseconds)
        func add(_ key: String, _ value: JSONValue) { object.members.append(.init(key: key, value: value)) }
        if zone != "UTC" { add("zone", .string(zone)) }
        if let start { add("start", .integer(start.milliseconds)) }
        if let end { add("end", .integer(end.milliseconds)) }
        if let window { add("window", .integer(window)) }
        if !isEnabled { add("enabled", false) }
        if isTemporary { add("temporary", true) }
        if modified != created { add("modified", .integer(modified.milliseconds)) }
        if !members.members.isEmpty { add("members", .object(members)) }
        return JSONValue.object(object).bytes
    }

    init?(encoded bytes: [UInt8]) {
        // The record wraps JSON of a request, which earlier releases accepted up to the parser's own depth limit.
        guard let object = (try? JSONValue(parsing: bytes, maximumDepth: Quotas.maximumJSONDepth + 8))?.object else {
            return nil
        }
        guard let expression = object[expression: "expression"], let created = object["created"]?.time else {
            return nil
        }
        self.init(expression: expression, created: created)
        for member in object.members {
            switch member.key {
            case "zone": zone = member.value.string ?? zone
            case "start": start = member.value.time
            case "end": end = member.value.time
            case "window": window = member.value.integer
            case "enabled": isEnabled = member.value.bool ?? true
            case "temporary": isTemporary = member.value.bool ?? false
            case "modified": modified = member.value.time ?? created
            case "members": members = member.value.object ?? [:]
            default: break
            }
        }
    }

    /// The bytes by which two requests are compared: everything that the owner chose.
    var fingerprint: [UInt8] {
        if let requestFingerprint { return requestFingerprint }
        var copy = self
        copy.created = .zero
        copy.modified = .zero
        return copy.encoded
    }
}

extension JSONValue {
    /// A time that was written in milliseconds.
    var time: Timestamp? { integer.map { Timestamp(milliseconds: Int64($0)) } }
}

/// A group as its entry in the store has it.
struct GroupRow: Sendable, Equatable {
    var group: ScheduleGroup
    /// The request that created the group; nil if it had no token.
    var token: RequestToken?

    init(_ group: ScheduleGroup, token: RequestToken? = nil) {
        self.group = group
        self.token = token
    }

    /// About what the row takes in memory.
    var memoryBytes: Int { group.tags.reduce(512) { $0 + 128 + $1.key.utf8.count + $1.value.utf8.count } }

    /// The entry's value: a JSON object, and the token behind it in a member.
    var value: [UInt8] {
        let tags = group.tags.map { JSONValue.array([.string($0.key), .string($0.value)]) }
        var object: JSONObject = [
            "created": .integer(group.created.milliseconds), "modified": .integer(group.modified.milliseconds),
            "tags": .array(tags),
        ]
        if group.isDeleting { object["deleting"] = true }
        if let token {
            var bytes: [UInt8] = []
            token.write(to: &bytes)
            object["token"] = .string(Hexadecimal.text(bytes))
        }
        return JSONValue.object(object).bytes
    }

    init?(_ value: [UInt8]) {
        guard let object = (try? JSONValue(parsing: value))?.object, let created = object["created"]?.time else {
            return nil
        }
        group = ScheduleGroup(created: created)
        group.modified = object["modified"]?.time ?? created
        group.isDeleting = object["deleting"]?.bool ?? false
        for tag in object["tags"]?.array ?? [] {
            guard let pair = tag.array, pair.count == 2, let key = pair[0].string, let value = pair[1].string else {
                return nil
            }
            group.tags.append(Tag(key: key, value: value))
        }
        if let text = object["token"]?.string, let bytes = Hexadecimal.bytes(text) {
            var reader = ByteReader(bytes)
            token = RequestToken(&reader)
        }
    }

    /// The bytes by which two requests to create a group are compared.
    static func fingerprint(_ tags: [Tag]) -> [UInt8] {
        var row = GroupRow(ScheduleGroup(created: .zero))
        row.group.tags = tags
        return row.value
    }
}
