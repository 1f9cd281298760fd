import EventModel
import SansIO

/// This node's own claims, and the claims of other nodes.
extension SWIMInstance {
    /// Changes the description of this node.
    public mutating func changedDescription(_ description: NodeDescription, now: Timestamp) -> [MembershipAction] {
        precondition(description.problems().isEmpty, "\(description.problems())")
        advance(to: now)
        let description = withholdUncovered(description)
        guard description != records[0].claim.description else { return takeActions() }
        records[0].claim.description = description
        followOwnAccounts()
        renewOwnClaim()
        publish(0)
        return takeActions()
    }

    /// Repeats the claim of this node with a higher incarnation.
    public mutating func repeatedClaim(now: Timestamp) -> [MembershipAction] {
        advance(to: now)
        renewOwnClaim()
        return takeActions()
    }

    /// Signs this node's claim with a higher incarnation and spreads it.
    mutating func renewOwnClaim(above other: UInt64 = 0) {
        let wall = UInt64(max(clock.wall.milliseconds, 0))
        let last = records[0].claim.incarnation
        records[0].claim.incarnation = max(max(last, other) + 1, wall)
        rises.note(last, before: records[0].claim.incarnation)
        signOwnClaim()
        recount(0)
        tell(.claim(slot: 0, incarnation: records[0].claim.incarnation))
    }

    mutating func signOwnClaim() {
        var bytes = records[0].claim.unsigned(domain: domain)
        guard let signature = crypto.sign(bytes[...], as: records[0].claim.certificate) else { return }
        bytes.appendSignature(signature)
        records[0].signed = bytes
    }

    /// Starts a new epoch. Datagrams are numbered within an epoch; a new one starts when the numbers are used up, or
    /// when an earlier claim of this node turns out to be ahead of its clock.
    mutating func beginEpoch() {
        records[0].claim.epoch = records[0].claim.incarnation + 1
        nextDatagram = 1
        renewOwnClaim()
        repeatAttachments()
    }

    /// Receives a claim by gossip or by a sync.
    mutating func heardClaim(
        _ bytes: [UInt8],
        _ range: Range<Int>,
        from source: NodeEndpoint?,
        sender: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard let layout = NodeClaim.layout(bytes, range) else {
            counters.droppedMalformed += 1
            return
        }
        guard layout.head.domain == domain else {
            counters.droppedForeign += 1
            return
        }
        guard layout.head.node != records[0].key else {
            return heardOwnClaim(bytes, range, layout, sender: sender)
        }
        let slot = slots[layout.head.node]
        // The claim is not new. This is the common case, so it must be cheap.
        if let slot, !isNews(layout.head, of: slot) { return }
        if edges.knows(layout.head.node, incarnation: layout.head.incarnation, certificate: layout.head.certificate) {
            return
        }
        // If a claim this far ahead were accepted, an honest claim to the same name could not replace it.
        guard layout.head.incarnation <= incarnation(ahead: IncarnationLead.believed) else {
            return heardClaimAhead(bytes, layout)
        }
        guard let claim = NodeClaim(layout, in: bytes),
            NodeKey(crypto.digest(Array(claim.identity.uri.utf8)[...])) == claim.node,
            claim.identity.isIn(trustDomain: trustDomain)
        else {
            counters.droppedMalformed += 1
            return
        }
        guard let facts = crypto.certificate(claim.certificate) else {
            wait(for: claim.certificate, Array(bytes[range]), from: source, sender: sender)
            return
        }
        guard facts.identity == claim.identity else { return noteForgery(passedOnBy: sender) }
        guard isEntitled(facts) else {
            counters.droppedUnentitled += 1
            return
        }
        guard hasRoom(for: claim) else { return }
        guard !isContestedTooOften(claim, slot, facts) else {
            counters.claimsContested += 1
            return
        }
        guard hasShareLeft(slot, claim) else {
            counters.claimsOverRate += 1
            return
        }
        guard crypto.verify(bytes[layout.signature], of: bytes[layout.signed], by: claim.certificate) else {
            return noteForgery(passedOnBy: sender)
        }
        take(claim, Array(bytes[range]), facts, slot, &generator)
    }

    /// Handles a claim that is more than 12 hours ahead of this node's clock. Only a genuine claim is worth an alarm,
    /// so some signatures are checked. If several nodes are ahead, this node's own clock is behind.
    private mutating func heardClaimAhead(_ bytes: [UInt8], _ layout: NodeClaim.Layout) {
        counters.claimsAheadOfClock += 1
        guard clockDoubts.checks.take(capacity: 30, perMinute: 30, now: clock.now),
            let claim = NodeClaim(layout, in: bytes), let facts = crypto.certificate(claim.certificate),
            facts.identity == claim.identity, facts.standing == .trusted,
            crypto.verify(bytes[layout.signature], of: bytes[layout.signed], by: claim.certificate)
        else { return }
        clockDoubts.note(claim.node, now: clock.now)
        guard clockDoubts.alarms.take(capacity: 2, perMinute: 1, now: clock.now) else { return }
        let ahead = Int64(min(claim.incarnation, UInt64(Int64.max / 2))) - max(clock.wall.milliseconds, 0)
        emit(.alarm(.clockBehind(claim.identity, by: .milliseconds(ahead), nodes: nodesAheadOfClock)))
    }

