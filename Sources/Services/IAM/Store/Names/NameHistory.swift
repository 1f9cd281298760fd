import Authorization
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Remembers the names that users and roles have lost, so that a namesake inherits no grant (decision 43).
///
/// When another principal takes such a name, each account ends its grants to it. Until an account has confirmed that, the namesake's
/// requests for its resources wait. A change is in force before it is stored.
package final class NameHistory {
    /// An account forgets its oldest former name for each one beyond these.
    static let maximumNames: Int = 5_000

    let table: ResourceTable<FormerName>
    /// Set by the store, which owns this object.
    weak var store: IAMStore?
    private let context: RouterContext
    private unowned let router: EventRouter
    private(set) lazy var rounds = NoticeRounds(self, router)
    private var unsaved: [ResourceKey: FormerName] = [:]
    private var saving: Set<ResourceKey> = []
    /// The declared principals that each account had last.
    private var declared: [AccountID: [PrincipalKey]] = [:]
    /// See ``EarlierPrincipals/removed``.
    private var removed: [AccountID: [PrincipalKey]] = [:]

    init(_ router: EventRouter) {
        self.router = router
        context = router.context
        table = ResourceTable(router.credentialStorage, quota: .max)
        table.onChange = { [weak self] in self?.publish($0) }
        router.decider.namesakes.onWait = { [weak self] name, account, owner in
            guard let self else { return }
            rounds.hurry(key(name, of: account), to: owner)
        }
    }

    func key(_ name: PrincipalKey, of account: AccountID) -> ResourceKey { table.key(name.description, of: account) }

    subscript(key: ResourceKey) -> FormerName? { unsaved[key] ?? table[key] }

    /// Whether this cell decides about an account's names now.
    func isActive(_ account: AccountID) -> Bool {
        context.isServing && [.active, .suspended].contains(context.accounts[account])
    }

    /// The writes for a stored identity that loses its name, after this cell's policies were edited. Follow them with ``noteFreed(_:)``.
    func writes(freeing key: ResourceKey, from id: String) throws(ResourceError) -> [PreparedWrite] {
        try writes(of: freed(key, from: id, editedStore: context.origin), at: key)
    }

    func noteFreed(_ key: ResourceKey) {
        unsaved[key] = nil
        review(key)
    }

    private func freed(_ key: ResourceKey, from id: String, editedStore: UInt64?) -> FormerName {
        FormerName(id: id, time: context.clock.now, editedStore: editedStore, pending: self[key]?.pending ?? [])
    }

    func resume(from earlier: EarlierPrincipals) {
        if earlier.areComparable { declared = earlier.stored }
        removed = earlier.removed
    }

    /// Follows the declared principals of an account. One that is only suspended is still declared, and so keeps its grants.
    func reviewDeclarations(of account: AccountID) {
        guard let present = presentNames(of: account) else { return }
        if present.contains(where: { $0.kind == .role }) { store?.placeholders.end(in: account) }
        let former: [PrincipalKey] = declared.updateValue(present, forKey: account) ?? present
        let replaced: [PrincipalKey] = removed.removeValue(forKey: account) ?? []
        guard former != present || !replaced.isEmpty else { return }
        let before = Set(former)
        let after = Set(present)
        for name in former.filter({ !after.contains($0) }) + replaced {
            // The ID of a declared principal follows from its ARN, so its successor would pass for it.
            let seed: String = "\(account) \(name) \(context.clock.now.milliseconds)"
            let id: String = UniqueID.derived(prefix: IAMIdentity.Kind(name.kind).traits.idPrefix, from: seed)
            set(freed(key(name, of: account), from: id, editedStore: nil), at: key(name, of: account))
        }
        for name in present where !before.contains(name) {
            let key: ResourceKey = key(name, of: account)
            guard let hidden = store?.storedIdentity(.init(name.kind), named: name.name, in: account) else {
                review(key)
                continue
            }
            set(freed(key, from: hidden.id, editedStore: nil), at: key)
        }
    }

    /// Nil if this cell cannot tell. An account that is removed loses its declared principals.
    private func presentNames(of account: AccountID) -> [PrincipalKey]? {
        if isActive(account) { return context.decider.directory.names(of: account) }
        let isMoving: Bool = context.catalog.state.moving.contains(account)
        return context.isServing && !isMoving && context.accounts[account] == .removed ? [] : nil
    }

    /// Notices that a former name has a new holder, and has the grants to it ended.
    func review(_ key: ResourceKey) {
        guard isActive(key.account), var record = self[key], let name = PrincipalKey(key.name) else { return }
        if !record.isReused, let holder = store?.identity(.init(name.kind), named: name.name, in: key.account),
            holder.id != record.id
        {
            record.pending.formUnion(context.accountsOfAllCells.filter { !wasEdited($0, for: record, of: key.account) })
            record.isReused = true
            return set(record, at: key)
        }
        publish(key)
        rounds.begin(key)
    }

    /// Whether the policies of an account were edited when the name became free, because it was in the principal's cell.
    private func wasEdited(_ owner: AccountID, for record: FormerName, of account: AccountID) -> Bool {
        guard let edited = record.editedStore else { return false }
        let state: CatalogState = context.catalog.state
        return owner == account
            || edited == context.origin && state.accounts.contains(owner) && state.arrival(of: owner) < record.time
    }

    /// Notes that accounts have ended their grants to a name.
    func confirm(_ owners: Set<AccountID>, for told: FormerName, at key: ResourceKey) {
        guard var record = self[key], record.isSameUse(as: told), !record.pending.isDisjoint(with: owners) else {
            return
        }
        record.pending.subtract(owners)
        unsaved[key] = record
        publish(key)
        save(key)
    }

    private func set(_ record: FormerName, at key: ResourceKey) {
        unsaved[key] = record
        review(key)
        save(key)
    }

    /// Tells the decider for which accounts the holder of a name waits.
    func publish(_ key: ResourceKey) {
        guard let name = PrincipalKey(key.name) else { return }
        let owners: Set<AccountID> = self[key]?.pending.subtracting(rounds.unsupported) ?? []
        context.decider.namesakes.keep(name, of: key.account, from: owners)
    }

    private func save(_ key: ResourceKey) {
        guard unsaved[key] != nil, saving.insert(key).inserted else { return }
        let storage: ResourceStorage = router.credentialStorage
        storage.changes.run(for: key.account.number) { [self] end in
            guard let record = unsaved[key] else { return end { saving.remove(key) } }
            let finish = { [self] (result: Result<Void, ResourceError>) in end { endSaving(record, at: key, result) } }
            do throws(ResourceError) {
                storage.commit(try writes(of: record, at: key), of: key.account, completion: finish)
            } catch {
                finish(.failure(error))
            }
        }
    }

    private func endSaving(_ record: FormerName, at key: ResourceKey, _ result: Result<Void, ResourceError>) {
        saving.remove(key)
        if case .failure(let error) = result {
            return router.retrySaving("the end of a principal's name", of: key.account, after: error) { [weak self] in
                self?.save(key)
            }
        }
        if unsaved[key] == record { unsaved[key] = nil } else { save(key) }
    }

    private func writes(of record: FormerName, at key: ResourceKey) throws(ResourceError) -> [PreparedWrite] {
        var write: PreparedWrite = try table.prepare(record.isSettled ? nil : record, at: key)
        // A full disk must not keep a principal from being deleted.
        write.change.usesReserve = true
        guard table[key] == nil, !record.isSettled, table.names(of: key.account).count >= Self.maximumNames,
            let oldest = table.keys(of: key.account).min(by: { table[$0]?.time ?? .zero < table[$1]?.time ?? .zero })
        else { return [write] }
        return [write, try table.prepare(nil, at: oldest)]
    }
}

/// The names are no resources: they keep no account from being removed, or from moving to a cell of an earlier release.
extension NameHistory: DurableService {
    package var name: String { table.name }
    package var keyPrefixes: [String] { table.keyPrefixes }
    package var isOptional: Bool { true }

    package func load(completion: @escaping StoreCompletion<[String]>) { table.load(completion: completion) }

    package func start() {
        store?.placeholders.start()
        for account in context.catalog.state.accounts.union(declared.keys).sorted() { accountChanged(account) }
    }

    package func accountChanged(_ account: AccountID) {
        reviewDeclarations(of: account)
        for key in table.keys(of: account) { review(key) }
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity { table.quiesce(account) }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        declared[account] = nil
        removed[account] = nil
        for key in unsaved.keys where key.account == account {
            unsaved[key] = nil
            publish(key)
        }
        table.remove(account, completion: completion)
    }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { table.export(stage, in: move) }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        table.adopt(piece, in: move, completion: completion)
    }
}
