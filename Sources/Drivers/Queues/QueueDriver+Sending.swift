import Accounting
import EventModel
import SansIO
import StorePorts

/// A message from a sender.
public struct OutgoingMessage: Sendable, Equatable {
    /// The body, UTF-8.
    public var body: [UInt8]
    /// User attributes.
    public var attributes: [MessageAttribute]
    /// The `AWSTraceHeader` system attribute.
    public var traceHeader: String?
    /// The `MessageGroupId`.
    public var groupID: String?
    /// The `MessageDeduplicationId`, for a FIFO queue.
    public var deduplicationID: String?
    /// What repetitions of the message have in common: a digest of the deduplication id and what it counts for.
    public var deduplication: WordPair?
    /// How long the message stays hidden; nil for the queue's own delay.
    public var delay: Duration?
    /// The sender, as `SenderId` shows it.
    public var sender: String

    /// Creates a message.
    public init(
        body: [UInt8],
        attributes: [MessageAttribute] = [],
        traceHeader: String? = nil,
        groupID: String? = nil,
        delay: Duration? = nil,
        sender: String
    ) {
        self.body = body
        self.attributes = attributes
        self.traceHeader = traceHeader
        self.groupID = groupID
        self.delay = delay
        self.sender = sender
    }
}

/// A message that a queue has taken.
public struct SentMessage: Sendable, Equatable {
    /// The message's id. The repetition of a message has the id of the first one.
    public var id: MessageID
    /// The place of the message in a FIFO queue; nil for a standard queue.
    public var place: MessageKey?

    package init(id: MessageID, place: MessageKey?) {
        self.id = id
        self.place = place
    }
}

/// One event delivery to a queue.
public struct QueueDelivery: Sendable {
    /// The delivery. It also names the message, so that a repeat does not add another one.
    public var ref: DeliveryRef
    /// The payload, UTF-8; for an unchanged event, a slice of the stored bytes.
    public var payload: ArraySlice<UInt8>
    /// String attributes, such as those of a dead letter (spec: control §10.3). The `ErrorCode` of a function's letter becomes a
    /// `Number` (spec: functions §4).
    public var attributes: [(name: String, value: String)]
    /// The event's trace header (spec: patterns §1.10).
    public var traceHeader: String?
    /// The `MessageGroupId`.
    public var groupID: String?
    /// The event's id, for a FIFO queue.
    public var deduplicationID: String?
    /// When the event was accepted.
    public var acceptedAt: Timestamp
    /// What a dead letter keeps of its delivery (``QueueMessageContent/keptDelivery``).
    public var keptDelivery: [UInt8]?
    /// What the repeats of a delivery from another cell have in common, whose `ref` differs each time.
    public var deduplication: Deduplication?
    /// What the message has in common with those of the same content, from any sender (``DeduplicationRule``).
    package var digest: WordPair?
    /// What a subscriber of a retained bus adds.
    package var options: Options?
    /// The same for the deliveries of one event to all subscribers of a retained bus.
    package var fingerprint: UInt64 = 0

    /// An object, so that the messages of rules stay small.
    package final class Options: Sendable {
        let attributes: [MessageAttribute]
        let delay: Duration?
        /// Whether the subscriber has chosen the deduplication id, so that it counts among all senders.
        package let hasChosenID: Bool
        /// Keeps the id of an event apart from that of other subscribers.
        package let scope: String
        /// Keeps a rewound event apart from its earlier deliveries.
        package let rewind: String

        package init(attributes: [MessageAttribute], delay: Duration?, hasChosenID: Bool, scope: String, rewind: String)
        {
            (self.attributes, self.delay, self.hasChosenID) = (attributes, delay, hasChosenID)
            (self.scope, self.rewind) = (scope, rewind)
        }
    }

    /// Creates a delivery.
    public init(
        ref: DeliveryRef,
        payload: ArraySlice<UInt8>,
        attributes: [(name: String, value: String)] = [],
        traceHeader: String? = nil,
        groupID: String? = nil,
        deduplicationID: String? = nil,
        acceptedAt: Timestamp,
        keptDelivery: [UInt8]? = nil
    ) {
        self.ref = ref
        self.payload = payload
        self.attributes = attributes
        self.traceHeader = traceHeader
        self.groupID = groupID
        self.deduplicationID = deduplicationID
        self.acceptedAt = acceptedAt
        self.keptDelivery = keptDelivery
    }

    /// The size that counts for `MaximumMessageSize`.
    package var byteCount: Int { messageAttributes.reduce(payload.count) { $0 + $1.byteCount } }

