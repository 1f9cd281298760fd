import AccessPolicy
import Accounting
import Authorization
import EventModel
import KeyManagement
import MQTT
import QueueAccess
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

/// Writes the unusable messages of a source to its dead-letter queue, or keeps them.
struct SourceLetters {
    enum Outcome: Error, Equatable {
        case written
        /// No queue takes them, for this reason.
        case refused(String)
        /// No dead-letter queue took them, so they are kept letters.
        case kept
        /// The queue may take them later, or they may be kept later.
        case delayed(String)
    }

    /// Whoever chose the queue was allowed to send to it, so its policy need not allow the source. A Deny holds.
    private struct Writer: QueueWriter {
        let route: SourceRoute
        let decider: any AccessDecider
        let work: WorkBudget

        private var origin: RequestOrigin { .service(sourceARN: route.arn, account: route.key.account) }

        func denial(on queue: PolicyResource) -> String? {
            let action: String = DeliveryAuthorizer.sendMessage
            var request = AccessRequest(subject: route.sender.subject, action: action, resource: queue, origin: origin)
            request.needsAllow = false
            guard case .denied(let text) = decider.decide(request, work: work) else { return nil }
            return text
        }

        func keyUser(for queue: PolicyResource) -> KeyUser {
            var user = KeyUser(route.sender.subject, from: origin, work: work)
            user.needsAllow = false
            return user
        }
    }

    typealias Letter = (message: MQTTMessage, rejection: MessageRejection)

    let route: SourceRoute
    let ports: SourcePorts

    /// What a shortened letter needs beside its topic and payload.
    private static let frameBytes: Int = 96

    private var queue: QueueKey? {
        route.record.settings.deadLetterQueue.map {
            QueueKey(region: route.key.region, account: route.key.account, name: $0)
        }
    }

    /// Why the source's queue takes no letters now; nil if it does, or if there is none.
    func obstacle(work: WorkBudget) -> Outcome? {
        guard let queue, case .failure(let outcome) = open(queue, work: work) else { return nil }
        return outcome
    }

    private func open(_ queue: QueueKey, work: WorkBudget) -> Result<OpenQueue, Outcome> {
        let writer: Writer = Writer(route: route, decider: ports.decider, work: work)
        return ports.context.queueEntrance.open(queue, for: writer).mapError { refusal in
            switch refusal {
            case .missing: return .refused("The dead-letter queue \(queue.name) does not exist")
            case .pull: return .refused("The dead-letter queue \(queue.name) is a pull queue")
            case .denied(let text):
                guard let guardrail = GuardrailRefusal.denier(in: text) else {
                    return .refused("The policy of the dead-letter queue \(queue.name) denies the source")
                }
                return .refused("\(guardrail) denies the source its dead-letter queue \(queue.name)")
            case .key(let fault):
                let text: String = "The key of the dead-letter queue \(queue.name) \(fault.summary)"
                return fault.isFinal ? .refused(text) : .delayed(text)
            }
        }
    }

    /// Completes with `written` or `kept` only when all letters are durable.
    func write(_ letters: [Letter], completion: @escaping (Outcome) -> Void) {
        send(letters) { outcome in
            guard case .refused(let reason) = outcome, ports.keptLetters.isEnabled(for: route.key.account) else {
                return completion(outcome)
            }
            keep(letters, after: reason, completion: completion)
        }
    }

    private func keep(_ letters: [Letter], after refusal: String, completion: @escaping (Outcome) -> Void) {
        let context: RouterContext = ports.context
        if let fault = context.keys.fault(of: route.bus.keyed, onBus: route.busARN) {
            let text: String = "The key of the bus \(fault.summary)"
            return completion(fault.isFinal ? .refused(text) : .delayed(text))
        }
        let deliveries: [QueueDelivery] = letters.map { letter in
            var kept: QueueDelivery = delivery(of: letter, limit: .max)
            if queue != nil { kept.attributes.append(("DEAD_LETTER_QUEUE_ERROR", refusal)) }
            return kept
        }
        let write: Int = context.writes.begin()
        ports.keptLetters.keep(deliveries, in: route.keptQueue) { result in
            context.writes.end(write)
            guard case .failure(let error) = result else { return completion(.kept) }
            let text: String = "An unusable message cannot be kept: \(error.reason)"
            completion(.delayed(text))
        }
    }

    private func send(_ letters: [Letter], completion: @escaping (Outcome) -> Void) {
        let context = ports.context
        guard let queue else { return completion(.refused("The source has no dead-letter queue")) }
        let opened: OpenQueue
        switch open(queue, work: context.work(of: route.key.account)) {
        case .success(let found): opened = found
        case .failure(let outcome): return completion(outcome)
        }
        var messages: AdmittedMessages = AdmittedMessages(capacity: letters.count)
        for letter in letters {
            var message: QueueDelivery = delivery(of: letter, limit: opened.maximumBytes)
            if let unfit = opened.admit(&message, as: .letter, to: &messages) {
                return completion(.refused(unfit.description))
            }
        }
        let write = context.writes.begin()
        opened.write(messages, isDurable: true) { result in
            context.writes.end(write)
            switch result {
            case .success: completion(.written)
            case .failure(.overQuota(let excess)): completion(.delayed(excess.description))
            case .failure(.store(let error)): completion(.delayed("A dead letter cannot be stored: \(error.reason)"))
            case .failure(.noSuchQueue): completion(.delayed("The dead-letter queue has changed"))
            }
        }
    }

    private func delivery(of letter: Letter, limit: Int) -> QueueDelivery {
        // `busbar dlq` recognizes a dead letter by the first two.
        let attributes: [(name: String, value: String)] = [
            ("RULE_ARN", route.arn), ("TARGET_ARN", route.busARN), ("ERROR_CODE", letter.rejection.cause.rawValue),
            ("ERROR_MESSAGE", letter.rejection.message.cut(toBytes: min(1_024, limit / 4))),
        ]
        let used = attributes.reduce(0) { $0 + $1.name.utf8.count + "String".utf8.count + $1.value.utf8.count }
        return QueueDelivery(
            ref: DeliveryRef(event: ports.context.store.nextSequence(), target: 0),
            payload: body(of: letter.message, within: min(limit - used, Quotas.maximumEventBytes)),
            attributes: attributes,
            acceptedAt: ports.context.clock.now
        )
    }

    /// The event if there is one and it fits; otherwise as much of the message as fits.
    private func body(of message: MQTTMessage, within room: Int) -> ArraySlice<UInt8> {
        let (context, key) = (ports.context, route.key)
        let origin = EventOrigin(account: key.account, time: context.clock.wall, region: key.region)
        let id = EventID.make(using: &context.generator)
        var detail = MessageDetail()
        if let event = try? route.event(of: message, trail: MessageTrail(), id: id, origin: origin, detail: &detail),
            event.bytes.count - event.start <= room
        {
            return event.bytes[event.start...]
        }
        var size = message.payload.count
        if case .tooLarge(let bytes)? = message.flaw { size = bytes }
        // The escape of one byte has up to six.
        let topic = JSONValue.string(message.topic.cut(toBytes: (room - Self.frameBytes) / 6))
        let kept = message.payload.prefix(max(0, room - Self.frameBytes - topic.bytes.count) / 4 * 3)
        let object: JSONObject = [
            "topic": topic, "retained": .bool(message.isRetained), "size": .integer(size), "format": "binary",
            "payload": .string(Base64.encode(Array(kept))),
        ]
        return JSONValue.object(object).bytes[...]
    }
}
