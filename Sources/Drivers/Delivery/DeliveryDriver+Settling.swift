import RetryControl
import SansIO
import StorePorts

/// What follows from the outcomes of attempts.
extension DeliveryDriver {
    /// The outcomes of a batch, sorted by what the store must do.
    struct Aftermath {
        var resolved: [DeliveryRef] = []
        var finished: [ParkedRef] = []
        var parked: [ParkedDelivery] = []
        var rescheduled: [Reschedule] = []
        var letters: [DeadLetter] = []
        var delivered = 0
        var retried = 0
        var discarded = 0
        /// What this side had no room to attempt.
        var heldBack = 0
        var heldBackBy: DeliveryFailure?
        /// The events of a log that have ended, and how.
        var logged: [DeliveryRef] = []
        var ending: LogEnding = .diverted
        /// The failed attempts of events of a log.
        var unjudged: [(attempt: DeliveryAttempt, failure: DeliveryFailure)] = []
    }

    /// Does what follows from outcomes of a batch. These are outdated when it was heard since the batch began that the target is
    /// back.
    func settle(_ results: [DeliveryResult], of batch: DeliveryBatch, on queue: TargetQueue) {
        let noted = queue.order == nil ? results : results.filter { $0.outcome != .failed(.outOfOrder) }
        dispatcher.note(noted, of: batch.attempts, began: batch.began)
        let now = clock.now
        var aftermath = Aftermath()
        var verdict = DeliveryBatch.Verdict()
        var ended = BacklogSize.zero
        var cost: Int = 0
        var failures: Failures = Failures()
        for result in results {
            let attempt = batch.end(result.index)
            ended += attempt.size
            cost += batch.growth.cost(ofEvent: attempt.event.count)
            switch result.outcome {
            case .settled, .delivered:
                aftermath.delivered += 1
                if attempt.attempts > 0 { aftermath.retried += 1 }
                end(attempt, on: queue, isGone: result.outcome == .settled, &aftermath)
                aftermath.ending = result.outcome == .settled ? .settled : .delivered
            case .discarded:
                aftermath.discarded += 1
                end(attempt, on: queue, &aftermath)
            case .failed(let failure) where failure.isOwn:
                guard attempt.source != .log else {
                    aftermath.heldBack += 1
                    aftermath.unjudged.append((attempt, failure))
                    continue
                }
                holdBack(attempt, failure, on: queue, now: now, &aftermath)
            case .failed(let failure):
                let hasHung: Bool = now - batch.began >= settings.patience
                let wasOvertaken: Bool = hasHung && (batch.began...now).contains(queue.lastSuccessBegan)
                failures.add(failure, of: attempt, hasHung: hasHung, wasOvertaken: wasOvertaken)
                if let limit = failure.retryWithin {
                    verdict.passesWithin = min(limit, verdict.passesWithin ?? limit)
                }
                if attempt.source == .log {
                    aftermath.unjudged.append((attempt, failure))
                } else {
                    fail(attempt, failure, on: queue, now: now, &aftermath)
                }
            }
        }
        noteSuccesses(of: batch, on: queue, &aftermath)
        verdict.troubles = failures.ofTarget + failures.unexplained
        verdict.excused = failures.excused
        verdict.tried = results.count - aftermath.heldBack - failures.excused
        if !batch.isRetry { endFresh(results, of: batch, size: ended, on: queue) }
        countInFlight(-cost, of: queue, isLocal: batch.isLocal)
        batch.forgetEvents(of: results)
        // What failed before the target was back tells nothing of it.
        if verdict.troubles + verdict.excused > 0, batch.returns == queue.health.returns {
            queue.backlog.stopHurrying()
            queue.isBack = false
        }
        if let suspicion = batch.suspicion { release(results, of: batch, on: queue, suspicion) }
        if queue.suspicion != nil || failures.raisesSuspicion, batch.returns == queue.health.returns {
            weigh(failures, retried: aftermath.retried, &verdict, of: batch, on: queue)
        }
        let isKnown = queue.health.note(verdict, of: batch, now: now, using: &generator)
        if aftermath.heldBackBy?.retryAfter != nil { queue.health.notePause(now: now) }
        // Whoever asked while the probe was under way was told to come back when it must be lost; now it is over.
        if isKnown, batch.pass.isProbe, queue.backlog.isFilled, queue.backlog.isFree {
            scheduleDrain(of: queue, at: now)
        }
        apply(aftermath, on: queue)
        goOn(queue)
    }

