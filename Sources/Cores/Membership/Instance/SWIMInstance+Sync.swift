import EventModel
import SansIO

/// The state of full-state syncs.
struct SyncState: Sendable {
    struct Exchange: Sendable {
        var number: UInt64
        var peer: PeerAddress
        var sumBefore: UInt64
        var isPush: Bool
        /// True if the exchange only requests lists of accounts.
        var isForLists = false
    }

    /// Exchanges without a result yet. The ninth replaces the oldest.
    var exchanges: [Exchange] = []
    var allowedAt = Int64.min
    var spacing: Int64 = 0
    /// When this node began its last sync.
    var beganAt: Int64?
    var isJoinScheduled = false
    /// Allowances for the requests of nodes that are not members, in a row for each hash of an identity.
    var nonMembers = [Allowance](repeating: Allowance(), count: 256)
    /// Refutations that reports of such nodes cause.
    var refutationsCausedByNonMembers = Allowance()
    /// Pings to dead members that other nodes report as alive.
    var pingsToTheDead = Allowance()

    mutating func take(_ number: UInt64) -> Exchange? {
        guard let index = exchanges.firstIndex(where: { $0.number == number }) else { return nil }
        return exchanges.remove(at: index)
    }
}

/// Starting full-state syncs and processing their answers; ``SyncMessage`` describes the exchange.
extension SWIMInstance {
    /// Receives the answer to a sync that this node started.
    public mutating func receivedSyncReply(
        _ body: [UInt8],
        number: UInt64,
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        guard let exchange = syncing.take(number) else { return takeActions() }
        guard let message = SyncMessage(body), message.domain == domain,
            message.kind == (exchange.isPush ? .pushAnswer : .pullAnswer)
        else {
            counters.syncsFailed += 1
            return takeActions()
        }
        let sender = slot(of: exchange.peer)
        if let sender { records[sender].doubters = [] }
        guard !isMuted(sender) else {
            counters.syncsFailed += 1
            return takeActions()
        }
        let accepted = counters.claimsAccepted
        absorb(message, body, from: sender, &generator)
        if message.kind == .pullAnswer { push(message, body, to: exchange.peer) }
        guard !exchange.isForLists else { return takeActions() }
        let isChanged = counters.claimsAccepted != accepted || viewSum &+ edges.sum != exchange.sumBefore
        settleSpacing(wasUseful: isChanged, limit: configuration.syncPeriod)
        return takeActions()
    }

    private func slot(of peer: PeerAddress) -> Int? {
        peer.uri.flatMap { slots[NodeKey(crypto.digest(Array($0.utf8)[...]))] }
    }

    /// Handles a sync of this node that has failed.
    public mutating func syncFailed(number: UInt64, now: Timestamp) -> [MembershipAction] {
        advance(to: now)
        if let exchange = syncing.take(number) {
            counters.syncsFailed += 1
            // A failed link says nothing about the views, and may work again at any time.
            if !exchange.isForLists { settleSpacing(wasUseful: false, limit: configuration.syncPeriod / 8) }
            if records[0].claim.description.role == .edge, let slot = slot(of: exchange.peer), slot != 0 {
                edgeDoubts(slot, records[0].key)
            }
        }
        return takeActions()
    }

    private mutating func settleSpacing(wasUseful: Bool, limit: Duration) {
        let least = configuration.syncSpacing.milliseconds
        let doubled = min(max(syncing.spacing, least) * 2, max(limit.milliseconds, syncing.spacing, least))
        syncing.spacing = wasUseful ? least : doubled
        syncing.allowedAt = clock.now + syncing.spacing
    }

    /// Tries to join through a seed. It continues, ten times more slowly, after other nodes are present, as long as no
    /// present member has the address of some seed: nodes that start together around different seeds would otherwise
    /// stay separate for ever.
    mutating func join(_ generator: inout some RandomNumberGenerator) {
        guard !isLeaving else {
            syncing.isJoinScheduled = false
            return
        }
        let unknown = present == 1 ? seeds : seeds.filter { !isPresent(at: $0) }
        if let seed = unknown.randomElement(using: &generator) {
            beginSync(with: PeerAddress(endpoint: seed, uri: nil))
        }
        syncing.isJoinScheduled = true
        let period = configuration.joinPeriod.milliseconds * (present == 1 ? 1 : 10)
        timers.schedule(.join, at: clock.now + period + Int64.random(in: 0...(period / 2), using: &generator))
    }

