/// A user attribute of a message (spec: control §13.5).
public struct MessageAttribute: Sendable, Equatable {
    /// The two transport types of a value.
    public enum Value: Sendable, Equatable {
        /// Text; also for numbers.
        case text(String)
        /// Bytes.
        case binary([UInt8])
    }

    /// The name.
    public var name: String
    /// `String`, `Number` or `Binary`, with an optional suffix such as `Number.int`.
    public var dataType: String
    /// The value.
    public var value: Value

    /// Creates an attribute.
    public init(name: String, dataType: String, value: Value) {
        self.name = name
        self.dataType = dataType
        self.value = value
    }

    /// Bytes that the attribute adds to its message's size.
    public var byteCount: Int {
        let bytes: Int
        switch value {
        case .text(let text): bytes = text.utf8.count
        case .binary(let data): bytes = data.count
        }
        return name.utf8.count + dataType.utf8.count + bytes
    }
}

/// The part of a message that the store does not interpret.
public struct QueueMessageContent: Sendable, Equatable {
    /// The message's id.
    public var id: MessageID
    /// The ARN of the queue that the message was sent to; in another queue, the source from which a redrive moved the message.
    public var home: String
    /// The sender, as `SenderId` shows it.
    public var sender: String
    /// The `AWSTraceHeader` system attribute.
    public var traceHeader: String?
    /// The `MessageGroupId`.
    public var groupID: String?
    /// The `MessageDeduplicationId`, which only messages of FIFO queues have.
    public var deduplicationID: String?
    /// User attributes, in the order in which they were sent.
    public var attributes: [MessageAttribute] = []
    /// The body, UTF-8.
    public var body: [UInt8]
    /// What a dead letter keeps of its delivery, so that it can be made again. Consumers do not see it.
    public var keptDelivery: [UInt8]?
}
