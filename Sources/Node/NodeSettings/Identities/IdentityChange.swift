import EventModel

/// What a command does to an account, a principal or an access key. It changes only the fields that it names.
package enum IdentityChange: Sendable {
    /// The fate of a field that may be absent.
    package enum Field<Value: Sendable>: Sendable {
        case keep
        case set(Value)
        case clear

        package init(_ value: Value?, clears: Bool) { self = value.map(Self.set) ?? (clears ? .clear : .keep) }

        func applied(to present: Value?) -> Value? {
            switch self {
            case .keep: present
            case .set(let value): value
            case .clear: nil
            }
        }
    }

    package struct AccountFields: Sendable {
        package var name: String?
        package var organization: Field<String> = .keep
        /// Nil keeps the paths, unless the account leaves its organization.
        package var paths: [String]?
        package var quotas: [QuotaChange] = []

        package init() {}

        func organization(after present: IdentityFile.Organization?) -> IdentityFile.Organization? {
            organization.applied(to: present?.id).map { id in
                IdentityFile.Organization(id: id, paths: paths ?? (present?.id == id ? present?.paths : nil) ?? [])
            }
        }
    }

    package struct PrincipalFields: Sendable {
        /// Replaces all identity policies; nil keeps them.
        package var policies: [String]?
        package var boundary: Field<String> = .keep
        package var trust: Field<String> = .keep
        package var tags: [String: String] = [:]
        package var removedTags: [String] = []

        package init() {}

        func applied(to present: IdentityFile.Principal) -> IdentityFile.Principal {
            var principal: IdentityFile.Principal = present
            principal.policies = policies ?? present.policies
            principal.boundary = boundary.applied(to: present.boundary)
            principal.trust = trust.applied(to: present.trust)
            for key in removedTags { principal.tags[key] = nil }
            principal.tags.merge(tags) { $1 }
            return principal
        }
    }

    package enum KeyAction: String, CaseIterable, Sendable {
        case deactivate, activate, delete
    }

    /// Creates the account if it is missing.
    case putAccount(AccountID, AccountFields)
    case putPrincipal(IdentityFile.Subject, PrincipalFields)
    case removePrincipal(IdentityFile.Subject)
    /// A repetition with the same client token returns the same key.
    case createKey(IdentityFile.Subject, clientToken: String?)
    case changeKey(id: String, KeyAction)
}

/// What an ``IdentityChange`` has done.
package struct IdentityOutcome: Sendable {
    package var account: AccountID
    package var isChanged: Bool
    package var key: TenantFiles.FirstKey?
    package var warnings: [String] = []

    package init(account: AccountID, isChanged: Bool, key: TenantFiles.FirstKey? = nil) {
        self.account = account
        self.isChanged = isChanged
        self.key = key
    }
}
