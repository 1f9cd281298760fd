import Encryption
import EventModel
import SansIO
import StorePorts

/// The content of the catalog, for questions and for mutations that compute their deltas.
public struct CatalogState {
    package final class Entry {
        package var bus: Bus
        var rules: [String: Rule] = [:]
        /// The names of the rules in byte order.
        fileprivate(set) var sortedNames: [String] = []
        /// The names of the rules with a target, by its ARN, in byte order.
        fileprivate var namesByTarget: [String: [String]] = [:]
        /// The compiled rules. They follow each change, so that no event waits until they are compiled.
        private(set) var matcher = BusMatcher.empty

        init(_ bus: Bus) {
            self.bus = bus
        }

        /// Puts, replaces or removes a rule. The cost does not grow with the number of rules.
        fileprivate func change(_ name: String, _ rule: Rule?) {
            if rules[name] == nil, rule != nil { CatalogIndex.insert(name, into: &sortedNames) }
            if rule == nil { CatalogIndex.remove(name, from: &sortedNames) }
            let (former, present) = (Set(rules[name]?.targets.map(\.arn) ?? []), Set(rule?.targets.map(\.arn) ?? []))
            for arn in former.subtracting(present) {
                CatalogIndex.remove(name, from: &namesByTarget[arn, default: []])
                if namesByTarget[arn]?.isEmpty == true { namesByTarget[arn] = nil }
            }
            for arn in present.subtracting(former) { CatalogIndex.insert(name, into: &namesByTarget[arn, default: []]) }
            rules[name] = rule
            var changed = matcher
            // `changed` is now the only reference, so the change copies nothing.
            matcher = .empty
            if let rule { changed.put(rule) } else { changed.remove(name) }
            matcher = changed
        }
    }

    /// Accounts that this cell hosts.
    public internal(set) var accounts: Set<AccountID> {
        didSet { notePauses() }
    }
    /// When the store was created; also the creation time of default buses.
    public internal(set) var epoch: Timestamp
    /// When accounts came to this cell; zero for those that the store began with.
    var hostedSince: [AccountID: Timestamp] = [:]
    /// Limits that apply to every account.
    public let quotas: Quotas
    /// Regions in which accounts have a default bus; nil for any.
    public let regions: Set<String>?
    /// The accounts that are moving to or from another cell, and those that came lately.
    public internal(set) var moves: [AccountID: MoveRecord] = [:] {
        didSet {
            moving = Set(moves.filter(\.value.isPaused).keys)
            withheld = Set(moves.filter(\.value.isWithheld).keys)
            notePauses()
        }
    }
    /// The accounts that stand still: those of ``moving`` and of ``suspended``.
    public private(set) var paused: Set<AccountID> = []
    /// The accounts that not even the node may change now, because they are moving or being purged.
    package private(set) var moving: Set<AccountID> = []
    /// The hosted accounts that an operator has suspended.
    package private(set) var suspended: Set<AccountID> = []
    /// The accounts with a suspension, whether they are hosted or not.
    var suspensions: Set<AccountID> = [] {
        didSet { notePauses() }
    }
    /// The accounts that another cell hosts, whatever the configuration says.
    package private(set) var withheld: Set<AccountID> = []
    package private(set) var entries: [BusAddress: Entry] = [:]
    package private(set) var revisions: [UInt64: TargetRevision] = [:]
    package var index = CatalogIndex()
    private(set) var subscribers: SubscriberShares = SubscriberShares()
    package private(set) var pausedRules: PausedRules = PausedRules()
    /// What the catalog contains for schedules.
    package var schedules = CatalogSchedules()
    /// The accounts that own the storage of services.
    package var storageOwners: [StorePlace: KeyedResource] = [:]
    /// The key prefixes of all entities and registered records.
    private(set) var prefixes: [String] = CatalogDelta.prefixes
    private var recordTypes: [any CatalogRecord.Type] = []
    private var sections: [ObjectIdentifier: Any] = [:]
    /// The target revisions that services use without a rule.
    private var pinned: Set<UInt64> = []

    init(accounts: Set<AccountID>, quotas: Quotas, regions: Set<String>?) {
        self.accounts = accounts
        self.quotas = quotas
        self.regions = regions
        epoch = .zero
    }

