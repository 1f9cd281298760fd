import Delivery
import EventModel
import EventTransform
import PeerProtocol
import Queues
import SansIO
import StorePorts

/// Makes the messages of a target's letters.
struct LetterForm {
    let target: RuleTarget
    let dispatcher: TargetDispatcher
    private var context: RouterContext { dispatcher.context }

    /// No consumer reads a kept letter, so it has the event instead of the rendered input.
    func keptMessage(of given: DeadLetter, after refusal: String?) -> QueueDelivery {
        if let form = target.subscriber {
            return SubscriberLetter(given, of: target, form: form, clock: context.clock).kept(after: refusal)
        }
        var plain: DeadLetter = given
        let rejectedBytes: Int = given.failure.body?.count ?? .max
        if !target.isScheduled, rejectedBytes > Quotas.maximumEventBytes {
            plain.failure.body = StoredEvent(decoding: given.attempt.event)?.envelope
        }
        var delivery: QueueDelivery = message(of: plain, limit: nil)
        if let refusal { delivery.attributes.append(("DEAD_LETTER_QUEUE_ERROR", refusal)) }
        return delivery
    }

    /// A letter whose payload is too large for another cell carries the event instead.
    func remoteMessage(of given: DeadLetter) -> QueueDelivery {
        let whole: QueueDelivery = message(of: given, limit: nil)
        guard !TargetMessage(whole).fits else { return whole }
        var plain: DeadLetter = given
        plain.failure.body = StoredEvent(decoding: given.attempt.event)?.envelope
        return message(of: plain, limit: Quotas.maximumEventBytes)
    }

    /// The letters of schedules are cut to the limit.
    func message(of letter: DeadLetter, limit: Int?) -> QueueDelivery {
        if let form = target.subscriber {
            return SubscriberLetter(letter, of: target, form: form, clock: context.clock).message(limit: limit)
        }
        let attempt = dispatcher.opened(letter.attempt, of: target)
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
            KeptDelivery(
                of: event,
                toTarget: target.revision.target.id,
                acceptedAt: context.clock.wallTime(of: attempt.acceptedAt)
            )
        }
        var payload: [UInt8] = letter.failure.body ?? body(attempt, kept)
        // A queue would refuse the letter for the same characters as the payload.
        if let event, MessageCharacters.body(for: payload[...]) == nil { payload = event.envelope }
        return QueueDelivery(
            ref: attempt.ref,
            payload: payload[...],
            attributes: attributes,
            traceHeader: event.flatMap { $0.traceHeader.isEmpty ? nil : $0.traceHeader },
            acceptedAt: attempt.acceptedAt,
            keptDelivery: kept?.encoded(beside: payload)
        )
    }

    /// The payload that the target would have got (spec: patterns §5.5). In place of an expression's result, it is the event.
    private func body(_ attempt: DeliveryAttempt, _ kept: KeptDelivery?) -> [UInt8] {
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
