import Accounting
import Authorization
import Delivery
import EventModel
import PeerProtocol
import QueueAccess
import Queues
import SansIO
import StorePorts

/// Writes the messages and dead letters of other cells to the queues of this one.
struct QueueInbox: TargetInbox {
    let context: RouterContext
    let action: String = DeliveryAuthorizer.sendMessage
    let isLongRunning: Bool = false

    private typealias Item = (incoming: IncomingDelivery, ref: DeliveryRef)

    func resource(_ arn: ARN) -> Result<PolicyResource, InboxRefusal> {
        guard let queue = context.resources.queue(arn.description) else { return .failure(InboxRefusal(missing(arn))) }
        return .success(queue.resource)
    }

    func foresee(_ arn: ARN) -> PeerVerdict { .accepted }

    private func missing(_ arn: ARN) -> PeerVerdict {
        .target(.noResource, DeliveryFailure.missingQueue(arn.description).message.withoutQuotes)
    }

    func accept(_ deliveries: [IncomingDelivery], to arn: ARN) {
        guard let queue = deliveries.first?.queue else {
            for incoming in deliveries { incoming.finish(missing(arn)) }
            return
        }
        var items: [Item] = []
        var messages: AdmittedMessages = AdmittedMessages(capacity: deliveries.count)
        for incoming in deliveries {
            if let fault = Self.fault(in: incoming, isFIFO: arn.resource.hasSuffix(".fifo")) {
                incoming.finish(.malformed(fault))
                continue
            }
            if let refusal = refusal(ofSubscriberLetter: incoming, to: arn) {
                incoming.finish(refusal)
                continue
            }
            var message = QueueDelivery(
                ref: DeliveryRef(event: context.store.nextSequence(), target: InboxWindow.messageTarget),
                payload: incoming.payload,
                attributes: incoming.message.attributes.map { ($0.name, $0.value) },
                traceHeader: incoming.traceHeader.isEmpty ? nil : incoming.traceHeader,
                groupID: incoming.message.groupID,
                deduplicationID: incoming.message.id,
                acceptedAt: context.clock.now,
                keptDelivery: incoming.message.keptDelivery
            )
            message.deduplication = InboxWindow.receipt(
                of: incoming.id,
                from: incoming.sender,
                account: incoming.principal.account,
                event: incoming.message.id.flatMap { MessageID($0) }
            )
            let kind: OpenQueue.MessageKind = Self.kind(of: incoming)
            if let truncated = message.truncated(to: queue.maximumBytes) { message = truncated }
            switch queue.admit(&message, as: kind, to: &messages) {
            case nil: items.append((incoming, message.ref))
            case .invalidCharacters?: incoming.finish(.malformed(MessageCharacters.refusal))
            case let unfit?: incoming.finish(.tooLarge(unfit.description))
            }
        }
        write(messages, of: items, to: queue)
    }

    private static func kind(of incoming: IncomingDelivery) -> OpenQueue.MessageKind {
        if ARN(incoming.principal.sourceARN)?.service == "pipes" { return .record(of: incoming.principal.account) }
        return incoming.message.keptDelivery == nil ? .event : .letter
    }

    /// Why this account was not entitled to the event of a subscription's dead letter; nil if it was, and for other messages.
    private func refusal(ofSubscriberLetter incoming: IncomingDelivery, to arn: ARN) -> PeerVerdict? {
        func attribute(_ name: String) -> String? { incoming.message.attributes.first { $0.name == name }?.value }
        let claimedRole: String? = attribute(KeptDelivery.roleAttribute)
        guard claimedRole != nil || incoming.message.isSubscriberLetter else { return nil }
        let rule: String = incoming.principal.sourceARN
        guard let role = claimedRole, attribute("RULE_ARN") == rule, let origin = BusAddress.rule(arn: rule)?.bus,
            let bus = attribute("TARGET_ARN").flatMap({ BusAddress(arn: $0) }), bus.account == AccountID(arn.account),
            let kept = incoming.message.keptDelivery.flatMap({ KeptDelivery($0, beside: Array(incoming.payload)) }),
            EnvelopeFacts(kept.event.envelope) != nil
        else { return .malformed("The dead letter is not that of a subscription of account \(arn.account).") }
        let use: EventSender.BoundUse = .init(
            by: incoming.principal.account,
            subscription: nil,
            organization: context.statedOrganizations[incoming.principal.account]
        )
        let sender: EventSender = EventSender(rule: rule, role: role, of: bus.account, use)
        let entitlement: LetterEntitlement = LetterEntitlement(of: sender, from: origin, to: bus, in: context)
        return entitlement.refusal(of: kept.event.envelope).map { .refusal($0.message.withoutQuotes) }
    }

    private func write(_ messages: AdmittedMessages, of items: [Item], to queue: OpenQueue) {
        guard !items.isEmpty else { return }
        let number = context.writes.begin()
        context.inboxWindow.hold(queue.queue.arnText) { result in
            switch result {
            case .success(let hold):
                store(messages, of: items, in: queue) {
                    context.inboxWindow.release(hold)
                    context.writes.end(number)
                }
            case .failure(let error):
                context.notice(.storeFailed(error))
                for item in items { item.incoming.finish(.failed(error.reason)) }
                context.writes.end(number)
            }
        }
    }

    private func store(_ messages: AdmittedMessages, of items: [Item], in queue: OpenQueue, then: @escaping () -> Void)
    {
        let arn: ARN = queue.queue.arn
        queue.write(messages, isDurable: true) { result in
            defer { then() }
            let verdict: PeerVerdict
            switch result {
            case .success:
                verdict = .accepted
                record(items, in: arn)
            case .failure(.noSuchQueue): verdict = missing(arn)
            case .failure(.overQuota(let excess)): verdict = .target(.overQuota, excess.description)
            case .failure(.store(let error)):
                context.notice(.storeFailed(error))
                verdict = .failed(error.reason)
            }
            for item in items { item.incoming.finish(verdict) }
        }
    }

    private func record(_ items: [Item], in arn: ARN) {
        guard let history = context.history else { return }
        let queue = arn.canonical.description
        for (incoming, ref) in items {
            let id = HistoryKey.id(of: incoming.id, origin: incoming.sender.origin)
            history.note(
                delivery: id,
                body: incoming.payload,
                from: incoming.principal.account,
                as: ref,
                in: queue
            )
        }
    }

    private static func fault(in incoming: IncomingDelivery, isFIFO: Bool) -> String? {
        let message = incoming.message
        guard String(validating: incoming.payload, as: UTF8.self) != nil else { return "The message is not UTF-8." }
        guard message.groupID.map(QueueMessageForm.isGroup) ?? !isFIFO else { return "The group is not valid." }
        // A redrive sends a letter to the target of the rule that it names.
        for attribute in message.attributes
        where ["RULE_ARN", "SCHEDULE_ARN", "SUBSCRIBER_ARN"].contains(attribute.name) {
            guard ARN(attribute.value).flatMap({ AccountID($0.account) }) == incoming.principal.account else {
                return "The dead letter does not belong to account \(incoming.principal.account)."
            }
        }
        let names = Set(message.attributes.map { TextKey($0.name) })
        return names.count == message.attributes.count && !names.contains("") ? nil : "An attribute is not valid."
    }
}
