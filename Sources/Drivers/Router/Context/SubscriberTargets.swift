import Delivery
import EventModel
import SansIO
import StorePorts

/// What the service that runs the subscribers of retained buses tells the dispatcher and the targets.
package final class SubscriberTargets {
    /// The ``TargetRevision/rule`` of each subscriber.
    package var existing: Set<String> = []
    /// The keys of the target revisions of stopped subscribers.
    package var stopped: Set<UInt64> = []
    /// The row with a subscriber's position after some of its attempts have succeeded.
    package var position: ([DeliveryAttempt]) -> QueueSend.Row? = { _ in nil }
    /// How the subscriber with an ARN does; nil if there is none.
    package var standing: (String) -> SubscriberStanding? = { _ in nil }
    /// What keeps a subscriber at its position; nil if nothing does.
    package var hold: (SubscriberARN) -> SubscriberHold? = { _ in nil }
    /// Asks the buses of those subscribers that are behind, in one account or in all, for an event that they have yet to deliver.
    package var findPending:
        (_ id: String, AccountID?, _ isWanted: (SubscriberARN) -> Bool, _ then: @escaping (PendingEvent) -> Void) ->
            Void = { _, _, _, then in then(PendingEvent()) }
    /// The broken fields of a subscriber with an ARN, as the owner of its bus knows them.
    package var brokenFields: (_ subscriber: String, _ owner: AccountID) -> [BrokenField] = { _, _ in [] }
    /// False only if an active account of this cell certainly has no such subscriber on a bus.
    package var mayExist: (SubscriberARN, RetainedBusARN) -> Bool = { _, _ in true }
    /// What the log of an owner's bus keeps for a subscriber with an ARN beyond the default retention; nil if certainly nothing.
    package var logHold: ((_ subscriber: String, _ owner: AccountID) -> LogHold?)?
}

/// The events that a log keeps for one subscriber, as the owner of the bus knows them.
package struct LogHold {
    package let events: UInt64
    /// When the bus took the first one, by the wall clock; nil until that is known.
    package let oldest: Timestamp?
    /// Whether that is known, and the position has not moved for long.
    package let isStalled: Bool

    package init(events: UInt64, oldest: Timestamp?, isStalled: Bool) {
        self.events = events
        self.oldest = oldest
        self.isStalled = isStalled
    }
}

/// Why the position of a subscriber does not advance.
package enum SubscriberHold {
    case stopped
    /// It cannot read its bus, for this reason.
    case reading(String)
    case target(DeliveryFailure)
}

/// The subscribers whose filters match an event, and whose positions have not passed it.
package struct PendingEvent {
    /// With the time at which the bus took the event, by the wall clock.
    package var readers: [(subscriber: SubscriberARN, bus: String, target: String, time: Timestamp)] = []
    /// The subscribers that are behind, and for which the answer is missing.
    package var unknown: Int = 0

    package init() {}
}

/// What the health record of a subscriber needs to know of its position.
package struct SubscriberStanding {
    package var isRunning: Bool
    /// The events from the position to the head of the bus, matching or not.
    package var lag: UInt64
    /// Why the position waits without a failed attempt.
    package var obstacle: DeliveryFailure?
    /// When the retention deletes the event at the position, by the wall clock; nil unless that is soon.
    package var expiry: Timestamp?
    /// Nil until the owner of the bus has answered.
    package var brokenFields: [BrokenField]?
    /// Nil unless its target is a queue of this cell.
    package var queue: SubscriberQueue?

    package init(isRunning: Bool, lag: UInt64) { (self.isRunning, self.lag) = (isRunning, lag) }
}

/// What waits for the consumers of a subscriber's queue.
package struct SubscriberQueue: Equatable {
    /// How long messages wait without any receive before their queue counts as unattended.
    package static let patience: Duration = .seconds(15 * 60)

    package var arn: String
    package var isPull: Bool
    /// Waiting and received ones. For a pull queue, they include the lag.
    package var messages: UInt64
    /// The age of the oldest one; nil if there is none, or if it is not known.
    package var oldest: Duration?
    /// For how long no consumer has asked for messages, at most since this node got the queue.
    package var idle: Duration
    package var isUnattended: Bool

    package init(arn: String, isPull: Bool, messages: UInt64, oldest: Duration?, idle: Duration, isUnattended: Bool) {
        self.arn = arn
        self.isPull = isPull
        self.messages = messages
        self.oldest = oldest
        self.idle = idle
        self.isUnattended = isUnattended
    }
}
