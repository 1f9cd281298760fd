import RetryControl
import SansIO
import StorePorts

/// Queues that may hold so many deliveries and no more.
extension DeliveryDriver {
    /// Whether a queue takes further deliveries; false only for one that is full and refuses. What comes in one write may
    /// go beyond the limit. `others` count as well, though the queue does not have them.
    public func hasRoom(_ target: UInt64, beside others: BacklogSize = .zero) -> Bool {
        guard let limits = dispatcher.backlogLimits(of: target), limits.overflow == .refuseNew, limits.isBounded
        else { return true }
        return limits.excess(of: backlog(of: target) + others + BacklogSize(count: 1, bytes: 1)) == .zero
    }

    /// What waits for a target or is under way to it, in memory and on disk.
    public func backlog(of target: UInt64) -> BacklogSize {
        queues[target]?.size ?? .zero
    }

    /// How much of what its limits allow a target's queue holds, in thousandths; nil for one without limits.
    public func fullness(of target: UInt64, beside others: BacklogSize = .zero) -> Int? {
        guard let limits = dispatcher.backlogLimits(of: target), limits.isBounded else { return nil }
        return limits.fullness(of: backlog(of: target) + others)
    }

    /// Sends deliveries to the retry queue as far as it may hold them, and sees to the overflow.
    func parkWithinLimits(_ deliveries: [ParkedDelivery], on queue: TargetQueue) {
        guard let limits = dispatcher.backlogLimits(of: queue.target), limits.isBounded, limits.overflow == .dropNewest
        else {
            park(deliveries, on: queue)
            return trim(queue)
        }
        var size = queue.backlog.size
        var kept: [ParkedDelivery] = []
        var letters: [DeadLetter] = []
        for delivery in deliveries {
            let excess = limits.excess(of: size + [delivery].size)
            if excess == .zero {
                size += [delivery].size
                kept.append(delivery)
            } else {
                letters.append(overflow(DeliveryAttempt(fresh: delivery), limits.description(beyondBy: excess)))
            }
        }
        if !kept.isEmpty { park(kept, on: queue) }
        if !letters.isEmpty { bury(letters, on: queue) }
    }

    /// Lets go of what waits in memory beyond the limits, before any of it is attempted. What is under way counts and stays, so
    /// a queue whose oldest deliveries make room may hold up to twice as much while a batch of its backlog is attempted.
    /// Returns whether one part was enough.
    func shedFresh(_ queue: TargetQueue) -> Bool {
        guard let limits = dispatcher.backlogLimits(of: queue.target), limits.isBounded, limits.overflow != .refuseNew
        else { return true }
        var excess = limits.excess(of: queue.staying)
        guard excess != .zero else { return true }
        let text = limits.description(beyondBy: excess)
        if limits.overflow == .dropOldest {
            trim(queue)
            // The oldest are in the retry queue; those under way cannot go.
            var oldest = queue.backlog.size
            oldest -= queue.backlog.underWay
            excess -= oldest
        }
        var gone: [DeliveryAttempt] = []
        var bytes: Int = 0
        while excess != .zero, bytes < Self.partBytes,
            let attempt = limits.overflow == .dropOldest ? queue.fresh.take(1).first : queue.fresh.takeNewest()
        {
            excess -= attempt.size
            bytes += attempt.event.count
            gone.append(attempt)
        }
        guard !gone.isEmpty else { return true }
        releaseFresh(gone, of: queue)
        bury(gone.map { overflow($0, text) }, on: queue)
        return bytes < Self.partBytes
    }

    /// First attempts that may begin, and the bytes that their events may have. Of a queue whose oldest deliveries make room, at
    /// most half of what it may hold is under way to the target first, as that cannot go any more; what is on its way to the
    /// dead letters takes nothing of the half. One event may be larger than that.
    func room(of queue: TargetQueue) -> (slots: Int, bytes: UInt64) {
        let free = concurrency(of: queue) - queue.inFlight
        guard let limits = dispatcher.backlogLimits(of: queue.target), limits.overflow == .dropOldest
        else { return (free, .max) }
        let attempted = queue.fresh.attempted
        let slots = limits.maximumDeliveries.map { max(1, Int(clamping: $0 / 2)) - Int(attempted.count) } ?? free
        let bytes = limits.maximumBytes.map { $0 / 2 - min($0 / 2, attempted.bytes) } ?? .max
        let least = attempted.count > 0 ? 0 : queue.fresh.next?.size.bytes ?? 0
        return (min(free, slots), max(bytes, least))
    }

