import Accounting
import EventModel
import SansIO

/// What other accounts have on the buses of each owner. A subscriber may use half of what the others leave (decision 97).
struct SubscriberShares {
    private struct Pair: Hashable {
        let owner: AccountID
        let subscriber: AccountID
    }

    private struct Holdings {
        var ruleCounts: [BusAddress: Int] = [:]
        /// The keys of its rules and target revisions in the store.
        var records: Set<TextKey> = []
    }

    private var holdings: [Pair: Holdings] = [:]
    /// The keys of all target revisions that lead to another account, also those that the owner has put.
    private var targets: [Pair: Set<UInt64>] = [:]

    func targets(to receiver: AccountID, of owner: AccountID) -> Set<UInt64> {
        targets[Pair(owner: owner, subscriber: receiver)] ?? []
    }

    func ruleCount(of subscriber: AccountID, on bus: BusAddress) -> Int {
        holdings[Pair(owner: bus.account, subscriber: subscriber)]?.ruleCounts[bus] ?? 0
    }

    func bytes(of subscriber: AccountID, in owner: AccountID, _ budget: MemoryLedger) -> Int {
        let records: Set<TextKey> = holdings[Pair(owner: owner, subscriber: subscriber)]?.records ?? []
        return records.reduce(0) { $0 + budget.bytes(of: $1.text) }
    }

    mutating func note(_ rule: Rule?, insteadOf former: Rule?, on bus: BusAddress) {
        if let former { count(former, on: bus, isAdded: false) }
        if let rule { count(rule, on: bus, isAdded: true) }
    }

    mutating func note(_ revision: TargetRevision?, insteadOf former: TargetRevision?, key: UInt64) {
        if let former { count(former, key: key, isAdded: false) }
        if let revision { count(revision, key: key, isAdded: true) }
    }

    private mutating func count(_ rule: Rule, on bus: BusAddress, isAdded: Bool) {
        guard rule.createdBy != bus.account else { return }
        let pair: Pair = Pair(owner: bus.account, subscriber: rule.createdBy)
        let count: Int = ruleCount(of: rule.createdBy, on: bus) + (isAdded ? 1 : -1)
        assert(count >= 0, "a rule is removed only after it was added")
        holdings[pair, default: Holdings()].ruleCounts[bus] = count > 0 ? count : nil
        set(CatalogDelta.ruleKey(bus, rule.name), of: pair, isAdded: isAdded)
    }

    private mutating func count(_ revision: TargetRevision, key: UInt64, isAdded: Bool) {
        let target: Target = revision.target
        if let receiver = AccountID(owning: target.arn), receiver != revision.bus.account {
            let pair: Pair = Pair(owner: revision.bus.account, subscriber: receiver)
            if isAdded { targets[pair, default: []].insert(key) } else { targets[pair]?.remove(key) }
            if targets[pair]?.isEmpty == true { targets[pair] = nil }
        }
        guard target.subscription != nil || target.isSubscribed, let subscriber = BusAddress(arn: target.arn)?.account
        else { return }
        let pair: Pair = Pair(owner: revision.bus.account, subscriber: subscriber)
        set("\(CatalogDelta.revisionPrefix)\(key)", of: pair, isAdded: isAdded)
    }

    private mutating func set(_ record: String, of pair: Pair, isAdded: Bool) {
        if isAdded {
            holdings[pair, default: Holdings()].records.insert(TextKey(record))
        } else {
            holdings[pair]?.records.remove(TextKey(record))
            if holdings[pair]?.records.isEmpty == true { holdings[pair] = nil }
        }
    }
}

extension CatalogState {
    /// The targets of an owner's rules that lead to another account, in the order of their keys.
    package func targets(to receiver: AccountID, of owner: AccountID) -> [TargetRevision] {
        subscribers.targets(to: receiver, of: owner).filter { !index.retired.contains($0) }.sorted().compactMap(
            revision
        )
    }

    /// Refuses a further rule of a subscriber that has as many as are still free. Its first rule needs only a free place.
    func checkShareOfRules(of subscriber: AccountID, on bus: BusAddress) throws(CatalogError) {
        let used: Int = subscribers.ruleCount(of: subscriber, on: bus)
        let free: Int = quotas.rulesPerBus - ruleCount(on: bus)
        guard used >= max(1, (used + free) / 2) else { return }
        throw .tooLarge(
            "Account \(subscriber) has its share of the rules of \(bus.arn): \(used), and the bus has room for \(free) more. "
                + "Delete or merge rules, or ask the operator to raise limits.rulesPerBus."
        )
    }

    /// Refuses a change with which the rules of a subscriber would take more of an owner's memory than they leave free.
    func checkShareOfMemory(of subscriber: AccountID, in owner: AccountID, growth: Int, _ budget: MemoryLedger)
        throws(CatalogError)
    {
        guard growth > 0 else { return }
        let wanted: Int = subscribers.bytes(of: subscriber, in: owner, budget) + growth
        let left: Int = budget.limits.accountResources - budget[owner].bytes(for: .resources) - growth
        guard wanted > left else { return }
        throw .tooLarge(
            "The rules of account \(subscriber) would exceed their share of the memory of account \(owner) "
                + "(limits.catalogMegabytes). Delete some, or make them smaller."
        )
    }
}
