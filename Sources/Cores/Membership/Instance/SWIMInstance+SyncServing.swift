import EventModel
import SansIO

/// Answering full-state syncs.
extension SWIMInstance {
    /// Answers another node's request to ``MembershipSync/path``.
    ///
    /// - Parameters:
    ///   - body: the body of the request.
    ///   - peer: the node that sent it, by the certificate of its link.
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: the body of the answer, and what to do. The answer is nil if the request is malformed or of another
    ///   trust domain, if there are too many requests, or if the node passed on too many wrong signatures.
    public mutating func receivedSyncRequest(
        _ body: [UInt8],
        from peer: NodeIdentity,
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> (answer: [UInt8]?, actions: [MembershipAction]) {
        advance(to: now)
        let sender = slots[key(of: peer)]
        guard !isMuted(sender), takeSyncShare(peer, sender), let message = SyncMessage(body), message.domain == domain
        else {
            return (nil, takeActions())
        }
        guard message.kind == .pull || message.kind == .push else { return (nil, takeActions()) }
        counters.syncsServed += 1
        absorb(message, body, from: sender, &generator)
        var answer = SyncMessage.begin(
            message.kind == .pull ? .pullAnswer : .pushAnswer,
            domain: domain,
            viewSum: viewSum,
            edgeSum: edges.sum
        )
        if message.kind == .pull {
            appendDifferences(message, body, to: &answer)
        } else {
            appendEdges(message, body, to: &answer)
        }
        appendLists(message, body, to: &answer)
        return (answer, takeActions())
    }

    /// Takes a request from an allowance. Each member has its own. Nodes that are not known yet share a row with few
    /// others, so that one of them cannot use up what the others need for joining.
    private mutating func takeSyncShare(_ peer: NodeIdentity, _ slot: Int?) -> Bool {
        guard let slot, slot != 0 else {
            let row = Int(truncatingIfNeeded: key(of: peer).digest.low & 255)
            return syncing.nonMembers[row].take(capacity: 40, perMinute: 120, now: clock.now)
        }
        return records[slot].syncs.take(capacity: 20, perMinute: 60, now: clock.now)
    }

    /// Appends the claims that are newer here, the entries that differ, and the keys of members that the other side
    /// knows better.
    private func appendDifferences(_ message: SyncMessage, _ body: [UInt8], to answer: inout [UInt8]) {
        let theirs = message.entries(.digest, in: body, limit: configuration.maximumMembers)
        let byKey = Dictionary(theirs.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
        var differing: [UInt8] = []
        var wanted: [UInt8] = []
        for slot in records.indices where slots[records[slot].key] == slot && records[slot].state != .ejected {
            let mine = entry(slot)
            // A claim whose certificate the other side refused does not outrank a claim under another certificate.
            let isSuperseded =
                byKey[mine.key].map { $0.state == .ejected && $0.certificate != mine.certificate } ?? false
            let their = isSuperseded ? nil : byKey[mine.key]
            let hasRoom = answer.count < SyncMessage.contentBytes
            if let their, their.incarnation > mine.incarnation {
                wanted.append(mine.key.digest)
            } else if let their, their.incarnation == mine.incarnation {
                if their.state != mine.state { SyncMessage.append(mine, to: &differing) }
                let isNeeded = hasRoom && their.state != mine.state
                for signer in records[slot].suspicion?.signers ?? [] where isNeeded {
                    SyncMessage.append(.suspicion, signer.bytes, to: &answer)
                }
            } else if their != nil || records[slot].isPresent, isEntitled(records[slot].facts), hasRoom {
                // Departed members that the other side does not know are left out, because it may have forgotten them.
                // Expired certificates are left out, because no node would accept a claim under them.
                appendClaim(slot, withChain: their?.certificate != mine.certificate, to: &answer)
                if records[slot].state == .dead { SyncMessage.append(mine, to: &differing) }
            }
        }
        for their in theirs where their.state != .dead && their.state != .ejected {
            guard let slot = slots[their.key] else {
                if their.state != .left { wanted.append(their.key.digest) }
                continue
            }
            if records[slot].state == .ejected, entry(slot).certificate != their.certificate {
                wanted.append(their.key.digest)
            }
        }
        if !differing.isEmpty { SyncMessage.append(.digest, differing, to: &answer) }
        if !wanted.isEmpty { SyncMessage.append(.wanted, wanted, to: &answer) }
    }

    /// Appends the edges about which the other side knows less or something else.
    private func appendEdges(_ message: SyncMessage, _ body: [UInt8], to answer: inout [UInt8]) {
        guard message.sections.contains(where: { $0.kind == .edgeDigest }) else { return }
        let theirs = message.entries(.edgeDigest, in: body, limit: configuration.maximumEdges)
        let byKey = Dictionary(theirs.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
        for edge in edges.all where answer.count < SyncMessage.contentBytes {
            let number = edge.knownNumber
            let their = byKey[edge.claim.node]
            // An absent edge that the other side does not know is left out, because the other side may have forgotten
            // it.
            guard their?.incarnation != number, their != nil || edge.absentSince == nil else { continue }
            let certificate = UInt32(truncatingIfNeeded: edge.claim.certificate.digest.low)
            if their?.certificate != certificate { appendChain(edge.claim.certificate, to: &answer) }
            SyncMessage.append(.claim, edge.signed, to: &answer)
            for attachment in edge.attachments + edge.formerAttachments {
                SyncMessage.append(.attachment, attachment.signed, to: &answer)
            }
        }
    }
}