    private func noteSuccesses(of batch: DeliveryBatch, on queue: TargetQueue, _ aftermath: inout Aftermath) {
        if aftermath.delivered > 0 {
            queue.pace.note(aftermath.delivered, now: clock.now)
            queue.lastSuccessBegan = batch.began
        }
        guard let log = queue.log else { return }
        if aftermath.delivered > 0, let newest = aftermath.logged.max() {
            log.blamesBefore = max(log.blamesBefore, newest.event)
        }
        let failed = aftermath.unjudged
        judge(failed, on: queue, log, &aftermath)
    }

    private func endFresh(
        _ results: [DeliveryResult],
        of batch: DeliveryBatch,
        size: BacklogSize,
        on queue: TargetQueue
    ) {
        queue.fresh.end(size)
        if queue.line.shared.isEmpty, queue.log == nil {
            pendingBytes -= Int(size.bytes)
        } else {
            releaseFresh(results.map { batch.attempts[$0.index] }, of: queue)
        }
    }

    private func policy(of attempt: DeliveryAttempt) -> RetryPolicy {
        dispatcher.retryPolicy(of: attempt.ref.target, acceptedAt: attempt.acceptedAt) ?? RetryPolicy()
    }

    /// Ends a delivery, and removes it from the store unless it is gone from there already.
    func end(
        _ attempt: DeliveryAttempt,
        on queue: TargetQueue,
        isGone: Bool = false,
        _ aftermath: inout Aftermath
    ) {
        releaseKey(of: attempt, on: queue)
        switch attempt.source {
        case .unstored: preconditionFailure("the driver attempts only stored deliveries")
        case .intake:
            if !isGone { aftermath.resolved.append(attempt.ref) }
        case .log: aftermath.logged.append(attempt.ref)
        case .parked(let parked):
            queue.backlog.leave(attempt)
            if !isGone { aftermath.finished.append(parked) }
        }
    }

    /// Notes that a delivery of the retry queue waits there again.
    private func comeBack(_ attempt: DeliveryAttempt, to queue: TargetQueue, due: Timestamp) {
        releaseKey(of: attempt, on: queue, retryAt: due)
        if queue.backlog.comeBack(attempt) { scheduleDrain(of: queue, at: due) }
    }

    func fail(
        _ attempt: DeliveryAttempt,
        _ failure: DeliveryFailure,
        on queue: TargetQueue,
        now: Timestamp,
        _ aftermath: inout Aftermath
    ) {
        let attempts = attempt.attempts + (failure.isOfLink ? 0 : 1)
        var policy = policy(of: attempt)
        if failure.isOfLink { policy = RetryPolicy(unlimitedRetriesWithin: policy.maximumEventAge) }
        let decision = policy.decide(
            after: failure.isRetryable ? .transient : .permanent,
            attempts: Int(attempt.attempts) + 1,
            acceptedAt: attempt.acceptedAt,
            now: now,
            retryAfter: failure.retryAfter.map { now + min($0, settings.longestWait) },
            backoff: failure.retryWithin.map(settings.backoff.capped(at:)) ?? settings.backoff,
            using: &generator
        )
        let exhausted: DeadLetter.Exhausted?
        switch decision {
        case .retry(let due):
            dispatcher.record(.attemptFailed(failure, willRetry: true), target: queue.target)
            dispatcher.note(attempt.ref, postponedUntil: due)
            let isFirst: Bool = attempts == 1 && failure.mayBeOfEvent && failure.retryAfter == nil
            let place: Timestamp = isFirst ? placeOfFirstRetry(due: due, on: queue) : due
            postpone(attempt, on: queue, until: place, attempts: attempts, failure, &aftermath)
            return
        case .giveUp(.attempts): exhausted = .attempts
        case .giveUp(.age): exhausted = .age
        case .giveUp(.permanent): exhausted = nil
        }
        dispatcher.record(.attemptFailed(failure, willRetry: false), target: queue.target)
        aftermath.letters.append(
            DeadLetter(attempt: attempt, failure: failure, exhausted: exhausted, retries: attempt.attempts)
        )
    }

