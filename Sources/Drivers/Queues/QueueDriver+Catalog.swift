import Accounting
import EventModel
import SansIO
import StorePorts

/// A change of one attribute: a new value, or nil for the default.
public typealias QueueAttributeChange = (name: String, value: String?)

extension QueueDriver {
    static let removalPrefix = "queue-removal/"

    /// Creates a queue, or returns the existing one if it has every given attribute value.
    ///
    /// Fails with ``QueueFault/attributeDiffers(_:)``, ``QueueFault/tooManyQueues(limit:)`` or ``QueueFault/overQuota(_:)``.
    public func create(
        _ key: QueueKey,
        attributes: [QueueAttribute],
        tags: [Tag],
        completion: @escaping (Result<Queue, QueueFault>) -> Void
    ) {
        change(key.account, completion) { [self] done in
            if let existing = queues[key]?.queue {
                for attribute in attributes {
                    // This default is not listed among the attributes.
                    let unset = attribute.name == "KmsDataKeyReusePeriodSeconds" ? "300" : ""
                    let value = existing.attributes.effective(attribute.name) ?? unset
                    guard value.utf8.elementsEqual(attribute.value.utf8) else {
                        return done(.failure(.attributeDiffers(attribute.name)))
                    }
                }
                return done(.success(existing))
            }
            let held = names[QueueTenant(region: key.region, account: key.account)]?.count ?? 0
            guard held < quotas.queuesPerAccount else {
                return done(.failure(.tooManyQueues(limit: quotas.queuesPerAccount)))
            }
            if let excess = accounts[key.account].excessForQueue() { return done(.failure(.overQuota(excess))) }
            var queue = Queue(
                key: key,
                number: store.nextSequence(),
                createdAt: clock.wall,
                modifiedAt: clock.wall,
                attributes: QueueAttributes(attributes.filter { !$0.value.isEmpty }),
                tags: []
            )
            queue.changeTags(tags)
            guard queue.tags.count <= quotas.tagsPerResource else {
                return done(.failure(.tooManyTags(limit: quotas.tagsPerResource)))
            }
            var entry: ConfigurationChange = queue.write
            entry.expectedRevision = 0
            if let text = refuseRecord(entry.key, entry.value?.count ?? 0, key.account) {
                return done(.failure(.tooLarge(text)))
            }
            store.configure([entry]) { [self] result in
                done(result.map { install(queue, inFlight: 0) }.map { queue }.mapError { .store($0) })
            }
        }
    }

    /// Sets attributes of a queue, or restores their defaults.
    public func update(
        _ key: QueueKey,
        attributes changed: [QueueAttributeChange],
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        let setsRetention: Bool = changed.contains { $0.name == "MessageRetentionPeriod" }
        let setsDelay: Bool = changed.contains { $0.name == "DelaySeconds" }
        modify(key, usesReserve: setsRetention, setsDelay: setsDelay, completion) { [self] queue in
            for attribute in changed {
                queue.attributes[attribute.name] = attribute.value
            }
            queue.modifiedAt = clock.wall
        }
    }

    /// Changes the policy of a queue, as it is after all earlier changes; nil stands for none.
    public func updatePolicy(
        of key: QueueKey,
        usesReserve: Bool = false,
        _ edit: @escaping (String?) -> String?,
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        modify(key, usesReserve: usesReserve, completion) { [self] queue in
            let policy: String? = edit(queue.attributes.policy)
            guard !policy.hasSameTexts(as: queue.attributes.policy) else { return }
            queue.attributes["Policy"] = policy
            queue.modifiedAt = clock.wall
        }
    }

    /// Adds tags to a queue; an existing key gets the new value.
    public func tag(
        _ key: QueueKey,
        _ tags: [Tag],
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        modify(key, completion) { queue in queue.changeTags(tags) }
    }

