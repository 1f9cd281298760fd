import Accounting
import EventModel
import Queues
import SansIO
import StorePorts

/// Kept letters give way to live events: beyond a limit, the oldest ones are deleted. Within an account, the owner and each
/// subscriber hold their letters apart, and the one with the most gives way. What subscribers add never evicts the owner's.
extension KeptLetters {
    /// What a cell keeps however full its disk is, so that another cause of a full disk does not erase the last letters.
    static let minimumCellBytes: Int = 16 << 20
    /// Deleted buses, groups and functions leave their queues behind, and each queue takes memory.
    static let maximumQueuesPerAccount: Int = 2_000
    static let maximumPartitionsPerAccount: Int = 10_000
    /// At least what a letter takes in the store beside its texts.
    private static let letterOverhead: Int = 256
    private static let stepBytes: Int = 1 << 20
    private static let stepLetters: Int = 1_024
    private static let maximumOvershoot: Int = 64 << 20
    private static let diskCheckInterval: Duration = .seconds(1)

    /// The most bytes of an account, apart from the limit of the cell; nil if there is no such limit.
    package func byteLimit(of account: AccountID) -> Int? {
        let quota: Int? = context.ledger[account].quotas[.storedMegabytes].map { $0 << 20 }
        return [quota, context.settings.keptLetters.accountBytes].compactMap { $0 }.min()
    }

    /// The most bytes of all accounts: a quarter of what the disk still takes, so it shrinks as live data grows.
    package var cellByteLimit: Int? { context.ledger.freeBytes.map { max(Self.minimumCellBytes, $0 / 4) } }

    /// The most bytes that a letter takes in the store.
    static func size(of letter: QueueDelivery) -> Int {
        let attributes: Int = letter.attributes.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
        return letter.payload.count + (letter.keptDelivery?.count ?? 0) + (letter.traceHeader?.utf8.count ?? 0)
            + attributes + letterOverhead
    }

    /// False for a letter that would evict all others of its account, and then itself.
    func fits(_ letter: QueueDelivery, in account: AccountID) -> Bool {
        byteLimit(of: account).map { Self.size(of: letter) <= $0 } ?? true
    }

    /// The letters of suspended accounts neither grow nor give way, so they do not count.
    private var cellExcess: Int {
        guard let limit = cellByteLimit, context.ledger.keptBytes > limit else { return 0 }
        let frozen: Int = context.catalog.state.suspended.reduce(0) { $0 + context.ledger[$1].keptBytes }
        return context.ledger.keptBytes - frozen - limit
    }

    /// The account that gives way while the cell is over its limit.
    private var largestAccount: AccountID? {
        guard cellExcess > 0 else { return nil }
        let running: [AccountID] = context.queues.accountsWithKeptQueues.filter {
            !context.catalog.state.suspended.contains($0)
        }
        return running.max { context.ledger[$0].keptBytes < context.ledger[$1].keptBytes }
    }

    private func excess(of account: AccountID) -> Int {
        let own: Int = byteLimit(of: account).map { context.ledger[account].keptBytes - $0 } ?? 0
        return largestAccount == account ? max(own, cellExcess) : own
    }

    /// Whether new letters have to wait, because they come faster than old ones are deleted.
    /// While the largest account is moving, it cannot give way, and the letters of others must not go in its place.
    func isEvictionBehind(_ account: AccountID) -> Bool {
        if cellExcess > Self.maximumOvershoot, let largest = largestAccount, !mayDelete(from: largest) { return true }
        return evicting.contains(account) && excess(of: account) > Self.maximumOvershoot
    }

    /// Evicts letters until an account and the cell are within their limits.
    func enforceLimits(of account: AccountID) {
        evict(from: account)
        enforceCellLimit()
    }

    /// Other data can fill the disk at any time, so this repeats while there is something that could give way.
    private func enforceCellLimit() {
        guard context.isServing, context.ledger.keptBytes > Self.minimumCellBytes else { return }
        if let account = largestAccount { evict(from: account) }
        guard !isDiskCheckScheduled else { return }
        isDiskCheckScheduled = true
        _ = context.clock.schedule(after: Self.diskCheckInterval, for: .node) { [weak self] in
            self?.isDiskCheckScheduled = false
            self?.enforceCellLimit()
        }
    }

