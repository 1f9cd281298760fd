import Consensus
import SansIO
import StorePorts

/// The way of the active member's changes into the log, with a mark in front of the first ones, then at most one in each second, and one
/// for each checkpoint. Belongs to the event loop of the cell.
final class CellMarks {
    private let clock: any ClockPort
    /// When the latest mark was made, by the uptime.
    private var latest: Int64?

    private static let interval: Int64 = 1000

    init(clock: any ClockPort) { self.clock = clock }

    /// The log of a new or an earlier cell leaves its format at once, also while a member is down.
    private static func format(of replica: Replica) -> UInt8 { max(replica.commonFormat, StoreMark.oldestMemberFormat) }

    /// The mark that must come in front of the next changes; nil if it is not time for one.
    func next(for replica: Replica) -> StoreMark? {
        let now = clock.uptime.milliseconds
        let format = Self.format(of: replica)
        let isDue = latest.map { now - $0 >= Self.interval } ?? true
        guard isDue || format > replica.usedFormat else { return nil }
        return StoreMark(time: clock.wall, format: format)
    }

    /// Ends the log with a mark, so that a checkpoint can end there. If the log takes none, the checkpoint ends earlier.
    func markEnd(of replica: Replica, _ queue: any CommitQueuePort) {
        let mark = StoreMark(time: clock.wall, format: Self.format(of: replica))
        _ = try? submit([], behind: mark, to: replica, queue)
    }

    /// Adds changes to the log behind a mark, or only the mark. Returns the index of the last entry.
    func submit(
        _ changes: [[UInt8]],
        behind mark: StoreMark?,
        to replica: Replica,
        _ queue: any CommitQueuePort
    ) throws(Replica.Refusal) -> UInt64 {
        guard let mark else { return try replica.submit(changes) }
        let index = try replica.submit([mark.entry] + changes)
        latest = clock.uptime.milliseconds
        replica.use(format: mark.format)
        queue.marked(mark, at: index - UInt64(changes.count))
        return index
    }
}
