import SansIO

extension SWIMInstance {
    /// Starts to take part in gossip.
    ///
    /// - Parameters:
    ///   - seeds: addresses of peer listeners of some members; this node's own address is allowed. Without seeds, other
    ///     nodes must join through this node.
    ///   - now: the wall clock's time.
    ///   - generator: the source of randomness.
    /// - Returns: what to do.
    public mutating func started(
        seeds: [NodeEndpoint],
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        self.seeds = seeds
        let period = configuration.probePeriod.milliseconds
        timers.schedule(.probe, at: clock.now + Int64.random(in: 0..<period, using: &generator))
        timers.schedule(.reconnect, at: clock.now + configuration.reconnectPeriod.lowerBound.milliseconds)
        let sync = configuration.syncPeriod.milliseconds
        timers.schedule(.sync, at: clock.now + sync / 2 + Int64.random(in: 0..<sync, using: &generator))
        if !seeds.isEmpty { join(&generator) }
        return takeActions()
    }

    /// Handles the timers that are due. Calling it early is harmless.
    public mutating func timerFired(
        now: Timestamp,
        using generator: inout some RandomNumberGenerator
    ) -> [MembershipAction] {
        advance(to: now)
        while let kind = timers.popDue(clock.now) { fire(kind, &generator) }
        return takeActions()
    }

    private mutating func fire(_ kind: TimerHeap.Kind, _ generator: inout some RandomNumberGenerator) {
        switch kind {
        case .probe: probeNext(&generator)
        case .gossip: gossip(&generator)
        case .repeatPing(let slot, let probe): repeatPing(slot, probe)
        case .askOthers(let slot, let probe): askOthers(slot, probe, &generator)
        case .concludeProbe(let slot, let probe): concludeProbe(slot, probe, &generator)
        case .nack(let nonce): sendNack(nonce)
        case .suspicion(let slot, let serial): reviewSuspicion(slot, serial, &generator)
        case .lastPing(let slot, let serial): repeatLastPing(slot, serial, &generator)
        case .reconnect: reconnect(&generator)
        case .sync: syncPeriodically(&generator)
        case .join: join(&generator)
        case .certificates: askForCertificates()
        case .certificateOverlap: endCertificateOverlap()
        case .accountLists: pullLists(&generator)
        case .refutation(let incarnation): refuteLate(incarnation)
        case .contender(let edge): hearContender(edge, &generator)
        case .repeatAttachments: repeatNextAttachments()
        case .leave: completeLeave()
        }
    }

    /// Advances the clock at the beginning of every public call. A late call is taken as a sign that this node is slow.
    mutating func advance(to now: Timestamp) {
        let careful = configuration.lifeguard.contains(.localHealth)
        let slack = configuration.probeTimeout.milliseconds
        let setBack = clock.wall - now
        let lost = clock.advance(to: now, expected: careful ? timers.earliest : nil, slack: slack)
        if setBack > .zero { clockWasSetBack(by: setBack) }
        if max(setBack, .milliseconds(lost)) >= .seconds(1) { forgetClocks() }
        guard lost > 0 else { return }
        counters.lateWakeups += 1
        worsen(by: 1)
    }

    /// Returns the collected actions at the end of every public call.
    mutating func takeActions() -> [MembershipAction] {
        scheduleGossip()
        guard !actions.isEmpty else { return [] }
        defer { actions.removeAll(keepingCapacity: false) }
        return actions
    }

    mutating func emit(_ event: MembershipEvent) {
        actions.append(.event(event))
    }

    mutating func worsen(by steps: Int) {
        guard configuration.lifeguard.contains(.localHealth) else { return }
        localHealth = min(max(localHealth + steps, 0), configuration.localHealthMaximum)
    }

    /// A configured duration in milliseconds, extended according to this node's health.
    func stretched(_ duration: Duration) -> Int64 { duration.milliseconds * Int64(localHealth + 1) }

    mutating func nextSerial() -> UInt64 {
        serial += 1
        return serial
    }
}
