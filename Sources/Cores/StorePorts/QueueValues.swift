import SansIO

/// Names one message of one queue; orders by the time of sending.
///
/// An event delivery uses its ``DeliveryRef`` (`major` event, `minor` target), so repeating the delivery after a crash
/// overwrites the message instead of adding another. Other messages take a fresh sequence and `minor` zero.
/// Those that a move brings into a FIFO queue have `major` zero and a fresh `minor`, so that they precede all deliveries.
public struct MessageKey: Hashable, Comparable, Sendable {
    /// The store sequence of the event, or one of ``StorePort/nextSequence()``.
    public var major: UInt64
    /// The target revision's key, or zero.
    public var minor: UInt64

    /// Creates a key.
    public init(major: UInt64, minor: UInt64) {
        self.major = major
        self.minor = minor
    }

    /// The key of the message that a delivery produces.
    public init(_ ref: DeliveryRef) {
        self.init(major: ref.event, minor: ref.target)
    }

    /// Orders by sequence, then by target.
    public static func < (left: MessageKey, right: MessageKey) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }
}

/// A message on its way into a queue.
public struct QueueMessage: Sendable, Equatable {
    /// The message's key.
    public var key: MessageKey
    /// When it was sent; retention counts from here.
    public var sentAt: Timestamp
    /// When it first becomes visible.
    public var visibleAt: Timestamp
    /// Receipts so far: zero but for a message that moves from another queue.
    public var receiveCount: UInt32
    /// How many of the receipts were in other queues, if this queue has handed the message out. They do not count for its
    /// redrive.
    public var earlierReceipts: UInt32
    /// When this queue handed the message out first; nil for a new message.
    public var firstReceivedAt: Timestamp?
    /// The message's group, if it has one.
    public var group: MessageGroup?
    /// What the queue remembers of the message, so that it takes the message only once.
    public var deduplication: Deduplication?
    /// Body and attributes as the queue driver encodes them. Opaque to the store.
    public var content: [UInt8] {
        get { stored.bytes }
        set { stored = .whole(newValue) }
    }
    package var stored: StoredContent

    /// Whether it has no group, no deduplication, no delay and no receives.
    package var isPlain: Bool {
        group == nil && deduplication == nil && visibleAt == sentAt && receiveCount == 0 && firstReceivedAt == nil
    }

    /// Creates a message.
    public init(
        key: MessageKey,
        sentAt: Timestamp,
        visibleAt: Timestamp,
        receiveCount: UInt32 = 0,
        earlierReceipts: UInt32 = 0,
        firstReceivedAt: Timestamp? = nil,
        group: MessageGroup? = nil,
        deduplication: Deduplication? = nil,
        content: [UInt8]
    ) {
        self.key = key
        self.sentAt = sentAt
        self.visibleAt = visibleAt
        self.receiveCount = receiveCount
        self.earlierReceipts = earlierReceipts
        self.firstReceivedAt = firstReceivedAt
        self.group = group
        self.deduplication = deduplication
        stored = .whole(content)
    }
}

/// Messages for one queue, with the deliveries that are done once they are written.
public struct QueueSend: Sendable, Equatable {
    /// The queue's key, as the catalog assigned it.
    public var queue: UInt64
    /// The messages.
    public var messages: [QueueMessage]
    /// Intake deliveries that these messages resolve.
    public var settling: [DeliveryRef]
    /// Parked deliveries that these messages finish, in the same atomic write.
    public var finishing: [ParkedRef]
    /// True when a message may already be there from before a restart: a key that the queue holds is then left alone.
    public var mayRepeat: Bool
    /// True when completion must wait for the disk (an API call); false when the deliveries' intake records or parked
    /// rows still protect the messages until the store syncs.
    public var durable: Bool
    /// A hint that consumers keep up with the queue, so that a store can avoid work for the long term. It changes no result.
    package var isShortLived: Bool = false
    /// Whether the messages replace others that are deleted next. A full disk then takes them into its reserve.
    package var usesReserve: Bool = false
    /// A configuration row for the same atomic write.
    package var row: Row?
    /// A hint with an entry for each message, or none: other queues may get the same bodies. It changes no result.
    package var bodies: [Body] = []

    /// Whether a full disk refuses the send. It takes those that only move deliveries of the store.
    package var needsSpace: Bool { (durable || row != nil) && !usesReserve }

    /// The last bytes of a message.
    package struct Body: Sendable, Hashable {
        /// The same for all copies of an event.
        package let event: UInt64
        package let count: Int

        package init(event: UInt64, count: Int) { (self.event, self.count) = (event, count) }
    }

    /// A configuration row whose revision nobody checks.
    package struct Row: Sendable, Equatable {
        package let key: String
        package var value: [UInt8]

        package init(key: String, value: [UInt8]) {
            self.key = key
            self.value = value
        }
    }

    /// Creates a send.
    public init(
        queue: UInt64,
        messages: [QueueMessage],
        settling: [DeliveryRef] = [],
        finishing: [ParkedRef] = [],
        mayRepeat: Bool = false,
        durable: Bool
    ) {
        self.queue = queue
        self.messages = messages
        self.settling = settling
        self.finishing = finishing
        self.mayRepeat = mayRepeat
        self.durable = durable
    }
}

