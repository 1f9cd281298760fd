import Accounting
import Metrics
import SansIO
import StorePorts

extension QueueDriver {
    /// Deletes messages; completes with whether each one existed.
    public func delete(
        _ keys: [MessageKey],
        from queue: QueueKey,
        completion: @escaping (Result<[Bool], QueueFault>) -> Void
    ) {
        delete(keys.map { MessageDeletion(key: $0) }, from: queue) { result in
            completion(result.map { outcomes in outcomes.map { $0 == .deleted } })
        }
    }

    /// Deletes messages, some of which only if their receipts still hold; completes with what became of each.
    /// `receivedAt` is when the consumer got them. Only with it can the queue's producers wait for the consumer.
    public func delete(
        _ messages: [MessageDeletion],
        from queue: QueueKey,
        receivedAt: Timestamp? = nil,
        completion: @escaping (Result<[MessageDeletion.Outcome], QueueFault>) -> Void
    ) {
        guard let state = queues[queue] else { return completion(.failure(.noSuchQueue)) }
        guard !paused.contains(queue.account) else { return completion(.failure(.busy)) }
        guard let view = view(of: state) else {
            return deleteRows(messages, from: state, receivedAt: receivedAt, completion: completion)
        }
        view.delete(messages) { [self] result in
            guard case .success(let outcomes) = result else { return completion(result) }
            _ = countDeleted(messages, outcomes, in: state)
            let rest: [Int] = outcomes.indices.filter { outcomes[$0] == .missing }
            guard !rest.isEmpty else { return completion(result) }
            // The account may have begun to move meanwhile.
            guard !paused.contains(queue.account) else { return completion(.failure(.busy)) }
            deleteRows(rest.map { messages[$0] }, from: state, receivedAt: nil) { result in
                guard case .success(let ofRows) = result else { return completion(result) }
                var all: [MessageDeletion.Outcome] = outcomes
                for (index, outcome) in zip(rest, ofRows) { all[index] = outcome }
                completion(.success(all))
            }
        }
    }

    private func countDeleted(
        _ messages: [MessageDeletion],
        _ outcomes: [MessageDeletion.Outcome],
        in state: QueueState
    )
        -> Int
    {
        var deleted: [MessageKey] = []
        deleted.reserveCapacity(messages.count)
        for (message, outcome) in zip(messages, outcomes) where outcome == .deleted { deleted.append(message.key) }
        statistics.deleted += UInt64(deleted.count)
        tally(of: state).count(.messagesDeleted, times: deleted.count)
        if !deleted.isEmpty { onConsumption?(QueueConsumption(.deleted, deleted, in: state.arn)) }
        return deleted.count
    }

    private func deleteRows(
        _ messages: [MessageDeletion],
        from state: QueueState,
        receivedAt: Timestamp?,
        completion: @escaping (Result<[MessageDeletion.Outcome], QueueFault>) -> Void
    ) {
        let now: Timestamp = clock.now
        store.delete(queue: state.queue.number, messages, now: now) { [self] result in
            if case .success(let outcomes) = result {
                let count: Int = countDeleted(messages, outcomes, in: state)
                state.inFlight = max(0, state.inFlight - count)
                if count > 0, let receivedAt {
                    noteDelete(of: count, from: state, receivedAt: receivedAt, askedAt: now)
                }
                // The next messages of the groups may follow.
                if state.queue.attributes.isFIFO || state.pull != nil, count > 0 { wake(state) }
            }
            completion(result.mapError { .store($0) })
        }
    }

    /// Changes how long from now a received message stays hidden, also after its timeout. Completes with false when it is gone,
    /// or if `receipt` is given and the message was received again.
    public func changeVisibility(
        of key: MessageKey,
        receipt: UInt32?,
        in queue: QueueKey,
        to timeout: Duration,
        completion: @escaping (Result<Bool, QueueFault>) -> Void
    ) {
        guard let state = queues[queue] else { return completion(.failure(.noSuchQueue)) }
        guard !paused.contains(queue.account) else { return completion(.failure(.busy)) }
        guard let view = view(of: state) else {
            return changeVisibility(ofRow: key, receipt: receipt, in: state, to: timeout, completion: completion)
        }
        view.changeVisibility(of: key, receipt: receipt, to: timeout) { [self] result in
            guard result == .success(false) else { return completion(result) }
            guard !paused.contains(queue.account) else { return completion(.failure(.busy)) }
            changeVisibility(ofRow: key, receipt: receipt, in: state, to: timeout, completion: completion)
        }
    }

