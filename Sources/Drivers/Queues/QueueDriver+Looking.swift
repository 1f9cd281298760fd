import Accounting
import EventModel
import SansIO
import StorePorts

/// A message that waits in its queue.
public struct QueuedMessage: Sendable, Equatable {
    /// The message's key.
    public var key: MessageKey
    /// When the message was sent, by the wall clock.
    public var sentAt: Timestamp
    /// Whether a consumer has received the message and may still be working on it.
    public var isReceived: Bool
    /// Id, body and attributes; nil when they cannot be read.
    public var content: QueueMessageContent?
    /// The subscriber whose partition of a kept queue has the message.
    package var receiver: AccountID?

    package init(
        key: MessageKey,
        sentAt: Timestamp,
        isReceived: Bool,
        content: QueueMessageContent?,
        receiver: AccountID? = nil
    ) {
        self.receiver = receiver
        self.key = key
        self.sentAt = sentAt
        self.isReceived = isReceived
        self.content = content
    }
}

extension [QueuedMessage] {
    /// The subscribers of the messages that are in partitions.
    package var receivers: [MessageKey: AccountID] { reduce(into: [:]) { $0[$1.key] = $1.receiver } }
}

/// Messages as operators see them: without receiving or hiding them. A kept queue can be named here too.
extension QueueDriver {
    /// Finds queues in the order of their regions, accounts and names. Other work goes on meanwhile.
    ///
    /// - Parameters:
    ///   - account: the owner; nil for all.
    ///   - isWanted: chooses the queues.
    ///   - completion: receives the queues, on this turn or a later one.
    public func find(
        of account: AccountID?,
        where isWanted: @escaping (QueueKey, QueueSize) -> Bool,
        completion: @escaping ([QueueKey]) -> Void
    ) {
        let tenants = names.filter { account == nil || $0.key.account == account }
            .sorted { ($0.key.region, $0.key.account) < ($1.key.region, $1.key.account) }
        var keys = tenants.lazy.flatMap { tenant, names in
            names.lazy.map { QueueKey(region: tenant.region, account: tenant.account, name: $0) }
        }.makeIterator()
        var found: [QueueKey] = []
        func goOn() {
            for _ in 0..<1_024 {
                guard let key = keys.next() else { return completion(found) }
                if let state = queues[key], isWanted(key, state.size) { found.append(key) }
            }
            clock.yield(for: .account(account), then: goOn)
        }
        goOn()
    }

    /// The size of a queue; nil when there is no such queue.
    public func size(of queue: QueueKey) -> QueueSize? {
        guard keptReceivers[queue] != nil else { return stateIncludingKept(queue)?.size }
        return QueueSize(sumOf: partitions(of: queue).map { $0.size })
    }

    /// An upper bound in seconds, which each sweep makes exact. Nil for an empty queue, and while it is unknown.
    package func ageOfOldestMessage(in queue: QueueKey) -> Int64? {
        let age: Duration? =
            queues[queue].map(ageOfOldestMessage(in:)) ?? size(of: queue)?.oldest.map { clock.now - $0 }
        return age.map { max(0, $0.milliseconds + 999) / 1_000 }
    }

    func ageOfOldestMessage(in state: QueueState) -> Duration? {
        let ofRows: Duration? = state.size.oldest.map { clock.now - $0 }
        guard let oldest = view(of: state)?.backlog.oldest else { return ofRows }
        return max(ofRows ?? .zero, clock.wall - oldest)
    }

    /// For how long no consumer has asked for the messages of a queue; nil when there is no such queue.
    package func idleTime(of queue: QueueKey) -> Duration? {
        queues[queue].map { $0.isAwaited ? .zero : clock.now - ($0.lastReceive ?? $0.installedAt) }
    }

    /// Whether a consumer waits for messages, or has asked for some lately. After a start, none has.
    package func hasConsumer(_ queue: QueueKey, within period: Duration) -> Bool {
        guard let state = queues[queue] else { return false }
        return state.isAwaited || state.lastReceive.map { clock.now - $0 < period } ?? false
    }

