import Metrics

/// The metrics of CloudWatch, added up over all accounts.
extension MetricsPage {
    mutating func add(_ totals: MetricTotals) {
        func add(_ name: String, _ place: KeyPath<MetricTotals.Total, UInt64>) {
            family(name)
            for metric in Metric.allCases {
                let labels = [("namespace", metric.namespace), ("metric", metric.declaration.name)]
                sample(name, labels, totals[metric][keyPath: place])
            }
        }
        add("busbar_cloudwatch_sum_total", \.sum)
        add("busbar_cloudwatch_samples_total", \.count)
    }
}
