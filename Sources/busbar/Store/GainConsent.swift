import AccessReview
import Backups

/// Lets the operator agree to the access that a restore cannot keep revoked. One command asks for each gain once.
final class GainConsent {
    private let yes: Bool
    private var agreed: Set<String> = []

    /// For work whose copy does not serve without another review. It only prints the gains.
    static var reporting: GainConsent { GainConsent(yes: true) }

    init(yes: Bool) { self.yes = yes }

    /// Notes the gains of a plan to which the operator has agreed.
    func note(_ plan: ChangePlan) { agreed.formUnion(plan.lines) }

    func review(_ change: AccessChange) throws { try review(gains: change.gains) }

    func review(gains: [String]) throws {
        var plan: ChangePlan = .init()
        plan.add(gains: gains)
        guard !agreed.isSuperset(of: plan.lines) else { return }
        try Confirmation.review(gains: gains, yes: yes)
        note(plan)
    }
}
