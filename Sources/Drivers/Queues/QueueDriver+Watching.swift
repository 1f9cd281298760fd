import SansIO
import StorePorts

/// A consumer inside the node, which a queue wakes instead of holding a receive for it.
package protocol QueueWatcher: AnyObject {
    /// Called when a message may have become visible, or the queue is gone. It must not call the driver in this turn.
    func queueChanged()
}

extension QueueDriver {
    /// Adds a watcher unless it is there; false if there is no such queue. The watcher must then receive until it gets nothing,
    /// because only that sets the timer for hidden messages.
    package func watch(_ key: QueueKey, _ watcher: any QueueWatcher) -> Bool {
        guard let state = queues[key] else { return false }
        if !state.watchers.contains(where: { $0 === watcher }) { state.watchers.append(watcher) }
        return true
    }

    package func unwatch(_ key: QueueKey, _ watcher: any QueueWatcher) {
        queues[key]?.watchers.removeAll { $0 === watcher }
    }

    /// Completes with true only if the queue exists and has no message, not even a hidden one.
    package func checkEmpty(_ key: QueueKey, completion: @escaping (Bool) -> Void) {
        guard queues[key]?.size.count == 0 else { return completion(false) }
        counts(of: key) { completion($0 == .success(QueueCounts(visible: 0, inFlight: 0, delayed: 0))) }
    }

    /// When to wake the consumers after a receive that returned `count` messages; nil if the next change of the queue will.
    func nextWake(of state: QueueState, after receipt: QueueReceipt, returned count: Int) -> Timestamp? {
        guard !state.watchers.isEmpty else { return state.waiters.isEmpty ? nil : receipt.nextVisibleAt }
        // A watcher takes an empty result as final, but there can be more behind unreadable messages or the in-flight limit.
        let isAtLimit = state.queue.attributes.isFIFO && state.inFlight >= limits.inFlightPerFIFOQueue
        let isCutShort = count == 0 && (isAtLimit || !receipt.messages.isEmpty)
        return isCutShort ? clock.now + .seconds(1) : receipt.nextVisibleAt
    }
}
