import AccessPolicy
import EventModel

/// A removed account keeps its data and its policies until it is purged. Every access to another account's resource is decided here,
/// so no service needs a check of its own.
extension PolicyDecider {
    /// Notes that an account is removed, and where it was. Nil ends that, because it is hosted again or purged.
    package func setRemoval(_ place: AccountPlace?, of account: AccountID) {
        guard removedAccounts[account] != place else { return }
        removedAccounts[account] = place
        bindings?.forget()
        directoryRevision += 1
        noteChange(of: account)
    }

    /// The organization that a removed account had, unless it has been added to another cell since.
    func formerOrganization(of account: AccountID) -> OrganizationPlace? {
        guard let place = removedAccounts[account]?.organization, !isHostedElsewhere(account) else { return nil }
        return place
    }

    /// Why a request that the policies allow must wait: a removed account acts, or has the resource.
    func removalRefusal(of request: AccessRequest) -> String? {
        // A question about Denies causes no access.
        guard request.needsAllow, !isSupposing else { return nil }
        var parties: [AccountID] = request.isInRemoteCell ? [] : [request.resourceAccount]
        switch request.subject {
        case .principal, .role, .session: parties.append(request.subject.account)
        // Another cell may host the account now.
        case .remote, .service: break
        }
        return parties.first { removedAccounts[$0] != nil }.map(Self.removalText)
    }

    /// A refusal that callers retry, and for which deliveries wait.
    package static func removalText(_ account: AccountID) -> String {
        GuardrailRefusal.undecidedText(because: "account \(account) has been removed from its cell.")
    }
}
