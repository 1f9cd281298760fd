/// What a node remembers to decide which certificate has the right to a name.
struct NameState: Sendable {
    var ownDoubleAllowance = Allowance()
    var edgeAlarms = Allowance()
    /// Refused claims, in one row for each certificate that contests a name. The holder of one certificate therefore
    /// cannot use up what the owner of the name needs for a renewal.
    private var contests = [Allowance](repeating: Allowance(), count: 256)
    private static let contestsPerMinute = 60
    private var ownDoubles = 0
    private var lastOwnDouble = Int64.min

    /// Whether a claim under a certificate may still be verified although claims under it were refused.
    func hasContest(_ certificate: CertificateFingerprint, now: Int64) -> Bool {
        contests[Self.row(certificate)].hasToken(
            capacity: Self.contestsPerMinute,
            perMinute: Self.contestsPerMinute,
            now: now
        )
    }

    /// Counts a refused claim under a certificate.
    mutating func noteContest(_ certificate: CertificateFingerprint, now: Int64) {
        _ = contests[Self.row(certificate)].take(
            capacity: Self.contestsPerMinute,
            perMinute: Self.contestsPerMinute,
            now: now
        )
    }

    private static func row(_ certificate: CertificateFingerprint) -> Int {
        Int(truncatingIfNeeded: certificate.digest.low & 255)
    }

    /// Counts a claim to this node's own name that this process did not sign; true if it points to a second process.
    /// One or two of them soon after the start come from the memory of other nodes.
    mutating func notesOwnDouble(now: Int64, sinceStart start: Int64) -> Bool {
        ownDoubles += 1
        defer { lastOwnDouble = now }
        guard ownDoubles > 2 || now - start > 60_000 else { return false }
        return lastOwnDouble == .min || now - lastOwnDouble >= 1000 || ownDoubles % 8 == 3
    }
}

/// Decides which of two certificates with the same name counts.
///
/// A claim to a known name under another certificate is accepted
/// 1. if the certificate has the same public key: a renewal that kept the key;
/// 2. if the known certificate endorses it with its signature: a renewal by a running node;
/// 3. if the known certificate is not valid any more, or its node is not present: a node that was set up again. Such a
///    claim may be at most ten minutes ahead of this node's clock, so that the owner of a stolen name can raise its
///    incarnation above it;
/// 4. if its validity began earlier, and the known certificate was accepted by rule 3 or 4: the newer certificate was
///    accepted while the owner was absent.
///
/// Everything else is refused: the view does not change, an alarm is raised, and the holder of the name is probed at
/// once. If the holder does not answer, it is declared dead like any node, and rule 3 then accepts its successor.
///
/// A certificate that endorsed its successor is not accepted again for the name while one of its successors is valid.
/// Nodes that saw the renewals remember the last four certificates of each name. A former key that may have been stolen
/// must be revoked all the same.
///
/// The rules are the same for members and edges. An edge is present while a sponsor states that it holds an uplink
/// under a certificate other than that of the claim. A name keeps its holder when the holder changes between member and
/// edge.
extension SWIMInstance {
    /// The holder of a name.
    private struct NameHolder {
        var facts: CertificateFacts
        /// Certificates that endorsed their successors, with verified signatures.
        var supersedes: [CertificateFingerprint]
        var isPresent: Bool
        var isProvisional: Bool
    }

    private enum NameDecision {
        /// Accepted by rule 1 or 2.
        case renewed
        /// Accepted by rule 3.
        case replaced
        /// Accepted by rule 4.
        case restored
        case refused
    }

    private func judge(_ claim: NodeClaim, _ facts: CertificateFacts, _ holder: NameHolder) -> NameDecision {
        let held = holder.facts
        if held.publicKey == facts.publicKey { return .renewed }
        // A revoked certificate blocks no other certificate, and its endorsement does not count.
        let mayTake = claim.incarnation <= incarnation(ahead: IncarnationLead.ofSuccessor)
        guard held.standing != .revoked else { return mayTake ? .replaced : .refused }
        guard isEntitled(held) else {
            return isEndorsed(claim, by: held.fingerprint) ? .renewed : mayTake ? .replaced : .refused
        }
        guard !holder.supersedes.contains(facts.fingerprint) else { return .refused }
        if isEndorsed(claim, by: held.fingerprint) { return .renewed }
        guard mayTake else { return .refused }
        if !holder.isPresent { return .replaced }
        let isOlder = (facts.notBefore, facts.fingerprint) < (held.notBefore, held.fingerprint)
        return holder.isProvisional && isOlder ? .restored : .refused
    }

    /// Decides about a verified claim to a member's name under another certificate.
    mutating func mayTakeName(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ slot: Int,
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        let record = records[slot]
        let holder = NameHolder(
            facts: record.facts,
            supersedes: record.supersedes,
            isPresent: record.isPresent,
            isProvisional: record.isProvisional
        )
        switch judge(claim, facts, holder) {
        case .renewed:
            records[slot].isProvisional = false
            records[slot].supersedes = Self.supersedes(record.supersedes, record.facts.fingerprint)
        case .replaced:
            records[slot].isProvisional = true
            records[slot].supersedes = []
            // The new process numbers its datagrams from the beginning, perhaps in an earlier epoch than the ejected
            // one.
            if record.state == .ejected { records[slot].window = ReplayWindow() }
            emit(.alarm(.nameReplaced(claim.identity, previous: record.facts.fingerprint, now: facts.fingerprint)))
        case .restored:
            records[slot].supersedes = []
            emit(.alarm(.nameReplaced(claim.identity, previous: record.facts.fingerprint, now: facts.fingerprint)))
        case .refused: return refuse(claim, signed, facts, slot, &generator)
        }
        return true
    }

