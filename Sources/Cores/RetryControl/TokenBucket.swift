import SansIO

/// Tokens that accrue over time. They are counted in millionths, so that rounding errors do not add up.
struct TokenBucket: Hashable, Sendable {
    static let unit: Int64 = 1_000_000

    /// The maximum of units in the bucket.
    private(set) var capacity: Int64
    /// The units that accrue in a millisecond.
    private(set) var perMillisecond: Int64
    /// The units in the bucket. Negative after a take beyond the capacity, until the debt is paid off.
    private(set) var available: Int64
    private var updatedAt: Timestamp

    /// - Parameters:
    ///   - rate: tokens per second; from 0.001, or 0 for none.
    ///   - burst: the capacity in tokens.
    ///   - available: the tokens at the start.
    ///   - now: the time of the start.
    init(rate: Double, burst: Double, available: Double, now: Timestamp) {
        capacity = Self.units(burst)
        perMillisecond = Self.units(rate / 1000)
        self.available = min(Self.units(available), capacity)
        updatedAt = now
    }

    /// Converts tokens to units. Large values saturate, because rates come from configuration.
    static func units(_ tokens: Double) -> Int64 {
        let units = (tokens * Double(unit)).rounded()
        guard units > 0 else { return 0 }
        return units < Double(1 << 60) ? Int64(units) : 1 << 60
    }

    /// Adds what has accrued since the last call. If the clock was set back, adds nothing and continues from the new time.
    mutating func refill(_ now: Timestamp) {
        guard now > updatedAt else {
            updatedAt = now
            return
        }
        let (elapsed, wide) = now.milliseconds.subtractingReportingOverflow(updatedAt.milliseconds)
        let (accrued, over) = elapsed.multipliedReportingOverflow(by: perMillisecond)
        updatedAt = now
        add(wide || over ? .max : accrued)
    }

    /// Adds units up to the capacity.
    mutating func add(_ units: Int64) {
        let (sum, over) = available.addingReportingOverflow(units)
        available = over ? capacity : min(sum, capacity)
    }

    /// Takes units if there are enough, or `minimum` of them. More than the capacity are taken once the bucket is full. What was
    /// not there is a debt.
    mutating func take(_ units: Int64, minimum: Int64 = .max) -> Bool {
        guard available >= min(units, minimum, capacity) else { return false }
        available -= units
        return true
    }

    /// When there will be this many units, or nil if they never accrue. Call after ``refill(_:)``.
    func time(of units: Int64) -> Timestamp? {
        let missing = min(units, capacity) - available
        guard missing > 0 else { return updatedAt }
        guard perMillisecond > 0 else { return nil }
        let whole = missing / perMillisecond + (missing % perMillisecond == 0 ? 0 : 1)
        return updatedAt + .milliseconds(whole)
    }

    /// Changes rate and capacity from `now` on.
    mutating func change(rate: Double, burst: Double, now: Timestamp) {
        refill(now)
        capacity = Self.units(burst)
        perMillisecond = Self.units(rate / 1000)
        available = min(available, capacity)
    }
}
