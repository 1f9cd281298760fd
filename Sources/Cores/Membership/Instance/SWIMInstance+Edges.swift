import EventModel
import SansIO

/// Edges, and what members and edges contribute to the directory.
extension SWIMInstance {
    /// This node's signed claim and the chain of its certificate. An edge sends both to the nodes that it dials.
    public var ownSignedClaim: (claim: [UInt8], chain: [UInt8]) {
        (records[0].signed, crypto.chain(of: records[0].facts.fingerprint) ?? [])
    }

    /// The number of known edges, with and without an open uplink.
    public var edgeCount: Int { edges.count }

    /// Announces an edge that has opened its uplink to this node.
    ///
    /// - Parameters:
    ///   - claim: the ``ownSignedClaim`` of the edge. The uplink is announced only if the claim names this node as a
    ///     sponsor.
    ///   - chain: the chain of its certificate.
    ///   - accounts: the accounts that it hosts, if its claim cannot contain all of them.
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: whether the claim is accepted, and what to do.
    public mutating func edgeAttached(
        claim: [UInt8],
        chain: [UInt8],
        accounts: [AccountID] = [],
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> (outcome: EdgeOutcome, actions: [MembershipAction]) {
        advance(to: now)
        guard let layout = NodeClaim.layout(claim, 0..<claim.count) else {
            counters.droppedMalformed += 1
            return (.refused, takeActions())
        }
        // If the edge was absent, other nodes may have forgotten its claim.
        let isRemembered = edges.place(layout.head.node).map { edges.all[$0].absentSince != nil } ?? false
        let head = layout.head
        if crypto.certificate(head.certificate) == nil, mayTakeEdge(head) { learnChain(chain, of: head.certificate) }
        heardClaim(claim, 0..<claim.count, from: nil, sender: nil, &generator)
        if let place = edges.place(head.node), edges.all[place].claim.certificate != head.certificate,
            edges.attachment(place, sponsor: records[0].key)?.isAttached == true
        {
            // The uplink that this node announced belongs to this process: the former process has no uplink here any
            // more.
            announce(place, isAttached: false)
            heardClaim(claim, 0..<claim.count, from: nil, sender: nil, &generator)
        }
        forgetIfUnused(head.certificate)
        // This node may know another process of the same name instead. Its statements do not apply to this uplink.
        guard let place = edges.place(layout.head.node),
            edges.all[place].claim.certificate == layout.head.certificate
        else { return (.refused, takeActions()) }
        guard edges.all[place].claim.description.sponsors.contains(records[0].key) else {
            let isHeld = edges.all[place].claim.incarnation >= layout.head.incarnation
            return (isHeld ? .unnamed(layout.head.node) : .refused, takeActions())
        }
        if !accounts.isEmpty { edgeBrought(accounts) }
        if isRemembered { tell(.edge(layout.head.node, incarnation: edges.all[place].claim.incarnation)) }
        announce(place, isAttached: true)
        return (.attached(layout.head.node), takeActions())
    }

    /// Whether an edge's claim may be accepted by its incarnation, and whether there is room for the edge. This is
    /// checked first, because verifying a chain is much more expensive.
    private mutating func mayTakeEdge(_ head: NodeClaim.Head) -> Bool {
        guard !edges.knows(head.node, incarnation: head.incarnation, certificate: head.certificate),
            head.incarnation <= incarnation(ahead: IncarnationLead.believed)
        else { return false }
        return hasRoom(forEdge: head.node)
    }

    /// Withdraws the statement about an edge whose uplink to this node is closed.
    public mutating func edgeDetached(_ edge: NodeKey, now: Timestamp) -> [MembershipAction] {
        advance(to: now)
        if let place = edges.place(edge), edges.lastStatement(place, sponsor: records[0].key)?.isAttached == true {
            announce(place, isAttached: false)
        }
        return takeActions()
    }

    /// Signs and spreads whether this node holds an edge's uplink. Statements of an earlier process are ignored, so the
    /// number is at least the epoch.
    private mutating func announce(_ place: Int, isAttached: Bool, above other: UInt64 = 0) {
        let own = records[0].key
        let last = edges.lastStatement(place, sponsor: own)?.number ?? 0
        let least = max(records[0].claim.epoch, UInt64(max(clock.wall.milliseconds, 0)))
        let number = max(max(last, other) + 1, least)
        let edge = edges.all[place].claim
        let statement = AttachmentStatement(
            domain: domain,
            edge: edge.node,
            certificate: edge.certificate,
            signer: records[0].facts.fingerprint,
            number: number,
            isAttached: isAttached
        )
        var bytes = statement.unsigned
        guard let signature = crypto.sign(bytes[...], as: statement.signer) else { return }
        bytes.append(contentsOf: signature)
        edges.attach(
            place,
            EdgeTable.Attachment(
                sponsor: own,
                number: number,
                certificate: edge.certificate,
                signer: statement.signer,
                isAttached: isAttached,
                signed: bytes
            )
        )
        tell(.attachment(edge.node, sponsor: own, number: number))
        publishEdge(place)
    }

    /// The number of statements about edges that are repeated at once; the next ones follow a gossip period later. Each
    /// costs a signature of about 0.1 ms, so this limit keeps the node responsive. Until then, other nodes accept the
    /// earlier statements under the former certificate.
    static let attachmentsPerRound = 32

    /// Repeats which uplinks end at this node, after its certificate or epoch has changed. `others` are edges to
    /// include even if their uplinks are closed.
    mutating func repeatAttachments(andOf others: [NodeKey] = []) {
        let attached = edges.all.indices.filter {
            edges.attachment($0, sponsor: records[0].key)?.isAttached == true
        }.map { edges.all[$0].claim.node }
        let known = Set(attached)
        attachmentsToRepeat = attached + others.filter { !known.contains($0) }
        if !isRepeatScheduled { repeatNextAttachments() }
    }

    mutating func repeatNextAttachments() {
        isRepeatScheduled = false
        for _ in 0..<Self.attachmentsPerRound {
            guard let edge = attachmentsToRepeat.popLast() else { return }
            guard let place = edges.place(edge), let attachment = edges.attachment(place, sponsor: records[0].key)
            else {
                continue
            }
            announce(place, isAttached: attachment.isAttached)
        }
        guard !attachmentsToRepeat.isEmpty else { return }
        isRepeatScheduled = true
        timers.schedule(.repeatAttachments, at: clock.now + configuration.gossipPeriod.milliseconds)
    }

    /// Whether there is room for the edge in a claim; asked before the signature is verified.
    mutating func hasRoom(for claim: NodeClaim) -> Bool {
        claim.description.role != .edge || hasRoom(forEdge: claim.node)
    }

    private mutating func hasRoom(forEdge key: NodeKey) -> Bool {
        guard edges.place(key) == nil, edges.count >= configuration.maximumEdges, edges.longestAbsent() == nil
        else { return true }
        if capacityAlarms.take(capacity: 1, perMinute: 1, now: clock.now) {
            emit(.alarm(.tooManyMembers(limit: configuration.maximumEdges)))
        }
        return false
    }

    /// Forgets edges that were absent for too long; called from time to time.
    mutating func forgetEdges() {
        let retention = configuration.departedRetention.milliseconds
        while let (place, since) = edges.longestAbsent(), clock.now - since > retention { forgetEdge(place) }
    }

    /// Forgets edges whose claims are above an incarnation, attached or not.
    mutating func forgetEdges(aheadOf limit: UInt64) {
        while let place = edges.all.firstIndex(where: { $0.claim.incarnation > limit }) {
            if slots[edges.all[place].claim.node] == nil { apply(edges.all[place].claim.identity, nil) }
            forgetEdge(place)
            viewChangedAt = clock.now
        }
    }

    /// Removes other sponsors' statements above an incarnation. Returns the edges about which this node must repeat its
    /// own statements.
    mutating func forgetStatements(aheadOf limit: UInt64) -> [NodeKey] {
        for place in edges.dropStatements(above: limit, exceptOf: records[0].key) { publishEdge(place) }
        return edges.renumber(statementsOf: records[0].key, above: limit, as: records[0].claim.epoch)
    }

    /// Removes the statements of a member's former process when another process has its name, or when the member is
    /// new. If they had higher numbers, they would block all statements of the current process.
    mutating func dropStatementsOfFormerProcess(_ slot: Int) {
        let certificate = records[slot].facts.fingerprint
        for place in edges.dropStatements(of: records[slot].key, exceptBy: certificate) { publishEdge(place) }
    }

    private mutating func forgetEdge(_ place: Int) {
        counters.edgesForgotten += 1
        dropContender(place)
        releaseLists(edges.all[place].hosting)
        forgetIfUnused(edges.forget(place))
    }

    /// Applies a verified claim of an edge.
    mutating func takeEdge(
        _ claim: NodeClaim,
        _ signed: [UInt8],
        _ facts: CertificateFacts,
        _ slot: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        if let slot {
            if facts.fingerprint != records[slot].facts.fingerprint {
                guard mayTakeName(claim, signed, facts, slot, &generator) else { return }
            }
            charge(slot, claim)
            becomeEdge(slot, facts)
        } else if let place = edges.place(claim.node) {
            guard mayTakeEdgeName(claim, signed, facts, place) else { return }
            charge(nil, claim)
        }
        if edges.place(claim.node) == nil, edges.count >= configuration.maximumEdges {
            guard let (place, _) = edges.longestAbsent() else { return }
            forgetEdge(place)
        }
        let own = records[0].key
        let wasHeld = edges.place(claim.node).flatMap { edges.attachment($0, sponsor: own) }?.isAttached == true
        let (place, unused) = edges.take(claim, signed, facts)
        followAccounts(ofEdge: place)
        if slot != nil { edges.resume(place) }
        dropContender(place, following: claim)
        if let unused {
            forgetIfUnused(unused)
            // The uplink to this node does not belong to the process that took over the name.
            if wasHeld, edges.attachment(place, sponsor: own) == nil { announce(place, isAttached: false) }
        }
        counters.claimsAccepted += 1
        tell(.edge(claim.node, incarnation: claim.incarnation))
        publishEdge(place)
        for statement in edges.takeEarly(claim.node) { heardAttachment(statement, 0..<statement.count, sender: nil) }
    }

    /// Receives a sponsor's statement about an edge.
    mutating func heardAttachment(_ bytes: [UInt8], _ range: Range<Int>, sender: Int?) {
        guard let statement = AttachmentStatement(bytes, range) else {
            counters.droppedMalformed += 1
            return
        }
        guard statement.domain == domain else {
            counters.droppedForeign += 1
            return
        }
        guard let signer = slotOfCertificate[statement.signer], isEntitled(signer, signing: statement.signer) else {
            return
        }
        guard signer != 0 else { return heardOwnAttachment(statement, bytes, range, sender) }
        // As for claims: if a number further ahead were accepted, the sponsor could not withdraw the statement for as
        // long.
        guard statement.number <= incarnation(ahead: IncarnationLead.believed) else {
            counters.attachmentsIgnored += 1
            return
        }
        guard records[signer].isPresent else { return }
        guard let place = edges.place(statement.edge) else {
            return heardEarly(statement, bytes, range, signer, sender)
        }
        let sponsor = records[signer].key
        guard edges.isNews(place, sponsor: sponsor, number: statement.number) else { return }
        var changes = edges.lastStatement(place, sponsor: sponsor)?.changes ?? Allowance()
        guard hasShareLeft(signer, changes) else { return }
        guard isSigned(statement, bytes, range) else { return noteForgery(passedOnBy: sender) }
        // Only statements that the sponsor did sign are counted, so no other node can use up its allowance.
        let (total, each) = attachmentShares
        _ = records[signer].attachments.take(capacity: total, perMinute: total, now: clock.now)
        _ = changes.take(capacity: each, perMinute: each, now: clock.now)
        edges.attach(
            place,
            EdgeTable.Attachment(
                sponsor: sponsor,
                number: statement.number,
                certificate: statement.certificate,
                signer: statement.signer,
                isAttached: statement.isAttached,
                signed: Array(bytes[range]),
                changes: changes
            )
        )
        tell(.attachment(statement.edge, sponsor: sponsor, number: statement.number))
        publishEdge(place)
    }

    /// Keeps a statement about an edge whose claim may still arrive.
    private mutating func heardEarly(
        _ statement: AttachmentStatement,
        _ bytes: [UInt8],
        _ range: Range<Int>,
        _ signer: Int,
        _ sender: Int?
    ) {
        let signed = Array(bytes[range])
        guard !edges.hasEarly(statement.edge, signed), hasShareLeft(signer, Allowance()) else { return }
        guard isSigned(statement, bytes, range) else { return noteForgery(passedOnBy: sender) }
        let total = attachmentShares.total
        _ = records[signer].attachments.take(capacity: total, perMinute: total, now: clock.now)
        edges.keepEarly(statement.edge, sponsor: records[signer].key, signed)
    }

    private var attachmentShares: (total: Int, each: Int) {
        (configuration.attachmentsPerMinutePerSponsor, configuration.changesPerMinutePerMember)
    }

    /// Whether a sponsor may make another statement, within its allowance for all edges and that for this edge.
    private mutating func hasShareLeft(_ sponsor: Int, _ changes: Allowance) -> Bool {
        let (total, each) = attachmentShares
        if records[sponsor].attachments.hasToken(capacity: total, perMinute: total, now: clock.now),
            changes.hasToken(capacity: each, perMinute: each, now: clock.now)
        {
            return true
        }
        counters.attachmentsIgnored += 1
        if records[sponsor].alarms.take(capacity: 1, perMinute: 1, now: clock.now) {
            emit(.alarm(.attachmentFlood(records[sponsor].identity)))
        }
        return false
    }

    private func isSigned(_ statement: AttachmentStatement, _ bytes: [UInt8], _ range: Range<Int>) -> Bool {
        let signed = range.lowerBound..<(range.lowerBound + AttachmentStatement.signedBytes)
        return crypto.verify(bytes[signed.upperBound..<range.upperBound], of: bytes[signed], by: statement.signer)
    }

    /// Receives a statement in this node's name that this process did not make. The node answers with the current state
    /// and a higher number.
    private mutating func heardOwnAttachment(
        _ statement: AttachmentStatement,
        _ bytes: [UInt8],
        _ range: Range<Int>,
        _ sender: Int?
    ) {
        guard statement.number >= records[0].claim.epoch,
            statement.number <= incarnation(ahead: IncarnationLead.answered),
            let place = edges.place(statement.edge),
            edges.isNews(place, sponsor: records[0].key, number: statement.number),
            ownAttachments.hasToken(capacity: 60, perMinute: 60, now: clock.now)
        else { return }
        guard isSigned(statement, bytes, range) else { return noteForgery(passedOnBy: sender) }
        _ = ownAttachments.take(capacity: 60, perMinute: 60, now: clock.now)
        let isAttached = edges.lastStatement(place, sponsor: records[0].key)?.isAttached ?? false
        announce(place, isAttached: isAttached, above: statement.number)
    }

    /// The valid statements about an edge: those that present sponsors made in their current epoch.
    func standing(_ place: Int) -> [EdgeTable.Attachment] {
        edges.all[place].attachments.filter { attachment in
            guard attachment.isAttached, let slot = slots[attachment.sponsor] else { return false }
            return records[slot].isPresent && attachment.number >= records[slot].claim.epoch
        }
    }

    /// Updates the edges of a sponsor that has departed, returned or restarted, because its statements about them now
    /// count differently.
    mutating func publishEdges(of slot: Int) {
        for place in edges.places(sponsoredBy: records[slot].key) { publishEdge(place) }
    }

    /// Updates the directories with the state of one member.
    mutating func publish(_ slot: Int) {
        let record = records[slot]
        var presence: AccountDirectory.Presence?
        if record.isPresent || record.state == .dead, record.claim.description.role == .core {
            presence = AccountDirectory.Presence(
                node: DirectoryNode(
                    identity: record.identity,
                    endpoint: record.claim.description.peer,
                    role: .core,
                    sponsors: [],
                    pressure: record.claim.description.pressure,
                    version: record.claim.description.version,
                    isSuspect: record.state != .alive
                ),
                accounts: record.hosting.accounts,
                named: record.facts.scope.accounts,
                confirmed: record.hosting.confirmed
            )
        }
        _ = formerDirectory.update(record.identity, record.state == .dead ? presence : nil)
        apply(record.identity, record.isPresent ? presence : nil)
    }

    mutating func publishEdge(_ place: Int) {
        let edge = edges.all[place]
        // An edge that has become a member is published as a member.
        let isMember = slots[edge.claim.node] != nil
        let held = isMember || edge.claim.life != .alive ? [] : standing(place)
        if edges.note(place, held: held, now: clock.now) { viewChangedAt = clock.now }
        guard !isMember else { return }
        hearContenderSoon(place)
        let sponsors = held.compactMap { slots[$0.sponsor].map { records[$0].identity } }.sorted()
        var presence: AccountDirectory.Presence?
        if edge.isEntitled, !sponsors.isEmpty {
            presence = AccountDirectory.Presence(
                node: DirectoryNode(
                    identity: edge.claim.identity,
                    endpoint: edge.claim.description.peer,
                    role: .edge,
                    sponsors: sponsors,
                    pressure: edge.claim.description.pressure,
                    version: edge.claim.description.version,
                    isSuspect: false
                ),
                accounts: edge.hosting.accounts,
                named: edge.facts.scope.accounts,
                confirmed: edge.hosting.confirmed
            )
        }
        apply(edge.claim.identity, presence)
    }

    private mutating func apply(_ identity: NodeIdentity, _ presence: AccountDirectory.Presence?) {
        let (change, contested, alarms) = directory.update(identity, presence)
        if let change { emit(.directory(change)) }
        counters.accountsContested += UInt64(contested)
        for alarm in alarms { emit(.alarm(alarm)) }
    }
}
