import Consensus
import SansIO

/// When the store is persisted and the log is truncated.
extension CellDriver {
    /// Whether the base of the log must stay: for a checkpoint that others fetch, or so that it reaches back to the one that this
    /// member fetches.
    private var holdsBase: Bool {
        (isGivingCheckpoint || isStandingBy && isStoreCorrupt) && replica?.hasRoomForLog ?? true
    }

    func persisted(upTo index: UInt64) {
        latePersistedIndex = holdsBase ? index : nil
        if latePersistedIndex == nil { replica?.persisted(upTo: index) }
    }

    /// Prepares the log for a checkpoint, which another member needs. With a new mark, it can end behind all entries that the other
    /// member has confirmed, also if its disk has lost them. If the mark comes too late for this checkpoint, the next one ends there.
    package func beginCheckpoint() {
        isGivingCheckpoint = true
        purge?.beginCheckpoint()
        if let replica, let queue { marks.markEnd(of: replica, queue) }
    }

    /// Keeps the log after the end of a checkpoint, from the moment at which the store has fixed that end until the checkpoint is
    /// deleted.
    package func keep(after index: UInt64?) {
        replica?.keep(after: index)
        isGivingCheckpoint = index != nil
        if index == nil { purge?.offeredAfter = nil }
        if let late = latePersistedIndex { persisted(upTo: late) }
    }

    /// Lets all members drop the log that they keep for others, as far as the present purge needs it. Returns false if there is none.
    package func forcePurge() -> Bool {
        guard let purge, purge.requested != 0 else { return false }
        purge.forced = purge.requested
        return true
    }

    /// Called about once a second, and before the store is first persisted.
    func maintainLog(_ replica: Replica, _ cellLog: CellLog) {
        retention.update(replica, cellLog)
        let isPurging: Bool = purge?.advance(replica, cellLog) == true
        let mustPersist: Bool = (shedding.advance(replica, cellLog) || isPurging) && !holdsBase
        replica.firstRetained = purge?.firstRetained(of: retention.holds) ?? retention.holds.map(\.index).min() ?? .max
        if let late = latePersistedIndex { persisted(upTo: late) }
        if !isStandingBy || !isStoreCorrupt || !replica.hasRoomForLog { replica.truncateLog() }
        if let purge {
            purge.report(unfinished: fitness.membersWithout(purge: purge.requested), holds: retention.holds)
        }
        let bytes: Int = persistBytes(replica)
        applier?.persistBytes = bytes
        if isLeading {
            persistence?.look(after: mustPersist ? 0 : bytes)
        } else if isStandingBy, mustPersist {
            applier?.persist()
        }
    }

    /// After how many bytes of changes the store is put on disk: half of what the log keeps, because a restart repeats the changes since
    /// then. What the store replaces or removes before never has to be on disk.
    private func persistBytes(_ replica: Replica) -> Int {
        let range = CellApplier.persistBytesRange
        let half = replica.hasRoomForLog ? setup.members.logBytes / 2 : 0
        return min(max(half, range.lowerBound), range.upperBound)
    }
}
