import StorePorts

/// What happened to messages in a queue after they came there.
public struct QueueConsumption {
    /// The possibilities.
    public enum Kind {
        /// A consumer has received them.
        case received
        /// A consumer has deleted them.
        case deleted
        /// An operator has removed them.
        case removed
        /// Consumers received them too often, so they went to the dead-letter queue with this ARN.
        case receivedTooOften(letters: String)
        /// A message move task has moved them to the queue with this ARN.
        case moved(to: String)
        /// A mapping or a pipe has processed them.
        case polled(PollOutcome)
    }

    /// The messages. The key of an event delivery is that of the delivery.
    public var keys: [MessageKey]
    /// The ARN of the queue.
    public var queue: String
    /// What happened to them.
    public var kind: Kind

    /// Creates a report.
    public init(_ kind: Kind, _ keys: [MessageKey], in queue: String) {
        (self.kind, self.keys, self.queue) = (kind, keys, queue)
    }
}
