import SansIO

/// How many deliveries a target takes in a second.
struct DeliveryPace {
    /// When the present period began, in milliseconds.
    private var start: Int64 = 0
    private var count = 0
    /// Deliveries a second in the period before.
    private var latest = 0

    /// Short, so that a target that hangs is noticed soon.
    private static let periods: Range<Int64> = 100..<200

    mutating func note(_ deliveries: Int, now: Timestamp) {
        let passed = now.milliseconds - start
        if passed < 0 || passed >= Self.periods.lowerBound {
            latest = Self.periods.contains(passed) ? count * 1_000 / Int(passed) : 0
            (start, count) = (now.milliseconds, 0)
        }
        count += deliveries
    }

    /// Deliveries a second; 0 if nothing was delivered lately.
    func perSecond(now: Timestamp) -> Int {
        (0..<Self.periods.upperBound).contains(now.milliseconds - start) ? latest : 0
    }
}
