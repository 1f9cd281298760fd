import Accounting
import EventModel
import SansIO
import Scheduler
import ServiceKit
import StorePorts

/// The catalog of accounts, buses, rules and targets, kept in memory and in the store.
///
/// Changes run one after the other, and accounts take turns. Each change computes its deltas from the state, the store makes
/// them durable, and then they take effect and the caller is told. The catalog belongs to one shard.
public final class Catalog {
    /// What a mutation computes: the deltas to write and the result for the caller.
    public typealias Mutation<Value> = (CatalogState) throws(CatalogError) -> (deltas: [CatalogDelta], value: Value)

    /// The current state.
    public private(set) var state: CatalogState
    private let store: any StorePort
    package let clock: any ClockPort
    package let changes: SerialChanges
    /// The memory of each account's resources, its queues and replays included.
    package let budget: MemoryLedger
    /// The keys of records that could not be decoded, until they are written again.
    private var undecodable: Set<String> = []
    /// Called when rules with a schedule have changed (``CatalogSchedules/takeChangedRules()``).
    package var onScheduledRules: () -> Void = {}
    /// Whether the store had a list of the hosted accounts.
    private var knowsHosted = false
    private var isLoaded = false
    /// Whether the accounts of a new store count as new.
    private let beginsWithNewAccounts: Bool
    /// When the buses or rules of each account last changed, if the store is of that kind.
    package private(set) var changedAt: [AccountID: Timestamp] = [:]
    /// The accounts that the configuration names. This cell hosts them, except those that have moved away or are not here yet.
    package private(set) var declared: Set<AccountID>
    /// Is told of changes that are durable, with the state before them.
    package var onChange: ([CatalogDelta], CatalogState) -> Void = { _, _ in }
    /// Counts steps of compiling for an account.
    package var charge: (AccountID, _ steps: Int) -> Void = { _, _ in }
    /// Begins the keys of rows that are too large to read at the start.
    package static let bulkPrefix: String = "bulk-"
    package static let epochKey = "meta/epoch"
    static let hostedKey = "meta/hosted"

    /// Creates an empty catalog; call ``load(completion:)`` before anything else.
    public init(
        accounts: Set<AccountID>,
        quotas: Quotas,
        regions: Set<String>? = nil,
        beginsWithNewAccounts: Bool = false,
        store: any StorePort,
        clock: any ClockPort,
        memory: MemoryLedger? = nil
    ) {
        budget = memory ?? MemoryLedger(clock: clock)
        changes = SerialChanges(charging: clock)
        declared = accounts
        self.beginsWithNewAccounts = beginsWithNewAccounts
        state = CatalogState(accounts: accounts, quotas: quotas, regions: regions)
        self.store = store
        self.clock = clock
    }

    /// Adds a type of record. Call it before ``load(completion:)``.
    public func register(_ type: any CatalogRecord.Type) {
        precondition(!isLoaded, "\(type) must be registered before the catalog is loaded")
        precondition(!state.prefixes.contains(type.prefix), "the prefix \(type.prefix) is already in use")
        state.register(type)
    }

    /// Reads the catalog from the store.
    ///
    /// - Parameter completion: receives the store's error, or the keys of unreadable entries, which the catalog leaves alone.
    public func load(completion: @escaping (Result<[String], CatalogError>) -> Void) {
        read { [self] result in
            switch result {
            case .failure(let error): completion(.failure(.store(error)))
            case .success(let entries):
                // Buses first, because a rule of the default bus may create the entry of its bus.
                let isRule = { (entry: ConfigurationEntry) in entry.key.utf8.starts(with: CatalogDelta.rulePrefix.utf8)
                }
                let ordered = entries.filter { !isRule($0) } + entries.filter(isRule)
                var unreadable: [String] = []
                clock.inPieces(ordered[...], for: .node) { [self] entry in
                    if !adopt(entry) { unreadable.append(entry.key) }
                } then: { [self] in
                    isLoaded = true
                    undecodable = Set(unreadable)
                    state.accounts = declared.subtracting(state.withheld)
                    noteNewAccounts()
                    restoreRevisions()
                    loadEpoch(unreadable, completion: completion)
                }
            }
        }
    }

    /// Recreates missing target revisions from the copies in their rules. A node that cannot decode a rule takes its revisions
    /// for unused, and deletes them. Does not wait for the write: if it fails, the next start repeats this.
    private func restoreRevisions() {
        var missing: [TargetRevision] = []
        for (address, entry) in state.entries {
            for rule in entry.rules.values {
                for target in rule.targets
                where state.revision(target.key) == nil
                    && !undecodable.contains("\(CatalogDelta.revisionPrefix)\(target.key)")
                {
                    missing.append(TargetRevision(bus: address, rule: rule.name, target: target))
                }
            }
        }
        guard !missing.isEmpty else { return }
        let deltas = missing.sorted { $0.target.key < $1.target.key }.map {
            CatalogDelta.revision(key: $0.target.key, $0)
        }
        for delta in deltas { state.apply(delta) }
        let write = CatalogWrite(deltas)
        write.count(in: budget)
        store.configure(write.changes) { _ in }
    }

