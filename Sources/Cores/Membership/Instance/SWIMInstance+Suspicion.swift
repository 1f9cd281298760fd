import SansIO

/// Suspicions: raising and receiving them, counting their signers, and declaring the subject dead if it does not refute
/// them.
extension SWIMInstance {
    /// Handles a failed probe of this node.
    mutating func suspectByOwnProbe(_ slot: Int, _ generator: inout some RandomNumberGenerator) {
        guard records[slot].isPresent else { return }
        let key = records[0].key
        if let suspicion = records[slot].suspicion {
            guard !suspicion.signers.contains(where: { $0.node == key }),
                suspicion.doubts <= configuration.suspicionConfirmations
            else { return }
        }
        guard let bytes = signedSuspicion(of: slot, isVerdict: false) else { return }
        counters.suspicionsRaised += 1
        count(bytes, signer: 0, slot, isVerdict: false, &generator)
    }

    private func signedSuspicion(of slot: Int, isVerdict: Bool) -> [UInt8]? {
        let statement = SuspicionStatement(
            domain: domain,
            subject: records[slot].key,
            incarnation: records[slot].claim.incarnation,
            signer: records[0].facts.fingerprint,
            isVerdict: isVerdict
        )
        var bytes = statement.unsigned
        guard let signature = crypto.sign(bytes[...], as: statement.signer) else { return nil }
        bytes.append(contentsOf: signature)
        return bytes
    }

    /// Receives the statement of another node that a member does not answer.
    mutating func heardSuspicion(
        _ bytes: [UInt8],
        _ range: Range<Int>,
        sender: Int?,
        _ generator: inout some RandomNumberGenerator
    ) {
        guard let statement = SuspicionStatement(bytes, range) else {
            counters.droppedMalformed += 1
            return
        }
        guard statement.domain == domain else {
            counters.droppedForeign += 1
            return
        }
        guard let subject = slots[statement.subject], let signer = slotOfCertificate[statement.signer],
            signer != 0, signer != subject, statement.incarnation == records[subject].claim.incarnation,
            records[subject].isPresent
        else { return }
        // A suspicion does not count if its signer is not present or its certificate is not valid.
        guard records[signer].isPresent, isEntitled(signer, signing: statement.signer) else {
            counters.suspicionsIgnored += 1
            return
        }
        guard subject != 0 else { return heardSuspicionOfSelf(statement, bytes, range, signer: signer, sender: sender) }
        guard isNews(statement, of: subject, by: signer) else { return }
        // A suspicion is counted against the signer's allowance only below, after its signature is verified, so that no
        // other node can use up the allowance.
        let share = configuration.suspicionsPerMinutePerSigner
        guard records[signer].suspicions.hasToken(capacity: share, perMinute: share, now: clock.now) else {
            noteSuspicionFlood(signer)
            return
        }
        guard isSigned(statement, bytes, range) else { return noteForgery(passedOnBy: sender) }
        _ = records[signer].suspicions.take(capacity: share, perMinute: share, now: clock.now)
        counters.suspicionsHeard += 1
        count(Array(bytes[range]), signer: signer, subject, isVerdict: statement.isVerdict, &generator)
    }

    private func isSigned(_ statement: SuspicionStatement, _ bytes: [UInt8], _ range: Range<Int>) -> Bool {
        let signed = range.lowerBound..<(range.lowerBound + SuspicionStatement.signedBytes)
        return crypto.verify(bytes[signed.upperBound..<range.upperBound], of: bytes[signed], by: statement.signer)
    }

    private mutating func noteSuspicionFlood(_ signer: Int) {
        counters.suspicionsIgnored += 1
        guard records[signer].alarms.take(capacity: 1, perMinute: 1, now: clock.now) else { return }
        emit(.alarm(.suspicionFlood(records[signer].identity)))
    }

