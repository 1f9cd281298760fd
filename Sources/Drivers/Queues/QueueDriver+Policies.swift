extension QueueDriver {
    /// The policies of all queues, in no order.
    package var policies: [(queue: QueueKey, text: String)] {
        queues.compactMap { key, state in state.queue.attributes.policy.map { (key, $0) } }
    }
}
