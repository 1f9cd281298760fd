import EventModel
import ServiceKit

/// The placeholder roles that an account kept when it created its first role.
///
/// The row stays after the last role is deleted. Otherwise that role's targets would gain all rights of the account.
struct PlaceholderList {
    var arns: Set<String>
}

extension PlaceholderList: IAMRecord {
    static let kind: ResourceKey.Kind = .init("iam-placeholders")
    static let restoration: Restoration = .staysLatestUnlessPurged
    static let pluralName: String = "lists of placeholder roles"

    init?(_ object: JSONObject) {
        guard let arns = object["arns"]?.texts else { return nil }
        self.arns = Set(arns)
    }

    var object: JSONObject { ["arns": JSONValue(texts: arns.sorted())] }
}