    /// Of two claims, the one with the higher incarnation counts. A claim whose certificate is not valid any more does
    /// not block another certificate.
    private func isNews(_ head: NodeClaim.Head, of slot: Int) -> Bool {
        if head.incarnation > records[slot].claim.incarnation { return true }
        return records[slot].state == .ejected && head.certificate != records[slot].facts.fingerprint
    }

    /// Limits how many claims to a name are examined that come under another certificate than the known one and were
    /// refused: each costs a verification and a probe.
    private func isContestedTooOften(_ claim: NodeClaim, _ slot: Int?, _ facts: CertificateFacts) -> Bool {
        let held = slot.map { records[$0].facts } ?? edges.place(claim.node).map { edges.all[$0].facts }
        guard let held, held.fingerprint != facts.fingerprint else { return false }
        return !names.hasContest(facts.fingerprint, now: clock.now)
    }

    private func hasShareLeft(_ slot: Int?, _ claim: NodeClaim) -> Bool {
        let share = configuration.changesPerMinutePerMember
        if let slot {
            return isRefutation(claim, of: slot)
                || records[slot].changes.hasToken(capacity: share, perMinute: share, now: clock.now)
        }
        guard let place = edges.place(claim.node) else { return true }
        return edges.all[place].changes.hasToken(capacity: share, perMinute: share, now: clock.now)
    }

    /// Counts a change of a node's description against the node's allowance; departures, returns and changes of role
    /// are counted too. A claim that answers a suspicion or a death is always accepted: suspicions and deaths limit
    /// their number. The change is counted after the signature and the right to the name are verified, so no other node
    /// can use up the allowance.
    mutating func charge(_ slot: Int?, _ claim: NodeClaim) {
        let share = configuration.changesPerMinutePerMember
        if let slot {
            guard !isRefutation(claim, of: slot) else { return }
            _ = records[slot].changes.take(capacity: share, perMinute: share, now: clock.now)
        } else if let place = edges.place(claim.node) {
            edges.takeChange(place, share: share, now: clock.now)
        }
    }

    private func isRefutation(_ claim: NodeClaim, of slot: Int) -> Bool {
        claim.life == .alive && claim.description.role == .core
            && (records[slot].state == .suspect || records[slot].state == .dead)
    }

    private mutating func take(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ slot: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard claim.description.role == .core else {
            takeEdge(claim, signed, facts, slot, &generator)
            return
        }
        guard let slot else {
            if let place = edges.place(claim.node), !mayTakeEdgeName(claim, signed, facts, place) { return }
            guard let slot = newSlot(for: claim.life) else { return }
            charge(nil, claim)
            install(claim, signed, facts, slot)
            return
        }
        if facts.fingerprint != records[slot].facts.fingerprint {
            guard mayTakeName(claim, signed, facts, slot, &generator) else { return }
            replaceCertificate(facts, slot)
        }
        charge(slot, claim)
        let isSuccessor = facts.fingerprint != records[slot].facts.fingerprint && records[slot].supersedes.isEmpty
        update(claim, signed, facts, slot, isSuccessor: isSuccessor, &generator)
    }

    /// Turns a member into an edge. The name keeps the allowances that it has used up, in case it becomes a member
    /// again.
    mutating func becomeEdge(_ slot: Int, _ facts: CertificateFacts) {
        edges.remember(records[slot])
        forget(slot, keepsCertificate: records[slot].facts.fingerprint == facts.fingerprint)
    }

    /// Adds a member that was not known.
    private mutating func install(_ claim: NodeClaim, _ signed: [UInt8], _ facts: CertificateFacts, _ slot: Int) {
        let record = MemberRecord(
            claim: claim,
            signed: signed,
            facts: facts,
            state: claim.life == .alive ? .alive : .left,
            since: clock.now,
            sinceWall: clock.wall
        )
        if slot == records.count { records.append(record) } else { records[slot] = record }
        if let former = edges.takeFormer(claim.node) { records[slot].resume(former) }
        if let place = edges.place(claim.node) {
            records[slot].changes = edges.all[place].changes
            records[slot].isProvisional = edges.all[place].isProvisional
            records[slot].supersedes = edges.all[place].supersedes
        }
        slots[claim.node] = slot
        slotOfCertificate[facts.fingerprint] = slot
        records[slot].window.begin(epoch: claim.epoch)
        counters.claimsAccepted += 1
        followAccounts(slot)
        tell(.claim(slot: slot, incarnation: claim.incarnation))
        if records[slot].state == .alive {
            present += 1
            recount(slot)
            listActive(slot)
            emit(.joined(records[slot].member))
        } else {
            listDeparted(slot)
        }
        publish(slot)
        dropStatementsOfFormerProcess(slot)
        publishEdges(of: slot)
        if let place = edges.place(claim.node) { publishEdge(place) }
    }

