import Accounting
import Authorization
import Delivery
import EventModel
import PeerProtocol
import Queues
import SansIO
import StorePorts

/// Writes the messages and dead letters of other cells to the queues of this one.
struct QueueInbox: TargetInbox {
    let context: RouterContext
    let action: String = DeliveryAuthorizer.sendMessage
    let isLongRunning: Bool = false

    private typealias Item = (incoming: IncomingDelivery, message: QueueDelivery)

    func resource(_ arn: ARN) -> Result<PolicyResource, InboxRefusal> {
        guard let queue = context.resources.queue(arn.description) else { return .failure(InboxRefusal(missing(arn))) }
        return .success(queue.resource)
    }

    func foresee(_ arn: ARN) -> PeerVerdict { .accepted }

    private func missing(_ arn: ARN) -> PeerVerdict {
        .target(.noResource, DeliveryFailure.missingQueue(arn.description).message)
    }

    func accept(_ deliveries: [IncomingDelivery], to arn: ARN) {
        var items: [Item] = []
        for incoming in deliveries {
            if let fault = Self.fault(in: incoming, isFIFO: arn.resource.hasSuffix(".fifo")) {
                incoming.finish(.malformed(fault))
                continue
            }
            var message = QueueDelivery(
                ref: DeliveryRef(event: context.store.nextSequence(), target: 1),
                payload: incoming.payload,
                attributes: incoming.message.attributes.map { ($0.name, $0.value) },
                traceHeader: incoming.traceHeader.isEmpty ? nil : incoming.traceHeader,
                groupID: incoming.message.groupID,
                deduplicationID: incoming.message.id,
                acceptedAt: context.clock.now,
                keptDelivery: incoming.message.keptDelivery
            )
            message.digest = Self.digest(of: incoming)
            if message.deduplicationID != nil, ARN(incoming.principal.sourceARN)?.service == "pipes" {
                let queue = QueueKey(arn).flatMap(context.queues.queue)
                message.deduplicateAmongPipes(of: incoming.principal.account, in: queue)
            }
            items.append((incoming, message))
        }
        write(items, to: arn)
    }

    private func write(_ items: [Item], to arn: ARN) {
        guard !items.isEmpty else { return }
        let number = context.writes.begin()
        context.queues.deliver(
            items.map { $0.message },
            to: arn,
            settling: [],
            finishing: [],
            mayRepeat: false,
            isDurable: true
        ) { result in
            defer { context.writes.end(number) }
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
            case .failure(.tooLarge(let refs, let limit)):
                return write(items.compactMap { refs.contains($0.message.ref) ? fit($0, limit) : $0 }, to: arn)
            }
            for item in items { item.incoming.finish(verdict) }
        }
    }

    private func record(_ items: [Item], in arn: ARN) {
        guard let history = context.history else { return }
        let queue = arn.canonical.description
        for (incoming, message) in items {
            let id = HistoryKey.id(of: incoming.id, origin: incoming.sender.origin)
            history.note(
                delivery: id,
                body: incoming.payload,
                from: incoming.principal.account,
                as: message.ref,
                in: queue
            )
        }
    }

    /// Truncates the dead letter of a schedule, and refuses any other message.
    private func fit(_ item: Item, _ limit: Int) -> Item? {
        if let truncated = item.message.truncated(to: limit) { return (item.incoming, truncated) }
        item.incoming.finish(.tooLarge(DeliveryFailure.messageTooLong(limit).message))
        return nil
    }

    /// Identifies a delivery in the write that stores its message, because the duplicate window becomes durable only afterwards.
    /// It contains the source account, so that no account can suppress the messages of another.
    private static func digest(of incoming: IncomingDelivery) -> WordPair {
        let source = "\(incoming.sender.cell) \(incoming.sender.origin) \(incoming.id.target)"
        var generator = SeededGenerator(seed: Fingerprint.of(source.utf8))
        // A FIFO queue also takes an event once that reached the rule twice.
        let event = incoming.message.id.flatMap { MessageID($0) }.map { $0.high ^ $0.low } ?? incoming.id.event
        return WordPair(event &+ generator.next(), incoming.principal.account.number << 24 | generator.next() >> 40)
    }

    private static func fault(in incoming: IncomingDelivery, isFIFO: Bool) -> String? {
        let message = incoming.message
        guard String(validating: incoming.payload, as: UTF8.self) != nil else { return "The message is not UTF-8." }
        guard message.groupID.map(QueueMessageForm.isGroup) ?? !isFIFO else { return "The group is not valid." }
        // A redrive sends a letter to the target of the rule that it names.
        for attribute in message.attributes where ["RULE_ARN", "SCHEDULE_ARN"].contains(attribute.name) {
            guard ARN(attribute.value).flatMap({ AccountID($0.account) }) == incoming.principal.account else {
                return "The dead letter does not belong to account \(incoming.principal.account)."
            }
        }
        let names = Set(message.attributes.map(\.name))
        return names.count == message.attributes.count && !names.contains("") ? nil : "An attribute is not valid."
    }
}
