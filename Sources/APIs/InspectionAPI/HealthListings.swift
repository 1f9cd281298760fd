import EventModel
import Health
import SansIO

/// The ordered statuses of each account's latest ListTargetHealth, so that its further pages do not compute them again.
final class HealthListings {
    /// What decides the statuses, beside the account.
    struct Query: Equatable {
        let region: TextKey
        let rule: TextKey?
        let target: TextKey?
    }

    /// The most by which a further page is out of date.
    static let lifetime: Duration = .seconds(2)

    private var listings: [AccountID: (query: Query, statuses: [TargetStatus], time: Timestamp)] = [:]

    func statuses(for query: Query, of account: AccountID) -> [TargetStatus]? {
        listings[account].flatMap { $0.query == query ? $0.statuses : nil }
    }

    func keep(_ statuses: [TargetStatus], for query: Query, of account: AccountID, on clock: any ClockPort) {
        let now: Timestamp = clock.now
        listings[account] = (query, statuses, now)
        _ = clock.schedule(after: Self.lifetime, for: .account(account)) { [weak self] in
            if self?.listings[account]?.time == now { self?.listings[account] = nil }
        }
    }
}
