import SansIO

/// The group of a message. A FIFO queue keeps the order within each group, and a standard queue serves its groups in turn.
public struct MessageGroup: Hashable, Sendable {
    /// Stands for the group's id.
    public var number: UInt64
    /// Whether the messages are handed out in order, and none while another one of the group is in flight.
    public var isOrdered: Bool

    /// Creates a group.
    public init(number: UInt64, isOrdered: Bool) {
        self.number = number
        self.isOrdered = isOrdered
    }
}

/// What a queue remembers of a message for some minutes, so that the queue does not take a repetition of it.
public struct Deduplication: Hashable, Sendable {
    /// How long a queue remembers a message (spec: control §13.3).
    public static let period = Duration.seconds(300)

    /// What the message and its repetitions have in common: 128 bits.
    public var digest: WordPair
    /// The message's id, which also the sender of a repetition gets.
    public var id: WordPair

    /// Creates a deduplication.
    public init(digest: WordPair, id: WordPair) {
        self.digest = digest
        self.id = id
    }
}

/// A message that a queue remembers, whether it is still there or not.
public struct RememberedMessage: Hashable, Sendable {
    /// What repetitions have in common with the message, and its id.
    public var deduplication: Deduplication
    /// When it was sent.
    public var sentAt: Timestamp
    /// The key that it got when it was sent.
    public var key: MessageKey

    /// Creates a note about a message.
    public init(_ deduplication: Deduplication, sentAt: Timestamp, key: MessageKey) {
        self.deduplication = deduplication
        self.sentAt = sentAt
        self.key = key
    }
}

/// 128 bits.
public struct WordPair: Hashable, Sendable {
    /// The first half.
    public var high: UInt64
    /// The second half.
    public var low: UInt64

    /// Creates a pair.
    public init(_ high: UInt64, _ low: UInt64) {
        self.high = high
        self.low = low
    }
}

/// A message that a queue did not take, because it took the same one before.
public struct RepeatedMessage: Hashable, Sendable {
    /// The index among the messages of the send.
    public var index: Int
    /// The key of the first message.
    public var first: MessageKey
    /// The id in the deduplication of the first message.
    public var id: WordPair

    /// Creates a note about a repetition.
    public init(index: Int, first: MessageKey, id: WordPair) {
        self.index = index
        self.first = first
        self.id = id
    }
}

/// A message to delete.
public struct MessageDeletion: Hashable, Sendable {
    /// What became of it.
    public enum Outcome: Hashable, Sendable {
        /// The message was there and is deleted.
        case deleted
        /// There is no such message.
        case missing
        /// The message is still there, because the receipt does not hold any more.
        case expired
    }

    /// The message's key.
    public var key: MessageKey
    /// The number of the receipt that must still hide the message; nil if any receipt suffices.
    public var receipt: UInt32?

    /// Creates a deletion.
    public init(key: MessageKey, receipt: UInt32? = nil) {
        self.key = key
        self.receipt = receipt
    }
}
