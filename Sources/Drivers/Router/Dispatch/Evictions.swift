import Accounting
import Delivery
import EventModel
import Letters
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// Makes room by deleting what an owner has given up: the oldest events of rules with the tag `dropOldest`, and the letters of
/// subscriptions that have ended (decision 97).
package final class Evictions {
    /// An owner, or one of its subscribers.
    private struct Holder: Hashable {
        let owner: AccountID
        let subscriber: AccountID?
    }

    /// What was decided about a shortage. Calls that follow within ``decisionTime`` rely on it.
    private struct Decision {
        let time: Timestamp
        /// The bytes that are being evicted; 0 if nothing would help.
        let freed: Int
    }

    private static let decisionTime: Duration = .milliseconds(100)
    /// Evicted beyond a shortage, so that not every event causes one.
    private static let maximumMargin: Int = 1 << 20
    /// One decision compares so many targets, and looks at further ones only while it lacks bytes.
    private static let comparedTargets: Int = 64

    private unowned let targets: TargetDispatcher
    private var context: RouterContext { targets.context }
    /// The holder of each target that is behind.
    private var holders: [UInt64: Holder] = [:]
    /// These targets, by whether their rule had the tag at the latest look.
    private var evictable: [Holder: Rotation] = [:]
    private var protected: [Holder: Rotation] = [:]
    private var decisions: [Holder: Decision] = [:]
    /// The partitions of each owner whose subscriptions had ended at the latest look.
    private var withdrawn: [AccountID: Set<QueueKey>] = [:]

    init(_ targets: TargetDispatcher) { self.targets = targets }

    /// The targets of subscribers that lag and are never evicted, in no order.
    package var obstructing: [UInt64] {
        holders.keys.filter { key in
            targets.delivery.laggingSince(key) != nil && targets.subscriber(of: key) != nil && !targets.mayEvict(key)
        }
    }

    func note(isBehind: Bool, _ key: UInt64, share: SubscriberShare?) {
        if let holder = holders.removeValue(forKey: key) {
            if evictable[holder]?.remove(key) == true { evictable[holder] = nil }
            if protected[holder]?.remove(key) == true { protected[holder] = nil }
        }
        guard isBehind, let target = targets.ruleTarget(key), target.keyedBus != nil else { return }
        let holder: Holder = Holder(owner: target.account, subscriber: share?.subscriber)
        holders[key] = holder
        if targets.mayEvict(key) {
            evictable[holder, default: Rotation()].add(key)
        } else {
            protected[holder, default: Rotation()].add(key)
        }
    }

    /// Follows a change of a rule's tag. The deliveries of its former targets are found by later decisions.
    func noteChoice(of rule: Rule) {
        for target in rule.targets {
            review(target.key)
            guard let share = targets.share(of: target.key) else { continue }
            decisions[Holder(owner: share.owner.account, subscriber: share.subscriber)] = nil
        }
    }

    private func review(_ key: UInt64) {
        guard let holder = holders[key], (evictable[holder]?.contains(key) == true) != targets.mayEvict(key) else {
            return
        }
        decisions[holder] = nil
        note(isBehind: true, key, share: targets.share(of: key))
    }

    /// Begins to evict what is lacking. Returns whether that will be enough.
    func makeRoom(_ shortage: StorageShortage) -> Bool {
        guard context.isServing, !context.isPaused(shortage.account) else { return false }
        let holder: Holder = Holder(owner: shortage.account, subscriber: shortage.subscriber)
        let now: Timestamp = context.clock.now
        if let last = decisions[holder], (last.time..<last.time + Self.decisionTime).contains(now) {
            if last.freed == 0 || shortage.bytes <= last.freed { return last.freed > 0 }
        }
        let freed: Int = free(shortage, of: holder)
        decisions[holder] = Decision(time: now, freed: freed)
        return freed > 0
    }

    /// Returns the bytes that are being evicted.
    private func free(_ shortage: StorageShortage, of holder: Holder) -> Int {
        let margin: Int = min(Self.maximumMargin, shortage.limit / 16)
        let share: SubscriberShare? = holder.subscriber.map(context.ledger[holder.owner].share(of:))
        // Half of the space that others give back goes to a share.
        if shortage.isOfDisk,
            evictWithdrawn(2 * (shortage.bytes + margin), of: holder.owner, beside: share) >= 2 * shortage.bytes
        {
            return shortage.bytes + margin
        }
        let partitions: [KeptQueue] = share.map(self.partitions(of:))?.filter(mayEvict) ?? []
        let letterBytes: Int = min(share?.letterBytes ?? 0, partitions.reduce(0) { $0 + Int($1.size.bytes) })
        let backlogs: [(key: UInt64, bytes: Int)] = candidates(of: holder, holding: shortage.bytes + margin)
        let available: Int = backlogs.reduce(letterBytes) { $0 + $1.bytes }
        // Evictions that leave the account refused would be losses without a gain.
        guard available >= shortage.bytes else { return 0 }
        let freed: Int = shortage.bytes + min(margin, (available - shortage.bytes) / 2)
        // Letters are older than the deliveries that still wait.
        if letterBytes > 0 {
            targets.keptLetters.evict(bytes: min(freed, letterBytes), from: partitions.map { $0.key })
        }
        guard freed > letterBytes else { return freed }
        let level: Int = Self.level(of: backlogs.map { $0.bytes }, freeing: freed - letterBytes)
        for (key, bytes) in backlogs where bytes > level { targets.delivery.evict(bytes - level, from: key) }
        return freed
    }

    /// Begins to evict the letters of subscriptions that have ended. Returns the bytes of those that it has found.
    private func evictWithdrawn(_ bytes: Int, of owner: AccountID, beside share: SubscriberShare?) -> Int {
        let shares: [SubscriberShare] = context.ledger[owner].nextShares(Self.comparedTargets)
        let next: [KeptQueue] = (shares + [share].compactMap { $0 }).flatMap(partitions(of:))
        let asked: Set<QueueKey> = Set(next.map { $0.key }).union(withdrawn[owner] ?? [])
        let found: [KeptQueue] = (context.withdrawn(among: asked, of: owner) ?? []).compactMap(context.queues.keptQueue)
            .filter { $0.size.count > 0 }.sorted { $0.number < $1.number }
        withdrawn[owner] = found.isEmpty ? nil : Set(found.prefix(Self.comparedTargets).map { $0.key })
        targets.keptLetters.evict(bytes: bytes, from: found.map { $0.key })
        return found.reduce(0) { $0 + Int($1.size.bytes) }
    }

    private func partitions(of share: SubscriberShare) -> [KeptQueue] {
        share.letterQueues.sorted().compactMap { context.queues.key(of: $0).flatMap(context.queues.keptQueue) }
    }

    /// The letters of a partition go in the order of their age, so all rules that add to them need the tag.
    private func mayEvict(_ partition: KeptQueue) -> Bool {
        let keys: [UInt64] = context.targets(of: partition.key)?.map { $0.target.key } ?? []
        return !keys.isEmpty && keys.allSatisfy(targets.mayEvict)
    }

    /// The next backlogs in turn that may be evicted.
    private func candidates(of holder: Holder, holding wanted: Int) -> [(key: UInt64, bytes: Int)] {
        for _ in 0..<min(Self.comparedTargets, protected[holder]?.count ?? 0) {
            if let key = protected[holder]?.next() { review(key) }
        }
        var found: [(key: UInt64, bytes: Int)] = []
        var changed: [UInt64] = []
        var sum: Int = 0
        for _ in 0..<(evictable[holder]?.count ?? 0) {
            guard found.count < Self.comparedTargets || sum < wanted, let key = evictable[holder]?.next() else { break }
            guard targets.mayEvict(key) else {
                changed.append(key)
                continue
            }
            found.append((key, targets.delivery.evictableBytes(of: key)))
            sum += targets.delivery.evictableBytes(of: key)
        }
        for key in changed { review(key) }
        return found
    }

    /// The ARN of the rule whose tag would make room in a full share, for an event of the target `key`.
    func obstacle(in share: SubscriberShare, to key: UInt64) -> String {
        let holder: Holder = Holder(owner: share.owner.account, subscriber: share.subscriber)
        var sizes: [(key: UInt64, bytes: Int)] = (protected[holder]?.first(Self.comparedTargets) ?? []).map {
            ($0, targets.delivery.evictableBytes(of: $0))
        }
        for partition in partitions(of: share) {
            let keys: [UInt64] = context.targets(of: partition.key)?.map { $0.target.key } ?? []
            if let untagged = keys.first(where: { !targets.mayEvict($0) }) {
                sizes.append((untagged, Int(partition.size.bytes)))
            }
        }
        return context.catalog.state.revision(sizes.max { $0.bytes < $1.bytes }?.key ?? key)?.ruleARN ?? "RULE"
    }

    /// The greatest size to which the larger ones must shrink to free so many bytes.
    package static func level(of sizes: [Int], freeing wanted: Int) -> Int {
        assert(wanted >= 0 && wanted <= sizes.reduce(0, +), "only what is there can be freed")
        let descending: [Int] = sizes.sorted(by: >)
        var sum: Int = 0
        for (index, size) in descending.enumerated() {
            sum += size
            let next: Int = index + 1 < descending.count ? descending[index + 1] : 0
            if sum - wanted >= next * (index + 1) { return (sum - wanted) / (index + 1) }
        }
        return 0
    }
}

/// A set of keys that are visited in turn. Each operation takes constant time.
private struct Rotation {
    private var keys: [UInt64] = []
    private var places: [UInt64: Int] = [:]
    private var position: Int = 0

    var count: Int { keys.count }

    func contains(_ key: UInt64) -> Bool { places[key] != nil }

    func first(_ count: Int) -> [UInt64] { Array(keys.prefix(count)) }

    mutating func add(_ key: UInt64) {
        assert(places[key] == nil, "a key is added once")
        places[key] = keys.count
        keys.append(key)
    }

    /// Returns whether the set is empty afterwards.
    mutating func remove(_ key: UInt64) -> Bool {
        if let place = places.removeValue(forKey: key), let last = keys.popLast(), last != key {
            keys[place] = last
            places[last] = place
        }
        return keys.isEmpty
    }

    mutating func next() -> UInt64? {
        guard !keys.isEmpty else { return nil }
        position = (position + 1) % keys.count
        return keys[position]
    }
}
