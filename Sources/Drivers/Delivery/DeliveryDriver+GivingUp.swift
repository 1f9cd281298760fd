import RetryControl
import SansIO
import StorePorts

/// The end of deliveries that have not reached their target.
extension DeliveryDriver {
    /// The only way to give up deliveries. They become dead letters; what cannot be written now goes back to the retry queue.
    func bury(_ letters: [DeadLetter], on queue: TargetQueue) {
        let isOverflow: Bool = letters.first?.isOverflow == true
        countMemory(of: queue)
        let isFresh = letters.first.map { $0.attempt.source == .intake || $0.attempt.source == .log } ?? false
        let leaving = isFresh ? letters.lazy.map(\.attempt).size : .zero
        queue.fresh.bury(leaving)
        // A dead letter contains the rendered payload.
        let cost = dispatcher.growth(of: queue.target).cost(of: letters.lazy.map(\.attempt))
        // A cell that does not respond must not hold up the deliveries to this cell's disk.
        let isLocal = !dispatcher.hasRemoteDeadLetterQueue(queue.target)
        countInFlight(cost, of: queue, isLocal: isLocal)
        let finish: ([DeadLetterOutcome]) -> Void = { [self] outcomes in
            precondition(outcomes.count == letters.count, "a dispatcher answers every dead letter")
            queue.fresh.endBurial(leaving)
            countInFlight(-cost, of: queue, isLocal: isLocal)
            record(outcomes, of: letters, target: queue.target, isOverflow: isOverflow)
            var aftermath = Aftermath()
            for (letter, outcome) in zip(letters, outcomes) {
                switch outcome {
                case .settled, .kept: end(letter.attempt, on: queue, isGone: true, &aftermath)
                case .noQueue, .refused: end(letter.attempt, on: queue, &aftermath)
                case .retryLater: delay(letter, on: queue, mayAttempt: isLocal || isOverflow, &aftermath)
                case .keepLater: delay(letter, on: queue, mayAttempt: isOverflow, &aftermath)
                }
            }
            apply(aftermath, on: queue, isBound: false)
            goOn(queue)
        }
        inTurn(of: queue, as: "dead letters") { dispatcher in
            guard let dispatcher else { return finish(letters.map { _ in .retryLater("the node is stopping") }) }
            if letters.first?.isEvicted == true { return finish(dispatcher.evict(letters, target: queue.target)) }
            dispatcher.deadLetter(letters, target: queue.target, completion: finish)
        }
    }

    /// Lets a letter wait in the retry queue. With `mayAttempt`, its target is attempted again before it is given up again.
    private func delay(_ letter: DeadLetter, on queue: TargetQueue, mayAttempt: Bool, _ aftermath: inout Aftermath) {
        let due: Timestamp = clock.now + settings.letterRetryDelay
        queue.backlog.deferLetters(until: due)
        // Fresh events that fail must not keep the backlog from being read.
        if case .parked = letter.attempt.source { queue.backlog.rest(until: clock.now + settings.heldBackDelay) }
        // Its successors may have been delivered, so an ordered target must not get it any more.
        let state: [UInt8]? = mayAttempt && queue.order == nil ? nil : letter.parkedState
        let attempts: UInt32 = letter.attempt.attempts
        postpone(letter.attempt, on: queue, until: due, attempts: attempts, letter.failure, state: state, &aftermath)
    }

    private func record(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter], target: UInt64, isOverflow: Bool) {
        let gone: Int = outcomes.count { $0.isFinal }
        if isOverflow, gone > 0, letters.first?.isEvicted == false {
            dispatcher.record(.overflowed(count: gone), target: target)
        }
        // A sweep has a batch of its own.
        let isExpiry: Bool = letters.first?.isSwept == true && !dispatcher.hasDeadLetterQueue(target)
        var kept: Int = 0
        var lastKept: DeliveryFact?
        var expired: UInt64 = 0
        for (letter, outcome) in zip(letters, outcomes) {
            if case .kept(let reason) = outcome {
                kept += 1
                lastKept = .kept(count: kept, expired: isExpiry ? kept : 0, failure: letter.failure, reason: reason)
            }
            guard let reason = outcome.reasonForDrop else { continue }
            if isExpiry {
                expired += 1
            } else {
                let fact: DeliveryFact = .dropped(ref: letter.attempt.ref, failure: letter.failure, reason: reason)
                dispatcher.record(fact, target: target)
            }
        }
        let settled: Int = outcomes.count { $0 == .settled }
        if settled > 0 { dispatcher.record(.deadLettered(count: settled), target: target) }
        if expired > 0 { dispatcher.record(.expired(count: expired), target: target) }
        if let lastKept { dispatcher.record(lastKept, target: target) }
    }
}
