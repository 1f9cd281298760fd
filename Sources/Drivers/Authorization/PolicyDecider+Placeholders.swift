import AccessPolicy
import EventModel

extension PolicyDecider {
    /// Whether an ARN works as a role of an account although no such role exists.
    package func isPlaceholder(_ role: String, in account: AccountID) -> Bool {
        identities.serviceRole(role, in: account)?.identity.origin == .placeholder
    }

    /// Whether the configuration gives an account a user without full rights, whose policies let it pass some role.
    package func hasLimitedUserWhoMayPassRoles(in account: AccountID) -> Bool {
        directory.principals(.user, of: account).contains { user in
            guard let identity = directory.identity(arn: user.arn(in: account)), !identity.hasFullRights,
                case .policies(let list) = identity.policies
            else { return false }
            return list.contains { $0.mayAllow(.passRole) }
        }
    }
}

extension IdentityDirectory.Identity {
    /// Whether it is a root, or the configuration allows it everything and denies it nothing. A tenant's own identities never
    /// have full rights, because whoever can make one can make a role too.
    var hasFullRights: Bool {
        func areFull(_ list: [CompiledPolicy]) -> Bool {
            list.contains(where: \.allowsEverything) && !list.contains(where: \.hasDeny)
        }
        guard origin != .tenant, permissionsBoundary.map({ areFull([$0]) }) ?? true else { return false }
        switch policies {
        case .none: return principal.kind == .root
        case .allowAll: return true
        case .policies(let list): return areFull(list)
        }
    }
}
