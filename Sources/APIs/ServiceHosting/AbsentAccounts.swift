import EventModel
import SansIO

/// Tells accounts that do not exist from those that only lack a route now. Clients do not retry when a resource is missing.
struct AbsentAccounts {
    /// How long gossip and uplinks may take after a start.
    private static let convergenceTime: Duration = .seconds(10)
    private static let retention: Duration = .seconds(86_400)
    private static let maximumAccounts: Int = 65_536

    /// An uptime, because the steady time jumps when the store is loaded.
    private let startedAt: Uptime
    private var respondedAt: [AccountID: Timestamp] = [:]

    init(uptime: Uptime) { startedAt = uptime }

    mutating func noteResponse(of account: AccountID, now: Timestamp) {
        if respondedAt.count >= Self.maximumAccounts, respondedAt[account] == nil { respondedAt = [:] }
        respondedAt[account] = now
    }

    /// Whether an account without a route counts as nonexistent.
    func contains(_ account: AccountID, now: Timestamp, uptime: Uptime) -> Bool {
        uptime.milliseconds - startedAt.milliseconds >= Self.convergenceTime.milliseconds
            && respondedAt[account].map { now - $0 >= Self.retention } ?? true
    }
}
