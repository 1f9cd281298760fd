import Enrollment
import EventModel
import NodeCluster
import NodeSettings
import Router
import SansIO

/// The node CA in `busbar doctor` and in the metrics.
extension FleetNode {
    var issuerFindings: [Finding] {
        guard cluster.configuration.enrollment?.nodes != nil else { return [] }
        let own = cluster.identity
        guard let issuer, !isLoading else {
            let obstacle = isLoading ? plane.obstacle : plane.link.obstacle
            return [Finding(.error, "enrollment", own.node, obstacle, remedy: "Run the command again.")]
        }
        if case .failure(let error)? = issuer.signers[.node] {
            let remedy = "Correct enrollment.nodes. Until then, no node is renewed or revoked."
            return [Finding(.error, "enrollment", own.node, "the node CA cannot be used: \(error)", remedy: remedy)]
        }
        let late = lateNodes(issuer)
        guard !late.isEmpty else { return [] }
        let problem = "nodes have not renewed their certificates: \(ShortList.text(late))"
        let remedy = "Start them, and run `busbar doctor` there. For one that is gone, run `busbar cell revoke`."
        return [Finding(.warning, "enrollment", own.cell, problem, remedy: remedy)]
    }

    /// Those that are past half of the lifetime. A node renews after a third.
    private func lateNodes(_ issuer: Issuer) -> [String] {
        let now = cluster.router.clock.wall
        return issuer.registry.nodes.values.filter { $0.revoked == nil && $0.isLate(at: now) }.map(\.id).sorted()
    }

    func addIssuerMetrics(to page: inout MetricsPage) {
        guard let issuer, issuer.settings.issuesNodes else { return }
        let (late, revoked) = (lateNodes(issuer).count, issuer.registry.nodes.values.count { $0.revoked != nil })
        page.family("busbar_nodes_enrolled")
        for (state, count) in [
            ("current", issuer.registry.nodes.count - late - revoked), ("late", late), ("revoked", revoked),
        ] {
            page.sample("busbar_nodes_enrolled", [("state", state)], count)
        }
        page.family("busbar_node_certificates_total")
        for outcome in Issuer.Outcome.allCases {
            page.sample(
                "busbar_node_certificates_total",
                [("outcome", outcome.rawValue)],
                issuer.outcomes[.node]?[outcome] ?? 0
            )
        }
    }
}
