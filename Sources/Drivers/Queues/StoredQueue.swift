import StorePorts

/// A queue's entry in the catalog, for tools that read a store without running a node.
public struct StoredQueue: Sendable {
    /// The queue that the entry defines.
    public let queue: Queue

    /// Nil for any other entry.
    public init?(_ entry: ConfigurationEntry) {
        guard let queue = Queue(entry) else { return nil }
        self.queue = queue
    }

    /// The group of a message with this stored content.
    public func group(of content: [UInt8]) -> MessageGroup? { queue.group(QueueMessageContent.groupID(in: content)) }
}
