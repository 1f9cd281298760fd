import EventModel
import SansIO

/// The renewal of certificates.
extension Issuer {
    /// The record of the machine that has made a request. Names that the registry has lost in a restore are adopted.
    func recognize(_ proof: RenewalProof) throws -> Enrollee {
        let policy: IssuancePolicy = try policy(proof.role)
        try registry.checkCapacity(proof.role, for: proof.id)
        try checkIsNotOfLostSite(proof, policy)
        do {
            return try policy.recognize(proof, known: registry[proof.role, proof.id]) { adopt($0, for: proof.cell) }
        } catch let revoked as RevokedEnrollee where proof.role == .edge {
            // Only its name may be listed, which earlier releases do not understand.
            let entries: [EdgeSerial] = policy.entries(revokingKeysOf: revoked.record)
            if !entries.isEmpty { refresh(.edge, revoking: entries) }
            throw revoked
        }
    }

    /// Stores a record that a request has led to, and completes with the credentials for it.
    func finishRenewal(
        _ record: Enrollee,
        isNew: Bool,
        audit: TrustAudit,
        completion: @escaping (Result<NodeCredentialSet, any Error>) -> Void
    ) throws {
        let credentials: NodeCredentialSet = try signer(record.role).credentials(for: record)
        // Also if nothing is new, because an earlier write may have failed.
        save(record) { [self] error in
            if let error {
                return completion(.failure(TrustRefusal.unavailable("the certificate cannot be stored: \(error)")))
            }
            guard isNew else { return completion(.success(credentials)) }
            count(.renewed, record.role)
            view.audit(audit) { completion(.success(credentials)) }
        }
    }

    /// Renews an edge, which says what it still hosts. Nodes wait for news instead; see ``HeldRenewals``.
    func renewEdge(_ body: EnrollmentRequest, _ proof: RenewalProof) throws -> Enrollee {
        let policy: IssuancePolicy = try policy(.edge)
        var record: Enrollee = try recognize(proof)
        // An account that the edge still hosts stays: an interrupted move needs it to finish.
        let hosted: [AccountID]? = body.accounts?.compactMap { AccountID($0) } ?? view.accounts(ofEdge: record.identity)
        let isDue: Bool = hosted != nil && policy.signer.due(record.peer, now: now) <= now
        record.release { hosted?.contains($0) != true && (isDue || isHostedByCell($0)) }
        let known: Enrollee? = registry.edges[record.id]
        // A record with another key is revoked, perhaps only in the list, or the policy would have refused.
        try registry.checkRoom(forEdge: record.id, accounts: record.accounts, key: known?.peer.key)
        try policy.signer.checkRelease(of: body, accounts: record.accounts)
        record = try policy.renew(record, proof, names: nil)
        if body.trust == policy.signer.trust, record.peer.fingerprint == proof.peer.fingerprint {
            record.anchors = policy.signer.anchors
        }
        return record
    }

    /// The record of an edge that reports its latest certificate and the present trust.
    private func upToDate(_ node: NodeIdentity, certificate: String, trust: String) -> Enrollee? {
        guard let record = registry.edges[node.node], record.identity == node, record.revoked == nil,
            record.peer.fingerprint == certificate, usableSigner(.edge)?.trust == trust
        else { return nil }
        return record
    }

    /// Notes the fingerprint and the ``Signer/trust(in:)`` that an edge reports.
    package func noteReport(of node: NodeIdentity, certificate: String, trust: String) {
        guard var record = upToDate(node, certificate: certificate, trust: trust), let signer = usableSigner(.edge),
            record.anchors != signer.anchors, record.peer.authority == signer.fingerprint
        else { return }
        record.anchors = signer.anchors
        save(record) { _ in }
    }

    /// Whether an edge with this report should ask for a renewal.
    package func hasCredentials(for node: NodeIdentity, certificate: String, trust: String) -> Bool {
        guard let record = upToDate(node, certificate: certificate, trust: trust), let signer = usableSigner(.edge)
        else {
            return true
        }
        return signer.due(record.peer, now: now) <= now
    }

    /// Completes when all nodes of a cell use certificates with its present names and their hosts, or after a limit with those that
    /// do not.
    package func renewNow(_ cell: String, within limit: Duration, completion: @escaping ([String]) -> Void) {
        held.renewNow(cell, within: limit, completion: completion)
    }
}

extension Signer {
    /// Refuses an edge of an earlier release that would not find its accounts in its certificate, and so could not start.
    func checkRelease(of request: EnrollmentRequest, accounts: [String]) throws {
        let ranged: String? = accounts.first { AccountID($0).flatMap(coverage.rangeName) != nil }
        guard let ranged, request.readsRanges != true else { return }
        throw JoinFailure(
            "upgrade the edge: its release cannot use account \(ranged), which is in a range of the edge CA"
        )
    }
}
