import SansIO

/// Limits a rate with a token bucket.
///
/// - `rate`: tokens per second, at least 0.001; no default. Long-term throughput never exceeds it.
/// - `burst`: tokens that can be saved up; at least 1, by default one second's worth but at least 1. In any interval of `t`
///   seconds, at most `burst + rate x t` tokens pass. A larger burst delays less, but loads the target more.
public struct Pacer: Hashable, Sendable {
    private var bucket: TokenBucket

    /// Creates a pacer whose bucket is full.
    public init(rate: Double, burst: Double? = nil, now: Timestamp) {
        Self.check(rate, burst)
        let burst = burst ?? max(1, rate)
        bucket = TokenBucket(rate: rate, burst: burst, available: burst, now: now)
    }

    /// Takes `count` tokens. If there are too few, takes nothing and returns when there will be enough.
    ///
    /// More tokens than the burst are granted once the bucket is full, and later requests wait until this debt is paid off.
    /// Thus a pacer that counts bytes lets a large message through and still keeps the average.
    public mutating func take(_ count: Int = 1, now: Timestamp) -> PacerDecision {
        precondition(count >= 0 && count <= 1 << 40, "a count of tokens is neither negative nor beyond 2^40")
        bucket.refill(now)
        let units = Int64(count) * TokenBucket.unit
        guard !bucket.take(units) else { return .go }
        // The rate is positive, so there will be enough tokens.
        return .wait(until: bucket.time(of: units) ?? .distantFuture)
    }

    /// Takes `count` tokens if there is one; false if there is none. Later requests wait until the debt is paid off, so that
    /// requests for many tokens pass beside those for few.
    public mutating func takeOnCredit(_ count: Int, now: Timestamp) -> Bool {
        precondition(count >= 0 && count <= 1 << 40, "a count of tokens is neither negative nor beyond 2^40")
        bucket.refill(now)
        return bucket.take(Int64(count) * TokenBucket.unit, minimum: TokenBucket.unit)
    }

    /// Takes up to `wanted` tokens, as many as there are, and returns their number.
    public mutating func take(upTo wanted: Int, now: Timestamp) -> Int {
        bucket.refill(now)
        let granted = min(Int64(max(0, wanted)), max(0, bucket.available) / TokenBucket.unit)
        _ = bucket.take(granted * TokenBucket.unit)
        return Int(granted)
    }

    /// Returns tokens that were not used. Tokens beyond the burst are lost.
    public mutating func giveBack(_ count: Int = 1) {
        precondition(count >= 0 && count <= 1 << 40, "a count of tokens is neither negative nor beyond 2^40")
        bucket.add(Int64(count) * TokenBucket.unit)
    }

    /// When the next token is available; `now` if there is one.
    public func nextPermission(now: Timestamp) -> Timestamp {
        var bucket = bucket
        bucket.refill(now)
        return max(now, bucket.time(of: TokenBucket.unit) ?? now)
    }

    /// Changes the limit from `now` on. Tokens beyond the new burst are lost.
    public mutating func change(rate: Double, burst: Double? = nil, now: Timestamp) {
        Self.check(rate, burst)
        bucket.change(rate: rate, burst: burst ?? max(1, rate), now: now)
    }

    private static func check(_ rate: Double, _ burst: Double?) {
        precondition(rate >= 0.001 && rate <= 1e9, "a rate is between 0.001 and 1,000,000,000 per second")
        precondition((burst ?? 1) >= 1 && (burst ?? 1) <= 1e12, "a burst is between 1 and 10^12")
    }
}

/// A pacer's answer.
public enum PacerDecision: Hashable, Sendable {
    /// The tokens are taken.
    case go
    /// Ask again at this time.
    case wait(until: Timestamp)
}
