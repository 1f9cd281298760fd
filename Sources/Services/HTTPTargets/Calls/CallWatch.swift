import EventModel
import SansIO

/// The targets that may have requests waiting for a connection. These are on another loop, which cannot ask policies, so a change
/// has to withdraw them.
///
/// A target is added with a call, and stays until a change finds it idle. So calls in between cost nothing.
final class CallWatch {
    private struct Entry {
        weak var calls: TargetCalls?
    }

    /// By the numbers of their callers.
    private var entries: [AccountID: [UInt64: Entry]] = [:]

    func add(_ calls: TargetCalls, as caller: HTTPCaller, of account: AccountID) {
        entries[account, default: [:]][caller.number] = Entry(calls: calls)
    }

    func remove(_ caller: HTTPCaller, of account: AccountID) {
        entries[account]?[caller.number] = nil
        if entries[account]?.isEmpty == true { entries[account] = nil }
    }

    /// Reviews the targets of an account, or of all, in the account's next turns. The change is complete by then.
    func noteChange(of changed: AccountID?, on clock: any ClockPort) {
        for account: AccountID in changed.map({ [$0] }) ?? entries.keys.sorted() {
            guard let taken: [UInt64: Entry] = entries.removeValue(forKey: account) else { continue }
            clock.yield(for: .account(account)) {
                let due: [Entry] = taken.sorted { $0.key < $1.key }.map(\.value)
                clock.inPieces(due[...], for: .account(account), { $0.calls?.review() }, then: {})
            }
        }
    }
}