    /// Reads messages in the order of their keys. Nothing changes.
    ///
    /// - Parameters:
    ///   - key: the queue.
    ///   - after: only messages with a higher key are read; nil for all.
    ///   - limit: how many to read at most.
    ///   - bytes: how many bytes they may have together; one is read however large it is.
    ///   - needsKey: false for a caller who hands out no content, so that an unavailable key does not stop it.
    ///   - receiver: skips the partitions of other accounts in a kept queue.
    ///   - completion: receives them.
    public func look(
        into key: QueueKey,
        after: MessageKey?,
        limit: Int,
        bytes: UInt64,
        needsKey: Bool = true,
        for receiver: AccountID? = nil,
        completion: @escaping (Result<[QueuedMessage], QueueFault>) -> Void
    ) {
        let states: [QueueState] = partitions(of: key, for: receiver)
        guard !states.isEmpty || keptReceivers[key] != nil else { return completion(.failure(.noSuchQueue)) }
        if needsKey, let fault = keyFault(key) { return completion(.failure(.key(fault))) }
        let finish: StoreCompletion<[QueuedMessage]> = { result in completion(result.mapError { .store($0) }) }
        if states.count == 1 { return read(states[0], after: after, limit: limit, bytes: bytes, completion: finish) }
        let filled: [QueueState] = states.filter { $0.size.count > 0 }
        MergedPage(of: filled, after: after, limit: limit, bytes: bytes) { [self] state, cursor, count, done in
            read(state, after: cursor, limit: count, bytes: bytes, completion: done)
        }.fill(completion: finish)
    }

    private func read(
        _ state: QueueState,
        after: MessageKey?,
        limit: Int,
        bytes: UInt64,
        completion: @escaping StoreCompletion<[QueuedMessage]>
    ) {
        state.usage.memory.reserveRead(Int(bytes)) { [store, clock] reservation in
            store.messages(queue: state.queue.number, after: after, limit: limit, within: reservation) { result in
                let now = clock.now
                let receiver: AccountID? = state.queue.key.receiver
                completion(
                    result.map { messages in
                        messages.map { message in
                            QueuedMessage(
                                key: message.key,
                                sentAt: clock.wallTime(of: message.sentAt),
                                isReceived: message.receiveCount > 0 && message.visibleAt > now,
                                content: state.content(of: message.content),
                                receiver: receiver
                            )
                        }
                    }
                )
            }
        }
    }

    /// Finds a message by its key; completes with nil when the queue does not have it. Nothing changes.
    public func look(
        for message: MessageKey,
        in queue: QueueKey,
        completion: @escaping (Result<QueuedMessage?, QueueFault>) -> Void
    ) {
        if let received = queues[queue].flatMap(view(of:))?.message(message) {
            return completion(keyFault(queue).map { .failure(.key($0)) } ?? .success(received))
        }
        look(into: queue, after: message.predecessor, limit: 1, bytes: 1) { result in
            completion(result.map { $0.first { $0.key == message } })
        }
    }

    /// Removes messages that no consumer has received; completes with the number of those that were still there.
    ///
    /// `receivers` has the subscriber of each message that is in a partition.
    public func remove(
        _ keys: [MessageKey],
        from key: QueueKey,
        receivers: [MessageKey: AccountID] = [:],
        completion: @escaping (Result<Int, QueueFault>) -> Void
    ) {
        let whole: QueueState? = stateIncludingKept(key)
        guard whole != nil || keptReceivers[key] != nil else { return completion(.failure(.noSuchQueue)) }
        guard !paused.contains(key.account) else { return completion(.failure(.busy)) }
        let parts: [(state: QueueState, keys: [MessageKey])] = Dictionary(grouping: keys) { receivers[$0] }
            .compactMap { receiver, keys in
                (receiver.map { keptReceivers[key]?[$0] } ?? whole).map { (state: $0, keys: keys) }
            }
            .sorted { $0.state.queue.number < $1.state.queue.number }
        var outcome: Result<Int, QueueFault> = .success(0)
        var pending: Int = parts.count
        if parts.isEmpty { completion(outcome) }
        for (state, keys) in parts {
            store.delete(queue: state.queue.number, keys: keys) { [self] result in
                switch result {
                case .failure(let error): outcome = .failure(.store(error))
                case .success(let found):
                    let count: Int = found.count { $0 }
                    if !state.isKept { statistics.deleted += UInt64(count) }
                    if state.pull != nil, count > 0 { wake(state) }
                    outcome = outcome.map { $0 + count }
                }
                pending -= 1
                if pending == 0 { completion(outcome) }
            }
        }
    }
}
