import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import SansIO
import TLS

/// The fleet in `busbar doctor` and in the metrics.
extension FleetNode {
    package var findings: [Finding] {
        let node = cluster.identity.node
        var findings = facts.findings(of: node) + plane.guardrails.findings(of: node)
        findings += plane.group.findings(of: cluster.identity.cell)
        if let renewal = reporter?.renewal, let problem = renewal.problem {
            let remedy = "Run `busbar edge list` and `busbar doctor` at \(renewal.registrar.cell)."
            findings.append(
                Finding(.warning, "enrollment", node, "its certificate cannot be renewed: \(problem)", remedy: remedy)
            )
        }
        findings += cloneFindings + issuerFindings + survey.findings(of: cluster.identity.cell)
        guard cluster.configuration.enrollment != nil else { return findings }
        guard let issuer else {
            return findings + [
                Finding(.error, "enrollment", node, plane.obstacle, remedy: "Run the command again.")
            ]
        }
        return findings + check(issuer) + revokedFindings(issuer)
    }

    private func check(_ issuer: Issuer) -> [Finding] {
        var findings: [Finding] = []
        switch issuer.signers[.edge] ?? .failure(JoinFailure("it is being loaded")) {
        case .failure(let error):
            let remedy = "Correct enrollment.certificate and enrollment.key. Until then, no edge is renewed or revoked."
            findings.append(
                Finding(
                    .error,
                    "enrollment",
                    cluster.identity.node,
                    "the edge CA cannot be used: \(error)",
                    remedy: remedy
                )
            )
        case .success(let signer):
            findings += trustFindings(issuer, signer) + coverageFindings(issuer, signer.coverage)
            let own = signer.key.certificate
            let validity = CertificateValidity(
                kind: .intermediate,
                name: own.subject,
                notBefore: own.notBefore,
                notAfter: own.notAfter
            )
            if let finding = NodeChecks.check(validity, of: cluster.identity.node, now: issuer.now) {
                findings.append(finding)
            }
        }
        return findings
    }

    private var hasRevocations: Bool { plane.relay.set.lists.contains { !$0.keys.isEmpty } }

    func addMetrics(to page: inout MetricsPage) {
        page.addBytes(of: [cluster.links, cluster.rosterLinks, links])
        addIssuerMetrics(to: &page)
        let ofEdges = plane.relay.set.lists.filter { !$0.isOfNodes(in: cluster.configuration.trustDomain) }
        page.single("busbar_edge_revocations", ofEdges.reduce(0) { $0 + $1.keys.count - $1.names.count })
        page.single("busbar_edge_revocations_lagging_cells", hasRevocations ? facts.lagging.count : 0)
        page.single("busbar_edges_cloned", cluster.uplinks.clones.count)
        let survey = survey
        survey.addMetrics(to: &page)
        guard let issuer else { return }
        let now = issuer.now
        let states = issuer.registry.edges.values.map {
            EdgeListing.State(
                isRevoked: $0.revoked != nil,
                isConnected: survey.connected[$0.uri] != nil,
                expires: $0.peer.end,
                now: now
            )
        }
        page.family("busbar_edges_enrolled")
        for state in EdgeListing.State.allCases {
            page.sample("busbar_edges_enrolled", [("state", state.rawValue)], states.count { $0 == state })
        }
        page.family("busbar_edge_certificates_total")
        for outcome in Issuer.Outcome.allCases {
            page.sample(
                "busbar_edge_certificates_total",
                [("outcome", outcome.rawValue)],
                issuer.outcomes[.edge]?[outcome] ?? 0
            )
        }
        let signer = issuer.usableSigner(.edge)
        page.single(
            "busbar_edges_trust_outdated",
            issuer.registry.edges.values.count { signer?.trust(of: $0) == .outdated }
        )
        let end = signer?.key.certificate.notAfter ?? now
        page.single("busbar_edge_authority_expires_in_seconds", end.seconds - now.seconds)
    }
}
