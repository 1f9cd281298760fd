import EventModel
import StorePorts

/// The kept letters of each subscriber are stored apart, so that they are counted and evicted apart. Readers get one queue.
extension QueueDriver {
    /// What stores the messages of a queue: the queue itself, and the partitions of a kept one. With `receiver`, those of other
    /// accounts are left out. Empty if there is no such queue.
    func partitions(of key: QueueKey, for receiver: AccountID? = nil) -> [QueueState] {
        guard let receivers = keptReceivers[key] else { return stateIncludingKept(key).map { [$0] } ?? [] }
        let chosen: [AccountID] = receiver.map { [$0] } ?? receivers.sorted()
        return ([key] + chosen.map(key.partition(for:))).compactMap(stateIncludingKept)
    }

    /// The stored parts of a kept queue, including empty ones.
    package func keptPartitions(of key: QueueKey) -> [QueueKey] { partitions(of: key).map { $0.queue.key } }

    /// The kept queues of an account as clients see them, including empty ones, in the order of their creation.
    package func wholeKeptQueues(of account: AccountID) -> [KeptQueue] {
        var seen: Set<QueueKey> = []
        return keptQueues(of: account).compactMap { stored in
            let whole: QueueKey = stored.key.whole
            guard seen.insert(whole).inserted else { return nil }
            return size(of: whole).map { KeptQueue(key: whole, number: stored.number, size: $0) }
        }
    }
}

extension QueueSize {
    /// The size of several queues together.
    package init(sumOf sizes: [QueueSize]) {
        self.init(
            count: sizes.reduce(0) { $0 + $1.count },
            bytes: sizes.reduce(0) { $0 + $1.bytes },
            oldest: sizes.compactMap { $0.oldest }.min()
        )
    }
}
