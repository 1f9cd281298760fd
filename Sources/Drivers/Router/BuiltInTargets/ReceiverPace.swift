import Accounting
import SansIO

/// Follows the `kilobytesPerSecond` quota of an account in another cell.
///
/// Events beyond that quota have not failed, so they neither back off nor open the breaker. After such a verdict the target rests, and
/// then sends a little more than was accepted before, which keeps the backlog off the link.
struct ReceiverPace {
    /// Nil while nothing limits the target.
    private var limitedAt: Timestamp?
    private var restsUntil: Timestamp = .zero
    /// The bytes that may be sent after the rest. One event may exceed them.
    private var credit: Int = 0
    /// The bytes that were accepted since the latest rest began.
    private var accepted: Int = 0

    /// The receiver saves up one second of its rate, so this rest wastes nothing.
    private static let shortestRest: Duration = .milliseconds(500)
    private static let longestRest: Duration = .seconds(60)
    /// The limit ends when it has held nothing back for this long.
    private static let memory: Duration = .seconds(5)

    /// Whether a verdict says that the rate is exceeded.
    static func isExceeded(by reason: String) -> Bool { reason.contains(Quota.kilobytesPerSecond.rawValue) }

    /// Whether an event of this size may be sent now.
    mutating func take(_ bytes: Int, now: Timestamp) -> Bool {
        guard let since = limitedAt else { return true }
        guard (since..<max(since, restsUntil) + Self.memory).contains(now) else {
            self = ReceiverPace()
            return true
        }
        guard now >= restsUntil, credit > 0 else { return false }
        credit -= bytes
        limitedAt = now
        return true
    }

    mutating func noteAccepted(_ bytes: Int) {
        guard limitedAt != nil else { return }
        accepted += bytes
        credit = max(0, credit) + 2 * bytes
    }

    mutating func noteExceeded(retryAfter delay: Duration, now: Timestamp) {
        guard limitedAt == nil || now >= restsUntil else { return }
        limitedAt = now
        restsUntil = now + min(Self.longestRest, max(Self.shortestRest, delay))
        (credit, accepted) = (max(1, accepted / 2), 0)
    }
}
