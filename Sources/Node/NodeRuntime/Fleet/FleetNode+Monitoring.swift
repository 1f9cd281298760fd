import Cluster
import EventModel
import Membership
import NodeSettings
import SansIO
import TLS

/// The fleet in `busbar doctor` and in the metrics.
extension FleetNode {
    var findings: [Finding] {
        let node = cluster.identity.node
        var findings = spreader.lagging.filter { _ in revokedCount > 0 }.map { cell, problem in
            let remedy =
                "Bring it back. For an earlier release, add the output of `busbar edge crl` to its peers.revocationLists."
            return Finding(
                .warning,
                "revocation",
                cell.cell,
                "it has not confirmed the revoked edges: \(problem)",
                remedy: remedy
            )
        }
        if let problem = relay.refusal ?? (relay.isUnsaved ? "it is not stored yet" : nil) {
            let remedy = "Check peers.roots, the clock and the disk of this node."
            findings.append(
                Finding(.warning, "revocation", node, "a list of revoked edges: \(problem)", remedy: remedy)
            )
        }
        if let renewal = reporter?.renewal, let problem = renewal.problem {
            let remedy = "Run `busbar edge list` and `busbar doctor` at \(renewal.registrar.cell)."
            findings.append(
                Finding(.warning, "enrollment", node, "its certificate cannot be renewed: \(problem)", remedy: remedy)
            )
        }
        guard cluster.configuration.enrollment != nil else { return findings }
        guard let enrollment else {
            return findings + [
                Finding(.error, "enrollment", node, enrollmentObstacle, remedy: "Run the command again.")
            ]
        }
        return findings + check(enrollment)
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
        let soon = (enrollment.now + enrollment.settings.lifetime * 3 / 10).milliseconds
        let late = enrollment.registry.records.filter { _, record in
            record.revoked == nil && record.expiry(after: contacts[record.uri]) < soon
        }.keys.sorted()
        guard !late.isEmpty else { return findings }
        let names = late.prefix(8).joined(separator: ", ") + (late.count > 8 ? " and \(late.count - 8) more" : "")
        let remedy = "Bring them online within enrollment.graceDays after the expiry, or revoke them."
        let problem = "edges have not renewed their certificates: \(names)"
        return findings + [Finding(.warning, "enrollment", cluster.identity.cell, problem, remedy: remedy)]
    }

    private var revokedCount: Int { relay.set.lists.reduce(0) { $0 + $1.keys.count } }

    func addMetrics(to page: inout MetricsPage) {
        page.addBytes(of: [cluster.links, cluster.rosterLinks, links])
        page.single("busbar_edge_revocations", revokedCount)
        page.single("busbar_edge_revocations_lagging_cells", revokedCount == 0 ? 0 : spreader.lagging.count)
        guard let enrollment else { return }
        let (now, connected) = (enrollment.now, Set(cluster.uplinks.nodes.map(\.node.uri)))
        let states = enrollment.registry.records.values.map {
            EdgeListing.State(
                isRevoked: $0.revoked != nil,
                isConnected: connected.contains($0.uri),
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
        let end = (try? enrollment.signer.get())?.authority.issuer.certificate.notAfter ?? now
        page.single("busbar_edge_authority_expires_in_seconds", end.seconds - now.seconds)
    }
}
