import Consensus

/// Drops the files that a member's log had when its store got a ``PurgeRequest``.
struct LogPurge {
    private var request: UInt64 = 0
    private var lastIndex: UInt64 = 0
    private var firstFile: UInt32 = 0

    /// Called about once a second. Returns whether the store should be persisted now, which shortens the log.
    mutating func advance(_ port: any PurgePort, _ replica: Replica, _ log: CellLog, others: [CellMember]) -> Bool {
        let requested = port.requested
        guard requested != 0 else { return false }
        if requested != request { (request, lastIndex, firstFile) = (requested, log.lastIndex, log.closeFile()) }
        guard log.hasFile(before: firstFile) else {
            port.noteTrimmedLog(for: request)
            return false
        }
        // A member that lags would otherwise need a checkpoint.
        if case .active = replica.role, others.contains(where: { replica.lastIndex(of: $0.id) ?? 0 <= lastIndex }) {
            return false
        }
        replica.firstWanted = lastIndex + 1
        return true
    }
}
