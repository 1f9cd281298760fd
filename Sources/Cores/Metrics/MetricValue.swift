/// What is kept of the values that a metric had within a minute or a longer period.
public struct MetricValue: Equatable, Sendable {
    /// How many values there were.
    public internal(set) var count: UInt64 = 0
    /// Their sum.
    public internal(set) var sum: UInt64 = 0
    /// The least value.
    public internal(set) var minimum: UInt64 = .max
    /// The greatest value.
    public internal(set) var maximum: UInt64 = 0
    /// The values other than those of ``add(times:)``, which are all 1.
    var histogram = Histogram()

    /// No values.
    public init() {}

    /// Adds something that happened: so many values of 1.
    public mutating func add(times: UInt64) {
        count &+= times
        sum &+= times
        minimum = min(minimum, 1)
        maximum = max(maximum, 1)
    }

    /// Adds a value.
    public mutating func add(_ value: UInt64) {
        count &+= 1
        sum &+= value
        minimum = min(minimum, value)
        maximum = max(maximum, value)
        histogram.add(value)
    }

    /// Adds the values of another period.
    public mutating func add(_ other: MetricValue) {
        count &+= other.count
        sum &+= other.sum
        minimum = min(minimum, other.minimum)
        maximum = max(maximum, other.maximum)
        histogram.add(other.histogram)
    }

    /// The value that `percent` of all values do not exceed. Exact if all are equal or below 16, and otherwise wrong by 6 % at most.
    public func percentile(_ percent: Double) -> Double {
        guard minimum < maximum else { return Double(maximum) }
        var ranges = histogram
        let ones = count &- histogram.ranges.reduce(0) { $0 &+ $1.count }
        if ones > 0 { ranges.add(1, count: ones) }
        let rank = Double(count) * percent / 100
        var passed: UInt64 = 0
        for range in ranges.ranges {
            passed &+= range.count
            if Double(passed) >= rank {
                return min(max(Histogram.middle(of: range.number), Double(minimum)), Double(maximum))
            }
        }
        return Double(maximum)
    }
}