    private mutating func notePauses() {
        suspended = suspensions.intersection(accounts)
        paused = moving.union(suspended)
    }

    /// The bus at an address; a hosted account always has its default bus.
    public func bus(_ address: BusAddress) -> Bus? {
        if let entry = entries[address] { return entry.bus }
        guard address.name == BusAddress.defaultName, accounts.contains(address.account),
            regions?.contains(address.region) ?? true
        else { return nil }
        return Bus(created: epoch)
    }

    /// Whether a bus is ready for events of remote cells: it has a policy, and a rule with a target.
    public func isReady(_ address: BusAddress) -> Bool {
        guard let entry = entries[address], entry.bus.policy != nil else { return false }
        return entry.rules.values.contains { !$0.targets.isEmpty }
    }

    /// Whether a bus, its policy or its rules may still follow, because the account came to this cell less than `span` ago.
    package func isPending(_ address: BusAddress, span: Duration?, now: Timestamp) -> Bool {
        guard let span, isNew(address.account, span: span, now: now) else { return false }
        return !isReady(address)
    }

    /// When an account came to this cell; zero if the store began with it.
    package func arrival(of account: AccountID) -> Timestamp { hostedSince[account] ?? .zero }

    /// Whether an account came to this cell less than `span` ago.
    public func isNew(_ account: AccountID, span: Duration, now: Timestamp) -> Bool {
        guard let since = hostedSince[account], since != .zero else { return false }
        // If the clock was set back by more than `span`, no account counts as new.
        return now - since < span && since - now < span
    }

    /// The bus at an address.
    ///
    /// - Throws: ``CatalogError/noSuchBus(_:)``.
    public func existingBus(_ address: BusAddress) throws(CatalogError) -> Bus {
        guard let bus = bus(address) else { throw .noSuchBus(address.name) }
        return bus
    }

    /// The rule of that name.
    ///
    /// - Throws: ``CatalogError/noSuchBus(_:)`` or ``CatalogError/noSuchRule(rule:bus:)``.
    public func existingRule(_ name: String, on address: BusAddress) throws(CatalogError) -> Rule {
        _ = try existingBus(address)
        guard let rule = entries[address]?.rules[name] else { throw .noSuchRule(rule: name, bus: address.name) }
        return rule
    }

    /// A rule; nil if it or its bus does not exist.
    package func rule(_ name: String, on address: BusAddress) -> Rule? {
        bus(address) == nil ? nil : entries[address]?.rules[name]
    }

    /// The names of an account's buses in a region, in byte order. A hosted account always has its default bus.
    public func busNames(of account: AccountID, region: String) -> [String] {
        index.busNames(of: account, region: region)
    }

    /// The buses of an account that were created or that have rules or a policy, sorted by ARN.
    public func storedBuses(of account: AccountID) -> [BusAddress] {
        Self.sortedByARN(index.buses(of: account).filter { entries[$0] != nil })
    }

    /// Every bus that was created or that has rules or a policy, sorted by ARN.
    public var storedBuses: [(address: BusAddress, bus: Bus)] {
        Self.sortedByARN(entries.keys).compactMap { address in entries[address].map { (address, $0.bus) } }
    }

    private static func sortedByARN(_ buses: some Sequence<BusAddress>) -> [BusAddress] {
        buses.map { (arn: $0.arn, bus: $0) }.sorted { $0.arn.utf8.lexicographicallyPrecedes($1.arn.utf8) }.map(\.bus)
    }

    /// The names of a bus's rules in byte order.
    public func ruleNames(on address: BusAddress) -> [String] {
        entries[address]?.sortedNames ?? []
    }

    /// The names of a bus's rules that have a target with this ARN, in byte order.
    public func ruleNames(on address: BusAddress, withTarget arn: String) -> [String] {
        entries[address]?.namesByTarget[arn] ?? []
    }

    /// The number of a bus's rules.
    public func ruleCount(on address: BusAddress) -> Int {
        entries[address]?.rules.count ?? 0
    }

    /// The target revision of a key, even when its rule is gone.
    public func revision(_ key: UInt64) -> TargetRevision? {
        revisions[key]
    }

