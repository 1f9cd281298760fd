import Delivery
import StorePorts

/// What the service that runs the subscribers of retained buses tells the dispatcher and the targets.
package final class SubscriberTargets {
    /// The ``TargetRevision/rule`` of each subscriber.
    package var existing: Set<String> = []
    /// The keys of the target revisions of stopped subscribers.
    package var stopped: Set<UInt64> = []
    /// The row with a subscriber's position after some of its attempts have succeeded.
    package var position: ([DeliveryAttempt]) -> QueueSend.Row? = { _ in nil }
}