    /// Receives another node's suspicion of this node. A signer that sends each node a different suspicion could
    /// otherwise make this node sign a new claim for each, and every claim goes to all nodes. Therefore a signer has
    /// one allowance for suspicions and pings together. Beyond it, other nodes may still accept the suspicion: they
    /// tell this node when they ask it for the last time, and a few suspicions are answered anyway.
    private mutating func heardSuspicionOfSelf(
        _ statement: SuspicionStatement,
        _ bytes: [UInt8],
        _ range: Range<Int>,
        signer: Int,
        sender: Int?
    ) {
        guard refutationDue != statement.incarnation else { return }
        let (now, each, floods) = (clock.now, RefutationLimits.perNode, RefutationLimits.ofFloods)
        let isWithinShare = records[signer].refutationsCaused.hasToken(capacity: each, perMinute: each, now: now)
        guard isWithinShare || refutationsOfFloods.hasToken(capacity: floods, perMinute: floods, now: now) else {
            return noteSuspicionFlood(signer)
        }
        guard isSigned(statement, bytes, range) else { return noteForgery(passedOnBy: sender) }
        counters.suspicionsHeard += 1
        if isWithinShare {
            _ = records[signer].refutationsCaused.take(capacity: each, perMinute: each, now: now)
        } else {
            _ = refutationsOfFloods.take(capacity: floods, perMinute: floods, now: now)
            noteSuspicionFlood(signer)
        }
        refute()
    }

    private func isNews(_ statement: SuspicionStatement, of subject: Int, by signer: Int) -> Bool {
        if statement.isVerdict, configuration.verdictQuorum == nil { return false }
        guard let suspicion = records[subject].suspicion else { return true }
        let key = records[signer].key
        guard !suspicion.signers.contains(where: { $0.node == key && $0.isVerdict == statement.isVerdict }) else {
            return false
        }
        if statement.isVerdict { return suspicion.verdicts < configuration.verdictQuorum ?? 0 }
        return suspicion.doubts <= configuration.suspicionConfirmations
    }

    /// Adds a signer to a suspicion.
    private mutating func count(
        _ bytes: [UInt8],
        signer: Int,
        _ slot: Int,
        isVerdict: Bool,
        _ generator: inout some RandomNumberGenerator
    ) {
        let isFirst = records[slot].suspicion == nil
        if isFirst {
            let serial = nextSerial()
            records[slot].suspicion = MemberRecord.Suspicion(serial: serial, startedAt: clock.now, nodes: present)
            change(slot, to: .suspect)
            emit(.suspected(records[slot].member, by: records[signer].identity))
            publish(slot)
        }
        guard var suspicion = records[slot].suspicion else { return }
        suspicion.signers.append(
            MemberRecord.Suspicion.Signer(node: records[signer].key, bytes: bytes, isVerdict: isVerdict)
        )
        records[slot].suspicion = suspicion
        tell(.suspicion(slot: slot, serial: suspicion.serial, signer: suspicion.signers.count - 1))
        if let quorum = configuration.verdictQuorum, suspicion.verdicts >= quorum {
            declareDead(slot, &generator)
            return
        }
        timers.schedule(.suspicion(slot: slot, serial: suspicion.serial), at: nextReview(suspicion))
        if isFirst, signer != 0 { corroborate(slot, &generator) }
    }

    /// When a suspicion ends, as far as is known now.
    private func deadline(_ suspicion: MemberRecord.Suspicion) -> Int64 {
        let timeout = SuspicionTimeout.milliseconds(
            configuration,
            nodes: suspicion.nodes,
            confirmations: max(suspicion.doubts - 1, 0)
        )
        return max(suspicion.startedAt + timeout, suspicion.decidesAt ?? .min)
    }

    /// How long before the end of a suspicion the subject is asked for the last time.
    private var lastLook: Int64 {
        guard configuration.lifeguard.contains(.corroboration) else { return 0 }
        return configuration.probeTimeout.milliseconds + configuration.indirectTimeout.milliseconds
    }

    private func nextReview(_ suspicion: MemberRecord.Suspicion) -> Int64 {
        suspicion.decidesAt ?? max(deadline(suspicion) - lastLook, clock.now)
    }

    /// Makes some nodes probe the subject themselves when they receive a suspicion, so that a death is confirmed and a
    /// mistake refuted sooner.
    private mutating func corroborate(_ slot: Int, _ generator: inout some RandomNumberGenerator) {
        guard configuration.lifeguard.contains(.corroboration) else { return }
        guard Int.random(in: 0..<max(present - 2, 1), using: &generator) < configuration.corroborators else { return }
        probeSoon(slot, reported: nil, &generator)
    }

