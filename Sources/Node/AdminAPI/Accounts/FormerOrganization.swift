import AccessPolicy
import Authorization
import EventModel
import Router

/// The organization through which guardrails bind a removed account. Its stored rules would resume without them, if it were added
/// again without that organization or its paths.
package struct FormerOrganization {
    package let id: String
    /// Empty unless a guardrail binds the account through one of them.
    package let paths: [String]

    package init(id: String, paths: [String]) {
        self.id = id
        self.paths = paths
    }

    /// Nil unless leaving the organization would lift a guardrail.
    init?(of account: AccountID, in router: EventRouter) {
        let records: AccountRecords = router.context.accounts
        guard records[account] == .removed, let place = records.storedOrganization(of: account) else { return nil }
        let binding: [Guardrail] = router.decider.guardrails.guardrails.filter {
            $0.binds(account, in: place) && !$0.binds(account, in: nil)
        }
        guard !binding.isEmpty else { return nil }
        let withoutPaths: OrganizationPlace = OrganizationPlace(id: place.id, paths: [])
        self.init(id: place.id, paths: binding.allSatisfy { $0.binds(account, in: withoutPaths) } ? [] : place.paths)
    }

    /// Whether an addition with these values lifts a guardrail by an omission. Another organization or path is a choice.
    package func isOmitted(organization: String?, paths given: [String]) -> Bool {
        organization == nil || organization == id && given.isEmpty && !paths.isEmpty
    }

    /// `remedy` names the two ways to go on.
    package func refusal(toAdd account: AccountID, remedy: String) -> String {
        "account \(account) has data here, which the guardrails of its organization \(id) bind. \(remedy)"
    }
}
