import RetryControl

/// How the delivery driver works.
public struct DeliverySettings: Sendable {
    /// First attempts of one target that may wait in memory; what comes beyond goes to the retry queue on disk. Default 65,536.
    public var pendingPerTarget = 65_536
    /// Bytes of events that may wait in memory over all targets before new ones go to disk. Default 64 MB.
    public var pendingBytes = 64 << 20
    /// Bytes of events that a target may have attempted in one turn beside others of its account. A batch has at most as many, or
    /// four times as many while the account is alone. An event counts as 1 KB at least. Default 128 KB.
    public var turnBytes = 128 << 10
    /// Bytes of events that may be on their way to targets of this cell, or be read of retry queues, at a time. Default 8 MB.
    public var busyBytes = 8 << 20
    /// Attempts of one target that may be under way. Default 4,096.
    public var inFlightPerTarget = 4_096
    /// Attempts handed to the dispatcher at a time. Default 256.
    public var batch = 256
    /// Parked deliveries read at a time while a target is healthy. Default 128.
    public var drainBatch = 128
    /// Bytes of the events that are read of one retry queue at a time; an event that is larger is read alone. Default 2 MB.
    public var drainBytes: UInt64 = 2 << 20
    /// Bytes of the events of all retry queues that are in memory. No queue is read for more than an eighth of what is left of
    /// them, so that each goes on, if slowly, however many there are and however long their targets take. Default 16 MB.
    public var drainingBytes: UInt64 = 16 << 20
    /// Keys of all ordered targets whose state is in memory, about 200 bytes each. One target gets half. Default 131,072.
    public var orderedKeys: Int = 131_072
    /// Parked deliveries tried at a time while the target's breaker is half open. Default 4.
    public var probes = 4
    /// How often a second the retry queues of an account's failing targets are read, all together. Default 50.
    public var trialsPerSecond = 50
    /// The time for which trials that were not used can be made up for. Default 4 s.
    public var trialBurst = Duration.seconds(4)
    /// Deliveries taken out of an overfull queue at a time. Default 512.
    public var trimBatch = 512
    /// How long a few attempts without an answer hold up the rest of a retry queue. Default 1 s.
    public var patience = Duration.seconds(1)
    /// How often retry queues are swept for events that grew too old. Default 60 s.
    public var sweepInterval = Duration.seconds(60)
    /// How long a target's backlog rests after a batch that this side had no room to attempt. Default 250 ms.
    public var heldBackDelay = Duration.milliseconds(250)
    /// How long to wait before trying again what the store refused. Default 1 s.
    public var storeRetryDelay = Duration.seconds(1)
    /// How long to wait before trying again a dead letter that could not be written. Default 30 s.
    public var letterRetryDelay = Duration.seconds(30)
    /// When attempts on a failing target stop, and for how long.
    public var breaker = CircuitBreaker.Settings()
    /// The delays between attempts.
    public var backoff = RetryBackoff()

    /// The defaults.
    public init() {}

    /// The longest that a delivery waits for its next attempt, whatever its target asks for.
    var longestWait: Duration { max(backoff.cap, breaker.openTimeCap, letterRetryDelay) }
}
