import EventModel
import SansIO

/// Certificates: which nodes may take part, renewals, revocation, and chains that are not known yet.
extension SWIMInstance {
    /// Whether a certificate is trusted and within its validity period now.
    func isEntitled(_ facts: CertificateFacts) -> Bool { ejection(facts) == nil }

    private func ejection(_ facts: CertificateFacts) -> EjectionReason? {
        switch facts.standing {
        case .revoked: return .revoked
        case .untrusted: return .untrusted
        case .trusted: break
        }
        let tolerance = configuration.clockTolerance
        guard clock.wall <= facts.notAfter + tolerance else { return .expired }
        return clock.wall + tolerance >= facts.notBefore ? nil : .untrusted
    }

    /// Whether a member may sign with a certificate: its current one, or for a while the previous one.
    func isEntitled(_ slot: Int, signing certificate: CertificateFingerprint) -> Bool {
        guard records[slot].state != .ejected else { return false }
        if records[slot].facts.fingerprint == certificate { return isEntitled(records[slot].facts) }
        guard let previous = records[slot].previous, previous.fingerprint == certificate, clock.now < previous.until,
            var facts = crypto.certificate(certificate)
        else { return false }
        // The root of the previous certificate may have been removed here before its node knows about it. The current
        // certificate is valid and was endorsed by the previous one, so the previous one still speaks for the same node
        // for that short time.
        if facts.standing == .untrusted, isEntitled(records[slot].facts) { facts.standing = .trusted }
        return isEntitled(facts)
    }

    /// Ejects a member whose certificate is not valid any more; called before each of its probes.
    mutating func checkEntitlement(_ slot: Int) -> Bool {
        if let previous = records[slot].previous, previous.until <= clock.now {
            records[slot].previous = nil
            dropCertificate(previous.fingerprint)
        }
        guard let reason = ejection(records[slot].facts) else { return true }
        eject(slot, reason)
        return false
    }

    private mutating func eject(_ slot: Int, _ reason: EjectionReason) {
        guard records[slot].state != .ejected else { return }
        endProbe(slot)
        records[slot].suspicion = nil
        change(slot, to: .ejected)
        emit(.ejected(records[slot].member, reason: reason))
        publish(slot)
        publishEdges(of: slot)
    }

    /// Checks every certificate again after revocation lists or roots have changed.
    ///
    /// - Parameters:
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: what to do.
    public mutating func changedTrust(
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        for slot in records.indices.dropFirst() where slots[records[slot].key] == slot {
            judgeAnew(slot)
        }
        // Other nodes may accept the current certificate even if they no longer accept the previous one.
        if datagramCertificateUntil != nil, !(crypto.certificate(datagramCertificate).map(isEntitled) ?? false) {
            adoptCertificateForDatagrams()
        }
        if !isOwnClaimEntitled { takeUpCertificate() }
        judgeEdges()
        return takeActions()
    }

    /// Checks a member's certificate again; true if the member was ejected and its certificate is valid again.
    @discardableResult
    private mutating func judgeAnew(_ slot: Int) -> Bool {
        if let facts = crypto.certificate(records[slot].facts.fingerprint) {
            records[slot].facts = facts
        } else {
            records[slot].facts.standing = .untrusted
        }
        if let reason = ejection(records[slot].facts) {
            eject(slot, reason)
            return false
        }
        guard records[slot].state == .ejected else { return false }
        // The certificate is valid again. The node is pinged like a dead one, and its answer shows whether it is
        // running.
        change(slot, to: .dead)
        return true
    }

    /// Checks the certificates of ejected members again and pings those that are valid: this node's clock may have been
    /// ahead when it ejected them.
    mutating func readmit(_ generator: inout some RandomNumberGenerator) {
        for slot in departed where records[slot].state == .ejected && judgeAnew(slot) {
            sendPing(slot, nonce: UInt64.random(in: 1 ... .max, using: &generator), reported: nil, isRelayed: false)
        }
    }

    /// Checks the certificate of every edge from time to time, because edges are not probed.
    mutating func judgeEdges() {
        let entitled = edges.all.map { edge in
            crypto.certificate(edge.facts.fingerprint).map { isEntitled($0) } ?? false
        }
        for place in edges.judge(entitled) { publishEdge(place) }
    }

