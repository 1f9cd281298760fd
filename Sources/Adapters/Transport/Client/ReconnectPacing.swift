import RetryControl
import SansIO

/// Decides when the next attempt to connect to a peer may be made: at once at first, then after random waits that grow.
///
/// The wait after failure `n` is a random time from 0 to `min(cap, base x 2^(n-1))`, so that many nodes that lose a peer at the
/// same time do not all return at the same time.
struct ReconnectPacing {
    private let backoff: RetryBackoff
    /// Attempts that failed since the peer last answered.
    private(set) var failures = 0
    /// Monotonic nanoseconds before which no attempt is made.
    private(set) var notBefore: UInt64 = 0

    init(base: Duration, cap: Duration) {
        backoff = RetryBackoff(base: base, cap: cap)
    }

    /// Notes that an attempt failed, or that a connection ended before it had answered anything.
    mutating func failed(now: UInt64, using generator: inout some RandomNumberGenerator) {
        failures += 1
        let wait = backoff.delay(beforeRetry: failures, using: &generator)
        notBefore = now + UInt64(wait.milliseconds) * 1_000_000
    }

    /// Allows the next attempt within `span`, because there is a sign that the peer is back. If it fails, the waits continue to
    /// grow.
    mutating func hurry(now: UInt64, within span: Duration, using generator: inout some RandomNumberGenerator) {
        let wait = UInt64.random(in: 0...UInt64(span.milliseconds), using: &generator)
        notBefore = min(notBefore, now + wait * 1_000_000)
    }

    /// Notes that the peer answered.
    mutating func succeeded() {
        failures = 0
        notBefore = 0
    }
}
