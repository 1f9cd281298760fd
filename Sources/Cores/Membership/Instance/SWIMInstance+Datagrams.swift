import SansIO

extension SWIMInstance {
    /// Processes a datagram from any sender.
    ///
    /// - Parameters:
    ///   - bytes: the datagram as it was received.
    ///   - source: its source address, which may be forged.
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: what to do.
    public mutating func receivedDatagram(
        _ bytes: [UInt8],
        from source: NodeEndpoint,
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        counters.receivedDatagrams += 1
        counters.receivedBytes += UInt64(bytes.count)
        // A datagram that cannot be decrypted costs little. It is counted against no node, because its source address
        // may be forged.
        var message = bytes
        guard bytes.count <= configuration.datagramBytes, crypto.open(&message) else {
            counters.droppedUnsealed += 1
            receivedUnderUnknownKey(bytes, from: source)
            return takeActions()
        }
        switch MessageHeader.layout(message, 0..<message.count) {
        case .failure(.malformed): counters.droppedMalformed += 1
        case .failure(.unknown): counters.droppedUnknown += 1
        case .success(let layout): receivedMessage(message, layout, source, &generator)
        }
        return takeActions()
    }

    private mutating func receivedMessage(
        _ message: [UInt8],
        _ layout: MessageHeader.Layout,
        _ source: NodeEndpoint,
        _ generator: inout some RandomNumberGenerator
    ) {
        let header = layout.header
        guard header.domain == domain else {
            counters.droppedForeign += 1
            return
        }
        guard let slot = slotOfCertificate[header.certificate], slot != 0 else {
            receivedFromUnknownSender(message, layout, source, &generator)
            return
        }
        guard isEntitled(slot, signing: header.certificate) else {
            counters.droppedUnentitled += 1
            return
        }
        guard records[slot].window.isNew(epoch: header.epoch, number: header.number) else {
            counters.droppedReplayed += 1
            if header.epoch < records[slot].window.epoch { receivedFromThePast(message, layout, slot, source) }
            return
        }
        // An epoch that no node accepts must not move the window past the epochs that the sender will use.
        guard
            header.epoch <= records[slot].window.epoch
                || header.epoch <= incarnation(ahead: IncarnationLead.believed)
        else {
            counters.droppedAheadOfClock += 1
            return
        }
        guard mayVerify(slot, source) else {
            counters.droppedOverRate += 1
            return
        }
        guard crypto.verify(message[layout.signature], of: message[layout.signed], by: header.certificate) else {
            noteWrongSignature(slot, source)
            return
        }
        let rate = configuration.datagramsPerSecondPerSource
        _ = records[slot].datagrams.take(capacity: rate, perMinute: rate * 60, now: clock.now)
        records[slot].window.note(epoch: header.epoch, number: header.number)
        var reader = ByteReader(message, layout.content)
        guard receivedBody(header, message, &reader, slot, source, &generator) else {
            counters.droppedMalformed += 1
            return
        }
        if records[slot].isPresent {
            compareViews(with: slot, sum: header.viewSum)
        } else {
            contactedByDeparted(slot, &generator)
        }
    }

    /// Whether a datagram under a member's certificate may be verified.
    ///
    /// Each member has an allowance for datagrams that it did sign; no other node can use it up. Wrong signatures count
    /// against the address that they come from. The address that a member announces has an allowance of its own, so a
    /// node that forges the member's name from another address cannot silence the member. All other addresses have one
    /// row each in a shared table, and one allowance together. This bounds the cost of a node that knows the key ring;
    /// to silence members, it must also forge their source addresses.
    private func mayVerify(_ slot: Int, _ source: NodeEndpoint) -> Bool {
        let rate = configuration.datagramsPerSecondPerSource
        let now = clock.now
        guard records[slot].datagrams.hasToken(capacity: rate, perMinute: rate * 60, now: now) else { return false }
        guard source != records[slot].claim.description.gossip else {
            let share = wrongSignaturesFromItsAddress
            return records[slot].wrongSignatures.hasToken(capacity: share, perMinute: share * 60, now: now)
        }
        return wrongSources[row(of: source)].hasToken(capacity: rate, perMinute: rate * 60, now: now)
            && wrongSignatures.hasToken(capacity: rate * 10, perMinute: rate * 600, now: now)
    }

    /// The rate of wrong signatures that is accepted from a member's own address: the total rate for all other
    /// addresses, divided among the present members.
    private var wrongSignaturesFromItsAddress: Int {
        let rate = configuration.datagramsPerSecondPerSource
        return min(rate, max(1, rate * 10 / max(1, present)))
    }

    private mutating func noteWrongSignature(_ slot: Int, _ source: NodeEndpoint) {
        let rate = configuration.datagramsPerSecondPerSource
        let now = clock.now
        counters.droppedForged += 1
        guard source != records[slot].claim.description.gossip else {
            let share = wrongSignaturesFromItsAddress
            _ = records[slot].wrongSignatures.take(capacity: share, perMinute: share * 60, now: now)
            return
        }
        _ = wrongSources[row(of: source)].take(capacity: rate, perMinute: rate * 60, now: now)
        _ = wrongSignatures.take(capacity: rate * 10, perMinute: rate * 600, now: now)
    }

