import DequeModule
import EventModel
import SansIO

/// The memory of the events that the subscribers of a cell have read, and that are not attempted yet. The delivery driver bounds
/// those that are.
///
/// An account's share is half of what the others leave. Its reads shrink as it fills the share, so that each subscriber goes on
/// however slow the others are. Only at twice the share do they wait.
final class ReadBudget {
    /// What a subscriber or an account holds.
    struct Use: Equatable {
        /// Bytes of events in memory.
        var waiting: Int = 0
        /// Bytes that reads under way may return.
        var asked: Int = 0
    }

    static let smallestRead: Int = 16 << 10
    private static let limit: Int = 32 << 20
    private static let smallestShare: Int = 256 << 10
    private static let wakesAtOnce: Int = 32

    private let clock: any ClockPort
    private var uses: [AccountID: Use] = [:]
    private var waiters: [AccountID: Deque<() -> Void>] = [:]
    private(set) var waitingBytes: Int = 0

    init(_ clock: any ClockPort) { self.clock = clock }

    func change(from old: Use, to new: Use, of account: AccountID) {
        var use: Use = uses[account] ?? Use()
        use.waiting += new.waiting - old.waiting
        use.asked += new.asked - old.asked
        waitingBytes += new.waiting - old.waiting
        assert(use.waiting >= 0 && use.asked >= 0, "a subscriber gives back what it has taken")
        uses[account] = use == Use() ? nil : use
    }

    func hasRoom(for account: AccountID) -> Bool { uses[account]?.waiting ?? 0 < 2 * share(of: account) }

    /// The bytes that one more read may ask for.
    func grant(to account: AccountID) -> Int {
        let use: Use = uses[account] ?? Use()
        return min(1 << 20, max(Self.smallestRead, (share(of: account) - use.waiting - use.asked) / 8))
    }

    /// Calls an action when the account has room, after those that have waited longer.
    func wait(for account: AccountID, then action: @escaping () -> Void) {
        if waiters[account] == nil { wakeSoon(account) }
        waiters[account, default: []].append(action)
    }

    private func share(of account: AccountID) -> Int {
        max(Self.smallestShare, (Self.limit - waitingBytes + (uses[account]?.waiting ?? 0)) / 2)
    }

    private func wakeSoon(_ account: AccountID) {
        _ = clock.schedule(after: .milliseconds(10), for: .account(account)) { [weak self] in
            guard let self else { return }
            for _ in 0..<Self.wakesAtOnce where hasRoom(for: account) { waiters[account]?.popFirst()?() }
            if waiters[account]?.isEmpty == false { wakeSoon(account) } else { waiters[account] = nil }
        }
    }
}
