import Accounting
import EventModel
import SansIO
import StorePorts

/// A kept queue with its size.
package struct KeptQueue: Sendable, Equatable {
    package let key: QueueKey
    package let number: UInt64
    package let size: QueueSize
    /// For a partition, when its subscription was found withdrawn or cancelled, by the wall clock.
    package var withdrawnAt: Timestamp?
}

/// Kept queues hold the dead letters that no other queue takes. They have an index of their own, so no operation of SQS, no target and
/// no quota finds them. Their owner orders their creation and removal with their writes, and expires their letters.
extension QueueDriver {
    /// The accounts that have kept queues, in order.
    package var accountsWithKeptQueues: [AccountID] { kept.keys.sorted() }

    /// The kept queues of an account and their partitions, including empty ones, in the order of their creation.
    package func keptQueues(of account: AccountID) -> [KeptQueue] {
        (kept[account] ?? [:]).values.map(KeptQueue.init).sorted { $0.number < $1.number }
    }

    package func keptQueue(_ key: QueueKey) -> KeptQueue? { kept[key.account]?[key].map(KeptQueue.init) }

    /// The row from which another cell creates a kept queue.
    package func entry(of queue: KeptQueue) -> ConfigurationEntry? {
        queuesByNumber[queue.number].map {
            ConfigurationEntry(key: queue.key.configurationKey, value: $0.queue.configuration, revision: 0)
        }
    }

    package func createKeptQueue(_ key: QueueKey, completion: @escaping StoreCompletion<Void>) {
        precondition(key.isKept, "\(key) is a queue of SQS")
        changes.run(for: key.account.number) { [self] end in
            guard !paused.contains(key.account) else { return end { completion(.failure(Self.moving)) } }
            guard stateIncludingKept(key) == nil else { return end { completion(.success(())) } }
            let queue: Queue = makeKeptQueue(key, number: store.nextSequence())
            store.configure([queue.write]) { [self] result in
                if case .success = result { install(queue, inFlight: 0) }
                end { completion(result) }
            }
        }
    }

    /// Gives a kept queue and its partitions an unused name. No letter is rewritten.
    package func renameKeptQueue(_ key: QueueKey, to new: QueueKey, completion: @escaping StoreCompletion<Void>) {
        precondition(new.isKept && new.account == key.account && size(of: new) == nil, "\(key) cannot become \(new)")
        changes.run(for: key.account.number) { [self] end in
            let states: [QueueState] = partitions(of: key)
            guard !states.isEmpty, !paused.contains(key.account) else {
                return end { completion(.failure(Self.moving)) }
            }
            let renamed: [Queue] = states.map { state in
                let name: QueueKey = state.queue.key.receiver.map(new.partition(for:)) ?? new
                var queue: Queue = makeKeptQueue(name, number: state.queue.number)
                queue.exemptBytes = state.queue.exemptBytes
                return queue
            }
            let removals: [ConfigurationChange] = states.map {
                ConfigurationChange(key: $0.queue.key.configurationKey, value: nil)
            }
            store.configure((removals + renamed.map { $0.write }).usingReserve) { [self] result in
                if case .success = result {
                    for (state, queue) in zip(states, renamed) {
                        let size: QueueSize = state.size
                        uninstallKept(state)
                        install(queue, inFlight: 0)
                        note(size, of: queue.number)
                    }
                }
                end { completion(result) }
            }
        }
    }

    private func makeKeptQueue(_ key: QueueKey, number: UInt64) -> Queue {
        let now: Timestamp = clock.wall
        var queue: Queue = Queue(
            key: key,
            number: number,
            createdAt: now,
            modifiedAt: now,
            attributes: QueueAttributes(),
            tags: []
        )
        queue.exemptBytes = 0
        return queue
    }

    /// Writes letters to a kept queue, and ends their deliveries in the same write. Letters without stored deliveries wait for an fsync.
    package func keep(
        _ letters: [QueueDelivery],
        in key: QueueKey,
        settling: [DeliveryRef],
        finishing: [ParkedRef],
        mayRepeat: Bool,
        completion: @escaping StoreCompletion<Void>
    ) {
        guard let state = kept[key.account]?[key], !paused.contains(key.account) else {
            return completion(.failure(Self.moving))
        }
        endExemption(of: state)
        let now: Timestamp = clock.now
        let send: QueueSend = QueueSend(
            queue: state.queue.number,
            messages: letters.map { message(of: $0, $0.messageAttributes, to: state, now: now, visibleAt: now) },
            settling: settling,
            finishing: finishing,
            mayRepeat: mayRepeat,
            durable: settling.isEmpty && finishing.isEmpty
        )
        store.send(send) { [keys = send.messages.map { $0.key }] result in
            state.gaps.noteWrite(of: keys)
            completion(result.map { _ in })
        }
    }

    private static let moving: StoreError = StoreError(.conflict, "the account is moving")

    func stateIncludingKept(_ key: QueueKey) -> QueueState? { queues[key] ?? kept[key.account]?[key] }

    func installKept(_ state: QueueState) {
        kept[state.queue.key.account, default: [:]][state.queue.key] = state
        if let receiver = state.queue.key.receiver {
            keptReceivers[state.queue.key.whole, default: [:]][receiver] = state
        }
        queuesByNumber[state.queue.number] = state
        // No limit refuses a kept queue. Those of deleted resources leave less memory for new resources instead.
        onRecord(state.queue.key.configurationKey, state.queue.configuration.count, state.queue.key.account)
        if let size = unclaimedSizes?[state.queue.number] { note(size, of: state) }
    }

    func uninstallKept(_ state: QueueState) {
        let key: QueueKey = state.queue.key
        kept[key.account]?[key] = nil
        if kept[key.account]?.isEmpty == true { kept[key.account] = nil }
        if let receiver = key.receiver {
            keptReceivers[key.whole]?[receiver] = nil
            if keptReceivers[key.whole]?.isEmpty == true { keptReceivers[key.whole] = nil }
        }
        queuesByNumber[state.queue.number] = nil
        onRecord(key.configurationKey, 0, key.account)
        note(.zero, of: state)
    }
}

extension KeptQueue {
    fileprivate init(_ state: QueueState) {
        self.init(key: state.queue.key, number: state.queue.number, size: state.size, withdrawnAt: state.withdrawnAt)
    }
}
