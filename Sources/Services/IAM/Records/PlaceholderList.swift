import EventModel
import ServiceKit

/// The placeholder roles of an account that has had a real role.
///
/// The row stays after the last role is deleted. Otherwise that role's targets would gain all rights of the account.
struct PlaceholderList: Equatable {
    /// The placeholders that were in use when a role was created, except those that a role has replaced.
    var arns: Set<String> = []
    /// While Busbar's commands have made all roles of the account: their lower-case names. Any other name can still become a
    /// placeholder. A release that drops this field closes the list, and so grants nothing.
    var excluded: Set<String>?

    var isClosed: Bool { excluded == nil }
}

extension PlaceholderList: IAMRecord {
    static let kind: ResourceKey.Kind = .init("iam-placeholders")
    static let restoration: Restoration = .staysLatestUnlessPurged
    static let pluralName: String = "lists of placeholder roles"
    /// An account cannot keep its placeholders by filling its memory.
    static let replacesResource: Bool = true

    init?(_ object: JSONObject) {
        guard let arns = object["arns"]?.texts else { return nil }
        self.init(arns: Set(arns), excluded: object["excluded"]?.texts.map(Set.init))
    }

    var object: JSONObject {
        var object: JSONObject = ["arns": JSONValue(texts: arns.sorted())]
        object["excluded"] = excluded.map { JSONValue(texts: $0.sorted()) }
        return object
    }
}

extension IAMIdentity {
    /// How the descriptions begin with which `busbar` and the console create roles.
    private static let commandMarks: [String] = ["Created by busbar subscription ", "Created by the console "]

    /// Whether it is a role that counts as its account's first. A tenant who imitates a mark gets only a role that is as real as any.
    var endsPlaceholders: Bool {
        kind == .role && !isTeam && !Self.commandMarks.contains { description?.hasPrefix($0) == true }
    }
}
