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
    /// Whether it is a root, or its compiled policies allow everything and deny nothing.
    var hasFullRights: Bool {
        func areFull(_ list: [CompiledPolicy]) -> Bool {
            list.contains(where: \.allowsEverything) && !list.contains(where: \.hasDeny)
        }
        if let permissionsBoundary, !areFull([permissionsBoundary]) { return false }
        if !sessionPolicies.isEmpty, !areFull(sessionPolicies) { return false }
        switch policies {
        case .none: return principal.kind == .root
        case .allowAll: return true
        case .policies(let list): return areFull(list)
        }
    }
}
