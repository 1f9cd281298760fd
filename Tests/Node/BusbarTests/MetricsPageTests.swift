import Metrics
import Monitoring
import Testing

@testable import AdminAPI

@Suite struct MetricsPageTests {
    /// One declaration makes a metric for CloudWatch and for Prometheus.
    @Test func thePageHasEveryMetricOfCloudWatch() {
        var page = MetricsPage()
        page.add(MetricTotals())
        for metric in Metric.allCases {
            let labels = #"{namespace="\#(metric.namespace)",metric="\#(metric.declaration.name)"}"#
            #expect(page.text.contains("busbar_cloudwatch_sum_total\(labels) 0\n"))
            #expect(page.text.contains("busbar_cloudwatch_samples_total\(labels) 0\n"))
        }
    }
}