    mutating func apply(_ delta: CatalogDelta) {
        switch delta {
        case .bus(let address, let bus?):
            entry(address).bus = bus
        case .bus(let address, nil):
            for rule in (entries[address]?.rules ?? [:]).values {
                use([], insteadOf: rule.targets)
                schedules.note(nil, insteadOf: rule, on: address)
                subscribers.note(nil, insteadOf: rule, on: address)
                pausedRules.note(nil, named: rule.name, on: address)
            }
            if entries.removeValue(forKey: address) != nil { update(BusesInUse.self) { $0.add(-1, to: address) } }
            index.remove(address)
        case .rule(let address, let name, let rule):
            let entry = entry(address)
            use(rule?.targets ?? [], insteadOf: entry.rules[name]?.targets ?? [])
            schedules.note(rule, insteadOf: entry.rules[name], on: address)
            subscribers.note(rule, insteadOf: entry.rules[name], on: address)
            pausedRules.note(rule, named: name, on: address)
            entry.change(name, rule)
        case .revision(let key, let revision):
            if let former = revisions[key] {
                index.remove(revision: key, of: former.bus.account)
                schedules.remove(former)
                update(BusesInUse.self) { $0.add(-1, to: former.bus) }
            }
            subscribers.note(revision, insteadOf: revisions[key], key: key)
            revisions[key] = revision
            guard let revision else { return }
            schedules.add(revision)
            update(BusesInUse.self) { $0.add(1, to: revision.bus) }
            let rule = entries[revision.bus]?.rules[revision.rule]
            let isUsed = rule?.targets.contains { $0.key == key } ?? false || pinned.contains(key)
            // Whoever runs schedules forgets their revisions.
            let isKept = isUsed || revision.scheduleGroup != nil
            index.add(revision: key, of: revision.bus.account, isUsed: isKept)
        case .record(let record): record.apply(to: &self)
        }
    }

    /// Keeps a target revision that no rule has, until ``unpin(_:)``.
    package mutating func pin(_ key: UInt64) {
        pinned.insert(key)
        index.use(key)
    }

    /// Lets a pinned revision be deleted once no delivery waits for it.
    package mutating func unpin(_ key: UInt64) {
        pinned.remove(key)
        if revisions[key] != nil { index.retire(key) }
    }

    mutating func register(_ type: any CatalogRecord.Type) {
        recordTypes.append(type)
        prefixes.append(type.prefix)
    }

    /// Decodes an entry of the store; nil if it is malformed or does not belong to the catalog.
    package func decode(_ entry: ConfigurationEntry) -> CatalogDelta? {
        CatalogDelta(entry: entry, recordTypes: recordTypes)
    }

    /// The section of a service.
    package func section<Section: CatalogSection>(_ type: Section.Type) -> Section {
        sections[ObjectIdentifier(type)] as? Section ?? Section()
    }

    /// Changes the section of a service. It is taken out meanwhile, so that its collections are not copied.
    package mutating func update<Section: CatalogSection>(_ type: Section.Type, _ change: (inout Section) -> Void) {
        var section = sections.removeValue(forKey: ObjectIdentifier(type)) as? Section ?? Section()
        change(&section)
        sections[ObjectIdentifier(type)] = section
    }

    /// Notes that a rule has other targets than before.
    private mutating func use(_ targets: [Target], insteadOf former: [Target]) {
        for target in former where revisions[target.key] != nil { index.retire(target.key) }
        for target in targets { index.use(target.key) }
    }

    private mutating func entry(_ address: BusAddress) -> Entry {
        if let entry = entries[address] { return entry }
        let entry = Entry(Bus(created: epoch))
        entries[address] = entry
        index.add(address)
        update(BusesInUse.self) { $0.add(1, to: address) }
        return entry
    }
}

extension CatalogState {
    /// The rules of a bus that have a target with an ARN, in the order of their names.
    package func rules(withTarget arn: String, on bus: BusAddress) -> [Rule] {
        entries[bus].map { entry in (entry.namesByTarget[arn] ?? []).compactMap { entry.rules[$0] } } ?? []
    }
}
