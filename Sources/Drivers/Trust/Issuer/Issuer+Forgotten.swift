import EventModel
import SansIO

/// Shuts out machines of which an issuer that was restored from an earlier backup has no record, or has a wrong one.
extension Issuer {
    /// How long after an enrollment a list may come back that revokes its credential.
    private static let useReview: Duration = .seconds(90 * 86_400)

    /// Revokes all certificates that a recovered cell had before a time, whatever their names, apart from those of its present nodes.
    ///
    /// No later certificate begins that early, also not that of another recovery. The exemptions keep the cell serving if the
    /// clock was ahead.
    func revokeUnknownNodes(
        beside caller: NodeIdentity,
        before time: Timestamp,
        completion: @escaping ((any Error)?) -> Void
    ) {
        let cutoff: Timestamp = max(.zero, min(time, now)) + (Duration.seconds(-1) - Signer.longestBackdating)
        let present: [String] = [caller.uri] + registry.records(of: caller.cell).filter { $0.revoked == nil }.map(\.uri)
        let names: [String] = [NameRevocation.cell(of: caller.uri)] + present.map(NameRevocation.exempt)
        refresh(.node, revoking: names.flatMap { AuthorityRevocations.entry(for: $0, cutoff: cutoff) }) { error in
            completion(error.map { TrustRefusal.unavailable("the revocation is not stored: \($0)") })
        }
    }

    /// A lost site of the issuing cell has the node CA, so its nodes may have certificates from after the recovery.
    func checkIsNotOfLostSite(_ proof: RenewalProof, _ policy: IssuancePolicy) throws {
        guard proof.role == .node, proof.cell == own.cell, proof.node != own.node, registry.nodes[proof.id] == nil,
            !view.members.contains(where: { $0.name == proof.node }),
            policy.revocations.cutoff(of: NameRevocation.cell(of: own.uri)) != nil
        else { return }
        throw JoinFailure(
            "\(proof.node) is revoked, because cell \(own.cell) was recovered without it; join with a new token"
        )
    }

    /// The entries against machines that have enrolled with a revoked credential, before the peers had returned the list with that.
    func entriesAgainstRevokedKits(_ policy: IssuancePolicy) -> [EdgeSerial] {
        let prefix: String = Registry.holderID(policy.signer.kind, "")
        var cutoffs: [TextKey: [Int64]]?
        var entries: [EdgeSerial] = []
        for (id, holder) in registry.credentials where id.hasPrefix(prefix) {
            let cell: String = String(id.dropFirst(prefix.count))
            for use in holder.uses ?? []
            where now < Timestamp(milliseconds: use.time) + Self.useReview && !policy.revocations.lists(key: use.key) {
                let all: [TextKey: [Int64]] = cutoffs ?? allCutoffs(of: policy.signer)
                cutoffs = all
                func earlier(_ name: String) -> [Int64] {
                    AuthorityRevocations.entry(for: name, cutoff: .zero).flatMap { all[TextKey($0.key)] ?? [] }.filter {
                        $0 < use.time
                    }
                }
                guard
                    earlier(credentialURI(of: cell, policy.signer)).contains(where: { use.certified <= $0 })
                        || !earlier(credentialMark(of: cell, key: use.credential, policy.signer)).isEmpty
                else { continue }
                ports.log.warning("a machine has enrolled with a revoked kit, and is revoked", ["holder": id])
                entries += EdgeSerial.possible(for: use.key, now: now, lifetime: policy.signer.lifetime)
            }
        }
        return entries
    }

    /// All cutoffs of a CA, in milliseconds, by the ``EdgeSerial/key`` of their entries. The latest of a name may hide the one that counts.
    private func allCutoffs(of signer: Signer) -> [TextKey: [Int64]] {
        var found: [TextKey: [Int64]] = [:]
        for list in relay.set.lists where list.issuerKey == signer.key.certificate.keyID {
            for serial in list.serials {
                guard let entry: NameRevocation = NameRevocation(serial: serial.bytes) else { continue }
                found[TextKey(serial.key), default: []].append(entry.cutoff.milliseconds)
            }
        }
        return found
    }
}

extension RecoveryHolder {
    /// Records that a credential has enrolled a key.
    mutating func noteUse(of credential: IssuedCertificate, by key: String, _ policy: IssuancePolicy) {
        let use: Use = Use(
            credential: credential.key,
            certified: credential.start,
            key: key,
            time: policy.signer.start(at: policy.now).milliseconds
        )
        uses = Array(((uses ?? []).filter { $0.key != key } + [use]).suffix(CredentialSet.maximumCount))
    }
}
