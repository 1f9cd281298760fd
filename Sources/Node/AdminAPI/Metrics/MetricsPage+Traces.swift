import NodeSupport

extension MetricsPage {
    /// Zeros without a collector.
    mutating func add(_ spans: SpanExporter.Counters) {
        family("busbar_trace_spans_total")
        sample("busbar_trace_spans_total", [("outcome", "sent")], spans.sent)
        sample("busbar_trace_spans_total", [("outcome", "lost")], spans.lost)
    }
}
