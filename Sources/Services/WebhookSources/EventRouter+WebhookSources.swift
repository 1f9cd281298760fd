import EventModel
import Router
import ServiceKit
import Webhooks

extension EventRouter {
    /// Adds webhook sources. Call it before the start.
    package func installWebhookSources() {
        let sources = SourceCatalog(self)
        attach(sources)
        durableServices.add(sources.table)
        durableServices.add(sources.grants)
        durableServices.add(sources.receipts)
    }

    package var webhookSources: SourceCatalog { attached(SourceCatalog.self) }
}
