import EventModel
import SansIO
import ServiceKit

/// The sealed keys that sign the sessions of one role. The row's name is the role's unique id.
struct SessionKeyRecord: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("session-key")
    static let restoration: Restoration = .staysLatest
    static let pluralName: String = "session keys"
    static let sealedFields: [String] = ["current", "previous"]

    var roleARN: String
    /// When the current key was generated.
    var createdAt: Timestamp
    var current: String
    var previous: String?

    var object: JSONObject {
        var object: JSONObject = [
            "role": .string(roleARN), "createdAt": .integer(createdAt.milliseconds), "current": .string(current),
        ]
        object["previous"] = previous.map(JSONValue.string)
        return object
    }
}

extension SessionKeyRecord {
    init?(_ object: JSONObject) {
        guard let role = object["role"]?.string, let time = object["createdAt"]?.integer,
            let current = object["current"]?.string
        else { return nil }
        self.init(
            roleARN: role,
            createdAt: Timestamp(milliseconds: Int64(time)),
            current: current,
            previous: object["previous"]?.string
        )
    }
}