    var messageAttributes: [MessageAttribute] {
        options?.attributes
            ?? attributes.map {
                let isNumber: Bool = $0.name == "ErrorCode" && Int($0.value) != nil
                return MessageAttribute(name: $0.name, dataType: isNumber ? "Number" : "String", value: .text($0.value))
            }
    }
}

extension QueueDriver {
    /// The `SenderId` of messages that are event deliveries.
    public static let deliverySender = "events.amazonaws.com"

    /// Sends messages to a queue in one durable write; completes with what the queue has taken, in order. The caller must check
    /// the sizes.
    public func send(
        _ messages: [OutgoingMessage],
        to key: QueueKey,
        completion: @escaping (Result<[SentMessage], QueueFault>) -> Void
    ) {
        send(messages, to: key, ids: nil, row: nil, completion: completion)
    }

    /// The same with given ids, and with a row in the same write.
    package func send(
        _ messages: [OutgoingMessage],
        to key: QueueKey,
        ids: [MessageID]?,
        row: QueueSend.Row?,
        completion: @escaping (Result<[SentMessage], QueueFault>) -> Void
    ) {
        guard let state = queues[key] else { return completion(.failure(.noSuchQueue)) }
        guard state.pull == nil else { return completion(.failure(.pull(key.pullRefusal))) }
        guard state.deferred == nil else {
            state.deferred?.append { self.send(messages, to: key, ids: ids, row: row, completion: completion) }
            return
        }
        guard !isDraining else { return completion(.failure(.draining)) }
        guard !paused.contains(key.account) else { return completion(.failure(.busy)) }
        let now = clock.now
        var sent: [SentMessage] = []
        var stored: [QueueMessage] = []
        for message in messages {
            let content = QueueMessageContent(
                id: ids?[sent.count] ?? MessageID(using: &generator),
                home: state.arn,
                sender: message.sender,
                traceHeader: message.traceHeader,
                groupID: message.groupID,
                deduplicationID: message.deduplicationID,
                attributes: message.attributes,
                body: message.body
            )
            let key = MessageKey(major: store.nextSequence(), minor: 0)
            let id = content.id
            sent.append(SentMessage(id: id, place: state.queue.attributes.isFIFO ? key : nil))
            stored.append(
                QueueMessage(
                    key: key,
                    sentAt: now,
                    visibleAt: now + (message.delay ?? state.queue.attributes.delay),
                    group: state.group(message.groupID),
                    deduplication: message.deduplication.map {
                        Deduplication(digest: $0, id: WordPair(id.high, id.low))
                    },
                    content: content.encoded
                )
            )
        }
        let usage = state.usage
        let bytes = stored.reduce(0) { $0 + $1.content.count }
        if let excess = usage.excess(storing: bytes) ?? usage.excess(writing: bytes) {
            return completion(.failure(.overQuota(excess)))
        }
        usage.store(bytes)
        usage.write(bytes)
        var send = QueueSend(queue: state.queue.number, messages: stored, durable: true)
        send.row = row
        store.send(send) { [self, sent] result in
            usage.store(-bytes)
            usage.write(-bytes)
            if case .success = result { state.noteAvailable(state.countAvailable(stored), at: clock.now) }
            wake(state)
            if case .success(let repeated) = result { count(sent: messages, repeated: repeated, in: state) }
            let outcome = result.map { repeated in
                repeated.reduce(into: sent) {
                    $0[$1.index] = SentMessage(id: MessageID(high: $1.id.high, low: $1.id.low), place: $1.first)
                }
            }
            completion(outcome.mapError { .store($0) })
        }
    }

