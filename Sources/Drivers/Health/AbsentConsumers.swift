import Delivery
import EventModel
import Queues
import Router
import SansIO

extension DeliveryFailure {
    /// Deliveries work, and nobody takes their messages.
    package static let noConsumerCode: String = "NO_CONSUMER"

    static func noConsumer(of queue: String) -> DeliveryFailure {
        let text: String =
            "Messages have waited in the queue \(ARN(queue)?.resource ?? queue), and no consumer has asked for them for "
            + "\(SubscriberQueue.patience.components.seconds / 60) minutes. Start its consumers, or pause or delete the subscription."
        return DeliveryFailure(code: noConsumerCode, message: text, isRetryable: true, isOwn: true)
    }
}

extension Outage {
    /// Whether the latest failure is that a subscriber's queue has no consumer.
    package var lacksConsumer: Bool { code == DeliveryFailure.noConsumerCode }
}

extension HealthMonitor {
    /// The ARN of a subscriber's queue, if its consumers are missed now.
    ///
    /// A node that has just got a queue does not know since when it is idle. So only a consumer ends the wait for one.
    func unattendedQueue(of entry: HealthEntry) -> String? {
        guard let standing = standing(of: entry), standing.isRunning, let queue = standing.queue else { return nil }
        if queue.isUnattended { return queue.arn }
        guard entry.condition.unattendedQueue.map({ TextKey($0) }) == TextKey(queue.arn),
            let key = ARN(queue.arn).flatMap({ QueueKey($0) })
        else { return nil }
        return context.queues.hasConsumer(key, within: SubscriberQueue.patience) ? nil : queue.arn
    }
}
