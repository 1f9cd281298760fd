import Accounting
import Arrivals
import EventModel
import Queues
import SansIO
import StorePorts

/// Letters are evicted only where somebody has chosen that: those of a subscription that has ended, those of a subscriber whose
/// owner allows it, and those beyond a limit that the operator has set.
extension KeptLetters {
    /// The partitions of an owner whose subscriptions were withdrawn or cancelled.
    struct Withdrawals {
        /// Nil if this node could not tell.
        let partitions: Set<QueueKey>?
        let reviewedAt: Timestamp
    }

    private static let stepBytes: Int = 1 << 20
    private static let stepLetters: Int = 1_024
    /// A review asks the policy of a bus about each subscriber that has letters.
    private static let reviewInterval: Duration = .seconds(2)

    /// The bytes of an account beyond which its oldest letters are evicted; nil if there is no such limit.
    package var byteLimit: Int? { settings.accountBytes }

    func reviewWithdrawals(of owner: AccountID) {
        if let latest = withdrawals[owner], host.clock.now - latest.reviewedAt < Self.reviewInterval { return }
        let filled: [KeptQueue] = host.queues.keptQueues(of: owner).filter {
            $0.size.count > 0 && $0.key.receiver != nil
        }
        let found: Set<QueueKey>? = filled.isEmpty ? [] : host.withdrawn(among: Set(filled.map { $0.key }), of: owner)
        withdrawals[owner] = Withdrawals(partitions: found, reviewedAt: host.clock.now)
    }

    /// Deletes the oldest letters of some kept queues of one account, until about so many bytes are free or the queues are empty.
    ///
    /// An account has one eviction at a time, and a call during it does nothing. A subscriber's losses are noted in ``missing``.
    package func evict(bytes: Int, from queues: [QueueKey], completion: @escaping () -> Void = {}) {
        guard let account = queues.first?.account, mayDelete(from: account), evicting.insert(account).inserted else {
            return completion()
        }
        assert(queues.allSatisfy { $0.account == account }, "the queues belong to one account")
        continueEviction(of: bytes, from: queues, of: account) { [self] in
            evicting.remove(account)
            completion()
        }
    }

    private func continueEviction(
        of bytes: Int,
        from keys: [QueueKey],
        of account: AccountID,
        completion: @escaping () -> Void
    ) {
        let filled: [KeptQueue] = keys.compactMap(host.queues.keptQueue).filter { $0.size.count > 0 }
        guard bytes > 0, mayDelete(from: account),
            let queue = filled.min(by: { ($0.size.oldest ?? .zero) < ($1.size.oldest ?? .zero) })
        else { return completion() }
        deleteOldest(bytes: min(bytes, Self.stepBytes), from: queue) { [self] result in
            switch result {
            case .success(let deleted):
                statistics.evicted += deleted.count
                logDeletion("the oldest kept letters were evicted", count: deleted.count, from: queue.key)
            case .failure(let error): host.noteFailure(error)
            }
            // This also updates the time of the queue's oldest letter.
            expire(queue) { [self] in
                guard case .success(let deleted) = result, deleted.count > 0 else { return completion() }
                host.clock.yield(for: .account(account)) { [self] in
                    continueEviction(of: bytes - Int(deleted.bytes), from: keys, of: account, completion: completion)
                }
            }
        }
    }

    /// Evicts what an account has beyond ``byteLimit``. The holder with the most letters gives way, and the owner after all subscribers.
    func enforceLimit(of account: AccountID) {
        guard let limit = byteLimit, !evicting.contains(account) else { return }
        let before: Int = host.ledger[account].keptBytes
        guard before > limit else { return }
        let filled: [KeptQueue] = host.queues.keptQueues(of: account).filter { $0.size.count > 0 }
        var held: [AccountID: UInt64] = [:]
        for queue in filled {
            if let subscriber = queue.key.receiver { held[subscriber, default: 0] += queue.size.bytes }
        }
        let holder: AccountID? = held.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
        let evicted: UInt64 = statistics.evicted
        evict(bytes: before - limit, from: filled.filter { $0.key.receiver == holder }.map { $0.key }) { [self] in
            if statistics.evicted > evicted { enforceLimit(of: account) }
        }
    }

    private func deleteOldest(bytes: Int, from queue: KeptQueue, completion: @escaping StoreCompletion<BacklogSize>) {
        host.ledger.memory.reserveRead(bytes, for: .account(queue.key.account)) { [self] reservation in
            host.store.messages(queue: queue.number, after: nil, limit: Self.stepLetters, within: reservation) {
                [self] result in
                if case .success(let letters) = result, !letters.isEmpty {
                    return host.store.delete(queue: queue.number, keys: letters.map { $0.key }) { [self] deleted in
                        completion(
                            deleted.map { found in
                                noteDeletion(of: zip(letters, found).filter { $0.1 }.map { $0.0 }, from: queue.key)
                            }
                        )
                    }
                }
                if case .failure(let error) = result, error.code != .corrupt { return completion(.failure(error)) }
                // Erased and corrupt letters cannot be read, so they go by their time.
                let bound: Timestamp = (queue.size.oldest ?? .zero) + .milliseconds(1)
                let average: UInt64 = queue.size.bytes / queue.size.count
                host.store.expireMessages(queue: queue.number, sentBefore: bound, now: host.clock.now) { expired in
                    completion(expired.map { BacklogSize(count: $0, bytes: $0 * average) })
                }
            }
        }
    }

    /// Takes note of the letters that have left a queue, and returns their size.
    private func noteDeletion(of letters: [QueueMessage], from queue: QueueKey) -> BacklogSize {
        for stored in letters {
            guard let receiver = queue.receiver, let letter = QueueMessageContent(encoded: stored.content),
                case .text(let rule)? = letter.attributes.first(where: { $0.name == "RULE_ARN" })?.value
            else { continue }
            missing.note(letter.undeliveredEvent?.envelope ?? [], ofRule: rule, of: queue.account, to: receiver)
        }
        return BacklogSize(count: UInt64(letters.count), bytes: letters.reduce(0) { $0 + UInt64($1.content.count) })
    }
}
