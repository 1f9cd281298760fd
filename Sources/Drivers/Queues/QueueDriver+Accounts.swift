import EventModel
import SansIO
import StorePorts

/// Queues that move to another cell with their account.
extension QueueDriver {
    /// Lets nobody change the queues and messages of these accounts. Receives that wait there end without messages, and move
    /// tasks end.
    public func pause(_ accounts: Set<AccountID>) {
        let added = accounts.subtracting(paused)
        paused = accounts
        guard !added.isEmpty else { return }
        for number in waiting.keys.sorted() {
            guard let waiter = waiting[number], added.contains(waiter.state.queue.key.account) else { continue }
            finish(waiter, .success([]))
        }
        for number in moves.keys.sorted() {
            for move in moves[number] ?? [] where added.contains(move.state.queue.key.account) {
                _ = cancelMove(id: move.task.id)
            }
        }
    }

    /// Calls `then` when the changes of queues have ended that an account has begun.
    public func afterChanges(of account: AccountID, then: @escaping () -> Void) {
        changes.run(for: account.number) { end in end(then) }
    }

    /// Whether no move task and no receive moves messages between the queues of an account any more. The store keeps no order
    /// between queues, so whoever reads them all would otherwise miss a message.
    public func isAtRest(_ account: AccountID) -> Bool {
        let isMoving = moves.values.joined().contains { $0.isActive && $0.state.queue.key.account == account }
        let isReceiving = names.contains { tenant, names in
            tenant.account == account
                && names.contains { name in
                    let state = queues[QueueKey(region: tenant.region, account: account, name: name)]
                    return state.map { $0.receiving > 0 } ?? false
                }
        }
        return !isMoving && !isReceiving
    }

    /// All queues of an account, in the order of their ARNs, with their rows of the configuration.
    public func entries(of account: AccountID) -> [(queue: Queue, entry: ConfigurationEntry)] {
        let keys = names.filter { $0.key.account == account }.flatMap { tenant, names in
            names.map { QueueKey(region: tenant.region, account: account, name: $0) }
        }
        return keys.compactMap { queues[$0]?.queue }.sorted { $0.key.description < $1.key.description }
            .map { ($0, ConfigurationEntry(key: $0.key.configurationKey, value: $0.configuration, revision: 0)) }
    }

    /// One of an account's queues; nil when it has none.
    public func anyQueue(of account: AccountID) -> QueueKey? {
        let tenant = names.keys.filter { $0.account == account }.min { $0.region < $1.region }
        return tenant.flatMap { tenant in
            names[tenant]?.first.map { QueueKey(region: tenant.region, account: account, name: $0) }
        }
    }

    /// Creates a queue from a row of another store.
    ///
    /// - Parameters:
    ///   - entry: the row.
    ///   - account: the owner; a row of another account is refused.
    ///   - completion: receives the number that the queue had, and the one that it has here.
    public func adopt(
        _ entry: ConfigurationEntry,
        of account: AccountID,
        completion: @escaping (Result<(former: UInt64, number: UInt64), QueueFault>) -> Void
    ) {
        guard var queue = Queue(entry), queue.key.account == account else {
            return completion(.failure(.store(StoreError(.corrupt, "\(entry.key) cannot be read"))))
        }
        let former = queue.number
        renumber(&queue)
        changes.run(for: account.number) { [self, queue] end in
            guard stateIncludingKept(queue.key) == nil else {
                return end { completion(.failure(.attributeDiffers("QueueArn"))) }
            }
            store.configure([queue.write]) { [self] result in
                end { [self] in
                    if case .success = result { install(queue, inFlight: limits.inFlightPerQueue) }
                    completion(result.map { (former, queue.number) }.mapError { .store($0) })
                }
            }
        }
    }

    /// Puts messages of another store into a queue. They keep their state and order, and get new keys.
    public func adopt(_ messages: [QueueMessage], into number: UInt64, completion: @escaping StoreCompletion<Void>) {
        var messages = messages
        let state = queuesByNumber[number]
        for index in messages.indices {
            rekey(&messages[index], in: state)
            messages[index].group = state?.group(QueueMessageContent.groupID(in: messages[index].content))
        }
        store.send(QueueSend(queue: number, messages: messages, durable: true)) { completion($0.map { _ in }) }
    }
}
