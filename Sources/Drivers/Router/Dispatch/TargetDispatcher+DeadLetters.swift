import Accounting
import Authorization
import Delivery
import EventModel
import EventTransform
import Queues
import SansIO
import StorePorts

extension TargetDispatcher {
    /// Moves deliveries to the target's dead-letter queue (spec: patterns §5.5), and keeps those that it does not take.
    func queueOrKeep(
        _ letters: [DeadLetter],
        target: UInt64,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    ) {
        let isErased = letters.map { StoredPayload.isErased($0.attempt.event) }
        let intact = zip(letters, isErased).compactMap { $1 ? nil : $0 }
        let finish = { [self] (sent: [DeadLetterOutcome]) in
            var sent = sent[...]
            let outcomes: [DeadLetterOutcome] = isErased.compactMap {
                $0 ? .refused("the event was erased with its key") : sent.popFirst()
            }
            noteMissing(outcomes, of: letters, target: target)
            note(outcomes, of: letters, to: self.target(target)?.target.deadLetterQueue, target: target)
            completion(outcomes)
        }
        guard !intact.isEmpty else { return finish([]) }
        offerToQueue(intact, target: target) { [self] outcomes in
            keep(intact, after: outcomes, target: target, completion: finish)
        }
    }

    /// Tells the observer, the history and the log of the bus what has become of letters.
    func note(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter], to queue: String?, target: UInt64) {
        if let revision = context.catalog.state.revision(target) {
            context.observer?.note(outcomes, of: redacted(letters, of: target), to: revision, queue: queue)
        }
        context.history?.note(
            outcomes,
            of: redacted(letters, of: target),
            to: queue,
            keptIn: self.target(target)?.target.keptQueue.description
        ) { place(target) }
        if let logged = loggedTarget(target) {
            context.logs?.note(outcomes, of: redacted(letters, of: target), to: logged)
        }
    }

    /// Why a delivery of a target would be lost if it failed now; nil if it would become a dead letter.
    func deadLetterObstacle(of target: RuleTarget) -> String? {
        if keptLetters.isEnabled(for: target.account) { return nil }
        if let sender = letterSender(of: target) {
            return sender.refusal.map {
                "its dead-letter queue would refuse the event if it failed again: \($0.message.withoutQuotes)"
            }
        }
        if let obstacle = deadLetterObstacle(target.deadLetterQueue) { return obstacle }
        guard let text = target.deadLetterQueue, let queue = context.resources.queue(text) else {
            return nil
        }
        let refusal = DeliveryAuthorizer(context)
            .refusal(of: DeliveryAuthorizer.sendMessage, on: queue.resource, from: target, isDeadLetter: true)
        return refusal.map {
            "its dead-letter queue would refuse the event if it failed again: \($0.message.withoutQuotes)"
        }
    }

    /// Why a dead-letter queue cannot take anything; nil if it exists.
    private func deadLetterObstacle(_ queue: String?) -> String? {
        guard let queue else { return "the target has no dead-letter queue now: give it one" }
        let exists = context.resources.queue(queue) != nil
        return exists ? nil : "the dead-letter queue \(queue) of the target does not exist: create it"
    }

    /// Moves deliveries to the dead-letter queue. The letters of schedules are cut to the limit.
    func deadLetter(
        _ letters: [DeadLetter],
        target: UInt64,
        limit: Int?,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    ) {
        if isMoving(target) { return completion(letters.map { _ in .retryLater("the account is moving") }) }
        guard let definition = self.target(target)?.target, let text = definition.deadLetterQueue else {
            return completion(letters.map { _ in .noQueue })
        }
        if let fault = context.keys.source(of: definition)?.fault {
            return completion(letters.map { _ in DeadLetterOutcome(fault) })
        }
        if let sender = letterSender(of: definition) {
            return send(letters, of: definition, by: sender, completion: completion)
        }
        guard let queue = context.resources.queue(text) else {
            return completion(letters.map { _ in .refused("the dead-letter queue \(text) does not exist") })
        }
        let authorizer = DeliveryAuthorizer(context)
        let action = DeliveryAuthorizer.sendMessage
        if let refusal = authorizer.refusal(of: action, on: queue.resource, from: definition, isDeadLetter: true) {
            let outcome: DeadLetterOutcome =
                isInDoubt(target) || refusal.isUndecided
                ? .retryLater(refusal.message.withoutQuotes) : .refused(refusal.message.withoutQuotes)
            return completion(letters.map { _ in outcome })
        }
        if let notice = context.suspensionNotice(of: queue.address.account) {
            return completion(letters.map { _ in .retryLater(notice) })
        }
        if let fault = context.keys.needed(by: queue.address, from: definition, isDeadLetter: true)?.fault {
            return completion(letters.map { _ in DeadLetterOutcome(fault) })
        }
        let batch = letters.map { letter($0, of: definition, limit: limit) }
        let attempts = letters.map(\.attempt)
        context.queues.deliver(
            batch,
            to: queue.address.arn,
            settling: attempts.settling,
            finishing: attempts.finishing,
            mayRepeat: attempts.contains(where: \.mayRepeat),
            payer: definition.account
        ) { [self] result in
            switch result {
            case .success: completion(letters.map { _ in .settled })
            case .failure(.noSuchQueue):
                completion(letters.map { _ in .refused("the dead-letter queue \(text) does not exist") })
            case .failure(.overQuota(let excess)): completion(letters.map { _ in .retryLater(excess.description) })
            case .failure(.store(let error)):
                context.notice(.storeFailed(error))
                completion(letters.map { _ in .retryLater(error.reason) })
            case .failure(.tooLarge(_, let most)) where definition.isScheduled && limit == nil:
                deadLetter(letters, target: target, limit: most, completion: completion)
            case .failure(.tooLarge(let refs, let limit)):
                split(letters, refs: Set(refs), limit: limit, target: target, completion: completion)
            }
        }
    }

    /// Sends the dead letters that fit into the queue; the others are refused.
    private func split(
        _ letters: [DeadLetter],
        refs: Set<DeliveryRef>,
        limit: Int,
        target: UInt64,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    ) {
        let refused = DeadLetterOutcome.refused("the dead letter is longer than the queue's \(limit) bytes")
        let fitting = letters.filter { !refs.contains($0.attempt.ref) }
        guard !fitting.isEmpty else { return completion(letters.map { _ in refused }) }
        deadLetter(fitting, target: target, limit: limit) { outcomes in
            var rest = outcomes.makeIterator()
            completion(letters.map { refs.contains($0.attempt.ref) ? refused : rest.next() ?? refused })
        }
    }

    func letter(_ letter: DeadLetter, of target: RuleTarget, limit: Int?) -> QueueDelivery {
        let attempt = opened(letter.attempt, of: target)
        if target.isScheduled, let head = StoredEvent.Head(of: attempt.event), let occurrence = StoredOccurrence(head) {
            return target.letter(letter, of: occurrence, attempt.event[head.end...], limit: limit)
        }
        let event = StoredEvent(decoding: attempt.event)
        var attributes: [(name: String, value: String)] = [
            ("RULE_ARN", target.rule),
            ("TARGET_ARN", target.revision.target.arn),
            ("ERROR_CODE", letter.failure.code),
            ("ERROR_MESSAGE", letter.failure.message.exposed(for: .besidePayload)),
        ]
        if let exhausted = letter.exhausted {
            attributes.append(("EXHAUSTED_RETRY_CONDITION", exhausted.rawValue))
            attributes.append(("RETRY_ATTEMPTS", String(letter.retries)))
        }
        if target.revision.target.hasSubscriberQueue, let role = target.roleARN {
            attributes.append((KeptDelivery.roleAttribute, role))
        }
        let kept = event.map { event in
            KeptDelivery(of: event, to: target, acceptedAt: context.clock.wallTime(of: attempt.acceptedAt))
        }
        let payload = letter.failure.body ?? body(attempt, kept, of: target)
        return QueueDelivery(
            ref: attempt.ref,
            payload: payload[...],
            attributes: attributes,
            traceHeader: event.flatMap { $0.traceHeader.isEmpty ? nil : $0.traceHeader },
            acceptedAt: attempt.acceptedAt,
            keptDelivery: kept?.encoded(beside: payload)
        )
    }

    /// The payload that the target would have got (spec: patterns §5.5).
    private func body(_ attempt: DeliveryAttempt, _ kept: KeptDelivery?, of target: RuleTarget) -> [UInt8] {
        guard let kept else { return attempt.event }
        switch target.render(
            attempt.event,
            from: attempt.event.count - kept.event.envelope.count,
            acceptedAt: kept.acceptedAt,
            work: context.work(of: target.account)
        ) {
        case .payload(let bytes): return bytes
        case .invalid(let text): return text
        case .nothing, .tooCostly: return Array(CloudEventField.removed(from: kept.event.envelope[...]))
        }
    }
}
