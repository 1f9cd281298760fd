import SansIO

/// The table of members: slots, states, lists and sums.
extension SWIMInstance {
    /// Changes a member's state, and updates the lists and sums that depend on it.
    mutating func change(_ slot: Int, to state: Member.State) {
        let wasPresent = records[slot].isPresent
        if records[slot].state != state {
            records[slot].state = state
            records[slot].since = clock.now
            records[slot].sinceWall = clock.wall
        }
        let isPresent = records[slot].isPresent
        if isPresent != wasPresent { present += isPresent ? 1 : -1 }
        recount(slot)
        if isPresent { listActive(slot) } else { listDeparted(slot) }
    }

    /// Updates the view sum for one member.
    mutating func recount(_ slot: Int) {
        let record = records[slot]
        var share: UInt64 = 0
        if record.isPresent {
            var mixer = SeededGenerator(seed: record.key.digest.low ^ record.claim.incarnation &* 0x9E37_79B9)
            share = mixer.next()
        }
        guard share != record.share else { return }
        viewSum = viewSum &- record.share &+ share
        records[slot].share = share
        viewChangedAt = clock.now
    }

    /// Inserts a member at a random position among those that are still to be probed in this round. Each node chooses
    /// another position, so that nodes do not probe new members in the same order.
    mutating func listActive(_ slot: Int) {
        guard slot != 0, !records[slot].isActive else { return }
        records[slot].isActive = true
        active.append(slot)
        var mixer = SeededGenerator(seed: records[0].key.digest.low ^ records[slot].key.digest.high &+ serial)
        let place = Int.random(in: min(turn, active.count - 1)..<active.count, using: &mixer)
        active.swapAt(place, active.count - 1)
    }

    mutating func listDeparted(_ slot: Int) {
        guard slot != 0, !records[slot].isDeparted else { return }
        records[slot].isDeparted = true
        departed.append(slot)
    }

    /// Returns the slot for a new member: a free one, or else that of a departed member. Members that left go first,
    /// then the others, because dead members are still pinged; among equals, the one that departed first. If all
    /// members are present, it returns nil and raises an alarm. A new member that has already left does not replace
    /// another one.
    mutating func newSlot(for life: NodeClaim.Life) -> Int? {
        if let slot = freeSlots.popLast() { return slot }
        guard records.count < configuration.maximumMembers else {
            guard life == .alive else { return nil }
            let gone = departed.indices.filter { !records[departed[$0]].isPresent }
            func order(_ position: Int) -> (Int, Int64) {
                let record = records[departed[position]]
                return (record.state == .left ? 0 : 1, record.since)
            }
            if let position = gone.min(by: { order($0) < order($1) }) {
                let slot = departed.remove(at: position)
                records[slot].isDeparted = false
                release(slot)
                return freeSlots.popLast()
            }
            if capacityAlarms.take(capacity: 1, perMinute: 1, now: clock.now) {
                emit(.alarm(.tooManyMembers(limit: configuration.maximumMembers)))
            }
            return nil
        }
        return records.count
    }

    /// Forgets a member; a present member is reported as left.
    mutating func forget(_ slot: Int, keepsCertificate: Bool = false) {
        if records[slot].isPresent {
            endProbe(slot)
            change(slot, to: .left)
            emit(.left(records[slot].member))
            publish(slot)
            publishEdges(of: slot)
        }
        departed.removeAll { $0 == slot }
        records[slot].isDeparted = false
        release(slot, keepsCertificate: keepsCertificate)
    }

    /// Frees the slot of a departed member.
    mutating func release(_ slot: Int, keepsCertificate: Bool = false) {
        precondition(!records[slot].isPresent && slot != 0, "slot \(slot) is \(records[slot].state)")
        slots[records[slot].key] = nil
        _ = formerDirectory.update(records[slot].identity, nil)
        releaseLists(records[slot].hosting)
        records[slot].hosting = HostedAccounts()
        if records[slot].isActive, let position = active.firstIndex(of: slot) { removeActive(at: position) }
        if keepsCertificate {
            slotOfCertificate[records[slot].facts.fingerprint] = nil
        } else {
            dropCertificate(records[slot].facts.fingerprint)
        }
        if let previous = records[slot].previous { dropCertificate(previous.fingerprint) }
        freeSlots.append(slot)
    }

    /// Removes a certificate from a member; an edge that was this member may still use it.
    mutating func dropCertificate(_ fingerprint: CertificateFingerprint) {
        slotOfCertificate[fingerprint] = nil
        forgetIfUnused(fingerprint)
    }

    /// Checks the certificates of ejected members again, pings one dead member, and forgets one departed member whose
    /// retention is over.
    mutating func reconnect(_ generator: inout some RandomNumberGenerator) {
        let bounds = configuration.reconnectPeriod
        let sinceDeath = lastDeathAt.map { Duration.milliseconds((clock.now - $0) / 10) } ?? bounds.upperBound
        let pause = min(max(sinceDeath, bounds.lowerBound), bounds.upperBound).milliseconds
        timers.schedule(.reconnect, at: clock.now + pause / 2 + Int64.random(in: 0...pause, using: &generator))
        readmit(&generator)
        var tries = 0
        while !departed.isEmpty, tries < 8 {
            tries += 1
            let position = Int.random(in: 0..<departed.count, using: &generator)
            let slot = departed[position]
            let isOver = clock.now - records[slot].since > configuration.departedRetention.milliseconds
            if records[slot].isPresent || isOver {
                records[slot].isDeparted = false
                departed.swapAt(position, departed.count - 1)
                departed.removeLast()
                if !records[slot].isPresent { release(slot) }
                continue
            }
            guard records[slot].state == .dead else { continue }
            sendPing(slot, nonce: UInt64.random(in: 1 ... .max, using: &generator), reported: nil, isRelayed: false)
            return
        }
        if present == 1, !seeds.isEmpty, !syncing.isJoinScheduled { join(&generator) }
    }

    /// Handles a datagram of a member that is considered dead or has left: a ping tells the member about its state, and
    /// the member answers whether it is back.
    mutating func contactedByDeparted(_ slot: Int, _ generator: inout some RandomNumberGenerator) {
        guard records[slot].state == .dead || records[slot].state == .left,
            records[slot].returns.take(capacity: 4, perMinute: 60, now: clock.now)
        else { return }
        sendPing(slot, nonce: UInt64.random(in: 1 ... .max, using: &generator), reported: nil, isRelayed: false)
    }
}
