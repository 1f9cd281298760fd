import EventModel
import SansIO
import StorePorts

/// The kept letters of each subscriber are stored apart, so that they are counted and evicted apart. Readers get one queue.
extension QueueDriver {
    /// What stores the messages of a queue: the queue itself, and the partitions of a kept one. With `receiver`, those of other
    /// accounts are left out. Empty if there is no such queue.
    func partitions(of key: QueueKey, for receiver: AccountID? = nil) -> [QueueState] {
        guard let receivers = keptReceivers[key] else { return stateIncludingKept(key).map { [$0] } ?? [] }
        let chosen: [QueueState] =
            receiver.map { receivers[$0].map { [$0] } ?? [] } ?? receivers.sorted { $0.key < $1.key }.map { $0.value }
        return (stateIncludingKept(key).map { [$0] } ?? []) + chosen
    }

    /// Stores since when the subscription of a partition is withdrawn or cancelled; nil says that it is in force.
    package func setWithdrawal(_ time: Timestamp?, of key: QueueKey, completion: @escaping StoreCompletion<Void>) {
        changes.run(for: key.account.number) { [self] end in
            guard let state = kept[key.account]?[key], !paused.contains(key.account) else {
                return end { completion(.success(())) }
            }
            var queue: Queue = state.queue
            queue.tags = time.map { [Tag(key: QueueState.withdrawalTag, value: "\($0.milliseconds)")] } ?? []
            store.configure([queue.write]) { [tags = queue.tags] result in
                if case .success = result { state.queue.tags = tags }
                end { completion(result) }
            }
        }
    }

    package func hasPartitions(_ key: QueueKey) -> Bool { keptReceivers[key] != nil }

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

extension QueueState {
    fileprivate static let withdrawalTag: String = "busbar:withdrawn-at"

    var withdrawnAt: Timestamp? {
        queue.tags.first { $0.key == Self.withdrawalTag }.flatMap { Int64($0.value) }.map {
            Timestamp(milliseconds: $0)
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
