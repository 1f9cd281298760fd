import Accounting
import EventModel
import RetryControl
import SansIO
import StorePorts

/// What the delivery driver needs from the layer that knows targets: the router in production, a script in tests.
public protocol DeliveryDispatcher: AnyObject {
    /// The retry policy of a target revision for events that were accepted at a time; nil when the revision is not known any
    /// more. What was accepted earlier may have a policy of its own; what came later than such a time has none.
    func retryPolicy(of target: UInt64, acceptedAt: Timestamp) -> RetryPolicy?

    /// Whether a target revision has a dead-letter queue.
    func hasDeadLetterQueue(_ target: UInt64) -> Bool

    /// Whether another cell has that queue.
    func hasRemoteDeadLetterQueue(_ target: UInt64) -> Bool

    /// The bounds of a target's queue; nil when only the disk bounds it.
    func backlogLimits(of target: UInt64) -> BacklogLimits?

    /// What the account uses that the deliveries of a target count for; nil when the target is not known.
    func usage(of target: UInt64) -> AccountUsage?

    /// The other account that a target leads to, if all its targets share one part of the memory.
    func subscriber(of target: UInt64) -> AccountID?

    /// The share of a subscriber that the deliveries of a target count for, instead of their account's quota.
    func share(of target: UInt64) -> SubscriberShare?

    /// Hears that the retry queue of a target has begun to hold deliveries, or is empty again.
    func note(isBehind: Bool, target: UInt64)

    /// Whether a target's retry queue is left alone for now.
    func isPaused(_ target: UInt64) -> Bool

    /// Whether the deliveries of a target end on this cell's own disk.
    func isLocal(_ target: UInt64) -> Bool

    /// Whether the write that gives a target events of a log also stores the position of their reader.
    func storesPositions(_ target: UInt64) -> Bool

    /// How many attempts of a target may be under way; nil for ``DeliverySettings/inFlightPerTarget``.
    func concurrency(of target: UInt64) -> Int?

    /// How many attempts a target works on at a time, if further ones wait in line there; otherwise nil.
    func workerSlots(of target: UInt64) -> Int?

    /// How large the payloads of a target become.
    func growth(of target: UInt64) -> PayloadGrowth

    /// Whether a target revision gets the events of each key in order. This never changes.
    func isOrdered(_ target: UInt64) -> Bool

    /// The hash of an event's key, for an ordered target.
    func key(of event: [UInt8], target: UInt64) -> UInt64

    /// The older revisions whose events go before those of the same key of an ordered target, oldest first.
    func precedingTargets(of target: UInt64) -> [PrecedingTarget]

    /// Whether an ordered target takes an event only after its ``DeliveryAttempt/predecessor``, so that a batch may have both.
    func takesChains(_ target: UInt64) -> Bool

    /// Takes events for a target that gathers them and ends their deliveries by itself. The intake journal holds them. False if
    /// the deliveries have to be attempted, as for most targets.
    func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, target: UInt64) -> Bool

    /// Attempts deliveries of one target. `report` hears of each attempt exactly once, in one call or in many, in any order.
    func dispatch(_ attempts: [DeliveryAttempt], target: UInt64, report: @escaping ([DeliveryResult]) -> Void)

    /// Moves deliveries to the target's dead-letter queue; completes once, with an outcome for each in order.
    func deadLetter(
        _ letters: [DeadLetter],
        target: UInt64,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    )

    /// Takes note of deliveries that are deleted to make room, and returns an outcome for each in order.
    func evict(_ letters: [DeadLetter], target: UInt64) -> [DeadLetterOutcome]

    /// Hears of what happened, for books, metrics and logs.
    func record(_ fact: DeliveryFact, target: UInt64)

    /// Hears of the outcomes of attempts that began together, for the history.
    func note(_ results: [DeliveryResult], of attempts: [DeliveryAttempt], began: Timestamp)

    /// Hears of events of a log that go to the retry queue without an attempt, for the history.
    func note(deferred attempts: [DeliveryAttempt], target: UInt64)

    /// Hears when a delivery is attempted again that has failed, for the history.
    func note(_ ref: DeliveryRef, postponedUntil due: Timestamp)

    /// Whether the attempts of a target wait in line for a link to another cell, which takes several batches at a time.
    func isPipelined(_ target: UInt64) -> Bool
}

extension DeliveryDispatcher {
    /// False.
    public func hasRemoteDeadLetterQueue(_ target: UInt64) -> Bool { false }

    /// False.
    public func isOrdered(_ target: UInt64) -> Bool { false }

    /// False.
    public func isPipelined(_ target: UInt64) -> Bool { false }

    /// All events have one key.
    public func key(of event: [UInt8], target: UInt64) -> UInt64 { 0 }

    /// False.
    public func takesChains(_ target: UInt64) -> Bool { false }

    /// None.
    public func precedingTargets(of target: UInt64) -> [PrecedingTarget] { [] }

    /// No bounds.
    public func backlogLimits(of target: UInt64) -> BacklogLimits? { nil }

    /// Nil.
    public func subscriber(of target: UInt64) -> AccountID? { nil }

    /// Nil.
    public func share(of target: UInt64) -> SubscriberShare? { nil }

    /// Does nothing.
    public func note(isBehind: Bool, target: UInt64) {}

    /// Lets them go.
    public func evict(_ letters: [DeadLetter], target: UInt64) -> [DeadLetterOutcome] { letters.map { _ in .noQueue } }

    /// No account.
    public func usage(of target: UInt64) -> AccountUsage? { nil }

    /// Does nothing.
    public func note(_ results: [DeliveryResult], of attempts: [DeliveryAttempt], began: Timestamp) {}

    /// Does nothing.
    public func note(_ ref: DeliveryRef, postponedUntil due: Timestamp) {}

    /// Does nothing.
    public func note(deferred attempts: [DeliveryAttempt], target: UInt64) {}

    /// False.
    public func isPaused(_ target: UInt64) -> Bool { false }

    /// False.
    public func isLocal(_ target: UInt64) -> Bool { false }

    /// False.
    public func storesPositions(_ target: UInt64) -> Bool { false }

    /// Nil.
    public func concurrency(of target: UInt64) -> Int? { nil }

    /// Nil.
    public func workerSlots(of target: UInt64) -> Int? { nil }

    /// Events are sent as they are.
    public func growth(of target: UInt64) -> PayloadGrowth { .unchanged }

    /// False.
    public func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, target: UInt64) -> Bool {
        false
    }
}
