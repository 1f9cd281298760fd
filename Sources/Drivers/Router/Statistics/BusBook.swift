/// Counters of one bus since the process started. They balance: `accepted = matched + unmatched`, and
/// `created + recovered = delivered + deadLettered + dropped + expired + waiting`.
public struct BusBook: Sendable, Equatable {
    /// Events taken in from callers and from other buses.
    public var accepted: UInt64 = 0
    /// Events that at least one rule matched.
    public var matched: UInt64 = 0
    /// Events that no rule matched.
    public var unmatched: UInt64 = 0
    /// Matches of rules; an event counts once for each rule that it matches.
    public var triggeredRules: UInt64 = 0
    /// Deliveries created: one per event, matching rule and target, and one per dead letter that is sent again. That of a subscriber
    /// counts once its position passes the event.
    public var created: UInt64 = 0
    /// Deliveries that waited in the store at the start.
    public var recovered: UInt64 = 0
    /// Deliveries that reached their target.
    public var delivered: UInt64 = 0
    /// The part of `delivered` that needed more than one attempt.
    public var retried: UInt64 = 0
    /// Attempts that failed.
    public var failedAttempts: UInt64 = 0
    /// Attempts that were not made because this cell had no room; the deliveries went back to their queue.
    public var heldBack: UInt64 = 0
    /// Deliveries moved to a dead-letter queue.
    public var deadLettered: UInt64 = 0
    /// Failed deliveries that no dead-letter queue took, and those to a missing bus that `strictCompatibility` discarded.
    public var dropped: UInt64 = 0
    /// Deliveries that became too old while their target was down.
    public var expired: UInt64 = 0
    /// The part of `dropped` and `expired` that became kept letters.
    public var kept: UInt64 = 0
    /// Requests and forwards that a policy refused.
    public var denied: UInt64 = 0
    /// Forwarded events that the bus had accepted before, mostly from remote cells; not part of `accepted`.
    public var duplicates: UInt64 = 0

    /// Creates counters of zero.
    public init() {}

    /// Counts so many events with one outcome.
    mutating func enter(_ outcome: BusMatcher.Outcome, times: UInt64) {
        accepted += times
        if outcome.matchedRules > 0 { matched += times } else { unmatched += times }
        triggeredRules += UInt64(outcome.matchedRules) * times
        created += UInt64(outcome.targets.count) * times
    }

    /// Deliveries that still wait.
    public var waiting: UInt64 {
        (created + recovered) &- (delivered + deadLettered + dropped + expired)
    }

    /// ``waiting`` for those who add it up or show it: zero while more have ended than were counted.
    package var backlog: UInt64 { UInt64(max(0, Int64(bitPattern: waiting))) }
}

/// Counters of a router that belong to no bus.
public struct RouterStatistics: Sendable, Equatable {
    /// PutEvents calls.
    public var putEventsCalls: UInt64 = 0
    /// PutEvents calls refused as a whole.
    public var putEventsRefused: UInt64 = 0
    /// Entries of PutEvents.
    public var entries: UInt64 = 0
    /// Entries refused one by one, in calls that were accepted.
    public var failedEntries: UInt64 = 0
    /// Events for a bus that does not exist, from callers (spec: patterns §1.9) and from targets.
    public var unknownBus: UInt64 = 0
    /// Forwards that ended because the event had been on the bus before or had made too many hops.
    public var loops: UInt64 = 0
    /// Deliveries that ended because their target revision is no longer in the catalog.
    public var orphaned: UInt64 = 0
    /// Deliveries of all buses that were dropped or expired. Unlike the counters of a bus, this one exists before the first event, so
    /// that a monitoring system sees its first change.
    public var lost: UInt64 = 0
    /// Deliveries, new or old, that a full queue towards a remote cell evicted.
    public var overflowed: UInt64 = 0
    /// Deliveries of ordered rules that were given up, so that later events of their keys went on.
    public var orderGaps: UInt64 = 0
    /// Events refused because the queue of a target was full.
    public var queueFull: UInt64 = 0
    /// Counters of what remote cells sent.
    public var peers = PeerStatistics()

    /// Creates counters of zero.
    public init() {}
}
