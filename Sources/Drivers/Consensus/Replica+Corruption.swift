/// Which members have a corrupt store. Such a member votes and replicates, but leaves the leadership to one with an intact store.
extension Replica {
    /// Whether a member's store is corrupt, as far as this member knows.
    public func isCorrupt(_ member: UInt64) -> Bool { member == id ? isCorrupt : corruptMembers.contains(member) }

    /// On the leader: whether every other voter has reported a corrupt store, so that none can restore what this member lacks.
    public var areOthersCorrupt: Bool { members.allSatisfy { !$0.votes || $0.id == id || isCorrupt($0.id) } }
}
