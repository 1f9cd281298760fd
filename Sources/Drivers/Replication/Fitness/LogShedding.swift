import Consensus

/// Drops the log of a member whose disk is full, as far as no other member needs it.
///
/// The log has a second copy of what tenants have sent. Without this, they could delete all their data, and the disk would stay full.
struct LogShedding {
    /// A shorter log is not worth persisting the store.
    private static let leastBytes: Int = 8 << 20

    /// The last entry of the files that are to go.
    private var lastIndex: UInt64?

    /// Called about once a second. Returns whether the store must be persisted, so that the log can be truncated.
    mutating func advance(_ replica: Replica, _ log: CellLog) -> Bool {
        if replica.isFull, log.byteCount(after: lastIndex ?? 0) >= Self.leastBytes {
            lastIndex = log.lastIndex
            _ = log.closeFile()
        }
        guard let lastIndex else { return false }
        replica.firstWanted = max(replica.firstWanted, lastIndex + 1)
        return log.base.index <= lastIndex
    }

    /// Deletes the files whose changes the store has on disk, for a member that cannot take part until its disk has room. It keeps
    /// nothing for other members, because it cannot send them anything.
    static func dropPersistedFiles(of log: CellLog) throws(LogError) {
        try log.save(log.base, keepingFrom: log.base.index + 1)
    }
}