    /// Puts event deliveries into a queue with one write that is not synchronised on its own: until the store synchronises, the
    /// intake records or parked rows of the deliveries protect them. Writers come through `QueueEntrance`, which checks them and
    /// their messages.
    ///
    /// - Parameters:
    ///   - batch: the deliveries; either all are written or none.
    ///   - queue: the queue's ARN.
    ///   - settling: intake deliveries that the batch resolves.
    ///   - finishing: parked deliveries that the batch finishes.
    ///   - mayRepeat: whether the queue may already hold a message of the batch from before a restart.
    ///   - payer: the account that the deliveries count for until they are in the queue. If it owns the queue, it stores no more
    ///     than before, so no quota refuses them.
    ///   - isDurable: whether the write waits for the fsync, because another cell has the deliveries.
    ///   - row: the position of the subscriber whose log holds the deliveries.
    ///   - completion: receives the outcome.
    package func deliver(
        _ batch: [QueueDelivery],
        to queue: ARN,
        settling: [DeliveryRef],
        finishing: [ParkedRef],
        mayRepeat: Bool,
        payer: AccountID? = nil,
        isDurable: Bool = false,
        row: QueueSend.Row? = nil,
        completion: @escaping (Result<Void, QueueDeliveryFault>) -> Void
    ) {
        guard let state = state(of: queue) else { return completion(.failure(.noSuchQueue)) }
        if state.deferred != nil || state.pull != nil {
            let retry: () -> Void = { [self] in
                deliver(
                    batch,
                    to: queue,
                    settling: settling,
                    finishing: finishing,
                    mayRepeat: mayRepeat,
                    payer: payer,
                    isDurable: isDurable,
                    row: row,
                    completion: completion
                )
            }
            guard mayAddRows(to: state, else: retry) else { return }
        }
        guard !paused.contains(state.queue.key.account) else {
            return completion(.failure(.store(StoreError(.conflict, "the account of \(queue) is moving"))))
        }
        let now = clock.now
        let visibleAt = now + state.queue.attributes.delay
        var stored: [QueueMessage] = []
        stored.reserveCapacity(batch.count)
        var age: Int64 = 0
        for delivery in batch {
            stored.append(message(of: delivery, delivery.messageAttributes, to: state, now: now, visibleAt: visibleAt))
            age += max(0, now.milliseconds &- delivery.acceptedAt.milliseconds)
        }
        let usage = state.usage
        let added = payer == usage.account ? 0 : stored.reduce(0) { $0 + $1.content.count }
        if let excess = usage.excess(storing: added) { return completion(.failure(.overQuota(excess))) }
        usage.store(added)
        var send = QueueSend(
            queue: state.queue.number,
            messages: stored,
            settling: settling,
            finishing: finishing,
            mayRepeat: mayRepeat,
            durable: isDurable
        )
        send.row = row
        send.isShortLived = state.pull == nil && state.expectsConsumer(of: send, at: now)
        if send.isShortLived, batch.allSatisfy({ $0.fingerprint != 0 }) {
            send.bodies = batch.map { QueueSend.Body(event: $0.fingerprint, count: $0.payload.count) }
        }
        // The completion does not keep the messages, so an encrypted store can free their plaintext at once.
        store.send(send) { [self, age, available = state.countAvailable(stored)] result in
            usage.store(-added)
            if case .success = result { state.noteAvailable(available, at: clock.now) }
            wake(state)
            if case .success(let repeated) = result { count(batch, repeated: repeated.count, age: age, in: state) }
            completion(result.map { _ in }.mapError { .store($0) })
        }
    }

    private func count(sent messages: [OutgoingMessage], repeated: [RepeatedMessage], in state: QueueState) {
        statistics.sent += UInt64(messages.count - repeated.count)
        noteSent(messages.lazy.map { $0.byteCount }, to: state)
        let size: Int = messages.reduce(0) { $0 + $1.byteCount }
        let leftOut: Int = repeated.reduce(0) { $0 + messages[$1.index].byteCount }
        state.usage.count(messages: messages.count - repeated.count, bytes: size - leftOut)
    }

    func count(_ batch: [QueueDelivery], repeated: Int, age: Int64, in state: QueueState) {
        statistics.sent += UInt64(batch.count - repeated)
        statistics.delivered += UInt64(batch.count)
        statistics.deliveryMilliseconds += UInt64(age)
        // A lazy sequence would evaluate a key path at run time, which is slow.
        noteSent(batch.lazy.map { $0.payload.count }, to: state)
    }

    func message(
        of delivery: QueueDelivery,
        _ attributes: [MessageAttribute],
        to state: QueueState,
        now: Timestamp,
        visibleAt: Timestamp
    ) -> QueueMessage {
        let id = MessageID(using: &generator)
        let deduplication = state.deduplication(of: delivery, id)
        let content: QueueMessageContent = state.content(of: delivery, attributes, id: id)
        return QueueMessage(
            key: MessageKey(delivery.ref),
            sentAt: now,
            visibleAt: delivery.options?.delay.map { now + $0 } ?? visibleAt,
            group: state.group(delivery.groupID),
            deduplication: deduplication,
            content: content.encoded(body: delivery.payload)
        )
    }
}

extension QueueState {
    /// The message of a delivery, without its body.
    func content(of delivery: QueueDelivery, _ attributes: [MessageAttribute], id: MessageID) -> QueueMessageContent {
        QueueMessageContent(
            id: id,
            home: arn,
            sender: QueueDriver.deliverySender,
            traceHeader: delivery.traceHeader,
            groupID: delivery.groupID,
            deduplicationID: queue.attributes.isFIFO ? delivery.deduplicationID ?? id.description : nil,
            attributes: attributes,
            body: [],
            keptDelivery: delivery.keptDelivery
        )
    }
}