    /// Puts back what this side had no room to attempt. It is the first to come up again, unless it has to wait for something of
    /// its own: then others go before it. Only its age ends it.
    private func holdBack(
        _ attempt: DeliveryAttempt,
        _ failure: DeliveryFailure,
        on queue: TargetQueue,
        now: Timestamp,
        _ aftermath: inout Aftermath
    ) {
        aftermath.heldBack += 1
        if attempt.attempts == 0, case .parked(let row) = attempt.source { queue.suspicion?.untried.note(due: row.due) }
        if failure != .outOfOrder { aftermath.heldBackBy = failure }
        guard now + settings.heldBackDelay <= policy(of: attempt).deadline(acceptedAt: attempt.acceptedAt) else {
            let retries = max(1, attempt.attempts) - 1
            aftermath.letters.append(
                DeadLetter(attempt: attempt, failure: failure, exhausted: .age, retries: retries)
            )
            return
        }
        if let rest = failure.retryAfter {
            return postpone(attempt, on: queue, until: now + rest, attempts: attempt.attempts, failure, &aftermath)
        }
        // An ordered target has no pause of its whole retry queue.
        let due = queue.order == nil || failure == .outOfOrder ? now : now + settings.heldBackDelay
        // What came of the retry queue has kept its place there.
        guard attempt.source == .intake else { return comeBack(attempt, to: queue, due: due) }
        queue.backlog.holdBack(now...now)
        postpone(attempt, on: queue, until: due, attempts: attempt.attempts, failure, &aftermath)
    }

    func postpone(
        _ attempt: DeliveryAttempt,
        on queue: TargetQueue,
        until due: Timestamp,
        attempts: UInt32,
        _ failure: DeliveryFailure,
        state: [UInt8]? = nil,
        _ aftermath: inout Aftermath
    ) {
        var state = state ?? failure.note(bytes: 256)
        state.insert(contentsOf: attempt.lastFailure[...].markedFormerIDs, at: 0)
        switch attempt.source {
        case .unstored: preconditionFailure("the driver attempts only stored deliveries")
        case .intake, .log:
            releaseKey(of: attempt, on: queue, retryAt: due)
            aftermath.parked.append(
                ParkedDelivery(
                    ref: attempt.ref,
                    due: attempt.holdsKey ? attempt.slot : due,
                    attempts: attempts,
                    acceptedAt: attempt.acceptedAt,
                    event: attempt.event,
                    state: state
                )
            )
        case .parked(let parked):
            comeBack(attempt, to: queue, due: due)
            aftermath.rescheduled.append(
                Reschedule(
                    parked: parked,
                    due: queue.order == nil ? due : parked.due,
                    attempts: attempts,
                    acceptedAt: attempt.acceptedAt,
                    state: state
                )
            )
        }
    }

    /// `isBound` is false for deliveries that a full queue failed to evict: it holds more than its limit for a while.
    func apply(_ aftermath: Aftermath, on queue: TargetQueue, isBound: Bool = true) {
        if aftermath.delivered > 0 {
            let fact = DeliveryFact.delivered(count: aftermath.delivered, retried: aftermath.retried)
            dispatcher.record(fact, target: queue.target)
        }
        if aftermath.discarded > 0 {
            dispatcher.record(.discarded(count: aftermath.discarded), target: queue.target)
        }
        if let failure = aftermath.heldBackBy {
            dispatcher.record(.heldBack(failure, count: aftermath.heldBack), target: queue.target)
        }
        if !aftermath.logged.isEmpty { queue.log?.reader?.finish(aftermath.logged, as: aftermath.ending) }
        if !aftermath.resolved.isEmpty { store.resolve(aftermath.resolved) }
        if !aftermath.finished.isEmpty { store.finish(aftermath.finished) }
        if !aftermath.rescheduled.isEmpty { reschedule(aftermath.rescheduled, on: queue) }
        if !aftermath.parked.isEmpty {
            if isBound { parkWithinLimits(aftermath.parked, on: queue) } else { park(aftermath.parked, on: queue) }
        }
        if !aftermath.letters.isEmpty { bury(aftermath.letters, on: queue) }
        noteProgress(queue)
    }

    private func reschedule(_ changes: [Reschedule], on queue: TargetQueue) {
        store.reschedule(changes) { [self] result in
            // A delivery that could not be rescheduled is still filed under its old due time and comes up again then.
            if case .failure(let error) = result { dispatcher.record(.storeFailed(error), target: queue.target) }
        }
    }
}