    /// Decides about a verified claim to an edge's name.
    mutating func mayTakeEdgeName(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ place: Int
    ) -> Bool {
        let edge = edges.all[place]
        guard edge.facts.fingerprint != facts.fingerprint else { return true }
        // The stored facts date from when the certificate was accepted, so they are read again.
        var held = edge.facts
        held.standing = .untrusted
        held = crypto.certificate(held.fingerprint) ?? held
        let holder = NameHolder(
            facts: held,
            supersedes: edge.supersedes,
            isPresent: isAnotherEdgeAttached(place, than: facts.fingerprint),
            isProvisional: edge.isProvisional
        )
        switch judge(claim, facts, holder) {
        case .renewed:
            edges.setProvisional(place, false, supersedes: Self.supersedes(edge.supersedes, edge.facts.fingerprint))
        case .replaced, .restored:
            edges.setProvisional(place, true, supersedes: [])
            emit(.alarm(.nameReplaced(claim.identity, previous: edge.facts.fingerprint, now: facts.fingerprint)))
        case .refused:
            counters.claimsContested += 1
            names.noteContest(facts.fingerprint, now: clock.now)
            dropContender(place)
            edges.setContender(place, contender(claim, signed))
            guard names.edgeAlarms.take(capacity: 4, perMinute: 4, now: clock.now) else { return false }
            emit(
                .alarm(
                    .nameContested(
                        claim.identity,
                        held: edge.facts.fingerprint,
                        contender: facts.fingerprint,
                        at: claim.description.gossip
                    )
                )
            )
            return false
        }
        return true
    }

    /// The last certificates of a name that endorsed their successors; none of them is accepted again.
    private static func supersedes(
        _ former: [CertificateFingerprint],
        _ last: CertificateFingerprint
    ) -> [CertificateFingerprint] {
        former.suffix(3) + [last]
    }

    /// Whether a sponsor holds an uplink of another process than the one with this certificate. A statement about this
    /// certificate means that no other process has an uplink at that sponsor any more; it may arrive before the claim.
    private func isAnotherEdgeAttached(_ place: Int, than certificate: CertificateFingerprint) -> Bool {
        standing(place).contains { $0.certificate != certificate }
    }

    /// Schedules a refused claim to be considered again, when the holder of the edge's name is absent or its
    /// certificate is not valid any more.
    mutating func hearContenderSoon(_ place: Int) {
        let edge = edges.all[place]
        guard let contender = edge.contender,
            !edge.isEntitled || !isAnotherEdgeAttached(place, than: contender.certificate)
        else { return }
        timers.schedule(.contender(edge.claim.node), at: clock.now)
    }

    mutating func hearContender(_ edge: NodeKey, _ generator: inout some RandomNumberGenerator) {
        guard let place = edges.place(edge), let contender = edges.takeContender(place) else { return }
        heardClaim(contender.claim, 0..<contender.claim.count, from: nil, sender: nil, &generator)
        forgetIfUnused(contender.certificate)
    }

    mutating func dropContender(_ place: Int) {
        if let contender = edges.takeContender(place) { forgetIfUnused(contender.certificate) }
    }

    /// The stored form of a refused claim. Only the last one of a name is stored; the others are presented again by
    /// their sponsors or their senders.
    private func contender(_ claim: NodeClaim, _ signed: [UInt8]) -> EdgeTable.Contender {
        EdgeTable.Contender(claim: signed, incarnation: claim.incarnation, certificate: claim.certificate)
    }

    /// Removes a refused claim after another claim was accepted, unless the refused claim is newer than the accepted
    /// one.
    mutating func dropContender(_ place: Int, following claim: NodeClaim) {
        guard let contender = edges.all[place].contender,
            contender.certificate == claim.certificate || contender.incarnation <= claim.incarnation
        else { return }
        dropContender(place)
    }

    func isEndorsed(_ claim: NodeClaim, by held: CertificateFingerprint) -> Bool {
        guard let endorsement = claim.endorsement, endorsement.previous == held else { return false }
        let bytes = NodeClaim.endorsedBytes(
            domain: domain,
            node: claim.node,
            previous: held,
            next: claim.certificate
        )
        return crypto.verify(endorsement.signature[...], of: bytes[...], by: held)
    }

    private mutating func refuse(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ slot: Int,
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        counters.claimsContested += 1
        names.noteContest(facts.fingerprint, now: clock.now)
        records[slot].contender = signed
        if records[slot].alarms.take(capacity: 4, perMinute: 4, now: clock.now) {
            emit(
                .alarm(
                    .nameContested(
                        claim.identity,
                        held: records[slot].facts.fingerprint,
                        contender: facts.fingerprint,
                        at: claim.description.gossip
                    )
                )
            )
        }
        if records[slot].isPresent { probeSoon(slot, reported: nil, &generator) }
        return false
    }
}
