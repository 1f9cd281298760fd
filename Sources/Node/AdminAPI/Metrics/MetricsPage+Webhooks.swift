import WebhookSources
import Webhooks

extension MetricsPage {
    /// The totals of all webhook sources. The API tells about each one.
    mutating func add(_ sources: SourceCatalog) {
        family("busbar_webhook_requests_total")
        for outcome in SourceActivity.Outcome.allCases {
            sample("busbar_webhook_requests_total", [("outcome", outcome.rawValue)], sources.total.counts[outcome] ?? 0)
        }
        for cause in WebhookRefusal.Cause.allCases {
            sample(
                "busbar_webhook_requests_total",
                [("outcome", cause.rawValue)],
                sources.total.refusals[cause]?.count ?? 0
            )
        }
        single("busbar_webhook_receipts", sources.receiptCounts.kept)
        single("busbar_webhook_receipts_evicted_total", sources.receiptCounts.evicted)
    }
}
