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
        var findings = spreader.lagging.filter { _ in hasRevocations }.map { cell, problem in
            let remedy =
                "Bring it back. For an earlier release, add the output of `busbar edge crl` to its peers.revocationLists."
            return Finding(
                .warning,
                "revocation",
                cell.cell,
                "it has not confirmed the revoked edges and nodes: \(problem)",
                remedy: remedy
            )
        }
        if let problem = relay.refusal ?? (relay.isUnsaved ? "it is not stored yet" : nil) {
            let remedy = "Check peers.roots, the clock and the disk of this node."
            findings.append(
                Finding(.warning, "revocation", node, "a list of revoked edges: \(problem)", remedy: remedy)
            )
        }
        if let problem = successions.relay.refusal ?? (successions.relay.isUnsaved ? "one is not stored yet" : nil) {
            let remedy = "Check peers.roots, the clock and the disk of this node."
            findings.append(Finding(.warning, "succession", node, "successions of cells: \(problem)", remedy: remedy))
        }
        if let renewal = reporter?.renewal, let problem = renewal.problem {
            let remedy = "Run `busbar edge list` and `busbar doctor` at \(renewal.registrar.cell)."
            findings.append(
                Finding(.warning, "enrollment", node, "its certificate cannot be renewed: \(problem)", remedy: remedy)
            )
        }
        findings += cloneFindings + issuerFindings + survey.findings(of: cluster.identity.cell)
        guard cluster.configuration.enrollment != nil else { return findings }
        guard let enrollment else {
            return findings + [
                Finding(.error, "enrollment", node, enrollmentObstacle, remedy: "Run the command again.")
            ]
        }
        return findings + check(enrollment) + revokedFindings(enrollment)
    }

    private func check(_ enrollment: EnrollmentService) -> [Finding] {
        var findings: [Finding] = []
        switch enrollment.signer {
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
            findings += trustFindings(enrollment, signer) + enrollment.coverageFindings(signer)
            let own = signer.authority.issuer.certificate
            let validity = CertificateValidity(
                kind: .intermediate,
                name: own.subject,
                notBefore: own.notBefore,
                notAfter: own.notAfter
            )
            if let finding = NodeChecks.check(validity, of: cluster.identity.node, now: enrollment.now) {
                findings.append(finding)
            }
        }
        return findings
    }

    private var hasRevocations: Bool { relay.set.lists.contains { !$0.keys.isEmpty } }

    func addMetrics(to page: inout MetricsPage) {
        page.addBytes(of: [cluster.links, cluster.rosterLinks, links])
        addIssuerMetrics(to: &page)
        let ofEdges = relay.set.lists.filter { !$0.isOfNodes(in: cluster.configuration.trustDomain) }
        page.single("busbar_edge_revocations", ofEdges.reduce(0) { $0 + $1.keys.count - $1.names.count })
        page.single("busbar_edge_revocations_lagging_cells", hasRevocations ? spreader.lagging.count : 0)
        page.single("busbar_edges_cloned", cluster.uplinks.clones.count)
        let survey = survey
        survey.addMetrics(to: &page)
        guard let enrollment else { return }
        let now = enrollment.now
        let states = enrollment.registry.records.values.map {
            EdgeListing.State(
                isRevoked: $0.revoked != nil,
                isConnected: survey.connected[$0.uri] != nil,
                expires: $0.expires,
                now: now
            )
        }
        page.family("busbar_edges_enrolled")
        for state in EdgeListing.State.allCases {
            page.sample("busbar_edges_enrolled", [("state", state.rawValue)], states.count { $0 == state })
        }
        page.family("busbar_edge_certificates_total")
        for outcome in EnrollmentService.Outcome.allCases {
            page.sample(
                "busbar_edge_certificates_total",
                [("outcome", outcome.rawValue)],
                enrollment.outcomes[outcome] ?? 0
            )
        }
        let signer = try? enrollment.signer.get()
        page.single(
            "busbar_edges_trust_outdated",
            enrollment.registry.records.values.count { signer?.trust(of: $0) == .outdated }
        )
        let end = signer?.authority.issuer.certificate.notAfter ?? now
        page.single("busbar_edge_authority_expires_in_seconds", end.seconds - now.seconds)
    }
}
