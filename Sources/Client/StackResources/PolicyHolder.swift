import EventModel
import SansIO
import StackCalls

/// A role, a user or a group. IAM compares its name, and those of its policies, without case.
struct PolicyHolder {
    /// The raw value is the noun in IAM's operations.
    enum Kind: String, CaseIterable, Sendable {
        case role = "Role"
        case user = "User"
        case group = "Group"

        var nameField: String { "\(rawValue)Name" }
        /// The property of a policy that lists its holders of this kind.
        var listProperty: String { "\(rawValue)s" }
    }

    let kind: Kind
    let name: String

    var title: String { "\(kind.rawValue.lowercased()) \(name)" }

    /// Those that the properties `Roles`, `Users` and `Groups` list.
    static func listed(in properties: JSONObject) -> [PolicyHolder] {
        Kind.allCases.flatMap { (kind: Kind) -> [PolicyHolder] in
            properties.strings(in: kind.listProperty).map { PolicyHolder(kind: kind, name: $0) }
        }
    }

    func isSame(as other: PolicyHolder) -> Bool { kind == other.kind && [name].hasIAMName(other.name) }

    /// The input of an operation on the holder.
    func input(_ fields: JSONObject = [:]) -> JSONObject {
        var input: JSONObject = fields
        input[kind.nameField] = .string(name)
        return input
    }

    /// All pages of one of its lists. With `field`, the elements are objects.
    func names(_ operation: String, items: String, field: String? = nil, at site: ResourceSite) throws(CallFailure)
        -> [String]
    {
        let found: [JSONValue] = try site.caller.list(.iam, operation, input(), items: items, paging: .marker)
        guard let field else { return found.compactMap(\.string) }
        return found.compactMap { $0.object?[field]?.string }
    }

    /// Nil if the holder or the policy does not exist.
    func inlineDocument(named policy: String, at site: ResourceSite) throws(CallFailure) -> JSONValue? {
        let request: JSONObject = input(["PolicyName": .string(policy)])
        guard let output = try site.caller.callIfPresent(.iam, "Get\(kind.rawValue)Policy", request) else { return nil }
        let text: String = try output.requiredText("PolicyDocument")
        return JSONObject(untrusted: Array(text.utf8)).map(JSONValue.object) ?? .string(text)
    }

    func attach(_ arn: String, at site: ResourceSite) throws(CallFailure) {
        try site.caller.perform(.iam, "Attach\(kind.rawValue)Policy", input(["PolicyArn": .string(arn)]))
    }

    func detach(_ arn: String, at site: ResourceSite) throws(CallFailure) {
        guard !site.keptParts.has(arn, of: self) else { return }
        try site.caller.callIfPresent(.iam, "Detach\(kind.rawValue)Policy", input(["PolicyArn": .string(arn)]))
    }
}

extension [String] {
    func hasIAMName(_ name: String) -> Bool {
        let key: TextKey = TextKey(name.lowercased())
        return contains { TextKey($0.lowercased()) == key }
    }
}

extension JSONObject {
    /// Reduces lists of names to those that `wanted` has, in its order, because others may add to them.
    func restricting(_ lists: [String], to wanted: JSONObject) -> JSONObject {
        var result: JSONObject = self
        for list in lists {
            let present: [String] = strings(in: list)
            result[list] = .array(wanted.strings(in: list).filter(present.hasIAMName).map(JSONValue.string))
        }
        return result
    }
}

extension CallFailure {
    /// The refusal to delete an IAM entity that has what its stack did not give it.
    static func additions(_ additions: [String], to entity: String) -> CallFailure {
        CallFailure(
            .conflict,
            "The \(entity) has what this stack did not add: \(additions.joined(separator: ", ")). Remove that first."
        )
    }
}
