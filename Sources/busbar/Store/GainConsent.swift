import AccessReview
import Backups

/// Lets the operator agree to the access that a restore cannot keep revoked. One command asks for each gain once.
final class GainConsent {
    private let yes: Bool
    private var agreed: Set<String> = []

    /// For work that cannot stop to ask, or whose copy never serves. It only prints the gains.
    static var reporting: GainConsent { GainConsent(yes: true) }

    init(yes: Bool) { self.yes = yes }

    /// Notes the gains of a plan to which the operator has agreed.
    func note(_ plan: ChangePlan) { agreed.formUnion(plan.lines) }

    func review(_ change: AccessChange) throws {
        var plan: ChangePlan = .init()
        plan.add(gains: change.gains)
        guard !agreed.isSuperset(of: plan.lines) else { return }
        try Confirmation.review(change, yes: yes)
        note(plan)
    }
}