    /// Whether a target with many calls under way waits for more free places, because each batch costs time of its own. It waits
    /// for a millisecond at most, so calls that hang hardly hold up the others.
    func waitsForPlaces(_ queue: TargetQueue, free: Int) -> Bool {
        let isWorthIt = queue.health.isGentle && free * 4 < queue.inFlight && free < queue.fresh.count
        guard isWorthIt, queue.pause != .over else {
            queue.pause = .none
            return false
        }
        if queue.pause == .none {
            queue.pause = .running
            _ = clock.schedule(after: .milliseconds(1), for: queue.line.owner) { [weak self] in
                guard let self, queue.pause == .running else { return }
                queue.pause = .over
                markDirty(queue)
            }
        }
        return true
    }

    /// Further deliveries of the retry queue that may be attempted: no more than half of all attempts, so that fresh events always
    /// have the other half; and of a queue whose oldest deliveries make room, about half of what it may hold, so that there is
    /// something left that can go when fresh events come. While fresh events fill the memory, it is an eighth of all attempts: each
    /// delivery that is read back would only make another one go to the disk.
    func drainSlots(of queue: TargetQueue) -> Int {
        let concurrency = concurrency(of: queue)
        let isFilling = queue.fresh.count > settings.pendingPerTarget / 8
        var share = max(1, concurrency / (isFilling ? 8 : 2))
        if let limits = dispatcher.backlogLimits(of: queue.target), limits.overflow == .dropOldest,
            let maximum = limits.maximumDeliveries
        {
            share = min(share, max(1, Int(clamping: maximum / 2)))
        }
        let underWay = Int(queue.backlog.underWay.count)
        // Fresh events can use up a low limit all the time. One delivery of the retry queue is attempted beside them.
        let least = concurrency < settings.inFlightPerTarget && underWay == 0 ? 1 : 0
        if let suspicion = queue.suspicion, suspicion.credit == 0 {
            // Suspects and probes have bounds of their own, and must not keep the untried deliveries from being read.
            share += queue.health.isClosed ? suspicion.suspectsInFlight : underWay
        }
        return max(least, min(concurrency - queue.inFlight, share - underWay))
    }

    /// Deliveries that are tried at a time while the target's breaker is half open.
    func probes(of queue: TargetQueue) -> Int { queue.health.isGentle || queue.suspicion != nil ? 1 : settings.probes }

    /// How many attempts of a target may be under way.
    func concurrency(of queue: TargetQueue) -> Int {
        min(settings.inFlightPerTarget, max(1, dispatcher.concurrency(of: queue.target) ?? .max))
    }

    /// Bytes of the events that may be attempted of a retry queue at a time; half of what a queue may hold whose oldest deliveries
    /// make room.
    func drainBytes(of queue: TargetQueue) -> UInt64 {
        guard let limits = dispatcher.backlogLimits(of: queue.target), limits.overflow == .dropOldest,
            let maximum = limits.maximumBytes
        else { return settings.drainBytes }
        return min(settings.drainBytes, maximum / 2)
    }

