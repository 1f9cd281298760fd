import EventModel
import SansIO

/// What the report of an edge tells the control plane of a cell.
package struct EdgeClaims: Sendable {
    /// The fingerprint of its certificate.
    let certificate: String
    /// See ``Signer/trust(in:)``.
    let trust: String
    let guardrails: String?
    let retentionHours: Int?

    package init(certificate: String, trust: String, guardrails: String?, retentionHours: Int?) {
        self.certificate = certificate
        self.trust = trust
        self.guardrails = guardrails
        self.retentionHours = retentionHours
    }
}

/// What the control plane responds. The edge fetches whatever differs from its own state.
package struct EdgeNews: Sendable {
    package let hasCredentials: Bool
    /// Digests.
    package let successions: String?
    package let guardrails: String?
    package let labels: String?
}

extension ControlPlane {
    /// The record of an edge, if this cell has enrolled it and not revoked it. Another CA may issue the same name.
    package func enrollment(of edge: NodeIdentity) -> Enrollee? {
        issuer?.registry.edges[edge.node].flatMap { $0.identity == edge && $0.revoked == nil ? $0 : nil }
    }

    package func take(_ claims: EdgeClaims, of edge: NodeIdentity) {
        issuer?.noteReport(of: edge, certificate: claims.certificate, trust: claims.trust)
        if let record = enrollment(of: edge) {
            guardrails.noteReport(ofEdge: record.id, digest: claims.guardrails)
            group.note(retentionHours: claims.retentionHours, ofEdge: record.id, key: record.peer.key)
        }
        view.noteRetention(hours: claims.retentionHours, of: view.accounts(ofEdge: edge) ?? [])
    }

    /// It has no side effects.
    package func news(for edge: NodeIdentity, after claims: EdgeClaims) -> EdgeNews {
        let name: String? = enrollment(of: edge)?.id
        // Without enrollment, the request of an enrolled edge fails, so that it can tell its operator why.
        let hasCredentials: Bool =
            issuer?.hasCredentials(for: edge, certificate: claims.certificate, trust: claims.trust)
            ?? (settings.issuer == nil)
        return EdgeNews(
            hasCredentials: hasCredentials,
            successions: facts.successions.digest,
            guardrails: name.flatMap(guardrails.digest(forEdge:)),
            labels: name.flatMap(group.labelDigest(ofEdge:))
        )
    }
}
