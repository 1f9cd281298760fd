import AccessPolicy
import Authorization
import EventModel
import Router

/// The organization through which guardrails bind a removed account. Its stored rules would resume without them, if it were added
/// again without an organization.
package struct FormerOrganization {
    package let id: String

    package init(id: String) { self.id = id }

    /// Nil unless leaving the organization would lift a guardrail.
    init?(of account: AccountID, in router: EventRouter) {
        let records: AccountRecords = router.context.accounts
        guard records[account] == .removed, let place = records.storedOrganization(of: account),
            router.decider.guardrails.guardrails.contains(where: {
                $0.binds(account, in: place) && !$0.binds(account, in: nil)
            })
        else { return nil }
        self.init(id: place.id)
    }

    /// `remedy` names the two ways to go on.
    package func refusal(toAdd account: AccountID, remedy: String) -> String {
        "account \(account) has data here, which the guardrails of its organization \(id) bind. \(remedy)"
    }
}
