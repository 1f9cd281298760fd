import AccessPolicy
import Authorization
import EventModel
import SansIO

/// The deletion or renaming of a user or role, as an edit of the policies that name it.
struct PrincipalChange: Equatable {
    /// Which principals of a policy are meant.
    private enum Subject: Equatable {
        /// The resource part of an ARN, and how that of a role's sessions begins.
        case arn(String, sessionPrefix: String?)
        /// A name with any path and in any letter case.
        case name(PrincipalKey)
    }

    let account: String
    private let old: Subject
    /// The resource part of the ARN afterwards.
    private let new: String
    let isDeletion: Bool

    var owner: WorkOwner { .account(AccountID(account)) }

    /// `renamed` is nil for a deletion. The result is nil if no policy can be affected.
    init?(_ identity: IAMIdentity, to renamed: IAMIdentity?, in account: AccountID) {
        let kind: String = identity.kind.rawValue
        let resource: String = kind + identity.path + identity.name
        self.account = account.description
        old = .arn(resource, sessionPrefix: identity.kind == .role ? "assumed-role/\(identity.name)/" : nil)
        new = renamed.map { kind + $0.path + $0.name } ?? Self.deleted(kind, identity.id)
        isDeletion = renamed == nil
        if identity.kind == .group || resource == new { return nil }
    }

    /// Ends the grants to a name that the principal with an id had.
    init(ending name: PrincipalKey, of id: String, in account: AccountID) {
        self.account = account.description
        old = .name(name)
        new = Self.deleted(name.kind.rawValue, id)
        isDeletion = true
    }

    /// No name has a colon. AWS shows the bare id, which earlier releases could not parse after an account move.
    private static func deleted(_ kind: String, _ id: String) -> String { "\(kind)/deleted:\(id)" }

    /// False if a policy certainly stays as it is. It parses nothing, and only a text without escapes can tell.
    func mayAffect(_ policy: String) -> Bool {
        policy.utf8.contains(UInt8(ascii: "\\")) || policy.utf8.firstRange(of: account.utf8) != nil
    }

    /// The edited policy; nil if it stays as it is. `isSpared` gets each principal as the policy spells it.
    func applied(
        to policy: String,
        attachment: PolicyDocument.Attachment = .resource,
        isSpared: (String) -> Bool = { _ in false }
    ) -> String? {
        guard var document = PolicyTree(stored: policy, attachment: attachment)?.fields,
            let statements = document["Statement"]
        else { return nil }
        let edited: JSONValue = Self.map(statements) { statement($0, isSpared) }
        guard edited != statements else { return nil }
        document["Statement"] = edited
        return JSONValue.object(document).text
    }

    private func statement(_ value: JSONValue, _ isSpared: (String) -> Bool) -> JSONValue {
        guard var statement = value.object else { return value }
        // Only where being named is an advantage. A Deny keeps the name: it holds for a namesake, and follows the former names.
        let field = statement["Effect"]?.string == "Allow" ? "Principal" : "NotPrincipal"
        guard var principals = statement[field]?.object, let names = principals["AWS"] else { return value }
        principals["AWS"] = Self.map(names) { $0.string.map(isSpared) == true ? $0 : principal($0) }
        statement[field] = .object(principals)
        return .object(statement)
    }

    private func principal(_ value: JSONValue) -> JSONValue {
        guard var arn = value.string.flatMap({ ARN($0) }), arn.account == account, isMeant(arn) else { return value }
        (arn.service, arn.resource) = ("iam", new)
        return .string(arn.description)
    }

    private func isMeant(_ arn: ARN) -> Bool {
        switch old {
        case .arn(let resource, let sessionPrefix):
            return arn.resource.utf8.elementsEqual(resource.utf8) || sessionPrefix.map(arn.resource.hasPrefix) == true
        case .name(let name):
            if let named = PrincipalName(arn.description) { return PrincipalKey(named.kind, named: named.name) == name }
            return name.kind == .role && arn.resource.lowercased().hasPrefix("assumed-role/\(name.name)/")
        }
    }

    /// Transforms a value, or each element of a list.
    private static func map(_ value: JSONValue, _ transform: (JSONValue) -> JSONValue) -> JSONValue {
        value.array.map { .array($0.map(transform)) } ?? transform(value)
    }
}