    mutating func reviewSuspicion(_ slot: Int, _ serial: UInt64, _ generator: inout some RandomNumberGenerator) {
        guard let suspicion = records[slot].suspicion, suspicion.serial == serial, records[slot].state == .suspect
        else { return }
        guard nextReview(suspicion) <= clock.now else { return }
        if suspicion.decidesAt == nil, lastLook > 0 {
            let decision = clock.now + lastLook
            records[slot].suspicion?.decidesAt = decision
            repeatLastPing(slot, serial, &generator)
            timers.schedule(.lastPing(slot: slot, serial: serial), at: clock.now + lastLook / 3)
            timers.schedule(.lastPing(slot: slot, serial: serial), at: clock.now + lastLook * 2 / 3)
            timers.schedule(.suspicion(slot: slot, serial: serial), at: clock.now + lastLook)
            return
        }
        declareDead(slot, &generator)
    }

    mutating func repeatLastPing(_ slot: Int, _ serial: UInt64, _ generator: inout some RandomNumberGenerator) {
        guard records[slot].suspicion?.serial == serial, records[slot].state == .suspect else { return }
        sendPing(slot, nonce: UInt64.random(in: 1 ... .max, using: &generator), reported: nil, isRelayed: false)
    }

    private mutating func declareDead(_ slot: Int, _ generator: inout some RandomNumberGenerator) {
        counters.deaths += 1
        lastDeathAt = clock.now
        endProbe(slot)
        if configuration.verdictQuorum != nil, let bytes = signedSuspicion(of: slot, isVerdict: true),
            var suspicion = records[slot].suspicion
        {
            suspicion.signers.append(
                MemberRecord.Suspicion.Signer(node: records[0].key, bytes: bytes, isVerdict: true)
            )
            records[slot].suspicion = suspicion
            tell(.suspicion(slot: slot, serial: suspicion.serial, signer: suspicion.signers.count - 1))
        }
        // The signed suspicions are kept, so that a node that missed them receives them by a sync.
        change(slot, to: .dead)
        emit(.died(records[slot].member))
        publish(slot)
        publishEdges(of: slot)
        guard let contender = records[slot].contender, let layout = NodeClaim.layout(contender, 0..<contender.count),
            let claim = NodeClaim(layout, in: contender)
        else { return }
        records[slot].contender = nil
        let source = claim.description.gossip
        heardClaim(contender, 0..<contender.count, from: source, sender: nil, &generator)
    }

    /// Handles a ping that reports this node as suspect or dead.
    mutating func heardOfSelf(_ body: PingBody, from slot: Int) {
        guard body.state != .alive, body.incarnation == records[0].claim.incarnation, !isLeaving,
            refutationDue != body.incarnation
        else { return }
        let share = RefutationLimits.perNode
        guard records[slot].refutationsCaused.take(capacity: share, perMinute: share, now: clock.now) else { return }
        refute()
    }

    /// Refutes a suspicion with a claim above the suspected incarnation. After very many refutations, this happens up
    /// to a second later.
    mutating func refute() {
        let incarnation = records[0].claim.incarnation
        guard !isLeaving, refutationDue != incarnation else { return }
        let limits = RefutationLimits.self
        guard refutationShare.take(capacity: limits.burst, perMinute: limits.perMinute, now: clock.now) else {
            counters.refutationsDeferred += 1
            refutationDue = incarnation
            timers.schedule(.refutation(incarnation), at: clock.now + 60_000 / Int64(limits.perMinute))
            return
        }
        counters.refutations += 1
        // A suspicion may be a sign that this node is slow, but it must not be a means to slow it down.
        if refutationPenalty.take(capacity: 1, perMinute: 6, now: clock.now) { worsen(by: 1) }
        renewOwnClaim()
    }

    /// Makes a deferred refutation.
    mutating func refuteLate(_ incarnation: UInt64) {
        guard refutationDue == incarnation else { return }
        refutationDue = nil
        if records[0].claim.incarnation == incarnation { refute() }
    }
}

/// How often a node refutes suspicions. Each refutation goes to all nodes, and other nodes accept only a limited number
/// of changes from a node that they do not suspect (``MembershipConfiguration/changesPerMinutePerMember``).
private enum RefutationLimits {
    /// Refutations a minute that one node can cause with suspicions, pings and syncs; also the burst.
    static let perNode = 30
    /// Refutations a minute for suspicions beyond these allowances, of all nodes together; also the burst.
    static let ofFloods = 10
    /// Refutations a minute in total. A further one is delayed by one second, which is shorter than a suspicion.
    static let perMinute = 60
    /// The burst of the total.
    static let burst = 30
}
