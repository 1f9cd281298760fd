import Accounting
import Authorization
import Delivery
import EventModel
import KeyManagement
import PeerProtocol
import QueueAccess
import Queues
import RetryControl
import SansIO
import StorePorts

/// Describes the letters of one target to ``LetterPlace``, and writes them to the places that it chooses.
struct TargetLetters: LetterWriter {
    let kind: any TargetKind
    let dispatcher: TargetDispatcher

    private var target: RuleTarget { kind.target }
    private var key: UInt64 { target.revision.target.key }
    private var context: RouterContext { dispatcher.context }
    private var form: LetterForm { LetterForm(target: target, dispatcher: dispatcher) }

    func situations(of letters: [DeadLetter]) -> [LetterSituation] {
        let isOfSubscriber: Bool = target.revision.target.hasSubscriberQueue
        var common: LetterSituation = LetterSituation(
            queue: isOfSubscriber ? .ofSubscriber : target.deadLetterQueue == nil ? .absent : .ofTarget,
            isKeeping: dispatcher.keptLetters.isEnabled(for: target.account)
        )
        common.hasDestination = kind is any LetterTaker
        common.isMoving = dispatcher.isMoving(key)
        common.keyRefusal = context.keys.source(of: target)?.fault.map { LetterRefusal($0.detail, isFinal: $0.isFinal) }
        let entitlement: LetterEntitlement? = (isOfSubscriber ? BusAddress(arn: target.revision.target.arn) : nil).map {
            LetterEntitlement(of: target.sender, from: target.revision.bus, to: $0, in: context)
        }
        return letters.map { letter in
            var situation: LetterSituation = common
            situation.isErased = StoredPayload.isErased(letter.attempt.event)
            if LetterPlace(for: situation) == .subscriberQueue {
                situation.queueRefusal = refusal(of: letter, by: entitlement)
            }
            return situation
        }
    }

    /// Why the subscriber's queue may not get a letter.
    private func refusal(of letter: DeadLetter, by entitlement: LetterEntitlement?) -> LetterRefusal? {
        guard let entitlement, let event = StoredEvent(decoding: letter.attempt.event) else {
            return .forGood("the event cannot be read")
        }
        if letter.failure.isDenial { return .forGood(LetterEntitlement.opening) }
        return entitlement.refusal(of: event.envelope).map {
            LetterRefusal($0.message.withoutQuotes, isFinal: !$0.isRetryable && !dispatcher.isInDoubt(key))
        }
    }

