import AccessReview
import Authorization
import EventModel
import Replication

/// What the suspensions of a state leave in force of its users and roles.
///
/// A suspended principal stays in its account with no rights, so that nothing takes it for deleted.
struct SuspendedPrincipals: Equatable, Sendable {
    struct Limit: Equatable, Sendable {
        let suspension: Suspension
        let inForce: PrincipalDeclaration

        /// A clause for messages.
        var cause: String {
            let members: String = suspension.files.keys.sorted().joined(separator: ", ")
            return "the file of \(members) suspends \(EntryPath(suspension.key).subject)"
        }
    }

    /// The accounts in which anything is suspended, be it only a key.
    private(set) var accounts: Set<String> = []
    /// By the subject of the entry.
    private var limits: [String: Limit] = [:]
    private var certificates: Set<String> = []

    init() {}

    init(in state: CellState) throws {
        for suspension in state.suspensions where SettingKey.name(of: suspension.key) == nil {
            let key: String = suspension.key
            let path = EntryPath(key)
            guard let value = state.entries[key] else { continue }
            accounts.insert(path.account)
            if path.kind == "certificate" { certificates.insert(path.name) }
            guard path.kind == "user" || path.kind == "role",
                let present = try Self.declaration(key, accordingTo: value, in: state)
            else { continue }
            let inForce: PrincipalDeclaration = try suspension.values.reduce(present) {
                $0.limited(to: try Self.declaration(key, accordingTo: $1, in: state))
            }
            limits[path.subject] = Limit(suspension: suspension, inForce: inForce)
        }
    }

    /// Nil for a principal that is in force as it is.
    func limit(of kind: PrincipalDeclaration.Kind, named name: String, in account: AccountID) -> Limit? {
        limits.isEmpty ? nil : limits["\(kind.rawValue) \(name.lowercased()) of account \(account)"]
    }

    func apply(to all: inout [NodeConfiguration.Account]) {
        guard !accounts.isEmpty else { return }
        for index in all.indices where accounts.contains(all[index].id.description) {
            for (place, var principal) in all[index].principals.enumerated() {
                principal.certificates.removeAll(where: certificates.contains)
                if let limit = limit(
                    of: principal.declaration.kind,
                    named: principal.declaration.name,
                    in: all[index].id
                ) {
                    all[index].hasSuspendedRights = true
                    principal.declaration = limit.inForce
                    if limit.suspension.isWhole {
                        principal.keys = []
                        principal.certificates = []
                    }
                }
                all[index].principals[place] = principal
            }
        }
    }

    /// Whether a principal would allow less if it had to agree with another value. One that cannot be read counts as missing.
    static func narrows(_ key: String, to value: String?, in state: CellState) -> Bool {
        do {
            guard let present = try declaration(key, accordingTo: state.entries[key], in: state) else { return false }
            return try present.limited(to: declaration(key, accordingTo: value, in: state)) != present
        } catch {
            return true
        }
    }

    private static func declaration(_ key: String, accordingTo value: String?, in state: CellState) throws
        -> PrincipalDeclaration?
    {
        guard let value else { return nil }
        let text: String =
            value == state.entries[key] ? value : state.entry(key, accordingTo: value, IdentityPorts { _, _ in "" })
        let principal: IdentityFile.Principal = try CanonicalJSON.decode(text.utf8)
        return principal.declaration
    }
}

extension PrincipalDeclaration {
    /// The principal with only the rights that another version of it has too.
    ///
    /// Any policy can allow or deny by a tag or a path, so a difference in those leaves no rights.
    fileprivate func limited(to other: PrincipalDeclaration?) -> PrincipalDeclaration {
        var limited: PrincipalDeclaration = self
        guard let other, other.name == name, other.path == path, other.tags == tags,
            let rights = PolicyIntersection.of(policies, other.policies)
        else {
            limited.policies = [PolicyIntersection.denial]
            limited.trustPolicy = nil
            return limited
        }
        limited.policies = rights
        if let own = permissionsBoundary, let theirs = other.permissionsBoundary {
            limited.permissionsBoundary = PolicyIntersection.of([own], [theirs])?.first ?? PolicyIntersection.denial
        } else {
            limited.permissionsBoundary = permissionsBoundary ?? other.permissionsBoundary
        }
        limited.trustPolicy = nil
        if let own = trustPolicy, let theirs = other.trustPolicy {
            limited.trustPolicy = PolicyIntersection.of([own], [theirs])?.first
        }
        return limited
    }
}
