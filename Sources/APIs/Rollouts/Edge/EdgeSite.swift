import EventModel
import Router
import WebhookSources

/// What an edge has now. It is read from memory, so that a check and the operation that depends on it share one turn.
struct EdgeSite {
    let router: EventRouter
    let sources: SourceCatalog
    let brokers: SiteBrokers

    static let waitingDeliveries: String = "deliveries still wait"

    var catalog: CatalogState { router.catalog.state }

    func rule(of piece: Piece) -> Rule? { try? catalog.existingRule(piece.ruleName, on: piece.busAddress) }

    /// Why a bus, a queue or a destination is needed for events: a target sends there, or did and has deliveries left.
    func use(of arn: String) -> String? {
        router.targets.retireUnused()
        let users = catalog.revisions.filter { _, revision in
            revision.bus.arn == arn || revision.target.arn == arn
                || revision.target.definition["DeadLetterConfig"]?.object?["Arn"]?.string == arn
        }
        let active = users.filter { !catalog.index.retired.contains($0.key) }.map(\.value.rule).min()
        return active.map { "\($0) sends to it" } ?? (users.isEmpty ? nil : Self.waitingDeliveries)
    }
}