    /// Starts to use the certificate that the crypto port presents now, endorsed by the previous one.
    ///
    /// Datagrams are signed with the previous certificate for ``MembershipConfiguration/certificateOverlap``, so that
    /// other nodes do not need to know the new one immediately. If the certificate is renewed again during that time,
    /// the newest one waits until the overlap ends: a node that missed the certificate in between would have no
    /// endorsement for the newest one. A certificate with the same key needs none, so if it covers other accounts, it
    /// waits only until the one in between has had time to spread.
    public mutating func renewedCertificate(now: Timestamp) -> [MembershipAction] {
        advance(to: now)
        let mustWait = datagramCertificateUntil != nil && isOwnClaimEntitled
        if mustWait { shortenOverlap() } else { takeUpCertificate() }
        return takeActions()
    }

    /// The least overlap before a certificate for other accounts is used, in milliseconds.
    private static let shortestOverlap: Int64 = 5_000

    private mutating func shortenOverlap() {
        guard let until = datagramCertificateUntil, let next = crypto.certificate(crypto.ownCertificate),
            next.publicKey == records[0].facts.publicKey, next.scope != records[0].facts.scope
        else { return }
        let end = max(clock.now, certificateTakenUpAt + Self.shortestOverlap)
        guard end < until else { return }
        datagramCertificateUntil = end
        timers.schedule(.certificateOverlap, at: end)
    }

    /// Leaves out the accounts that only a waiting certificate covers, because other nodes would raise an alarm.
    mutating func withholdUncovered(_ description: NodeDescription) -> NodeDescription {
        withheldAccounts = nil
        let scope = records[0].facts.scope
        guard datagramCertificateUntil != nil, let next = crypto.certificate(crypto.ownCertificate)?.scope,
            next != scope
        else { return description }
        var covered = description
        covered.accounts.removeAll { !scope.covers($0) && next.covers($0) }
        withheldAccounts = description.accounts
        return covered
    }

    /// Whether the certificate of this node's claim is still valid and its key is still available.
    private var isOwnClaimEntitled: Bool {
        let fingerprint = records[0].claim.certificate
        return crypto.certificate(fingerprint).map(isEntitled) ?? false
            && crypto.sign(records[0].signed[...], as: fingerprint) != nil
    }

    /// Ends the overlap after a renewal, and starts to use a certificate that has come since then.
    mutating func endCertificateOverlap() {
        if let until = datagramCertificateUntil {
            // This timer belongs to an overlap that ended early.
            guard until <= clock.now else { return }
            adoptCertificateForDatagrams()
        }
        takeUpCertificate()
    }

    private mutating func takeUpCertificate() {
        let next = crypto.ownCertificate
        let previous = records[0].facts
        guard let facts = crypto.certificate(next), facts.identity == records[0].identity else { return }
        guard next != previous.fingerprint else {
            records[0].facts = facts
            return
        }
        let node = records[0].key
        let endorsed = NodeClaim.endorsedBytes(
            domain: domain,
            node: node,
            previous: previous.fingerprint,
            next: next
        )
        let signature = crypto.sign(endorsed[...], as: previous.fingerprint)
        records[0].claim.certificate = next
        records[0].claim.endorsement = signature.map {
            NodeClaim.Endorsement(previous: previous.fingerprint, signature: $0)
        }
        records[0].facts = facts
        records[0].claim.description.accounts = withheldAccounts ?? records[0].claim.description.accounts
        (withheldAccounts, certificateTakenUpAt) = (nil, clock.now)
        followOwnAccounts()
        slotOfCertificate[next] = 0
        if isEntitled(crypto.certificate(previous.fingerprint) ?? previous) {
            let until = clock.now + configuration.certificateOverlap.milliseconds
            datagramCertificateUntil = until
            timers.schedule(.certificateOverlap, at: until)
        } else {
            adoptCertificateForDatagrams()
        }
        renewOwnClaim()
        publish(0)
    }