    /// Removes tags from a queue; missing keys are ignored.
    public func untag(
        _ key: QueueKey,
        _ tagKeys: [String],
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        modify(key, completion) { queue in queue.changeTags([], removing: tagKeys) }
    }

    /// Deletes a queue with its messages, also the kept ones. Waiting receives fail with ``QueueFault/noSuchQueue``.
    ///
    /// - Parameters:
    ///   - key: the queue.
    ///   - isMove: whether the queue leaves with its account, which is paused then.
    ///   - completion: receives the outcome.
    public func remove(
        _ key: QueueKey,
        isMove: Bool = false,
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        guard !key.isKept else { return completion(.failure(.noSuchQueue)) }
        removeIncludingKept(key, isMove: isMove, completion: completion)
    }

    /// The same for the owner of the kept queues.
    package func removeIncludingKept(
        _ key: QueueKey,
        isMove: Bool = false,
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        change(key.account, isMove: isMove, completion) { [self] done in
            guard let state = stateIncludingKept(key) else { return done(.failure(.noSuchQueue)) }
            // Expired messages come without the knowledge of the owner of the kept queues, who may have seen this one empty.
            if key.expiredFrom != nil, !isMove, state.isOccupied, keyFault(key)?.isFinal != true {
                return done(.failure(.busy))
            }
            let removed: [QueueState] = [state] + (key.isKept ? [] : partitions(of: key.keptQueue))
            // The note ensures that the messages are removed even if the node stops between the two writes.
            let entries: [ConfigurationChange] = removed.flatMap {
                [
                    ConfigurationChange(key: $0.queue.key.configurationKey, value: nil),
                    ConfigurationChange(key: "\(Self.removalPrefix)\($0.queue.number)", value: Array("{}".utf8)),
                ]
            }
            store.configure(entries.usingReserve) { [self] result in
                if case .failure(let error) = result { return done(.failure(.store(error))) }
                for state in removed { uninstall(state) }
                // The kept queue comes second, so that no expired message arrives after its purge.
                purgeRemoved(state.queue.number) { [self] in
                    for kept in removed.dropFirst() { purgeRemoved(kept.queue.number) }
                }
                done(.success(()))
            }
        }
    }

    func install(_ queue: Queue, inFlight: Int) {
        let state = QueueState(queue, inFlight: inFlight, usage: accounts[queue.key.account])
        guard !state.isKept else { return installKept(state) }
        state.installedAt = clock.now
        queues[queue.key] = state
        onRecord(queue.key.configurationKey, queue.configuration.count, queue.key.account)
        if queuesByNumber.updateValue(state, forKey: queue.number) == nil {
            // The catalog is read in the order of the names, and the numbers are sorted once afterwards.
            let isLoading = unclaimedSizes != nil
            numbers.insert(queue.number, at: isLoading ? numbers.count : numbers.orderedIndex { $0 < queue.number })
        }
        noteSource(nil, queue)
        state.usage.addQueues(1)
        largest.add(queue.number)
        if let size = unclaimedSizes?[queue.number] { note(size, of: state) }
        let tenant = QueueTenant(region: queue.key.region, account: queue.key.account)
        var held = names[tenant] ?? []
        let index = held.orderedIndex(notBefore: { $0.utf8.lexicographicallyPrecedes(queue.key.name.utf8) })
        names[tenant] = nil  // so that the insertion does not copy the array
        held.insert(queue.key.name, at: index)
        names[tenant] = held
        statistics.queues = queues.count
    }