    /// Records the events that a subscriber has lost, because they became no letter.
    func noteMissing(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter]) {
        guard outcomes.contains(where: { $0.reasonForDrop != nil }), let receiver = dispatcher.subscriber(of: target)
        else { return }
        for (letter, outcome) in zip(letters, outcomes) where outcome.reasonForDrop != nil {
            guard !StoredPayload.isErased(letter.attempt.event), let event = StoredEvent(decoding: letter.attempt.event)
            else { continue }
            dispatcher.keptLetters.missing.note(event.envelope, ofRule: target.rule, of: target.account, to: receiver)
        }
    }

    func hand(_ letter: DeadLetter, completion: @escaping (LetterRefusal?) -> Void) -> String? {
        var opened: DeadLetter = letter
        opened.attempt = dispatcher.opened(letter.attempt, of: target)
        return (kind as? any LetterTaker)?.take(opened, completion: completion)
    }

    func keep(_ letters: [(letter: DeadLetter, refusal: String?)], completion: @escaping StoreCompletion<Void>) {
        dispatcher.keptLetters.keep(
            letters.map { form.keptMessage(of: $0.letter, after: $0.refusal) },
            in: dispatcher.keptPartition(of: target),
            ending: letters.map { $0.letter.attempt }
        ) { result in
            if case .failure(let error) = result {
                let fields: [String: String] = ["rule": target.rule, "reason": error.message]
                context.warn("undeliverable events wait in their retry queue until they can be kept", fields)
            }
            completion(result)
        }
    }

    func send(_ letters: [DeadLetter], completion: @escaping ([LetterRefusal?]) -> Void) {
        if let sender = dispatcher.letterSender(of: target) { return send(letters, by: sender, completion: completion) }
        let refusal: LetterRefusal
        switch context.openDeadLetterQueue(of: target) {
        case .success(let queue):
            guard let notice = context.suspensionNotice(of: queue.queue.key.account) else {
                return write(letters, to: queue, completion: completion)
            }
            refusal = .forNow(notice)
        case .failure(.missing): refusal = missingQueue
        case .failure(.pull(let text)): refusal = LetterRefusal(text, isFinal: true)
        case .failure(.denied(let failure)):
            let isFinal: Bool = !dispatcher.isInDoubt(key) && !failure.isUndecided
            refusal = LetterRefusal(failure.message.withoutQuotes, isFinal: isFinal)
        case .failure(.key(let fault)): refusal = LetterRefusal(fault.detail, isFinal: fault.isFinal)
        }
        completion(letters.map { _ in refusal })
    }

    private var missingQueue: LetterRefusal {
        .forGood("the dead-letter queue \(target.deadLetterQueue ?? "") does not exist")
    }

    /// Writes to a queue of this cell.
    private func write(_ letters: [DeadLetter], to queue: OpenQueue, completion: @escaping ([LetterRefusal?]) -> Void) {
        var unfit: [LetterRefusal?] = letters.map { _ in nil }
        var messages: AdmittedMessages = AdmittedMessages(capacity: letters.count)
        var attempts: [DeliveryAttempt] = []
        let limit: Int? = queue.maximumBytes == .max ? nil : queue.maximumBytes
        for (index, letter) in letters.enumerated() {
            var message: QueueDelivery = form.message(of: letter, limit: limit)
            if let fault = queue.admit(&message, as: .letter, to: &messages) {
                unfit[index] = Self.refusal(of: fault)
            } else {
                attempts.append(letter.attempt)
            }
        }
        guard !attempts.isEmpty else { return completion(unfit) }
        queue.write(
            messages,
            settling: attempts.settling,
            finishing: attempts.finishing,
            mayRepeat: attempts.contains { $0.mayRepeat },
            payer: target.account,
            isDurable: false
        ) { [unfit] result in
            guard case .failure(let fault) = result else { return completion(unfit) }
            let common: LetterRefusal = refusal(of: fault)
            completion(unfit.map { $0 ?? common })
        }
    }

    private static func refusal(of message: UnfitMessage) -> LetterRefusal {
        switch message {
        case .tooLarge(let limit): .forGood("the dead letter is longer than the queue's \(limit) bytes")
        case .invalidCharacters: .forGood("the dead letter has characters that a message may not have")
        }
    }

    private func refusal(of fault: QueueDeliveryFault) -> LetterRefusal {
        switch fault {
        case .noSuchQueue: return missingQueue
        case .overQuota(let excess): return .forNow(excess.description)
        case .store(let error):
            context.noteFailure(error)
            return .forNow(error.reason)
        }
    }

    /// Sends to a queue of another cell, and removes the deliveries whose letters are durable there.
    private func send(
        _ letters: [DeadLetter],
        by sender: TargetSender,
        completion: @escaping ([LetterRefusal?]) -> Void
    ) {
        if let queue = target.deadLetterQueue, dispatcher.isAbandoned(queue, by: target),
            dispatcher.keptLetters.isEnabled(for: target.account)
        {
            return completion(letters.map { _ in .forGood("no cell hosts the account of \(queue)") })
        }
        if let failure = sender.refusal { return completion(letters.map { refusal(of: $0, after: failure) }) }
        var refusals: [LetterRefusal?] = letters.map { _ in nil }
        var missing: Int = letters.count
        let items: [TargetSender.Item] = letters.enumerated().map { index, letter in
            let delivery: QueueDelivery = form.remoteMessage(of: letter)
            return TargetSender.Item(delivery.ref, TargetMessage(delivery), traceHeader: delivery.traceHeader ?? "") {
                result in
                if case .failed(let failure) = result { refusals[index] = refusal(of: letter, after: failure) }
                missing -= 1
                guard missing == 0 else { return }
                let settled: [DeliveryAttempt] = zip(letters, refusals).filter { $0.1 == nil }.map { $0.0.attempt }
                let (settling, finishing) = (settled.settling, settled.finishing)
                if !settling.isEmpty { context.store.resolve(settling) }
                if !finishing.isEmpty { context.store.finish(finishing) }
                completion(refusals)
            }
        }
        sender.send(items)
    }

    /// A letter waits for its cell for the retention, counted from the maximum age of its event, and for a key without limit.
    private func refusal(of letter: DeadLetter, after failure: DeliveryFailure) -> LetterRefusal {
        let reason: String = failure.message.withoutQuotes
        dispatcher.target(key)?.target.lettersSuspendedAt = failure.isSuspension ? context.clock.now : nil
        if dispatcher.isInDoubt(key) { return .forNow(reason) }
        guard failure.isRetryable else { return .forGood(reason) }
        let acceptedAt: Timestamp = letter.attempt.acceptedAt
        let policy: RetryPolicy = dispatcher.retryPolicy(of: key, acceptedAt: acceptedAt) ?? RetryPolicy()
        let owner: AccountID? = target.deadLetterQueue.flatMap { AccountID(owning: $0) }
        let end: Timestamp =
            policy.deadline(acceptedAt: acceptedAt) + context.retention(for: owner, from: target.account)
        guard failure.isKeyPause || context.clock.now <= end else {
            return .forGood("the dead-letter queue has not taken it in time: \(reason)")
        }
        let fields: [String: String] = ["queue": target.deadLetterQueue ?? "", "reason": reason]
        let text: String = "dead letters wait for another cell"
        context.notice(.service(ServiceNotice(kind: "remote dead letters", .warning, text, fields: fields)))
        return .forNow(reason)
    }
}
