import SansIO
import StorePorts

/// First attempts of events that a log holds. A bad event goes the way of all others. While the whole target is down, the events
/// are handed back instead, so that nothing is written and nothing stays in memory.
extension DeliveryDriver {
    /// Takes events of a log, and attempts them on a later turn.
    package func accept(_ offer: LogOffer, target: UInt64, from reader: any LogReader) {
        let queue: TargetQueue = queue(target)
        let log: LogHead = queue.log ?? LogHead()
        queue.log = log
        (log.reader, log.parksWhileDown, log.batch, log.isStalled) = (reader, offer.parksWhileDown, offer.batch, false)
        let now: Timestamp = clock.now
        let bytes: UInt64 = offer.events.reduce(0) { $0 + UInt64($1.bytes.count) }
        queue.logged += BacklogSize(count: UInt64(offer.events.count), bytes: bytes)
        for event in offer.events {
            if event.isBlamed { log.blamesBefore = max(log.blamesBefore, event.sequence + 1) }
            queue.fresh.append(
                DeliveryAttempt(
                    ref: DeliveryRef(event: event.sequence, target: target),
                    source: .log,
                    acceptedAt: now,
                    event: event.bytes,
                    attempts: 0,
                    mayRepeat: event.mayRepeat
                )
            )
        }
        markDirty(queue)
    }

    /// How many of the events that wait may be attempted together now.
    func batchLimit(of queue: TargetQueue, _ log: LogHead) -> Int {
        // The write of a batch stores a position, which can include only what is known to have succeeded.
        if queue.fresh.attempted.count > 0, dispatcher.storesPositions(queue.target) { return 0 }
        let (size, window): (Int, Duration) = log.batch
        let most: Int = max(size, settings.batch / size * size)
        let now: Timestamp = clock.now
        guard let end = queue.fresh.next.map({ $0.acceptedAt + window }), window > .zero, now < end,
            queue.fresh.waitingSize.bytes < LogOffer.gatheredBytes
        else { return most }
        if log.windowEnd.map({ end < $0 }) ?? true {
            log.windowEnd = end
            _ = clock.schedule(after: end - now, for: queue.line.owner) { [weak self] in
                if log.windowEnd == end { log.windowEnd = nil }
                if queue.fresh.count > 0 { self?.markDirty(queue) }
            }
        }
        return min(most, queue.fresh.count / size * size)
    }

    /// Begins first attempts. The age of an event of a log counts from here.
    func starting(_ attempts: [DeliveryAttempt], of log: LogHead, now: Timestamp) -> [DeliveryAttempt] {
        log.reader?.noteRoom()
        var started: [DeliveryAttempt] = attempts
        for index in started.indices where started[index].source == .log { started[index].acceptedAt = now }
        return started
    }

    /// What waits in memory for a target, and is not attempted yet.
    package func unattempted(of target: UInt64) -> BacklogSize { queues[target]?.fresh.waitingSize ?? .zero }

    /// Hands back the events of a log that are not under way, and those that are if they fail. Returns the former instead of
    /// telling the reader.
    package func recall(_ target: UInt64) -> [DeliveryRef] {
        guard let queue = queues[target], let log = queue.log else { return [] }
        return takeOut(of: queue, log)
    }

    private func takeOut(of queue: TargetQueue, _ log: LogHead) -> [DeliveryRef] {
        let waiting: [DeliveryAttempt] = queue.fresh.take(queue.fresh.count)
        for attempt in waiting where attempt.source != .log { queue.fresh.append(attempt) }
        let unattempted: [DeliveryAttempt] = waiting.filter { $0.source == .log }
        releaseFresh(unattempted, of: queue)
        let failed: [DeliveryAttempt] = log.undecided.map { $0.attempt }
        for attempt in failed { releaseKey(of: attempt, on: queue) }
        if let timer = log.timer { clock.cancel(timer) }
        (log.undecided, log.timer, log.isStalled, log.blamesBefore) = ([], nil, true, 0)
        return (failed + unattempted).map { $0.ref }
    }

    /// Hands back everything that is not under way.
    func stall(_ queue: TargetQueue, _ log: LogHead, until: Timestamp, failure: DeliveryFailure? = nil) {
        let known: DeliveryFailure? = failure ?? log.undecided.last { $0.failure != .outOfOrder }?.failure
        let refs: [DeliveryRef] = takeOut(of: queue, log)
        if !refs.isEmpty { log.reader?.takeBack(refs, because: LogStall(failure: known, until: until)) }
    }

    /// Sees to the failed attempts of a batch that came from a log, and to those whose cause the batch has shown.
    func judge(
        _ failed: [(attempt: DeliveryAttempt, failure: DeliveryFailure)],
        on queue: TargetQueue,
        _ log: LogHead,
        _ aftermath: inout Aftermath
    ) {
        guard !failed.isEmpty || !log.undecided.isEmpty else { return }
        let now: Timestamp = clock.now
        for (_, failure) in failed where failure.isOwn && failure != .outOfOrder { aftermath.heldBackBy = failure }
        let outage: DeliveryFailure? = failed.first { $0.failure.blame == .target && !log.parks($0.failure) }?.failure
        let mustWait: Bool = outage != nil || log.isStalled
        let all = (log.undecided + failed).sorted { $0.attempt.ref < $1.attempt.ref }
        log.undecided = []
        for (attempt, failure) in all {
            if failure == .outOfOrder {
                // It may follow its predecessor into the retry queue, but must not go there first.
                let lane: KeyLanes.Lane? = queue.order?[attempt.slot]
                if !mustWait, lane?.isResting == true || lane?.isStored == true {
                    postpone(attempt, on: queue, until: now, attempts: 0, failure, &aftermath)
                    continue
                }
            } else if log.parks(failure) || failure.blame == .unknown && attempt.ref.event < log.blamesBefore,
                !mustWait || queue.order == nil || !failure.isRetryable && failure.blame == .event
            {
                fail(attempt, failure, on: queue, now: now, &aftermath)
                continue
            }
            log.undecided.append((attempt, failure))
        }
        let kept: Set<UInt64> = Set(log.undecided.map { $0.attempt.ref.event })
        for (attempt, failure) in failed where !failure.isOwn && kept.contains(attempt.ref.event) {
            dispatcher.record(.attemptFailed(failure, willRetry: true), target: queue.target)
        }
        guard !log.undecided.isEmpty else { return }
        if mustWait {
            let wait: Duration = min(outage?.retryAfter ?? .zero, settings.longestWait)
            return stall(queue, log, until: now + wait, failure: outage)
        }
        awaitEvidence(on: queue, log)
    }

    /// Gives later events a moment to show that the target works.
    private func awaitEvidence(on queue: TargetQueue, _ log: LogHead) {
        guard log.timer == nil, let oldest = log.undecided.first?.attempt.ref else { return }
        log.timer = clock.schedule(after: settings.patience, for: queue.line.owner) { [weak self] in
            log.timer = nil
            guard let self, !isStopped else { return }
            guard log.undecided.contains(where: { $0.attempt.ref == oldest }) else {
                return awaitEvidence(on: queue, log)
            }
            stall(queue, log, until: clock.now)
        }
    }
}

extension LogHead {
    /// Whether a failure uses up a retry, whatever other events show.
    fileprivate func parks(_ failure: DeliveryFailure) -> Bool {
        !failure.isOwn && (parksWhileDown || failure.blame == .event)
    }
}