    /// Syncs with a node that is known from outside of gossip to take part.
    public mutating func learned(of peer: PeerAddress, now: Timestamp) -> [MembershipAction] {
        advance(to: now)
        if !isLeaving { beginSync(with: peer) }
        return takeActions()
    }

    private func isPresent(at seed: NodeEndpoint) -> Bool {
        records.contains { $0.isPresent && $0.claim.description.peer == seed }
    }

    mutating func syncPeriodically(_ generator: inout some RandomNumberGenerator) {
        let period = configuration.syncPeriod.milliseconds
        timers.schedule(.sync, at: clock.now + period / 2 + Int64.random(in: 0...period, using: &generator))
        judgeEdges()
        forgetEdges()
        riseAboveAbandoned()
        guard let slot = randomActive(1, except: nil, &generator).first else { return }
        beginSync(with: slot)
    }

    /// Handles a member whose view sum differs from this node's. The two nodes sync, unless gossip is still spreading.
    /// If gossip is always spreading, an item that one of them missed shows as a difference that stays the same.
    mutating func compareViews(with slot: Int, sum: UInt64) {
        let value = sum &- viewSum &- edges.sum
        let settling = configuration.settlingTime.milliseconds
        guard value != 0 else {
            records[slot].difference = nil
            return
        }
        let former = records[slot].difference
        if former?.value != value { records[slot].difference = MemberRecord.Difference(value: value, since: clock.now) }
        let stays = former.map { $0.value == value && clock.now - $0.since >= settling } ?? false
        let isOverflowing = edgeQueue.count > Self.edgeQueueLimit * 3 / 4
        guard stays || isOverflowing || clock.now - viewChangedAt >= settling, !isLeaving, maySync else { return }
        beginSync(with: slot)
    }

    /// Whether another sync may start. Syncs that changed nothing become rarer and rarer, but they say nothing about
    /// later changes: a node may have a new certificate that no other node knows yet, or may have missed a statement.
    private var maySync: Bool {
        if clock.now >= syncing.allowedAt { return true }
        guard let beganAt = syncing.beganAt, viewChangedAt > beganAt else { return false }
        return clock.now - beganAt >= 8 * configuration.syncSpacing.milliseconds
    }

    /// Syncs with a member that was dead and has come back, because a whole side of a partition may be behind it.
    mutating func syncSoon(with slot: Int, _ generator: inout some RandomNumberGenerator) {
        guard clock.now >= syncing.allowedAt || syncing.spacing > configuration.syncSpacing.milliseconds else { return }
        beginSync(with: slot)
    }

    /// Syncs with a dead member that answers pings under a new incarnation, but sends no claim. It has restarted and knows no other
    /// node, so it could not join while its seeds are down. ``maySync`` would never allow it while this node tries such seeds too.
    mutating func syncIfRestarted(_ slot: Int, incarnation: UInt64) {
        guard records[slot].state == .dead, incarnation > records[slot].claim.incarnation, !isLeaving,
            !syncing.exchanges.contains(where: { $0.peer.uri == records[slot].identity.uri }),
            records[slot].returns.take(capacity: 4, perMinute: 60, now: clock.now)
        else { return }
        beginSync(with: slot)
    }

    private mutating func beginSync(with slot: Int) {
        let description = records[slot].claim.description
        beginSync(with: PeerAddress(endpoint: description.peer, uri: records[slot].identity.uri))
    }

    private mutating func beginSync(with peer: PeerAddress) {
        syncing.beganAt = clock.now
        syncing.spacing = max(syncing.spacing, configuration.syncSpacing.milliseconds)
        syncing.allowedAt = clock.now + syncing.spacing
        var body = SyncMessage.begin(.pull, domain: domain, viewSum: viewSum, edgeSum: edges.sum)
        appendClaim(0, withChain: true, to: &body)
        var digest: [UInt8] = []
        digest.reserveCapacity(records.count * SyncMessage.Entry.bytes)
        for slot in records.indices where slots[records[slot].key] == slot {
            SyncMessage.append(entry(slot), to: &digest)
        }
        SyncMessage.append(.digest, digest, to: &body)
        exchange(body, with: peer, isPush: false)
    }