    /// Applies a newer claim of a known member.
    private mutating func update(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ slot: Int,
        isSuccessor: Bool,
        _ generator: inout some RandomNumberGenerator
    ) {
        let before = records[slot].state
        let sameDescription =
            records[slot].claim.description == claim.description
            && records[slot].claim.accountList == claim.accountList
        let sameCertificate = records[slot].claim.certificate == claim.certificate
        let sameEpoch = records[slot].claim.epoch == claim.epoch
        records[slot].claim = claim
        records[slot].signed = signed
        records[slot].facts = facts
        records[slot].suspicion = nil
        records[slot].contender = nil
        records[slot].doubters = []
        records[slot].window.begin(epoch: claim.epoch)
        counters.claimsAccepted += 1
        if !sameDescription || !sameCertificate || followsAnotherList(slot) { followAccounts(slot) }
        tell(.claim(slot: slot, incarnation: claim.incarnation))
        change(slot, to: claim.life == .alive ? .alive : .left)
        switch (before, records[slot].state) {
        case (.alive, .alive):
            if !sameDescription || !sameCertificate { emit(.changed(records[slot].member)) }
        case (.suspect, .alive): emit(.recovered(records[slot].member))
        case (_, .alive):
            emit(.joined(records[slot].member))
            if before == .dead { syncSoon(with: slot, &generator) }
        case (.left, _): break
        default:
            endProbe(slot)
            emit(.left(records[slot].member))
        }
        publish(slot)
        if isSuccessor { dropStatementsOfFormerProcess(slot) }
        let wasPresent = before == .alive || before == .suspect
        if !sameEpoch || wasPresent != records[slot].isPresent { publishEdges(of: slot) }
    }

    /// Whether two claims have the same content. Signatures are ignored, because anyone can derive a second valid
    /// signature from a valid one (ECDSA accepts s and N - s).
    static func saysTheSame(_ bytes: [UInt8], _ layout: NodeClaim.Layout, as other: [UInt8]) -> Bool {
        guard let held = NodeClaim.layout(other, 0..<other.count) else { return false }
        return bytes[layout.signed] == other[held.signed]
    }

    /// Receives a claim to this node's own name. If an earlier process of this node was ahead of the clock, this node
    /// raises its incarnation above it, but not further than other nodes accept. Claims that other nodes do not accept
    /// need no answer.
    private mutating func heardOwnClaim(
        _ bytes: [UInt8],
        _ range: Range<Int>,
        _ layout: NodeClaim.Layout,
        sender: Int?
    ) {
        let own = records[0].claim
        guard layout.head.incarnation >= own.incarnation, !Self.saysTheSame(bytes, layout, as: records[0].signed) else {
            return
        }
        let isOwnCertificate = layout.head.certificate == own.certificate
        let lead = isOwnCertificate ? IncarnationLead.answered : IncarnationLead.believed
        guard layout.head.incarnation <= incarnation(ahead: lead) else {
            counters.claimsAheadOfClock += 1
            return
        }
        guard let facts = crypto.certificate(layout.head.certificate), facts.identity == own.identity,
            isOwnCertificate || isEntitled(facts),
            let claim = NodeClaim(layout, in: bytes)
        else { return }
        guard crypto.verify(bytes[layout.signature], of: bytes[layout.signed], by: layout.head.certificate) else {
            return noteForgery(passedOnBy: sender)
        }
        let isAbandoned = isOwnCertificate && rises.hasAbandoned(layout.head.incarnation)
        if !isAbandoned, names.notesOwnDouble(now: clock.now, sinceStart: records[0].since) {
            emit(.alarm(.duplicateSelf(at: claim.description.gossip)))
        }
        guard names.ownDoubleAllowance.take(capacity: 6, perMinute: 6, now: clock.now) else { return }
        let isOverlapping = layout.head.epoch >= own.epoch
        if isOverlapping {
            records[0].claim.epoch = layout.head.incarnation + 1
            nextDatagram = 1
        }
        renewOwnClaim(above: layout.head.incarnation)
        if isOverlapping { repeatAttachments() }
    }
}

extension [UInt8] {
    /// Appends a signature and its length, which end a signed text.
    mutating func appendSignature(_ signature: [UInt8]) {
        precondition(signature.count <= MembershipLimits.signatureBytes, "a signature of \(signature.count) bytes")
        append(contentsOf: signature)
        append(UInt8(truncatingIfNeeded: signature.count))
    }
}
