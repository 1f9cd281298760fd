import SansIO

extension Replica {
    /// The base of a log that begins after an entry, for a member that gets a checkpoint which ends there; nil if this log does not know
    /// the entry.
    public func base(at index: UInt64) -> LogBase? {
        guard index > 0, index <= commitIndex, let term = log.term(at: index),
            let change = changes.last(where: { $0.index <= index })
        else { return nil }
        return base(at: index, term: term, change)
    }

    func base(at index: UInt64, term: UInt64, _ change: MemberChange) -> LogBase {
        LogBase(
            index: index,
            term: term,
            members: change.members,
            membersIndex: change.index,
            format: usedFormat
        )
    }

    /// On the active member: how long ago another member has answered last; nil if it has not.
    public func silence(of member: UInt64) -> Duration? {
        answers[member].map { .milliseconds(max(0, clock.uptime.milliseconds - $0)) }
    }
}
