import Authorization
import EventModel
import ServiceKit

/// A user, group or role. Its row is keyed by its id, so renaming it changes no other row.
package struct IAMIdentity: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case user, group, role

        /// As in the names of operations and fields.
        package var title: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }
        var declared: PrincipalDeclaration.Kind? { PrincipalDeclaration.Kind(rawValue: rawValue) }

        var traits: (idPrefix: String, perAccount: Int, inlineCharacters: Int, attachedPolicies: Int) {
            switch self {
            case .user: ("AIDA", 5_000, 2_048, 20)
            case .group: ("AGPA", 300, 5_120, 10)
            case .role: ("AROA", 1_000, 10_240, 20)
            }
        }

        package init(_ kind: PrincipalDeclaration.Kind) { self = kind == .user ? .user : .role }
    }

    /// The start of a session of a role.
    package struct Use: Sendable {
        package let time: Int
        package let region: String
    }

    /// The inline policy in which a restore to an earlier time returns Denies. It may exceed the quota.
    package static let restoredPolicyName: String = "BusbarRestored"

    package let kind: Kind
    package let id: String
    package var name: String
    package var path: String
    /// The names under which a user had another ARN. A Deny of any of them still holds.
    var formerNames: Set<String> = []
    /// In seconds since 1970, like all times in IAM's records.
    package let created: Int
    package var tags: [Tag] = []
    package var inlinePolicies: [String: String] = [:]
    /// ARNs in the partition `aws`, like ``boundary``.
    package var attachedPolicies: Set<String> = []
    package var boundary: String?
    /// The ids of a user's groups.
    package var groups: Set<String> = []
    package var trust: TrustPolicy?
    package var description: String?
    package var maximumSessionSeconds: Int = RoleFacts.defaultSessionSeconds
    var lastUse: Use?
    /// The entry in the configuration that this read-only value shows; nil for a stored identity.
    package private(set) var declaration: PrincipalDeclaration?

    package func arn(in account: AccountID) -> String { "arn:aws:iam::\(account):\(kind.rawValue)\(path)\(name)" }
}

extension IAMIdentity {
    init(_ declared: PrincipalDeclaration, in account: AccountID) {
        self.init(
            kind: Kind(declared.kind),
            id: declared.uniqueID(in: account),
            name: declared.name,
            path: declared.path,
            created: 0
        )
        tags = declared.tags
        for (index, text) in declared.policies.enumerated() {
            inlinePolicies[PrincipalDeclaration.policyName(index)] = text
        }
        boundary = ManagedPolicy(boundaryOf: declared, in: account)?.arn
        trust = declared.trustPolicy.map { TrustPolicy(text: $0, principalIDs: [:]) }
        description = "Declared in the configuration; read-only"
        declaration = declared
    }
}

extension IAMIdentity: IAMRecord, TaggedRecord {
    package static let kind: ResourceKey.Kind = .init("iam-identity")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "IAM users, groups and roles"

    package init?(_ object: JSONObject) {
        guard let kind = object["kind"]?.string.flatMap(Kind.init(rawValue:)), let id = object["id"]?.string,
            let name = object["name"]?.string, let path = object["path"]?.string,
            let created = object["created"]?.integer,
            let inline = object["inline"]?.textMap, let attached = object["attached"]?.texts,
            let groups = object["groups"]?.texts
        else { return nil }
        self.init(kind: kind, id: id, name: name, path: path, created: created)
        (inlinePolicies, attachedPolicies, self.groups) = (inline, Set(attached), Set(groups))
        (boundary, description) = (object["boundary"]?.string, object["description"]?.string)
        formerNames = Set(object["formerNames"]?.texts ?? [])
        guard kind == .role else { return }
        guard let text = object["trust"]?.string, let ids = object["trustedIDs"]?.textMap,
            let seconds = object["sessionSeconds"]?.integer
        else { return nil }
        (trust, maximumSessionSeconds) = (TrustPolicy(text: text, principalIDs: ids), seconds)
        if let time = object["used"]?.integer, let region = object["region"]?.string, (0..<1 << 37).contains(time) {
            lastUse = Use(time: time, region: region)
        }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "kind": .string(kind.rawValue), "id": .string(id), "name": .string(name), "path": .string(path),
            "created": .integer(created), "inline": JSONValue(textMap: inlinePolicies),
            "attached": JSONValue(texts: attachedPolicies.sorted()), "groups": JSONValue(texts: groups.sorted()),
        ]
        object["boundary"] = boundary.map(JSONValue.string)
        object["description"] = description.map(JSONValue.string)
        if !formerNames.isEmpty { object["formerNames"] = JSONValue(texts: formerNames.sorted()) }
        guard let trust else { return object }
        object["trust"] = .string(trust.text)
        object["trustedIDs"] = JSONValue(textMap: trust.principalIDs)
        object["sessionSeconds"] = .integer(maximumSessionSeconds)
        object["used"] = lastUse.map { .integer($0.time) }
        object["region"] = lastUse.map { .string($0.region) }
        return object
    }
}
