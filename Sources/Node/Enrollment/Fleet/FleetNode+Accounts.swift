import Cluster
import EventModel
import NodeCluster
import NodeSettings
import Router
import SansIO

/// Tells accounts that nobody hosts from those whose cell is offline.
extension FleetNode {
    /// How long an account must stay unknown before deliveries to it end. Routes need a moment after a start.
    private static let unhostedTime: Duration = .seconds(15)

    /// Those of some accounts that no cell has been known to host, and for which no edge is enrolled or invited.
    package func unhosted(among accounts: some Sequence<AccountID>) -> [AccountID] {
        let unknown: [AccountID] = accounts.filter {
            !cluster.router.context.knows($0) && cluster.cell(hosting: $0) == nil
                && issuer?.registry.edge(holding: $0) == nil
        }
        guard !unknown.isEmpty, let issuer else { return unknown }
        let invited: [String] = issuer.tokens.invitations.accounts(notFor: "", now: issuer.now)
        return unknown.filter { !invited.contains($0.description) }
    }

    /// An edge sees too little of the trust domain, and an enrolling cell must have loaded its edges.
    private var judgesAccounts: Bool {
        reporter == nil && (issuer != nil || cluster.configuration.enrollment == nil)
    }

    /// The same for the accounts in a report; nil if this cell cannot tell.
    func unhosted(reported texts: [String]?) -> [String]? {
        guard judgesAccounts, let texts else { return nil }
        return unhosted(among: texts.prefix(EdgeReport.maximumAccounts).compactMap { AccountID($0) }).map(\.description)
    }

    /// Remembers the accounts that have routes, and ends the deliveries that corrected targets have left for unhosted ones.
    func reviewAccounts() {
        let router: EventRouter = cluster.router
        router.context.knownAccounts.note(cluster.knownAccounts.filter { !router.catalog.declared.contains($0) })
        var accounts: [AccountID] = reporter?.unhostedAccounts ?? []
        if judgesAccounts {
            accounts = unhosted(among: router.unknownAccounts(ofRevisions: router.catalog.state.index.retired))
        }
        let now: Timestamp = router.clock.now
        unhostedSince = Dictionary(accounts.map { ($0, unhostedSince[$0] ?? now) }) { first, _ in first }
        router.targets.strandDeliveries(to: Set(unhostedSince.filter { now - $0.value >= Self.unhostedTime }.keys))
    }
}