    private func uninstall(_ state: QueueState) {
        let key = state.queue.key
        state.isRemoved = true
        guard !state.isKept else { return uninstallKept(state) }
        queues[key] = nil
        onRecord(key.configurationKey, 0, key.account)
        if queuesByNumber.removeValue(forKey: state.queue.number) != nil {
            numbers.remove(at: numbers.orderedIndex { $0 < state.queue.number })
        }
        noteSource(state.queue, nil)
        forgetMoves(from: state)
        state.usage.addQueues(-1)
        largest.remove(state.queue.number)
        note(.zero, of: state)
        let tenant = QueueTenant(region: key.region, account: key.account)
        names[tenant]?.removeAll { $0.utf8.elementsEqual(key.name.utf8) }
        if names[tenant]?.isEmpty == true { names[tenant] = nil }
        statistics.queues = queues.count
        if let timer = state.wakeTimer { clock.cancel(timer) }
        state.wakeTimer = nil
        state.pull?.view?.noteQueueChanged()
        for watcher in state.watchers { watcher.queueChanged() }
        for waiter in state.waiters {
            finish(waiter, .failure(.noSuchQueue))
        }
    }

    /// Removes the messages of a deleted queue, then the note about them.
    func purgeRemoved(_ number: UInt64, then: @escaping () -> Void = {}) {
        store.purge(queue: number) { [self] result in
            then()
            // After a failure the note stays, and the next start tries again.
            guard case .success = result else { return }
            store.configure([ConfigurationChange(key: "\(Self.removalPrefix)\(number)", value: nil)]) { _ in }
        }
    }

    /// Removes what a receive moved to a dead-letter queue that was deleted meanwhile. The store keeps no order between queues.
    func removeStrays(of number: UInt64) {
        if queuesByNumber[number] == nil { purgeRemoved(number) }
    }

    private func modify(
        _ key: QueueKey,
        usesReserve: Bool = false,
        setsDelay: Bool = false,
        _ completion: @escaping (Result<Void, QueueFault>) -> Void,
        _ edit: @escaping (inout Queue) -> Void
    ) {
        change(key.account, completion) { [self] done in
            guard let state = queues[key] else { return done(.failure(.noSuchQueue)) }
            var queue = state.queue
            edit(&queue)
            guard queue.tags.count <= max(quotas.tagsPerResource, state.queue.tags.count) else {
                return done(.failure(.tooManyTags(limit: quotas.tagsPerResource)))
            }
            var entry: ConfigurationChange = queue.write
            entry.usesReserve = usesReserve
            let bytes = entry.value?.count ?? 0
            if let text = refuseRecord(entry.key, bytes, key.account) { return done(.failure(.tooLarge(text))) }
            store.configure([entry]) { [self] result in
                if case .success = result {
                    noteSource(state.queue, queue)
                    state.queue = queue
                    onRecord(entry.key, bytes, key.account)
                    if setsDelay, queue.attributes.isFIFO {
                        return apply(DelayChange(to: queue.attributes.delay, now: clock.now), to: state, done)
                    }
                }
                done(result.mapError { .store($0) })
            }
        }
    }

    /// The delay of a FIFO queue also holds for the messages that it has (spec: control §13.2). If this fails, the caller's
    /// repetition does the rest.
    private func apply(
        _ change: DelayChange,
        to state: QueueState,
        _ done: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        store.changeDelay(queue: state.queue.number, change) { [self] result in
            wake(state)
            switch result {
            case .success(let rest?): apply(rest, to: state, done)
            case .success(nil): done(.success(()))
            case .failure(let error): done(.failure(.store(error)))
            }
        }
    }

    /// Runs one catalog change of an account after its earlier ones. `body` must call its argument exactly once.
    private func change<Value>(
        _ account: AccountID,
        isMove: Bool = false,
        _ completion: @escaping (Result<Value, QueueFault>) -> Void,
        _ body: @escaping (@escaping (Result<Value, QueueFault>) -> Void) -> Void
    ) {
        let free = limits.pendingChanges - changes.waitingCount
        let own = changes.waitingCount(of: account.number)
        guard free > 0, isMove || own < accounts[account].share(used: own, free: free) else {
            return completion(.failure(.busy))
        }
        changes.run(for: account.number) { [self] end in
            // The account may have been paused while the change waited.
            guard isMove || !paused.contains(account) else { return end { completion(.failure(.busy)) } }
            body { result in
                end { completion(result) }
            }
        }
    }
}