    /// Signs datagrams with the current certificate from now on.
    mutating func adoptCertificateForDatagrams() {
        datagramCertificateUntil = nil
        guard datagramCertificate != records[0].facts.fingerprint else { return }
        slotOfCertificate[datagramCertificate] = nil
        datagramCertificate = records[0].facts.fingerprint
        // New nodes do not know the former certificate, so they could not verify what it signed.
        repeatAttachments()
    }

    /// Installs a member's new certificate. After a renewal, the previous one may still sign datagrams for a while.
    /// After the name has passed to another process, it may not.
    mutating func replaceCertificate(_ facts: CertificateFacts, _ slot: Int) {
        if let older = records[slot].previous, older.fingerprint != facts.fingerprint {
            dropCertificate(older.fingerprint)
        }
        let held = records[slot].facts.fingerprint
        if records[slot].isProvisional {
            records[slot].previous = nil
            dropCertificate(held)
        } else {
            records[slot].previous = MemberRecord.Previous(
                fingerprint: held,
                until: clock.now + 2 * configuration.certificateOverlap.milliseconds
            )
        }
        records[slot].hasLearnedFormer = true
        slotOfCertificate[facts.fingerprint] = slot
    }

    /// Answers a member that requests the chain of a certificate.
    mutating func receivedChainRequest(_ fingerprint: CertificateFingerprint, _ slot: Int, _ source: NodeEndpoint) {
        guard slotOfCertificate[fingerprint] != nil || edges.uses(fingerprint),
            records[slot].chainRequests.take(capacity: 2000, perMinute: 6000, now: clock.now),
            let chain = crypto.chain(of: fingerprint), !chain.isEmpty, chain.count <= MembershipLimits.chainBytes
        else { return }
        // A long chain costs as much as several requests.
        for _ in 0..<(chain.count - 1) / MembershipLimits.portableChainBytes {
            _ = records[slot].chainRequests.take(capacity: 2000, perMinute: 6000, now: clock.now)
        }
        let part = ChainAssembly.partBytes
        for offset in stride(from: 0, to: chain.count, by: part) {
            var bytes = message(.chainPart)
            bytes.append(fingerprint.digest)
            bytes.appendInteger(UInt16(truncatingIfNeeded: chain.count))
            bytes.appendInteger(UInt16(truncatingIfNeeded: offset))
            bytes.append(contentsOf: chain[offset..<min(offset + part, chain.count)])
            dispatch(bytes, to: source)
        }
    }

    /// Receives one part of a requested chain.
    mutating func receivedChainPart(
        _ message: [UInt8],
        _ reader: inout ByteReader,
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        guard let digest = reader.digest(), let total = reader.integer(UInt16.self),
            let offset = reader.integer(UInt16.self),
            let range = reader.range(reader.remaining)
        else { return false }
        let fingerprint = CertificateFingerprint(digest)
        guard
            let chain = waiting.received(
                message[range],
                of: fingerprint,
                offset: Int(offset),
                total: Int(total)
            )
        else { return true }
        guard let facts = crypto.learn(chain[...]), facts.fingerprint == fingerprint else {
            counters.chainsRefused += 1
            waiting.restart(fingerprint)
            return true
        }
        settleWaiting(fingerprint, &generator)
        return true
    }

    /// Processes the claims that waited for a certificate, and forgets the certificate if none of them needed it.
    mutating func settleWaiting(
        _ fingerprint: CertificateFingerprint,
        _ generator: inout some RandomNumberGenerator
    ) {
        for claim in waiting.take(fingerprint) {
            heardClaim(claim, 0..<claim.count, from: nil, sender: nil, &generator)
        }
        takeUpFormer(fingerprint)
        forgetIfUnused(fingerprint)
    }

