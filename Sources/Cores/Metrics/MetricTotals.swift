/// The metrics of CloudWatch added up over all accounts, since the process started.
///
/// `/metrics` has them, so that one declaration makes a metric in both places.
public struct MetricTotals: Sendable {
    /// The values of one metric.
    public struct Total: Equatable, Sendable {
        /// How many values there were.
        public var count: UInt64 = 0
        /// Their sum.
        public var sum: UInt64 = 0
    }

    private var totals: [Metric: Total] = [:]

    /// Creates totals without any values.
    public init() {}

    /// Adds the figures of a tally.
    public mutating func add(_ tally: Tally) {
        for (metric, value) in tally.figures where !tally.subject.isLeftOutOfSums(metric) {
            // The bus has counted these bytes too.
            if tally.subject.kind == .publisher { continue }
            totals[metric, default: Total()].count &+= value.count
            totals[metric, default: Total()].sum &+= value.sum
        }
    }

    /// The values of a metric.
    public subscript(metric: Metric) -> Total { totals[metric] ?? Total() }
}
