import Encryption
import KeyManagement
import Queues

extension EventRouter {
    /// Whether a queue of this cell is bound to a KMS key.
    package func hasTenantKey(_ queue: QueueKey) -> Bool { context.keys.key(of: KeyedResource(queue)) != nil }
}
