import Cluster
import EventModel
import Membership

/// Asks an edge for a report when the response to its last one is outdated, so that edges need not poll. Belongs to the shard.
final class ReportPrompter {
    private let uplinks: UplinkRegistry
    /// For each edge, whether the response to its last report would be the same now.
    private var isCurrent: [NodeIdentity: () -> Bool] = [:]

    init(_ uplinks: UplinkRegistry) {
        self.uplinks = uplinks
    }

    /// Returns the response to a report, and keeps `make` in order to compare later ones with it.
    func respond(to node: NodeIdentity, with make: @escaping () -> EdgeReport.Response) -> EdgeReport.Response {
        let response = make()
        isCurrent[node] = { make() == response }
        return response
    }

    func prompt() {
        for (node, check) in isCurrent {
            // An edge reports over each new uplink without being asked.
            guard !uplinks.nodes(of: CellIdentity(of: node)).contains(node) || !check() else { continue }
            isCurrent[node] = nil
            uplinks.requestReport(from: node)
        }
    }
}
