import Consensus

/// Tells when a member that has started has applied every entry that its store may have contained before.
struct ReplayProgress {
    /// The first commit index that a leader has confirmed in its own term. All entries of earlier terms precede it.
    private var goal: UInt64?
    private var firstCommitIndex: UInt64?

    /// Called regularly, first before the member hears of a commit.
    mutating func isComplete(_ replica: Replica, lastIndex: UInt64, appliedIndex: UInt64) -> Bool {
        let first: UInt64 = firstCommitIndex ?? replica.commitIndex
        firstCommitIndex = first
        // The base of the log counts as committed from the start, although the log may go on.
        let isConfirmed: Bool = replica.commitIndex > first || replica.commitIndex == lastIndex
        if goal == nil, isConfirmed, replica.hasCommitOfPresentLeader { goal = replica.commitIndex }
        return goal.map { appliedIndex >= $0 } ?? false
    }
}
