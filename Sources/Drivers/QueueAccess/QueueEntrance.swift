import Authorization
import KeyManagement
import Queues
import StorePorts

/// What writes to a queue without an API call: a rule, a schedule, a pipe, a source, or one of them in another cell.
package protocol QueueWriter {
    associatedtype Denial: Sendable

    /// Why the policies do not let it send to a queue; nil if they do.
    func denial(on queue: PolicyResource) -> Denial?

    /// The principal that uses the key of a queue which the policies have allowed.
    func keyUser(for queue: PolicyResource) -> KeyUser
}

/// Why a writer may not send to a queue now.
package enum QueueRefusal<Denial: Sendable>: Error {
    case missing
    case denied(Denial)
    case key(KeyFault)
    /// It is the pull queue of another; the reason as a sentence.
    case pull(String)
}

/// The one way into a queue of this cell for every ``QueueWriter``. A dry run opens the queue, and does not write.
package struct QueueEntrance {
    private let queues: QueueDriver
    private let keys: KeyCatalog

    package init(queues: QueueDriver, keys: KeyCatalog) {
        self.queues = queues
        self.keys = keys
    }

    /// Resolves a queue, and checks its policy and then its key, so that a denied writer learns nothing about the key.
    package func open<Writer: QueueWriter>(
        _ key: QueueKey?,
        for writer: Writer,
        asSubscriber subscriber: String? = nil
    ) -> Result<OpenQueue, QueueRefusal<Writer.Denial>> {
        guard let queue = key.flatMap(queues.queue) else { return .failure(.missing) }
        let resource: PolicyResource = Resolved<QueueKey>(queue).resource
        if let denial = writer.denial(on: resource) { return .failure(.denied(denial)) }
        if queue.attributes.isPull, subscriber == nil || queues.subscriber(of: queue.key) != subscriber {
            return .failure(.pull(queue.key.pullRefusal))
        }
        if let fault = keys.fault(of: queue.key, .send, by: writer.keyUser(for: resource)) {
            return .failure(.key(fault))
        }
        return .success(OpenQueue(queue, in: queues))
    }
}