    /// Requests lists of accounts from a member, and nothing else.
    mutating func requestLists(_ names: [AccountListName], of peer: PeerAddress) {
        var body = SyncMessage.begin(.push, domain: domain, viewSum: viewSum, edgeSum: edges.sum)
        Self.append(names, to: &body)
        exchange(body, with: peer, isPush: true, isForLists: true)
    }

    private mutating func exchange(
        _ body: [UInt8],
        with peer: PeerAddress,
        isPush: Bool,
        isForLists: Bool = false
    ) {
        counters.syncs += isPush ? 0 : 1
        let number = nextSerial()
        if syncing.exchanges.count >= 8 { syncing.exchanges.removeFirst() }
        syncing.exchanges.append(
            SyncState.Exchange(
                number: number,
                peer: peer,
                sumBefore: viewSum &+ edges.sum,
                isPush: isPush,
                isForLists: isForLists
            )
        )
        actions.append(.sync(MembershipSync(number: number, peer: peer, body: body)))
    }

    /// Sends what the other side lacks, and requests its edges if the sums of the edges differ.
    private mutating func push(_ answer: SyncMessage, _ bytes: [UInt8], to peer: PeerAddress) {
        let wanted = answer.wanted(in: bytes, limit: configuration.maximumMembers)
        let edgesDiffer = answer.edgeSum != edges.sum
        let asksForLists = !lists.due(now: .max, limit: 1).isEmpty
        guard !wanted.isEmpty || edgesDiffer || asksForLists else { return }
        var body = SyncMessage.begin(.push, domain: domain, viewSum: viewSum, edgeSum: edges.sum)
        for key in wanted where body.count < SyncMessage.contentBytes {
            guard let slot = slots[key], records[slot].state != .ejected else { continue }
            appendClaim(slot, withChain: true, to: &body)
        }
        if asksForLists { appendListRequest(to: &body) }
        if edgesDiffer { SyncMessage.append(.edgeDigest, edgeDigest(), to: &body) }
        exchange(body, with: peer, isPush: true)
    }

    func entry(_ slot: Int) -> SyncMessage.Entry {
        SyncMessage.Entry(
            key: records[slot].key,
            incarnation: records[slot].claim.incarnation,
            certificate: UInt32(truncatingIfNeeded: records[slot].claim.certificate.digest.low),
            state: records[slot].state
        )
    }

    func appendClaim(_ slot: Int, withChain: Bool, to body: inout [UInt8]) {
        if withChain {
            appendChain(records[slot].claim.certificate, to: &body)
            if let former = formerCertificate(slot) { appendChain(former, to: &body) }
        }
        SyncMessage.append(.claim, records[slot].signed, to: &body)
    }

    func appendChain(_ fingerprint: CertificateFingerprint, to body: inout [UInt8]) {
        guard let chain = crypto.chain(of: fingerprint) else { return }
        var section: [UInt8] = []
        section.append(fingerprint.digest)
        section.append(contentsOf: chain)
        SyncMessage.append(.chain, section, to: &body)
    }

    /// All edges, each with a number that stands for everything that is known about it.
    func edgeDigest() -> [UInt8] {
        var digest: [UInt8] = []
        for edge in edges.all {
            let number = edge.knownNumber
            SyncMessage.append(
                SyncMessage.Entry(
                    key: edge.claim.node,
                    incarnation: number,
                    certificate: UInt32(truncatingIfNeeded: edge.claim.certificate.digest.low),
                    state: edge.claim.life == .alive ? .alive : .left
                ),
                to: &digest
            )
        }
        return digest
    }

    /// Whether messages of a peer are ignored for a while because it passed on too many forgeries.
    func isMuted(_ sender: Int?) -> Bool { sender.map { records[$0].mutedUntil > clock.now } ?? false }

