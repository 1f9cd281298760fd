import EventModel
import SansIO
import ServiceKit

/// The name of a user or role that is gone or renamed, which policies may still have. The name of the row is its `PrincipalKey`.
struct FormerName: Equatable {
    /// The ID of the principal that had the name last.
    let id: String
    /// When it lost the name.
    let time: Timestamp
    /// The origin of the store whose policies were edited then; nil for a declared principal.
    let editedStore: UInt64?
    /// Whether another principal has taken the name since.
    var isReused: Bool = false
    /// The accounts that must still end the grants to the name.
    var pending: Set<AccountID> = []

    /// Whether the row is no longer needed.
    var isSettled: Bool { isReused && pending.isEmpty }

    /// Whether grants that have ended for one record have also ended for the other.
    func isSameUse(as other: FormerName) -> Bool { id == other.id && time == other.time && isReused == other.isReused }
}

extension FormerName: IAMRecord {
    static let kind: ResourceKey.Kind = .init("iam-former-name")
    static let restoration: Restoration = .staysLatestUnlessPurged
    static let pluralName: String = "former names of users and roles"
    static let replacesResource: Bool = true

    init?(_ object: JSONObject) {
        guard let id = object["id"]?.string, let time = object["time"]?.integer, let isReused = object["reused"]?.bool,
            let pending = object["pending"]?.texts
        else { return nil }
        self.init(
            id: id,
            time: Timestamp(milliseconds: Int64(time)),
            editedStore: object["store"]?.string.flatMap { UInt64($0) },
            isReused: isReused,
            pending: Set(pending.compactMap { AccountID($0) })
        )
    }

    var object: JSONObject {
        var object: JSONObject = [
            "id": .string(id), "time": .integer(time.milliseconds), "reused": .bool(isReused),
            "pending": JSONValue(texts: pending.sorted().map(\.description)),
        ]
        object["store"] = editedStore.map { .string(String($0)) }
        return object
    }
}