    private func evict(from account: AccountID) {
        guard mayDelete(from: account), !evicting.contains(account) else { return }
        let bytes: Int = min(excess(of: account), Self.stepBytes)
        guard bytes > 0 else { return subscriberGrowth[account] = nil }
        guard let queue = nextToEvict(in: account) else { return }
        evicting.insert(account)
        deleteOldest(bytes: bytes, from: queue) { [self] result in
            switch result {
            case .success(let count): noteEviction(of: count, from: queue.key)
            case .failure(let error): context.notice(.storeFailed(error))
            }
            // This also updates the time of the queue's oldest letter.
            expire(queue) { [self] in
                evicting.remove(account)
                guard case .success(1...) = result else { return }
                context.clock.yield(for: .account(account)) { [weak self] in self?.enforceLimits(of: account) }
            }
        }
    }

    /// The queue with the oldest letter of the holder that gives way.
    private func nextToEvict(in account: AccountID) -> KeptQueue? {
        var filled: [KeptQueue] = context.queues.keptQueues(of: account).filter { $0.size.count > 0 }
        if subscriberGrowth[account] != nil, filled.contains(where: { $0.key.receiver != nil }) {
            filled.removeAll { $0.key.receiver == nil }
        }
        var held: [AccountID?: UInt64] = [:]
        for queue in filled { held[queue.key.receiver, default: 0] += queue.size.bytes }
        let most: UInt64? = held.values.max()
        return filled.filter { held[$0.key.receiver] == most }.min(by: Self.isOlder)
    }

    /// Takes note of the letters that have left a subscriber's partition.
    private func noteDeletion(of letters: [QueueMessage], from queue: QueueKey) {
        guard let receiver = queue.receiver else { return }
        for stored in letters {
            guard let letter = QueueMessageContent(encoded: stored.content),
                case .text(let rule)? = letter.attributes.first(where: { $0.name == "RULE_ARN" })?.value
            else { continue }
            missing.note(letter.undeliveredEvent?.envelope ?? [], ofRule: rule, of: queue.account, to: receiver)
        }
        let left: Int = letters.reduce(subscriberGrowth[queue.account] ?? 0) { $0 - $1.content.count }
        subscriberGrowth[queue.account] = left > 0 ? left : nil
    }

    /// Empty queues come first.
    private static func isOlder(_ left: KeptQueue, _ right: KeptQueue) -> Bool {
        (left.size.oldest ?? .zero) < (right.size.oldest ?? .zero)
    }

    private func deleteOldest(bytes: Int, from queue: KeptQueue, completion: @escaping StoreCompletion<UInt64>) {
        context.ledger.memory.reserveRead(bytes, for: .account(queue.key.account)) { [self] reservation in
            context.store.messages(queue: queue.number, after: nil, limit: Self.stepLetters, within: reservation) {
                [self] result in
                if case .success(let letters) = result, !letters.isEmpty {
                    return context.store.delete(queue: queue.number, keys: letters.map { $0.key }) { [self] deleted in
                        if case .success(let found) = deleted {
                            noteDeletion(of: zip(letters, found).filter { $0.1 }.map { $0.0 }, from: queue.key)
                        }
                        completion(deleted.map { found in UInt64(found.count { $0 }) })
                    }
                }
                if case .failure(let error) = result, error.code != .corrupt { return completion(.failure(error)) }
                // Erased and corrupt letters cannot be read, so they go by their time.
                context.store.expireMessages(
                    queue: queue.number,
                    sentBefore: (queue.size.oldest ?? .zero) + .milliseconds(1),
                    now: context.clock.now,
                    completion: completion
                )
            }
        }
    }

    /// Removes the queues with the oldest letters while an account has too many.
    func limitQueues(of account: AccountID) {
        let idle: [KeptQueue] = context.queues.keptQueues(of: account).filter { isIdle($0.key) }
        let partitions: [KeptQueue] = idle.filter { $0.key.receiver != nil }
        var surplus: [KeptQueue] = partitions.count > Self.maximumPartitionsPerAccount ? partitions : []
        if idle.count - partitions.count > Self.maximumQueuesPerAccount {
            surplus = idle.filter { $0.key.receiver == nil }
        }
        guard mayDelete(from: account), let queue = surplus.min(by: Self.isOlder) else { return }
        remove(queue.key) { [self] isGone in
            guard isGone else { return }
            noteEviction(of: queue.size.count, from: queue.key)
            limitQueues(of: account)
        }
    }

    private func noteEviction(of count: UInt64, from queue: QueueKey) {
        guard count > 0 else { return }
        statistics.evicted += count
        logDeletion("the oldest kept letters were deleted to stay within a limit", count: count, from: queue)
    }
}
