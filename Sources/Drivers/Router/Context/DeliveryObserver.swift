import Delivery
import Queues
import SansIO

/// Hears of everything that keeps events from their targets. Failures arrive without the texts that a tenant's key protects.
package protocol DeliveryObserver: AnyObject {
    /// Is called only for the ``RouterContext/watchedAccounts``.
    func noteSuccess(of revision: TargetRevision)
    /// Is called if an attempt has failed or was discarded, and for the schedules of watched accounts.
    func note(_ results: [DeliveryResult], of attempts: [DeliveryAttempt], to revision: TargetRevision)
    /// Deliveries wait without an attempt.
    func notePause(of revision: TargetRevision)
    /// Deliveries were given up. `queue` is the ARN of the place that has those with the outcome `settled`.
    func note(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter], to revision: TargetRevision, queue: String?)
    /// Letters came to a queue or left it. `lost` of them have expired, or were evicted or erased.
    func noteChange(ofLettersIn queue: QueueKey, lost: UInt64)
    /// Messages have left a queue at the end of its retention.
    func noteExpiry(of count: UInt64, in queue: QueueKey, areKept: Bool)
    /// The subscriptions of a bus have changed, so letters in its kept queue may belong to other rules now.
    func noteRenaming(ofLettersIn queue: QueueKey)
    /// A letter in a subscriber's own dead-letter queue has reached its bus.
    func noteRedrive(ofSubscription rule: String, target id: String, to bus: BusAddress)
    /// A subscriber has an obstacle or no consumer, lags close to the retention, or has lost so many events.
    func noteTrouble(ofSubscriber revision: TargetRevision, lost: UInt64)
    /// A classic bus with subscriptions has an event, at a steady time.
    func sample(_ event: ArrivingEvent, on bus: BusAddress, at time: Timestamp)
    /// The fields that are broken for a subscriber of a bus of this cell, or its hold of the log, may have changed.
    func noteContract(of subscriber: SubscriberARN, on bus: RetainedBusARN)
    /// Nil unless the target fails, or has not caught up since.
    func lastFailure(of revision: TargetRevision) -> DeliveryFailure?
}