    /// Processes the chains, claims, suspicions and attachments of a message, and then checks the members for which the
    /// other side has a different state. After too many wrong signatures, the rest of the message is ignored.
    mutating func absorb(
        _ message: SyncMessage,
        _ bytes: [UInt8],
        from sender: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        let learned = learnChains(message, bytes)
        let forgeries = counters.droppedForged
        for (kind, range) in message.sections
        where counters.droppedForged - forgeries < SyncMessage.maximumForgeries {
            switch kind {
            case .claim: heardClaim(bytes, range, from: nil, sender: sender, &generator)
            case .suspicion: heardSuspicion(bytes, range, sender: sender, &generator)
            case .attachment: heardAttachment(bytes, range, sender: sender)
            case .accountList: heardAccountList(bytes, range, sender: sender)
            default: break
            }
        }
        for fingerprint in learned { settleWaiting(fingerprint, &generator) }
        guard counters.droppedForged - forgeries < SyncMessage.maximumForgeries else { return }
        for entry in message.entries(.digest, in: bytes, limit: configuration.maximumMembers) {
            heardOpinion(entry, from: sender, &generator)
        }
    }

    private mutating func learnChains(_ message: SyncMessage, _ bytes: [UInt8]) -> [CertificateFingerprint] {
        var learned: [CertificateFingerprint] = []
        var refused = 0
        for (kind, range) in message.sections where kind == .chain && range.count > 16 {
            var reader = ByteReader(bytes, range)
            guard refused < 8, let digest = reader.digest() else { break }
            let fingerprint = CertificateFingerprint(digest)
            guard crypto.certificate(fingerprint) == nil else { continue }
            let facts = crypto.learn(bytes[reader.position..<range.upperBound])
            if facts?.fingerprint == fingerprint {
                learned.append(fingerprint)
                continue
            }
            // A valid chain under the name of another certificate costs as much as an invalid one, and would never be
            // found under that name.
            if let facts { forgetIfUnused(facts.fingerprint) }
            counters.chainsRefused += 1
            refused += 1
        }
        return learned
    }

    /// Handles a member for which the other side has another state at the same incarnation. This node does not accept
    /// the state, but probes the member and reports it to the member, which can refute it.
    private mutating func heardOpinion(
        _ entry: SyncMessage.Entry,
        from sender: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard let slot = slots[entry.key], records[slot].claim.incarnation == entry.incarnation else { return }
        let isPresent = entry.state == .alive || entry.state == .suspect
        if slot == 0 {
            // The other side considers this node dead. Its report causes one claim, within the allowance that its pings
            // have too.
            if entry.state == .dead, mayCallSelfDead(sender) { refute() }
        } else if records[slot].isPresent, entry.state == .dead {
            if records[0].claim.description.role == .edge {
                if let sender, sender != 0, sender != slot, records[sender].isPresent {
                    edgeDoubts(slot, records[sender].key)
                }
            } else {
                probeSoon(slot, reported: .dead, &generator)
            }
        } else if records[slot].state == .dead, isPresent,
            syncing.pingsToTheDead.take(capacity: 1000, perMinute: 1000, now: clock.now)
        {
            sendPing(slot, nonce: UInt64.random(in: 1 ... .max, using: &generator), reported: nil, isRelayed: false)
        }
    }

    /// Records a report that a member is dead; used on edges, which do not probe. An edge considers a member dead if
    /// two different nodes report it, or if one does and a sync of the edge with this member failed; a single node that
    /// lies therefore cannot remove members from the view of the edge. After the first report, the edge tries to sync
    /// with the member.
    private mutating func edgeDoubts(_ slot: Int, _ doubter: NodeKey) {
        guard records[slot].isPresent, !records[slot].doubters.contains(doubter) else { return }
        records[slot].doubters.append(doubter)
        guard records[slot].doubters.count > 1 else {
            if doubter != records[0].key, clock.now >= syncing.allowedAt { beginSync(with: slot) }
            return
        }
        records[slot].doubters = []
        counters.deaths += 1
        change(slot, to: .dead)
        emit(.died(records[slot].member))
        publish(slot)
        publishEdges(of: slot)
    }

    private mutating func mayCallSelfDead(_ sender: Int?) -> Bool {
        guard let sender, sender != 0 else {
            return syncing.refutationsCausedByNonMembers.take(capacity: 30, perMinute: 30, now: clock.now)
        }
        return records[sender].refutationsCaused.take(capacity: 30, perMinute: 30, now: clock.now)
    }
}
