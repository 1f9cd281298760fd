import Backups

/// Checks that a recovery does what its plan has said, and that its rehearsal has said the same.
struct PlanChecker {
    let rehearsed: RecoveryPlan
    let installation: Installation

    /// The backup may have advanced since the rehearsal, and an earlier run may have completed some cells.
    func agreement(with plan: RecoveryPlan) -> Breach? {
        for cell in plan.cells {
            guard let earlier = rehearsed.cells.first(where: { $0.subject.cell == cell.subject.cell }) else {
                return Breach(.recovery, "the rehearsal has left out \(cell.subject.cell)")
            }
            guard cell.subject.issuer == earlier.subject.issuer, cell.survey.time != nil else {
                return Breach(.recovery, "the recovery of \(cell.subject.cell) has another plan than its rehearsal")
            }
        }
        guard plan.accounts == rehearsed.accounts else {
            return Breach(
                .recovery,
                "the rehearsal has planned \(rehearsed.accounts), and the recovery \(plan.accounts)"
            )
        }
        return nil
    }
}