    /// Accepts the certificate that a member still uses for datagrams after a renewal, if this node did not know it
    /// before. It is accepted once for each current certificate, and only if it endorsed that certificate.
    private mutating func takeUpFormer(_ fingerprint: CertificateFingerprint) {
        guard slotOfCertificate[fingerprint] == nil, let slot = slotThatFollowed(fingerprint),
            let facts = crypto.certificate(fingerprint), facts.identity == records[slot].identity, isEntitled(facts),
            isEndorsed(records[slot].claim, by: fingerprint)
        else { return }
        records[slot].hasLearnedFormer = true
        if !records[slot].supersedes.contains(fingerprint) { records[slot].supersedes.append(fingerprint) }
        records[slot].previous = MemberRecord.Previous(
            fingerprint: fingerprint,
            until: clock.now + 2 * configuration.certificateOverlap.milliseconds
        )
        slotOfCertificate[fingerprint] = slot
    }

    /// The member whose claim says that a certificate endorsed its current one, if this node has seen no endorsement
    /// for it.
    private func slotThatFollowed(_ fingerprint: CertificateFingerprint) -> Int? {
        records.indices.dropFirst().first { slot in
            let record = records[slot]
            return record.claim.endorsement?.previous == fingerprint && record.previous == nil
                && !record.hasLearnedFormer && record.supersedes.isEmpty && slots[record.key] == slot
                && record.state != .ejected
        }
    }

    /// Handles a datagram under an unknown certificate: requests its chain if it may be the former certificate of a
    /// member. Returns whether it may be.
    mutating func askForFormer(_ fingerprint: CertificateFingerprint, from source: NodeEndpoint) -> Bool {
        guard let slot = slotThatFollowed(fingerprint) else { return false }
        wait(for: fingerprint, records[slot].signed, from: source, sender: slot)
        return true
    }

    /// The certificate with which a member signs datagrams, if it is not that of its claim.
    func formerCertificate(_ slot: Int) -> CertificateFingerprint? {
        guard slot == 0 else {
            guard let previous = records[slot].previous, previous.until > clock.now else { return nil }
            return previous.fingerprint
        }
        return datagramCertificate == records[0].facts.fingerprint ? nil : datagramCertificate
    }

    mutating func forgetIfUnused(_ fingerprint: CertificateFingerprint) {
        guard slotOfCertificate[fingerprint] == nil, !edges.uses(fingerprint) else { return }
        crypto.forget(fingerprint)
    }

    /// Keeps a claim until its certificate is known, and requests the certificate from the node that passed the claim
    /// on. The request goes to the address that this node announces, because the source address of a datagram can be
    /// forged.
    mutating func wait(
        for fingerprint: CertificateFingerprint,
        _ claim: [UInt8],
        from source: NodeEndpoint?,
        sender: Int?
    ) {
        guard let source else { return }
        let share = configuration.certificatesPerMinutePerSender
        if let sender, !waiting.contains(fingerprint) {
            guard records[sender].certificates.hasToken(capacity: share, perMinute: share, now: clock.now) else {
                counters.claimsNotAwaited += 1
                return
            }
        }
        let outcome = waiting.add(
            claim,
            for: fingerprint,
            from: WaitingClaims.Sender(
                node: sender.map { records[$0].key },
                endpoint: sender.map { records[$0].claim.description.gossip } ?? source
            ),
            limit: configuration.maximumWaitingClaims
        )
        switch outcome {
        case .known: break
        case .refused:
            counters.claimsNotAwaited += 1
            return
        case .new:
            if let sender { _ = records[sender].certificates.take(capacity: share, perMinute: share, now: clock.now) }
            askForCertificate(fingerprint, sender.map { records[$0].claim.description.gossip } ?? source)
        }
        if !waiting.isScheduled {
            waiting.isScheduled = true
            timers.schedule(.certificates, at: clock.now + configuration.probeTimeout.milliseconds * 2)
        }
    }

    private mutating func askForCertificate(_ fingerprint: CertificateFingerprint, _ source: NodeEndpoint) {
        counters.chainsRequested += 1
        var bytes = message(.chainRequest)
        bytes.append(fingerprint.digest)
        dispatch(bytes, to: source)
    }

    mutating func askForCertificates() {
        waiting.isScheduled = false
        for (fingerprint, source) in waiting.retry() { askForCertificate(fingerprint, source) }
        guard !waiting.isEmpty else { return }
        waiting.isScheduled = true
        timers.schedule(.certificates, at: clock.now + configuration.probeTimeout.milliseconds * 2)
    }
}