    /// The key of a record of an account that could not be decoded; nil if there is none.
    package func undecodableRecord(of account: AccountID) -> String? {
        undecodable.filter { $0.split(separator: "/").dropFirst(2).first == account.description[...] }.min()
    }

    /// Forgets the undecodable records of an account, after a purge has deleted them.
    package func forgetUndecodableRecords(of account: AccountID) {
        while let key = undecodableRecord(of: account) { undecodable.remove(key) }
    }

    /// Reads all entries except bulk data and schedules, which stay in the store because there can be millions.
    private func read(completion: @escaping StoreCompletion<[ConfigurationEntry]>) {
        let ranges: [(from: String, before: String?)] = [
            ("", Self.bulkPrefix), ("bulk.", "schedule"), ("schedulf", nil),
        ]
        var entries: [ConfigurationEntry] = []
        ranges[...].forEachInTurn { [store] range, next in
            store.configuration(from: range.from, before: range.before, limit: .max, within: .nodeWithoutLimit) {
                next($0.map { entries += $0 })
            }
        } completion: { (result: Result<Void, StoreError>) in
            completion(result.map { entries })
        }
    }

    /// Takes an entry of the store into the state; false if it cannot be read.
    private func adopt(_ entry: ConfigurationEntry) -> Bool {
        if entry.key == Self.epochKey {
            let text = String(decoding: entry.value, as: UTF8.self)
            state.epoch = Int64(text).map(Timestamp.init(milliseconds:)) ?? .zero
            return true
        }
        if entry.key == Self.hostedKey {
            knowsHosted = true
            state.hostedSince = Self.decodeHosted(entry.value)
            return true
        }
        if let account = MoveRecord.account(of: entry.key) {
            guard let record = MoveRecord(entry.value) else { return false }
            state.moves[account] = record
            return true
        }
        guard
            state.prefixes.contains(where: { entry.key.utf8.starts(with: $0.utf8) })
        else { return true }
        guard let delta = state.decode(entry) else { return false }
        budget.set(entry.key, bytes: delta.footprint(record: entry.value), of: delta.owner)
        state.apply(delta)
        return true
    }

    private func loadEpoch(_ unreadable: [String], completion: @escaping (Result<[String], CatalogError>) -> Void) {
        guard state.epoch == .zero else {
            completion(.success(unreadable))
            return
        }
        let now = clock.wall
        state.epoch = now
        let change = ConfigurationChange(key: Self.epochKey, value: Array(String(now.milliseconds).utf8))
        store.configure([change]) { result in
            completion(result.map { unreadable }.mapError(CatalogError.store))
        }
    }

    /// Notes when each hosted account came, where that is unknown. Accounts of a new store were there from the beginning, except
    /// on an edge; so were accounts with buses or rules in a store of an older release.
    private func noteNewAccounts() {
        guard state.epoch != .zero else {
            for account in state.accounts { state.hostedSince[account] = beginsWithNewAccounts ? clock.now : .zero }
            return writeHosted()
        }
        let known = knowsHosted ? [] : Set(state.entries.keys.map(\.account))
        let unknown = state.accounts.filter { state.hostedSince[$0] == nil }
        let gone = state.hostedSince.keys.filter { !state.accounts.contains($0) }
        guard !unknown.isEmpty || !gone.isEmpty else { return }
        for account in gone { state.hostedSince[account] = nil }
        for account in unknown { state.hostedSince[account] = known.contains(account) ? .zero : clock.now }
        writeHosted()
    }

