/// A token bucket of 16 bytes, for the many limits that apply to one member.
struct Allowance: Equatable, Sendable {
    /// In units of which each millisecond adds as many as there are tokens a minute, so that no time is lost by
    /// rounding. Negative before the first use, which means full.
    private var tokens: Int64 = -1
    private var at: Int64 = 0
    private static let partsPerToken: Int64 = 60_000

    /// Whether ``take(capacity:perMinute:now:)`` would succeed. It is asked before an expensive step whose result
    /// decides whether a token is taken.
    func hasToken(capacity: Int, perMinute: Int, now: Int64) -> Bool {
        var copy = self
        return copy.take(capacity: capacity, perMinute: perMinute, now: now)
    }

    /// Takes one token if there is one.
    ///
    /// - Parameters:
    ///   - capacity: the maximum burst.
    ///   - perMinute: the number of tokens added a minute.
    ///   - now: the protocol time in milliseconds.
    /// - Returns: whether there was a token.
    mutating func take(capacity: Int, perMinute: Int, now: Int64) -> Bool {
        let full = Int64(capacity) * Self.partsPerToken
        if tokens < 0 {
            tokens = full
        } else {
            let elapsed = min(max(now - at, 0), 600_000)
            tokens = min(tokens + elapsed * Int64(perMinute), full)
        }
        at = now
        guard tokens >= Self.partsPerToken else { return false }
        tokens -= Self.partsPerToken
        return true
    }
}
