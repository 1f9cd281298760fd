import Arrivals
import Checksums
import EventModel
import Queues
import SansIO
import StorePorts

/// Why a queue will never take a message as it is.
package enum UnfitMessage: Error, Equatable, CustomStringConvertible {
    case tooLarge(limit: Int)
    case invalidCharacters

    /// The reason as SendMessage gives it.
    package var description: String {
        switch self {
        case .tooLarge(let limit):
            "One or more parameters are invalid. Reason: Message must be shorter than \(limit) bytes."
        case .invalidCharacters: MessageCharacters.refusal
        }
    }
}

/// The messages that ``OpenQueue/admit(_:as:to:)`` has checked, for one write.
package struct AdmittedMessages {
    fileprivate var deliveries: [QueueDelivery] = []

    package init(capacity: Int) { deliveries.reserveCapacity(capacity) }
}

/// A queue to which ``QueueEntrance`` lets a writer send.
package struct OpenQueue {
    /// What a message is. It decides which repetitions a FIFO queue drops.
    package enum MessageKind {
        /// The payload of a rule or a schedule. It obeys `ContentBasedDeduplication`.
        case event
        /// An event of a subscription to a classic bus, of which only retries are dropped.
        case subscribedEvent
        /// A dead letter, of which only retries are dropped.
        case letter
        /// A record of a pipe. Its deduplication id, which may be any text, counts among all pipes of the account.
        case record(of: AccountID)
    }

    package let queue: Queue
    private let driver: QueueDriver

    init(_ queue: Queue, in driver: QueueDriver) {
        self.queue = queue
        self.driver = driver
    }

    /// The most bytes of a message with its attributes. An accepted event must fit into a queue without a limit of its own, although
    /// its envelope and the attributes of a dead letter add to the 1 MB that its sender may use.
    package var maximumBytes: Int {
        let limit: Int = queue.attributes.maximumMessageBytes
        return limit < QueueAttributes.highestMessageBytes ? limit : .max
    }

    /// Applies the rules of SendMessage, and returns why a message is unfit. Invalid characters are escaped in a body of JSON, and
    /// replaced in attributes. The message is changed in place, because it is costly to copy.
    @inline(__always) package func check(_ delivery: inout QueueDelivery) -> UnfitMessage? {
        guard let body = MessageCharacters.body(for: delivery.payload) else { return .invalidCharacters }
        delivery.payload = body
        if delivery.attributes.contains(where: { !MessageCharacters.areValid(in: $0.value) }) {
            delivery.attributes = delivery.attributes.map {
                ($0.name, MessageCharacters.replacingInvalid(in: $0.value))
            }
        }
        if let header = delivery.traceHeader, !MessageCharacters.areValid(in: header) {
            delivery.traceHeader = MessageCharacters.replacingInvalid(in: header)
        }
        return delivery.byteCount <= maximumBytes ? nil : .tooLarge(limit: maximumBytes)
    }

    /// Adds a message to the others, unless ``check(_:)`` finds it unfit.
    package func admit(_ delivery: inout QueueDelivery, as kind: MessageKind, to admitted: inout AdmittedMessages)
        -> UnfitMessage?
    {
        if let unfit = check(&delivery) { return unfit }
        switch kind {
        case .event where delivery.options != nil: deduplicate(ofSubscriber: &delivery)
        case .event where queue.attributes.deduplicatesByContent: deduplicateByContent(&delivery)
        case .record(let account) where queue.attributes.isFIFO: deduplicate(&delivery, amongPipesOf: account)
        default: break
        }
        admitted.deliveries.append(delivery)
        return nil
    }

    /// Writes all messages or none, as ``QueueDriver/deliver(_:to:settling:finishing:mayRepeat:payer:isDurable:row:completion:)`` describes.
    package func write(
        _ messages: AdmittedMessages,
        settling: [DeliveryRef] = [],
        finishing: [ParkedRef] = [],
        mayRepeat: Bool = false,
        payer: AccountID? = nil,
        isDurable: Bool,
        row: QueueSend.Row? = nil,
        completion: @escaping (Result<Void, QueueDeliveryFault>) -> Void
    ) {
        driver.deliver(
            messages.deliveries,
            to: queue.arn,
            settling: settling,
            finishing: finishing,
            mayRepeat: mayRepeat,
            payer: payer,
            isDurable: isDurable,
            row: row,
            completion: completion
        )
    }

    private func deduplicateByContent(_ delivery: inout QueueDelivery) {
        let rule: DeduplicationRule = DeduplicationRule(of: queue.attributes) { SHA256Lanes.digests(of: [$0])[0] }
        let id: String = rule.id(ofBody: Array(delivery.payload))
        delivery.deduplicationID = id
        delivery.deduplication = nil
        delivery.digest = rule.digest(of: id, in: delivery.groupID ?? "")
    }

    /// The content never counts, because a bus can have equal events, and a new subscriber may read them again.
    private func deduplicate(ofSubscriber delivery: inout QueueDelivery) {
        guard queue.attributes.isFIFO, let options = delivery.options, let id = delivery.deduplicationID else { return }
        let rule: DeduplicationRule = DeduplicationRule(of: queue.attributes) { SHA256Lanes.digests(of: [$0])[0] }
        // No id of a sender has a space.
        let marks: [String] = [options.hasChosenID ? "" : options.scope, options.rewind]
        delivery.digest = rule.digest(
            of: ([id] + marks.filter { !$0.isEmpty }).joined(separator: " "),
            in: delivery.groupID ?? ""
        )
    }

    private func deduplicate(_ delivery: inout QueueDelivery, amongPipesOf account: AccountID) {
        guard let id = delivery.deduplicationID else { return }
        let text: String.UTF8View = "\(queue.attributes.deduplicatesByGroup ? delivery.groupID ?? "" : "") \(id)".utf8
        let digest: WordPair = .init(Fingerprint.of(text), account.number << 24 | Fingerprint.of(text.reversed()) >> 40)
        delivery.deduplication = Deduplication(digest: digest, id: delivery.deduplication?.id ?? digest)
    }
}
