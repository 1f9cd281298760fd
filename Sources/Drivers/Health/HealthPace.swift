import SansIO

/// The times and limits of health records. docs/reference/health.md states them.
enum HealthPace {
    /// How long attempts must fail without a success before that is stored and announced.
    static let grace: Duration = .seconds(20)
    /// A target that works has recovered after this time without a failure, even if its backlog is not empty. It is longer than
    /// any backoff, so an event that keeps failing does not make its target flap.
    static let quiet: Duration = .seconds(900)
    /// How long a failure or a loss is shown when nothing waits and nothing is kept.
    static let memory: Duration = .seconds(86_400)

    /// The delay of a review after a change, while something is about to change, and otherwise.
    static let soon: Duration = .seconds(1)
    static let unsettled: Duration = .seconds(5)
    static let idle: Duration = .seconds(60)

    /// How often counts are written, and reports are repeated, while the state stays the same.
    static let refresh: Duration = .seconds(300)
    /// The least time between two writes of a target that fails and succeeds by turns.
    static let flapping: Duration = .seconds(30)
    /// A subscriber asks another cell about a report that has not been repeated for this long.
    static let silence: Duration = refresh + idle + .seconds(30)
    /// A subscriber forgets a report that its owner has not repeated for this long.
    static let reportLifetime: Duration = .seconds(14 * 86_400)

    static let reviewedPerSecond: Int = 500
    static let noticesPerMinute: Int = 100
    /// For an account's own targets, for those of its subscribers, and for its subscriptions, each.
    static let maximumRecords: Int = 5_000
}

extension Timestamp {
    /// Whether this time is at least `interval` ago. So is one that far ahead, because the clock was set back then.
    func isOlder(than interval: Duration, at now: Timestamp) -> Bool {
        now - self >= interval || self - now >= interval
    }
}
