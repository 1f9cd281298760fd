import Arrivals
import Delivery
import EventModel
import RuleCatalog
import StorePorts

/// The dead letters of subscribers. They never wait for a dead-letter queue, because they would take the owner's storage meanwhile.
extension TargetDispatcher {
    /// Sends letters to the dead-letter queue of their target, as far as they may go there.
    func offerToQueue(_ letters: [DeadLetter], target key: UInt64, completion: @escaping ([DeadLetterOutcome]) -> Void)
    {
        let givesWay: Bool = isGivingWay(letters, of: key)
        guard let target = target(key)?.target, target.deadLetterQueue != nil, !isMoving(key),
            givesWay || target.revision.target.hasSubscriberQueue, context.keys.source(of: target)?.fault == nil
        else { return deadLetter(letters, target: key, limit: nil, completion: completion) }
        let isKept: Bool = keptLetters.isEnabled(for: target.account)
        // The queue is the owner's, where letters free no storage, or is in the account that lags.
        if givesWay, isKept { return completion(letters.map { _ in .refused("deliveries that give way are kept") }) }
        let refusals: [DeadLetterOutcome?] = withheld(letters, of: target)
        let merge: ([DeadLetterOutcome]) -> Void = { sent in
            var rest: ArraySlice<DeadLetterOutcome> = sent[...]
            let outcomes: [DeadLetterOutcome] = refusals.map { refusal in
                let outcome: DeadLetterOutcome = refusal ?? rest.removeFirst()
                guard case .retryLater(let reason) = outcome, isKept || givesWay else { return outcome }
                return .refused(reason)
            }
            completion(outcomes)
        }
        let allowed: [DeadLetter] = zip(letters, refusals).filter { $0.1 == nil }.map { $0.0 }
        guard !allowed.isEmpty else { return merge([]) }
        deadLetter(allowed, target: key, limit: nil, completion: merge)
    }

    /// Whether letters leave their backlog to make room for the events of others.
    func isGivingWay(_ letters: [DeadLetter], of key: UInt64) -> Bool {
        letters.first?.isOverflow == true && laggards.givesWay(key)
    }

    /// For each letter, why the subscriber's queue does not get it; nil if it may.
    private func withheld(_ letters: [DeadLetter], of target: RuleTarget) -> [DeadLetterOutcome?] {
        guard target.revision.target.hasSubscriberQueue else { return letters.map { _ in nil } }
        let entitlement: LetterEntitlement? = BusAddress(arn: target.revision.target.arn).map {
            LetterEntitlement(of: target.sender, from: target.revision.bus, to: $0, in: context)
        }
        return letters.map { letter in
            guard let entitlement, let event = StoredEvent(decoding: letter.attempt.event) else {
                return .refused("the event cannot be read")
            }
            if letter.failure.isDenial { return .refused(LetterEntitlement.opening) }
            guard let failure = entitlement.refusal(of: event.envelope) else { return nil }
            let reason: String = failure.message.withoutQuotes
            return failure.isRetryable || isInDoubt(letter.attempt.ref.target) ? .retryLater(reason) : .refused(reason)
        }
    }

    /// Records the events that a subscriber has lost, because they became no letter.
    func noteMissing(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter], target key: UInt64) {
        guard outcomes.contains(where: { $0.reasonForDrop != nil }), let target = target(key)?.target,
            let receiver = subscriber(of: target)
        else { return }
        for (letter, outcome) in zip(letters, outcomes) where outcome.reasonForDrop != nil {
            guard !StoredPayload.isErased(letter.attempt.event), let event = StoredEvent(decoding: letter.attempt.event)
            else { continue }
            keptLetters.missing.note(event.envelope, ofRule: target.rule, of: target.account, to: receiver)
        }
    }
}
