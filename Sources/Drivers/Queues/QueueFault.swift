import Accounting
import StorePorts

/// Why the queue driver refused an operation or failed.
public enum QueueFault: Error, Sendable, Equatable {
    /// There is no queue with that key.
    case noSuchQueue
    /// The queue exists with another value of the named attribute.
    case attributeDiffers(String)
    /// The account has reached its limit of queues.
    case tooManyQueues(limit: Int)
    /// The owner of the queue has reached a quota.
    case overQuota(QuotaExcess)
    /// The queue would have more tags than a queue may have.
    case tooManyTags(limit: Int)
    /// The attributes and tags exceed a limit in bytes; the text for the client.
    case tooLarge(String)
    /// The queue was purged less than a minute ago.
    case purgeInProgress
    /// A message of the receive with this id was deleted, or had its visibility changed, so the receive cannot be repeated.
    case attemptEnded(String)
    /// The queue has reached its limit of messages in flight.
    case overLimit(inFlight: Int)
    /// Too many receives wait, or too many catalog changes.
    case busy
    /// The node takes no new messages.
    case draining
    /// A pull queue cannot do this; the text for the client.
    case pull(String)
    /// The key of the queue cannot be used.
    case key(KeyFault)
    /// The store failed.
    case store(StoreError)
}

/// Why a batch of event deliveries was not written to its queue. None of its deliveries was.
public enum QueueDeliveryFault: Error, Sendable, Equatable {
    /// There is no such queue.
    case noSuchQueue
    /// The owner of the queue has reached a quota.
    case overQuota(QuotaExcess)
    /// The store failed.
    case store(StoreError)
}

/// Limits of a queue driver that AWS sets or that protect the node.
public struct QueueLimits: Sendable, Equatable {
    /// Messages of one queue that may be in flight (spec: control §15).
    public var inFlightPerQueue = 120_000
    /// The same for a FIFO queue, which hands out no more then.
    public var inFlightPerFIFOQueue = 20_000
    /// Receives that may wait on one queue.
    public var waitersPerQueue = 1_000
    /// Receives that may wait on all queues of the driver. The shares of API calls under way (``Quota/callsUnderWay``) divide
    /// them among accounts.
    public var waiters = 20_000
    /// Catalog changes that may wait. Each account has a share (``AccountUsage/share(used:free:)``).
    public var pendingChanges = 1_000
    /// Time between two sweeps for messages older than their retention.
    public var sweepInterval = Duration.seconds(60)
    /// Time between two purges of one queue (spec: control §13.2).
    public var purgeInterval = Duration.seconds(60)
    /// Message move tasks that may run at once. Each account has a share.
    public var runningMoveTasks = 100
    /// Message move tasks that are remembered for each source queue.
    public var rememberedMoveTasks = 10

    /// Creates the default limits.
    public init() {}
}

/// Counters of a queue driver since its start.
public struct QueueStatistics: Sendable, Equatable {
    /// Messages sent, event deliveries included.
    public var sent: UInt64 = 0
    /// Messages received.
    public var received: UInt64 = 0
    /// Messages deleted by their receivers.
    public var deleted: UInt64 = 0
    /// Messages deleted because they were older than their retention.
    public var expired: UInt64 = 0
    /// Messages moved to a dead-letter queue.
    public var redriven: UInt64 = 0
    /// Messages moved by message move tasks.
    public var moved: UInt64 = 0
    /// Event deliveries among the sent messages.
    public var delivered: UInt64 = 0
    /// Milliseconds from the acceptance of an event to its queue, summed over the event deliveries.
    public var deliveryMilliseconds: UInt64 = 0
    /// Receipts with unreadable content; the messages stay in their queues.
    public var unreadable: UInt64 = 0
    /// Receives that wait now.
    public var waiters = 0
    /// Queues in the catalog now.
    public var queues = 0

    /// Creates counters of zero.
    public init() {}
}