    private mutating func receivedBody(
        _ header: MessageHeader,
        _ message: [UInt8],
        _ reader: inout ByteReader,
        _ slot: Int,
        _ source: NodeEndpoint,
        _ generator: inout some RandomNumberGenerator
    ) -> Bool {
        switch header.kind {
        case .ping:
            guard let body = PingBody(&reader) else { return false }
            receivedItems(message, &reader, from: source, sender: slot, &generator)
            receivedPing(body, slot, source)
        case .ack:
            guard let nonce = reader.integer(UInt64.self), let incarnation = reader.integer(UInt64.self) else {
                return false
            }
            receivedItems(message, &reader, from: source, sender: slot, &generator)
            receivedAck(message, nonce, incarnation, slot)
            syncIfRestarted(slot, incarnation: incarnation)
        case .pingRequest:
            guard let body = PingBody(&reader) else { return false }
            receivedItems(message, &reader, from: source, sender: slot, &generator)
            receivedPingRequest(body, slot, source)
        case .relayedAck:
            guard let count = reader.integer(UInt16.self), let range = reader.range(Int(count)) else { return false }
            receivedRelayedAck(message, range, source, &generator)
        case .nack:
            guard let nonce = reader.integer(UInt64.self), let target = reader.digest() else { return false }
            receivedNack(nonce, NodeKey(target))
        case .gossip:
            receivedItems(message, &reader, from: source, sender: slot, &generator)
        case .chainRequest:
            guard let fingerprint = reader.digest() else { return false }
            receivedChainRequest(CertificateFingerprint(fingerprint), slot, source)
        case .chainPart:
            return receivedChainPart(message, &reader, &generator)
        }
        return true
    }

    /// Handles a datagram whose certificate is unknown, or no longer belongs to its member. Pings are answered, each
    /// once and with a limited rate: the answer tells the sender nothing new, and prevents suspicions of a node that
    /// has just started. Chains are verified by themselves. Everything else needs a signature that can be checked.
    private mutating func receivedFromUnknownSender(
        _ message: [UInt8],
        _ layout: MessageHeader.Layout,
        _ source: NodeEndpoint,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard slotOfCertificate[layout.header.certificate] == nil else { return }
        let rate = configuration.datagramsPerSecondPerSource
        guard sources[row(of: source)].take(capacity: rate, perMinute: rate * 60, now: clock.now) else {
            counters.droppedOverRate += 1
            return
        }
        _ = askForFormer(layout.header.certificate, from: source)
        var reader = ByteReader(message, layout.content)
        switch layout.header.kind {
        case .ping:
            guard let body = PingBody(&reader), body.target == records[0].key else { return }
            guard unknownSenderPings.note(layout.header) else {
                counters.droppedReplayed += 1
                return
            }
            // A recorded ping can be repeated with any source address, so all unknown senders also share one allowance.
            guard unknownSenderPings.answers.take(capacity: rate, perMinute: rate * 60, now: clock.now) else {
                counters.droppedOverRate += 1
                return
            }
            sendAck(body.nonce, to: source, budget: 0, withClaim: false)
        case .chainPart:
            guard receivedChainPart(message, &reader, &generator) else {
                counters.droppedMalformed += 1
                return
            }
        default:
            counters.droppedUnknownSender += 1
        }
    }

    /// Handles a datagram of an earlier epoch: either it is a repetition, or its sender restarted with its clock set
    /// back. The sender then receives its own newest claim and can raise its incarnation above it.
    private mutating func receivedFromThePast(
        _ message: [UInt8],
        _ layout: MessageHeader.Layout,
        _ slot: Int,
        _ source: NodeEndpoint
    ) {
        guard records[slot].echoes.hasToken(capacity: 4, perMinute: 60, now: clock.now), mayVerify(slot, source) else {
            return
        }
        guard crypto.verify(message[layout.signature], of: message[layout.signed], by: layout.header.certificate) else {
            noteWrongSignature(slot, source)
            return
        }
        _ = records[slot].echoes.take(capacity: 4, perMinute: 60, now: clock.now)
        var bytes = self.message(.gossip)
        appendItem(.claim, records[slot].signed, to: &bytes)
        dispatch(bytes, to: source)
    }

    /// Processes gossip items; each has its own signature.
    mutating func receivedItems(
        _ message: [UInt8],
        _ reader: inout ByteReader,
        from source: NodeEndpoint,
        sender: Int,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard records[sender].mutedUntil <= clock.now else { return }
        while reader.remaining > 0 {
            guard let kind = reader.byte(), let count = reader.integer(UInt16.self),
                let range = reader.range(Int(count))
            else {
                counters.droppedMalformed += 1
                return
            }
            switch MessageHeader.ItemKind(rawValue: kind) {
            case .claim: heardClaim(message, range, from: source, sender: sender, &generator)
            case .suspicion: heardSuspicion(message, range, sender: sender, &generator)
            case .attachment: heardAttachment(message, range, sender: sender)
            case .clock: heardClock(message, range, sender: sender)
            case nil: counters.itemsSkipped += 1
            }
        }
    }

    /// Counts an item with a wrong signature against the member that passed it on. After too many of them, gossip from
    /// this member is ignored for a minute, because each costs a verification.
    mutating func noteForgery(passedOnBy sender: Int?) {
        counters.droppedForged += 1
        guard let sender, sender != 0 else { return }
        if !records[sender].forgeries.take(capacity: 20, perMinute: 20, now: clock.now) {
            records[sender].mutedUntil = clock.now + 60_000
        }
    }

    /// The row of a source address in the table of sources, by a deterministic hash.
    private func row(of source: NodeEndpoint) -> Int {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in source.host.utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
        hash = (hash ^ UInt64(source.port)) &* 0x100_0000_01B3
        return Int((hash ^ hash >> 32) & 255)
    }
}
