import EventModel
import SansIO

/// Schedules whose time has come, in a line for each account. Accounts take turns.
///
/// The lines are short. What does not fit stays in the index by due times, and the driver reads it again from ``rest`` on.
final class DueLines {
    /// The line of an account.
    final class Line: TurnTaker {
        var credit = 0
        let account: AccountID
        fileprivate(set) var missed: MissedTimes
        fileprivate var waiting: [Entry] = []
        fileprivate var first = 0
        /// Schedules that wait, are being run, or will be tried again.
        fileprivate var held = 0
        fileprivate var isInRing = false
        /// The first entry that found no room.
        fileprivate var rest: String?

        init(account: AccountID, missed: MissedTimes) {
            self.account = account
            self.missed = missed
        }
    }

    /// A schedule that has to be looked at.
    struct Entry {
        var key: DueKey
        /// The size of the schedule when it was last written.
        let size: Int
        let line: Line
        /// How often this was tried in vain.
        var attempts = 0
        /// Whether the lines count the schedule. Those that are only looked at after a change of the clock are not counted.
        let isHeld: Bool

        init(key: DueKey, size: Int, line: Line, isHeld: Bool) {
            self.key = key
            self.size = size
            self.line = line
            self.isHeld = isHeld
        }
    }

    private var lines: [AccountID: Line] = [:]
    private var ring = TurnRing<Line>(turnBytes: 32)
    private var held: Set<SchedulePath> = []
    /// Where the index has entries that found no room and have it now.
    private var rest: String?
    /// The accounts that these entries belong to.
    private var returning: Set<AccountID> = []
    /// The accounts whose entries are being read again, as long as they have room.
    var refilled: Set<AccountID> = []
    /// Whether schedules of paused accounts were passed over.
    var hasPassedOver = false
    private let capacity: Int

    /// Creates lines for so many schedules together.
    init(capacity: Int) { self.capacity = capacity }

    /// Whether no schedule waits or is being run, and no entry of the index was left out.
    var isEmpty: Bool { held.isEmpty && rest == nil && !hasPassedOver }

    var hasRest: Bool { rest != nil }

    /// Where the index has to be read again.
    func takeRest() -> String? {
        defer { rest = nil }
        refilled.formUnion(returning)
        returning = []
        return rest
    }

    /// Adds a schedule that was read of the index.
    func read(_ key: DueKey, size: Int, missed: MissedTimes) {
        if !add(key, size: size, missed: missed) { refilled.remove(key.path.account) }
    }

    /// Adds a schedule unless it is there already; false if its account has no room.
    @discardableResult
    func add(_ key: DueKey, size: Int, missed: MissedTimes) -> Bool {
        guard !held.contains(key.path) else { return true }
        let line = lines[key.path.account] ?? Line(account: key.path.account, missed: missed)
        lines[key.path.account] = line
        guard line.held < limit else {
            let text = key.text
            line.rest = min(line.rest ?? text, text)
            return false
        }
        held.insert(key.path)
        line.held += 1
        again(Entry(key: key, size: size, line: line, isHeld: true))
        return true
    }

    private var limit: Int { max(64, capacity / max(1, lines.count)) }

    /// Puts a schedule into its line again.
    func again(_ entry: Entry) {
        entry.line.waiting.append(entry)
        guard !entry.line.isInRing else { return }
        entry.line.isInRing = true
        ring.enter(entry.line)
    }

    /// Takes the next schedules.
    ///
    /// - Parameters:
    ///   - limit: how many at most.
    ///   - bytes: how large they may be together; one is taken however large it is.
    ///   - isPaused: whether the schedules of an account stand still. Its line is dropped: the entries stay in the index.
    /// - Returns: the schedules; none if nothing waits.
    func take(_ limit: Int, bytes: Int, isPaused: (AccountID) -> Bool) -> [Entry] {
        var taken: [Entry] = []
        var left = bytes
        while taken.count < limit, left > 0, let line = ring.next() {
            if line.first < line.waiting.count, isPaused(line.account) { drop(line) }
            guard line.first < line.waiting.count else {
                line.waiting = []
                line.first = 0
                line.isInRing = false
                ring.leave()
                continue
            }
            taken.append(line.waiting[line.first])
            left -= line.waiting[line.first].size
            line.first += 1
            line.credit -= 1
            if line.first >= 1_024 {
                line.waiting.removeFirst(line.first)
                line.first = 0
            }
        }
        return taken
    }

    private func drop(_ line: Line) {
        line.rest = nil
        for entry in line.waiting[line.first...] { finish(entry) }
        line.waiting = []
        line.first = 0
        hasPassedOver = true
        // Times that come while the account stands still are missed ones.
        if lines[line.account] === line { lines[line.account] = nil }
    }

    /// A schedule needs nothing more for now.
    func finish(_ entry: Entry) {
        guard entry.isHeld else { return }
        held.remove(entry.key.path)
        entry.line.held -= 1
        guard let text = entry.line.rest, entry.line.held < limit / 2 else { return }
        entry.line.rest = nil
        rest = min(rest ?? text, text)
        returning.insert(entry.line.account)
    }

    /// Forgets the accounts that have no due schedules.
    func removeEmpty() {
        lines = lines.filter { $0.value.held > 0 || $0.value.rest != nil }
    }

    /// The clock jumped ahead.
    func add(_ jump: MissedTimes.Jump) {
        for line in lines.values { line.missed.add(jump) }
    }

    /// The clock was set back.
    func setBack(to now: Timestamp) {
        for line in lines.values { line.missed.setBack(to: now) }
    }
}
