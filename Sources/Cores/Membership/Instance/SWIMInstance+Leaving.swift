import SansIO

/// Leaving on purpose.
extension SWIMInstance {
    /// Tells the other nodes that this node leaves. ``MembershipEvent/leaveCompleted`` follows when they have had time
    /// to receive it; until then, probes are answered.
    public mutating func leaveRequested(
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        guard !isLeaving else { return takeActions() }
        isLeaving = true
        records[0].claim.life = .left
        renewOwnClaim()
        if present > 1 {
            gossip(&generator)
            timers.schedule(.leave, at: clock.now + configuration.leavePeriod.milliseconds)
        } else {
            completeLeave()
        }
        return takeActions()
    }

    mutating func completeLeave() {
        emit(.leaveCompleted)
    }
}
