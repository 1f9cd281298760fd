import Arrivals
import Queues

extension QueueMessageContent {
    /// The event of a rule's dead letter, whatever its body is; nil for any other message.
    package var undeliveredEvent: StoredEvent? { keptDelivery.flatMap { KeptDelivery($0, beside: body) }?.event }
}
