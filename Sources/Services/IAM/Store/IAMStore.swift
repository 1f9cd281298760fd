import Authorization
import Encryption
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// The IAM entities of a cell's accounts, together with a read-only view of the configuration's users and roles.
///
/// A name in the configuration hides a stored identity of that name, whose keys and sessions then do not work.
package final class IAMStore {
    package unowned let router: EventRouter
    let identities: ResourceTable<IAMIdentity>
    let policies: ResourceTable<ManagedPolicy>
    let keys: ResourceTable<IAMAccessKey>
    let providers: ResourceTable<OIDCProvider>
    package let placeholders: PlaceholderRoles
    let history: NameHistory
    private(set) var indexes: [AccountID: AccountIndex] = [:]
    /// For each account in which a user is being renamed, the changes that wait for that.
    var awaitingRename: [AccountID: [() -> Void]] = [:]
    /// The keys that requests have named since the start.
    var openKeys: [String: OpenKey] = [:]
    /// By role: its last use since the start, and the time of the last one that was given to the store.
    var roleUses: [ResourceKey: (use: IAMIdentity.Use, written: Int)] = [:]
    /// Changes whenever an ``OpenKey`` may be out of date.
    var keyGeneration: UInt64 = 1

    var directory: IdentityDirectory { router.decider.directory }
    package var now: Int { Int(router.now.seconds) }

    /// Adds IAM's tables to a router, and lets its decider read them.
    package init(_ router: EventRouter) {
        self.router = router
        // Transactions check the quotas, with IAM's messages.
        identities = ResourceTable(router.credentialStorage, quota: .max)
        policies = ResourceTable(router.credentialStorage, quota: .max)
        keys = ResourceTable(router.credentialStorage, quota: .max)
        providers = ResourceTable(router.credentialStorage, quota: .max)
        placeholders = PlaceholderRoles(router)
        history = NameHistory(router)
        history.store = self
        placeholders.index = { [weak self] in self?.indexes[$0] }
        identities.onChange = { [decider = router.decider] in decider.invalidate($0.account) }
        policies.onChange = identities.onChange
        placeholders.table.onChange = identities.onChange
        identities.onReplace = { [weak self] key, old, new in
            guard let self else { return }
            indexes[key.account, default: AccountIndex()].replace(old, with: new)
            if new == nil { roleUses[key] = nil }
            for id in indexes[key.account]?.keys[key.name] ?? [] { openKeys[id]?.generation = 0 }
        }
        identities.onAccountChange = { [weak self] in self?.warnIfHidden($0) }
        keys.onReplace = { [weak self] key, old, new in
            guard let self else { return }
            indexes[key.account, default: AccountIndex()].replace(old, with: new)
            if new == nil { openKeys[key.name] = nil } else { openKeys[key.name]?.generation = 0 }
            if old?.status == .active, new?.status != .active { self.router.decider.noteChange(of: key.account) }
        }
        router.decider.store = self
        router.durableServices.add(placeholders.table, policies, identities, keys, providers, history)
        router.calls.register(ReuseNotice.method) { [self] in ReuseNotice.serve($0, in: self, respond: $1) }
        router.calls.register(Self.lookupMethod) { [self] call, respond in
            let id = principalID(String(decoding: call.body, as: UTF8.self), in: call.account)
            respond(.success(Array((id ?? "").utf8)))
        }
        router.credentialSealer.onGeneratedKeyUse = { [weak router] in
            guard router?.encryption.status.phase == .off else { return }
            router?.warn("a credential is sealed with a key that backups contain; set endpoints.sealingKeyFile", [:])
        }
    }

    /// Call it before the node starts.
    package func recall(_ earlier: EarlierPrincipals) {
        for account in earlier.accountsWithRoles { placeholders.end(in: account) }
        history.resume(from: earlier)
    }

    package func isHosted(_ account: AccountID) -> Bool { router.catalog.state.accounts.contains(account) }

    /// An identity of the configuration or of the store, by its name in any letter case.
    package func identity(_ kind: IAMIdentity.Kind, named name: String, in account: AccountID) -> IAMIdentity? {
        declared(kind, name, account).map { IAMIdentity($0, in: account) }
            ?? storedIdentity(kind, named: name, in: account)
    }

    /// The same only of the store, even if it is hidden.
    package func storedIdentity(_ kind: IAMIdentity.Kind, named name: String, in account: AccountID) -> IAMIdentity? {
        indexes[account]?.id(kind, named: name).flatMap { identity(id: $0, in: account) }
    }

    /// The accounts that have had stored identities since the start, hosted or not.
    package var accounts: [AccountID] { indexes.keys.sorted() }

    /// A stored identity, even if it is hidden.
    package func identity(id: String, in account: AccountID) -> IAMIdentity? {
        identities[identities.key(id, of: account)]
    }

    package func isHidden(_ identity: IAMIdentity, in account: AccountID) -> Bool {
        identity.declaration == nil && declared(identity.kind, identity.name, account) != nil
    }

    /// The ids of an account's stored identities.
    package func identityIDs(of account: AccountID) -> [String] { identities.names(of: account) }

    /// The first visible identities after a lower-case name, in the order of their lower-case names.
    package func identities(_ kind: IAMIdentity.Kind, of account: AccountID, after: String, limit: Int) -> [IAMIdentity]
    {
        let stored = indexes[account]?.names[kind] ?? []
        let declared = kind.declared.map { directory.principals($0, of: account) } ?? []
        let names =
            stored[stored.orderedIndex { $0.name <= after }...].prefix(limit).map(\.name)
            + declared[declared.orderedIndex { $0.name.lowercased() <= after }...].prefix(limit).map {
                $0.name.lowercased()
            }
        return Set(names).sorted().prefix(limit).compactMap { identity(kind, named: $0, in: account) }
    }

    /// The ids of the identities that refer to a policy or group.
    package func referrers(_ reference: AccountIndex.Reference, in account: AccountID) -> Set<String> {
        indexes[account]?.referrers[reference] ?? []
    }

    /// A managed policy that an account can see, by its ARN in any partition.
    package func policy(_ text: String, in account: AccountID) -> ManagedPolicy? {
        guard var parsed = ARN(text) else { return nil }
        parsed.partition = "aws"
        let (arn, name) = (parsed.description, ManagedPolicy.name(in: text))
        var candidates = [ManagedPolicy.aws[arn], policies[policies.key(name.lowercased(), of: account)]]
        if parsed.resource.hasPrefix("policy\(ManagedPolicy.configurationPath)") {
            candidates += IAMIdentity.Kind.allCases.map {
                declared($0, name, account).flatMap { ManagedPolicy(boundaryOf: $0, in: account) }
            }
        }
        return candidates.compactMap { $0 }.first { $0.arn.utf8.elementsEqual(arn.utf8) }
    }

    package func policies(of account: AccountID) -> [ManagedPolicy] {
        policies.keys(of: account).compactMap { policies[$0] }
    }

    package func provider(at location: String, in account: AccountID) -> OIDCProvider? {
        providers[providers.key(location, of: account)]
    }

    package func providers(of account: AccountID) -> [OIDCProvider] {
        providers.keys(of: account).compactMap { providers[$0] }
    }

    private func declared(_ kind: IAMIdentity.Kind, _ name: String, _ account: AccountID) -> PrincipalDeclaration? {
        kind.declared.flatMap { directory.principal($0, named: name, in: account) }
    }

    func warnIfHidden(_ key: ResourceKey) {
        guard let identity = identities[key], isHidden(identity, in: key.account) else { return }
        router.warn(
            "the configuration hides an IAM identity of the same name, which has no access meanwhile",
            ["identity": identity.arn(in: key.account)]
        )
    }
}