/// A message handed to a consumer.
public struct ReceivedMessage: Sendable, Equatable {
    /// The message's key.
    public var key: MessageKey
    /// When it was sent.
    public var sentAt: Timestamp
    /// Receipts, this one included.
    public var receiveCount: UInt32
    /// When it was received for the first time.
    public var firstReceivedAt: Timestamp
    /// Body and attributes as they were sent.
    public var content: [UInt8]
    /// Whether `content` is the ``StoredContent/plaintext`` that the store had in memory.
    package var isDecrypted: Bool = false

    /// Creates a receipt.
    public init(
        key: MessageKey,
        sentAt: Timestamp,
        receiveCount: UInt32,
        firstReceivedAt: Timestamp,
        content: [UInt8]
    ) {
        self.key = key
        self.sentAt = sentAt
        self.receiveCount = receiveCount
        self.firstReceivedAt = firstReceivedAt
        self.content = content
    }
}

/// What to do with messages that were received too often.
public struct QueueRedrive: Sendable, Equatable {
    /// A message that was received so often from this queue moves instead of being received.
    public var maxReceiveCount: UInt32
    /// The key of the dead-letter queue.
    public var deadLetterQueue: UInt64

    /// One receive moves no further message once the contents of those that it has moved have so many bytes, so that it does
    /// not delay other operations.
    public static let bytesPerReceive = 2 << 20

    /// Creates a redrive rule.
    public init(maxReceiveCount: UInt32, deadLetterQueue: UInt64) {
        self.maxReceiveCount = maxReceiveCount
        self.deadLetterQueue = deadLetterQueue
    }
}

/// The outcome of a receive.
public struct QueueReceipt: Sendable, Equatable {
    /// The messages, at most as many as were asked for.
    public var messages: [ReceivedMessage]
    /// The messages that moved to the dead-letter queue on the way.
    public var redriven: [MessageKey]
    /// When the next message becomes visible, if fewer came than were asked for and one is waiting. It is visible already if the
    /// receive ended early because it moved many others. A full receive may name it too, if it has left no visible message, which
    /// saves an empty receive.
    public var nextVisibleAt: Timestamp?

    /// Creates an outcome.
    public init(messages: [ReceivedMessage], redriven: [MessageKey] = [], nextVisibleAt: Timestamp? = nil) {
        self.messages = messages
        self.redriven = redriven
        self.nextVisibleAt = nextVisibleAt
    }
}

/// The outcome of ``StorePort/moveMessages(queue:sentBefore:to:now:completion:)``.
public struct MovedMessages: Sendable, Equatable {
    /// The most messages of one call, so that it does not delay other operations.
    public static let maximumCount: UInt64 = 250
    /// One call moves no further message once the contents of those that it has moved have so many bytes.
    public static let maximumBytes: Int = 2 << 20

    /// How many were moved.
    public var count: UInt64
    /// Whether the call has ended at one of the limits.
    public var mayHaveMore: Bool

    /// Creates the outcome of a call that has moved so many messages and bytes.
    public init(count: UInt64, bytes: Int) {
        self.count = count
        mayHaveMore = count >= Self.maximumCount || bytes >= Self.maximumBytes
    }
}

/// The size of a queue.
public struct QueueSize: Sendable, Equatable {
    /// Messages, whatever their state.
    public var count: UInt64
    /// Bytes of their contents.
    public var bytes: UInt64
    /// No message was sent before this time. Exact after ``StorePort/expireMessages(queue:sentBefore:now:completion:)``; nil for
    /// an empty queue, and until the time is known after a start.
    public var oldest: Timestamp?

    /// Nothing.
    public static let zero = QueueSize(count: 0, bytes: 0, oldest: nil)

    /// Creates a size.
    public init(count: UInt64, bytes: UInt64, oldest: Timestamp?) {
        self.count = count
        self.bytes = bytes
        self.oldest = oldest
    }
}

/// How many messages a queue holds.
public struct QueueCounts: Sendable, Equatable {
    /// Messages that a receive would return now.
    public var visible: UInt64
    /// Messages received and not yet visible again.
    public var inFlight: UInt64
    /// Messages that were never received and are not visible yet.
    public var delayed: UInt64

    /// Creates counts.
    public init(visible: UInt64, inFlight: UInt64, delayed: UInt64) {
        self.visible = visible
        self.inFlight = inFlight
        self.delayed = delayed
    }
}

extension QueueReceipt {
    /// A receive of more than ten messages ends with the one that reaches this size.
    package static let largeBytes: Int = 2 << 20
    /// The most that any receive returns, with a margin for what a message has besides its body.
    package static let maximumBytes: Int = 11 << 20

    /// Whether a receive ends because of the bytes of its messages.
    package func isLarge(with bytes: Int) -> Bool { bytes >= Self.largeBytes && messages.count >= 10 }

    /// Restores the order of keys if a second pass of a receive has added messages to the `count` of the first. It is not for
    /// messages with groups, which stay in the order of their turns.
    package mutating func sortMessages(after count: Int) {
        if count > 0, messages.count > count { messages.sort { $0.key < $1.key } }
    }
}
