import SansIO

/// How far the index by due times has been read.
final class DueIndex {
    /// The first key that was not read.
    private(set) var cursor = ScheduleKeys.due
    /// Where the read goes on when what was left out before has been read again; nil if that is not under way.
    private var frontier: String?
    /// Whether something behind the frontier must be read before what was left out is read once more. Otherwise an account with
    /// very many due schedules would keep those behind it waiting.
    private var owesProgress = false
    /// The first key that was written since the last read began.
    private var written: String?
    /// The timer for the next due schedule, with its steady time.
    var timer: (time: Timestamp, token: TimerToken)?
    var isReading = false
    /// Whether to read again after the present read.
    var isStale = false
    /// Whether a timer is about to read everything again.
    var isReadAgain = false
    /// Reads that have failed since the last success.
    var failures = 0
    private var isRestarted = false

    /// Everything that is due will be read again.
    func restart() {
        isRestarted = true
        isStale = true
    }

    /// An entry was written. It can be before the cursor if the clock was set back by less than a step.
    func note(_ key: String) { written = min(written ?? key, key) }

    /// Begins to read.
    ///
    /// - Parameters:
    ///   - end: the first key that is not due. It can be before the last one that was read, if the clock was set back.
    ///   - due: knows where schedules were left out.
    /// - Returns: the first key to read.
    func begin(before end: String, _ due: DueLines) -> String {
        isReading = true
        isStale = false
        if isRestarted { (cursor, frontier, owesProgress) = (ScheduleKeys.due, nil, false) }
        if let written, written < cursor { (cursor, frontier) = (written, nil) }
        (isRestarted, written) = (false, nil)
        if frontier == nil, !owesProgress, let rest = due.takeRest(), rest < cursor {
            (cursor, frontier) = (rest, cursor)
        }
        cursor = min(cursor, end)
        frontier = frontier.map { min($0, end) }
        return cursor
    }

    /// An entry was read.
    func pass(_ key: String) { cursor = ScheduleKeys.successor(of: key) }

    /// A part was read. If no account has room for more of what was left out before, the next part begins at the frontier.
    ///
    /// - Parameters:
    ///   - isLast: whether nothing that is due follows the part.
    ///   - due: knows who has room.
    func endPart(isLast: Bool, _ due: DueLines) {
        owesProgress = false
        if let frontier {
            guard isLast || cursor >= frontier || due.refilled.isEmpty else { return }
            cursor = max(cursor, frontier)
            self.frontier = nil
            owesProgress = !isLast
        }
        due.refilled = []
    }
}
