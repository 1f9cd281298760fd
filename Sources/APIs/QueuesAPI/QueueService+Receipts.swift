import Queues
import StorePorts

extension QueueService {
    /// The message that a receipt handle names; nil unless it is a handle of this queue.
    package static func messageKey(ofReceipt handle: String, in queue: Queue) -> MessageKey? {
        QueueReceiptHandle(handle).flatMap { $0.queue == queue.number ? $0.key : nil }
    }
}