    /// Takes the oldest deliveries out of a queue that holds too many and makes room that way. Waits for its turn while the
    /// queue is read, lest a delivery be dropped and attempted at a time.
    func trim(_ queue: TargetQueue) {
        guard !isStopped, let excess = excess(of: queue)?.size,
            queue.backlog.mayEvict(now: clock.now, longest: settings.letterRetryDelay)
        else { return }
        guard !isOverloaded else { return postponeTrim(of: queue) }
        let late = queue.backlog.late
        let bytes = beginReading(queue, bytes: settings.drainBytes)
        let limit = Int(min(UInt64(settings.trimBatch), Self.deliveries(in: excess, of: queue.backlog.size)))
        store.oldest(
            target: queue.target,
            after: nil,
            acceptedBefore: .distantFuture,
            limit: limit + late.count,
            within: queue.chargeRead(bytes)
        ) { [self] result in
            let old = (try? result.get())?.without(late) ?? []
            guard !old.isEmpty else {
                // Nothing is there yet that could go; the count is mended when the queue is read to its end.
                queue.backlog.free()
                countMemory(of: queue)
                return scheduleDrain(of: queue, at: clock.now + settings.storeRetryDelay)
            }
            // What was under way may have arrived since the store was asked.
            let present: (size: BacklogSize, reason: String)? = self.excess(of: queue)
            let isEviction: Bool = queue.evictionLevel != nil
            var rest: BacklogSize = present?.size ?? .zero
            let gone = old.prefix { delivery in
                defer { rest -= [delivery].size }
                return rest != .zero
            }
            guard !gone.isEmpty else {
                queue.backlog.passOver()
                return goOn(queue)
            }
            queue.backlog.take(gone.size, isLeaving: true)
            if queue.unevictedBytes == 0 { queue.evictionLevel = nil }
            var letters: [DeadLetter] = gone.map { overflow(DeliveryAttempt(parked: $0), present?.reason ?? "") }
            for index in letters.indices { letters[index].isEvicted = isEviction }
            bury(letters, on: queue)
        }
    }

    /// What has to leave a retry queue, and why; nil if nothing. Ends an eviction that has reached its level.
    private func excess(of queue: TargetQueue) -> (size: BacklogSize, reason: String)? {
        if queue.unevictedBytes > 0 {
            let reason: String = "The storage was full, and the rule's tag busbar:when-full evicts the oldest events."
            return (BacklogSize(count: 0, bytes: queue.unevictedBytes), reason)
        }
        queue.evictionLevel = nil
        guard let limits = dispatcher.backlogLimits(of: queue.target), limits.overflow == .dropOldest else {
            return nil
        }
        let excess: BacklogSize = limits.excess(of: queue.staying)
        return excess == .zero ? nil : (excess, limits.description(beyondBy: excess))
    }

    private func postponeTrim(of queue: TargetQueue) {
        guard !queue.isTrimPostponed else { return }
        queue.isTrimPostponed = true
        _ = clock.schedule(after: settings.heldBackDelay, for: queue.line.owner) { [weak self] in
            queue.isTrimPostponed = false
            self?.trim(queue)
        }
    }

    /// About how many of a queue's deliveries have to go; whoever looks at them finds how many it is.
    private static func deliveries(in excess: BacklogSize, of size: BacklogSize) -> UInt64 {
        max(excess.count, excess.bytes / max(1, size.bytes / max(1, size.count)) + 1)
    }

    private func overflow(_ attempt: DeliveryAttempt, _ reason: String) -> DeadLetter {
        let failure = DeliveryFailure(code: "RESOURCE_LIMIT_EXCEEDED", message: reason, isRetryable: false)
        var letter: DeadLetter = DeadLetter(
            attempt: attempt,
            failure: failure,
            exhausted: nil,
            retries: max(1, attempt.attempts) - 1
        )
        letter.isOverflow = true
        return letter
    }

    /// Lets targets that are held back after failures be attempted at once, as when it is known that they are back.
    ///
    /// - Parameter targets: their keys, in the order in which they are to be attempted.
    public func retryNow(_ targets: [UInt64]) {
        let now = clock.now
        for target in targets {
            guard let queue = queues[target] else { continue }
            queue.health.comeBack(isBehindLink: dispatcher.isPipelined(target), now: now)
            queue.isBack = true
            queue.log?.reader?.noteReturn()
            queue.suspicion = nil
            // What failed often has a long wait before it.
            if let order = queue.order {
                order.wake(at: now + settings.backoff.cap)
                if order.hasReadable { scheduleDrain(of: queue, at: now) }
            } else if queue.backlog.hurry(to: now + settings.backoff.cap) {
                due.setEarlier(now, for: target)
            }
            if queue.fresh.count > 0 { markDirty(queue) }
        }
        armTimer()
    }
}

extension Sequence<ParkedDelivery> {
    /// How many there are, and the bytes of their events.
    var size: BacklogSize {
        reduce(into: .zero) { $0 += BacklogSize(count: 1, bytes: UInt64($1.event.count)) }
    }
}
