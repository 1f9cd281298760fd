import SansIO

/// The rate of a target's first attempts, and what it was before the last outage.
public struct FreshRate {
    /// Attempts a second before the last outage.
    public private(set) var former = 0.0
    private var latest = 0.0
    private var count = 0
    private var start: Timestamp

    private static let window = Duration.seconds(5)

    /// Begins to measure.
    public init(now: Timestamp) { start = now }

    /// Counts attempts.
    public mutating func note(_ attempts: Int, now: Timestamp) {
        if now - start >= Self.window { measure(now) }
        count += attempts
    }

    /// Keeps the present rate. Attempts of the outage itself are few, and may count.
    public mutating func outageBegan(now: Timestamp) {
        if now - start >= .seconds(1) || latest == 0 { measure(now) }
        former = latest
    }

    private mutating func measure(_ now: Timestamp) {
        latest = Double(count) * 1_000 / Double(max(1_000, (now - start).milliseconds))
        count = 0
        start = now
    }
}