    private func changeVisibility(
        ofRow key: MessageKey,
        receipt: UInt32?,
        in state: QueueState,
        to timeout: Duration,
        completion: @escaping (Result<Bool, QueueFault>) -> Void
    ) {
        let now = clock.now
        store.changeVisibility(
            queue: state.queue.number,
            key: key,
            receipt: receipt,
            now: now,
            visibleAt: now + timeout
        ) { [self] result in
            if case .success(true) = result {
                if timeout <= .zero { state.inFlight = max(0, state.inFlight - 1) }
                wake(state)
            }
            completion(result.mapError { .store($0) })
        }
    }

    /// Removes a queue's messages, also those that have expired and were kept. Fails with ``QueueFault/purgeInProgress`` for a
    /// minute after a purge, or until a restart.
    public func purge(_ queue: QueueKey, completion: @escaping (Result<Void, QueueFault>) -> Void) {
        guard let state = queues[queue] else { return completion(.failure(.noSuchQueue)) }
        guard !paused.contains(queue.account) else { return completion(.failure(.busy)) }
        let now = clock.now
        if let purgedAt = state.purgedAt, now < purgedAt + limits.purgeInterval {
            return completion(.failure(.purgeInProgress))
        }
        state.purgedAt = now
        let finish = { (result: Result<Void, QueueFault>) in
            if case .failure = result { state.purgedAt = nil }
            completion(result)
        }
        guard let view = view(of: state) else { return purgeRows(of: state, completion: finish) }
        view.skipBacklog { [self] result in
            guard case .success = result else { return finish(result) }
            if paused.contains(queue.account) {
                finish(.failure(.busy))
            } else {
                purgeRows(of: state, completion: finish)
            }
        }
    }

    private func purgeRows(of state: QueueState, completion: @escaping (Result<Void, QueueFault>) -> Void) {
        let finish: StoreCompletion<Void> = { completion($0.mapError { .store($0) }) }
        store.purge(queue: state.queue.number) { [self] result in
            guard case .success = result else { return finish(result) }
            state.inFlight = 0
            if state.pull != nil { wake(state) }
            // Only now can no message move there any more.
            guard let kept = stateIncludingKept(state.queue.key.keptQueue) else { return finish(result) }
            store.purge(queue: kept.queue.number, completion: finish)
        }
    }

    /// Counts the messages of a queue.
    public func counts(of queue: QueueKey, completion: @escaping (Result<QueueCounts, QueueFault>) -> Void) {
        guard let state = queues[queue] else { return completion(.failure(.noSuchQueue)) }
        let finish: StoreCompletion<QueueCounts> = { completion($0.mapError { .store($0) }) }
        guard let view = view(of: state) else { return knownCounts(of: state, completion: finish) }
        view.refresh { [self] in knownCounts(of: state, completion: finish) }
    }

    /// The same without asking the owner of a pull queue's log.
    func knownCounts(of state: QueueState, completion: @escaping StoreCompletion<QueueCounts>) {
        // A message that becomes a row meanwhile is counted twice rather than not at all.
        let backlog: ViewBacklog? = view(of: state)?.backlog
        store.counts(queue: state.queue.number, now: clock.now) { result in
            guard let backlog, case .success(var counts) = result else { return completion(result) }
            counts.visible += backlog.waiting
            counts.inFlight += backlog.received
            completion(.success(counts))
        }
    }

    func scheduleSweep() {
        guard !isShutDown, sweepTimer == nil else { return }
        sweepTimer = clock.schedule(after: limits.sweepInterval, for: .node) { [weak self] in
            guard let self else { return }
            sweepTimer = nil
            sweep(numbers, from: 0)
        }
    }

    /// Expires the messages of one queue after the other, so that a sweep over many queues does not block other work.
    private func sweep(_ numbers: [UInt64], from start: Int) {
        guard !isShutDown else { return }
        var index = start
        while index < numbers.count, queuesByNumber[numbers[index]] == nil { index += 1 }
        guard index < numbers.count, let state = queuesByNumber[numbers[index]] else {
            largest.choose()
            return scheduleSweep()
        }
        expiry.expire(state) { [weak self, index] in
            guard let self else { return }
            if !state.isRemoved { largest.see(state.queue.number, state.size) }
            sweep(numbers, from: index + 1)
        }
    }
}