    /// Does not wait for the write. If it is lost, the accounts count as new once more after a restart.
    private func writeHosted() {
        let lines = state.hostedSince.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.milliseconds)" }
        let value = Array(lines.joined(separator: "\n").utf8)
        store.configure([ConfigurationChange(key: Self.hostedKey, value: value)]) { _ in }
    }

    private static func decodeHosted(_ bytes: [UInt8]) -> [AccountID: Timestamp] {
        var since: [AccountID: Timestamp] = [:]
        for line in String(decoding: bytes, as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ")
            guard parts.count == 2, let account = AccountID(String(parts[0])), let time = Int64(parts[1]) else {
                continue
            }
            since[account] = Timestamp(milliseconds: time)
        }
        return since
    }

    /// Notes how far the move of an account is, or that it is over. The note counts once it is durable.
    package func note(_ record: MoveRecord?, of account: AccountID, completion: @escaping StoreCompletion<Void>) {
        var change = ConfigurationChange(key: MoveRecord.key(of: account), value: record?.encoded)
        change.usesReserve = record == .purge
        store.configure([change]) { [self] result in
            if case .success = result { state.moves[account] = record }
            completion(result)
        }
    }

    /// Applies a change after all earlier ones of the same account. The buses and rules of accounts that are moving stay as
    /// they are.
    ///
    /// - Parameters:
    ///   - account: the account whose buses or rules change; nil for changes by the node itself.
    ///   - editor: the account that makes the change, if it may be a subscriber.
    ///   - isMove: whether the change belongs to the move of an account.
    ///   - usesReserve: whether the change helps to free space, so that a full disk takes it.
    ///   - mutation: computes the deltas, or throws.
    ///   - completion: receives the outcome once the change is durable and in effect.
    public func perform<Value>(
        for account: AccountID? = nil,
        by editor: AccountID? = nil,
        isMove: Bool = false,
        usesReserve: Bool = false,
        _ mutation: @escaping Mutation<Value>,
        completion: @escaping (Result<Value, CatalogError>) -> Void
    ) {
        changes.run(for: account?.number ?? .max) { [self] end in
            let outcome: (deltas: [CatalogDelta], value: Value)
            let write: CatalogWrite
            do throws(CatalogError) {
                outcome = try mutation(state)
                write = CatalogWrite(outcome.deltas)
                if !isMove { try write.check(against: budget, state) }
                if let account, let editor, editor != account {
                    try state.checkShareOfMemory(of: editor, in: account, growth: write.growth(in: budget), budget)
                }
            } catch {
                return end { completion(.failure(error)) }
            }
            guard !outcome.deltas.isEmpty else { return end { completion(.success(outcome.value)) } }
            guard isMove || !outcome.deltas.contains(where: { $0.changes(state.moving) }) else {
                return end { completion(.failure(.store(StoreError(.conflict, "the account is moving")))) }
            }
            store.configure(usesReserve ? write.changes.usingReserve : write.changes) { [self] result in
                end { [self] in
                    if case .success = result {
                        write.chargeCompiling(from: state, budget, to: charge)
                        write.count(in: budget)
                        undecodable.subtract(write.changes.lazy.map(\.key))
                        if beginsWithNewAccounts, let account { changedAt[account] = clock.now }
                        onChange(outcome.deltas, state)
                        for delta in outcome.deltas { state.apply(delta) }
                        if state.schedules.hasChangedRules { onScheduledRules() }
                    }
                    completion(result.map { outcome.value }.mapError(CatalogError.store))
                }
            }
        }
    }

    /// Calls `then` when the changes have ended that an account has begun.
    package func afterChanges(of account: AccountID, then: @escaping () -> Void) {
        changes.run(for: account.number) { end in end(then) }
    }

    /// Replaces the accounts that this cell hosts, and returns the added ones. The store keeps the data of removed accounts.
    package func host(_ named: Set<AccountID>) -> Set<AccountID> {
        declared = named
        let accounts = named.subtracting(state.withheld)
        // Before the load, nothing may overwrite the times in the store; the load notes the new accounts.
        guard isLoaded else {
            state.accounts = accounts
            return []
        }
        let added = accounts.subtracting(state.accounts)
        let isChanged = accounts != state.accounts
        state.accounts = accounts
        for account in state.hostedSince.keys where !accounts.contains(account) { state.hostedSince[account] = nil }
        for account in added { state.hostedSince[account] = clock.now }
        if isChanged { writeHosted() }
        return added
    }

    /// Notes what the store says about the suspension of an account.
    package func setSuspended(_ isSuspended: Bool, _ account: AccountID) {
        if isSuspended { state.suspensions.insert(account) } else { state.suspensions.remove(account) }
    }

    /// Keeps a target revision that no rule has, or lets it be deleted once no delivery waits for it. This is not stored.
    package func setPinned(_ isPinned: Bool, revision key: UInt64) {
        if isPinned { state.pin(key) } else { state.unpin(key) }
    }

    package func nextKey() -> UInt64 {
        store.nextSequence()
    }

    /// The compiled rules of a bus; nil when there is no such bus.
    public func matcher(_ address: BusAddress) -> BusMatcher? {
        guard let entry = state.entries[address] else {
            return state.bus(address) == nil ? nil : .empty
        }
        return entry.matcher
    }

    /// What events for a bus need of it; nil when there is no such bus.
    package func place(_ address: BusAddress) -> IntakePlace? {
        guard let entry = state.entries[address] else {
            return state.bus(address).map { IntakePlace(policy: $0.policy, matcher: .empty) }
        }
        return IntakePlace(policy: entry.bus.policy, matcher: entry.matcher)
    }

    /// The target revisions that no rule has any more since the last call.
    package func takeNewlyRetired() -> [UInt64] { state.index.takeNewlyRetired() }

    /// The rules whose schedule has changed since the last call, and whether they are new; at first, all rules with a schedule.
    package func takeScheduledRules() -> [(address: ScheduleAddress, isNew: Bool)] {
        state.schedules.takeChangedRules()
    }
}
