import SansIO

/// Limits retries to a share of the fresh attempts, so that they cannot multiply the load of a weak target.
///
/// Every fresh attempt earns `ratio` tokens, every second earns `floorPerSecond`, and every retry costs one. Unused tokens
/// are kept up to `burst`. In any interval of `t` seconds with `f` fresh attempts, at most `burst + floorPerSecond x t +
/// ratio x f` retries are thus granted.
/// - ``Settings/ratio``: tokens per fresh attempt; 0 to 1, default 0.2. With 0.2, a target that fails every attempt
///   receives at most 1.2 times its fresh load.
/// - ``Settings/floorPerSecond``: tokens per second; 0 or at least 0.001, default 10. It allows retries to quiet targets,
///   and reduces a backlog when there are no fresh attempts. With 0, such a backlog would stay for ever.
/// - ``Settings/burst``: tokens; at least 1, default 100. How many retries may follow at once after a quiet time.
public struct RetryBudget: Hashable, Sendable {
    /// The settings of a budget.
    public struct Settings: Hashable, Sendable {
        /// Tokens that a fresh attempt earns.
        public let ratio: Double
        /// Tokens that a second earns.
        public let floorPerSecond: Double
        /// The maximum of saved tokens.
        public let burst: Double

        /// Creates settings; see ``RetryBudget``.
        public init(ratio: Double = 0.2, floorPerSecond: Double = 10, burst: Double = 100) {
            precondition(ratio >= 0 && ratio <= 1, "a ratio of retries is between 0 and 1")
            precondition(
                floorPerSecond == 0 || (floorPerSecond >= 0.001 && floorPerSecond <= 1e9),
                "a floor is 0 or between 0.001 and 1,000,000,000 per second"
            )
            precondition(burst >= 1 && burst <= 1e12, "a burst is between 1 and 10^12")
            self.ratio = ratio
            self.floorPerSecond = floorPerSecond
            self.burst = burst
        }
    }

    private let earned: Int64
    private var bucket: TokenBucket

    /// Creates a budget that starts with the floor of one second.
    public init(_ settings: Settings = Settings(), now: Timestamp) {
        earned = TokenBucket.units(settings.ratio)
        bucket = TokenBucket(
            rate: settings.floorPerSecond,
            burst: settings.burst,
            available: settings.floorPerSecond,
            now: now
        )
    }

    /// Counts first attempts, whatever their outcomes.
    public mutating func noteFreshAttempt(count: Int = 1, now: Timestamp) {
        bucket.refill(now)
        bucket.add(earned * Int64(count))
    }

    /// Asks for one retry.
    public mutating func takeRetry(now: Timestamp) -> RetryBudgetDecision {
        bucket.refill(now)
        guard !bucket.take(TokenBucket.unit) else { return .granted }
        return .denied(until: bucket.time(of: TokenBucket.unit))
    }

    /// Returns a retry that was granted but not made.
    public mutating func returnRetry() {
        bucket.add(TokenBucket.unit)
    }

    /// Retries that would be granted at once, as of the last call.
    public var available: Int { Int(max(0, bucket.available) / TokenBucket.unit) }
}

/// A budget's answer.
public enum RetryBudgetDecision: Hashable, Sendable {
    /// The retry may be made.
    case granted
    /// No retry now. `until` is when the floor alone will have earned a retry, or nil if it never will. Fresh attempts can
    /// earn it earlier.
    case denied(until: Timestamp?)
}
