import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// One atomic change of an account's IAM entities. It enforces unique names, quotas and references.
package final class IAMTransaction {
    private let store: IAMStore
    private let account: AccountID
    fileprivate var writes: [PreparedWrite] = []
    /// Whether the change creates a role while the account may name new placeholders, and must be repeated after a survey of them.
    fileprivate var needsSurvey: Bool = false
    fileprivate var remoteIDs: RemoteIDs = [:]
    /// A principal of another cell. The change is repeated when its id is known.
    fileprivate var unresolved: (arn: String, owner: AccountID)?
    /// Resource policies are edited first, so that no crash leaves a grant to a free name. Then the change is repeated.
    fileprivate var principalChange: PrincipalChange?
    /// The rows of the names that a user or role gives up, and takes.
    private var freedName: ResourceKey?
    private var takenName: ResourceKey?
    /// The policies that the change adds or alters.
    fileprivate var newPolicies: [NamedPolicy] = []

    /// Whether the change may say who is in a ``Team``. Otherwise a tenant could put its role into everybody's menu.
    var isByOperator: Bool = false
    /// Whether the change only deletes or detaches something, so that a full disk takes the rows that it rewrites.
    package var usesReserve: Bool = false

    fileprivate init(_ store: IAMStore, _ account: AccountID) { (self.store, self.account) = (store, account) }

    package func newIdentity(_ kind: IAMIdentity.Kind, name: String, path: String) -> IAMIdentity {
        IAMIdentity(kind: kind, id: newID(kind.traits.idPrefix), name: name, path: path, created: store.now)
    }

    /// Validates a trust policy, and binds the users and roles that it names.
    package func trustPolicy(validating text: String, partition: String) throws(IAMError) -> TrustPolicy {
        try store.trustPolicy(validating: text, partition: partition) { arn, owner in
            if let id = remoteIDs[arn] { return id }
            unresolved = (arn, owner)
            return nil
        }
    }

    package func save(_ identity: IAMIdentity) throws(IAMError) {
        try requireStored(identity)
        if identity.isTeam, !isByOperator,
            store.identity(id: identity.id, in: account)?.trust?.text != identity.trust?.text
        {
            throw IAMError(
                .unmodifiable,
                "The path \(Team.path) is reserved for teams. Only the operator can say who may assume their roles."
            )
        }
        var identity = identity
        let (kind, limits) = (identity.kind, identity.kind.traits)
        if let other = store.identity(kind, named: identity.name, in: account), other.id != identity.id {
            let place = other.declaration == nil ? "" : " The operator has declared it in the configuration."
            throw IAMError(.alreadyExists, "\(kind.title) with name \(identity.name) already exists.\(place)")
        }
        if let former = store.identity(id: identity.id, in: account) {
            principalChange = PrincipalChange(former, to: identity, in: account)
            if principalChange != nil { identity.formerNames.insert(former.name) }
            try IAMError.check(identity.formerNames.count, atMost: FormerNames.maximum, "FormerNamesPerUser")
        } else {
            let count = store.indexes[account]?.names[kind]?.count ?? 0
            try IAMError.check(count + 1, atMost: limits.perAccount, "\(kind.title)sPerAccount")
        }
        try IAMError.check(identity.attachedPolicies.count, atMost: limits.attachedPolicies, "PoliciesPer\(kind.title)")
        try IAMError.check(identity.groups.count, atMost: 10, "GroupsPerUser")
        guard countedInlineSize(of: identity) <= limits.inlineCharacters else {
            throw IAMError(
                .limitExceeded,
                "Maximum policy size of \(limits.inlineCharacters) bytes exceeded for \(kind.rawValue) \(identity.name)"
            )
        }
        try write(identity, named: identity.id, to: store.identities)
        try changeName(from: store.identity(id: identity.id, in: account), to: identity)
        let before = store.identity(id: identity.id, in: account)?.namedPolicies(in: account) ?? []
        note(identity.namedPolicies(in: account), before: before)
        try updatePlaceholders(
            for: identity,
            replacesPlaceholder: !identity.inlinePolicies.isEmpty || !identity.attachedPolicies.isEmpty
        )
    }

    /// What a restore has added must not block other changes, so that policy counts only when it is written.
    private func countedInlineSize(of identity: IAMIdentity) -> Int {
        let name: String = IAMIdentity.restoredPolicyName
        let total: Int = identity.inlinePolicies.values.map(PolicyText.size).reduce(0, +)
        guard let text = identity.inlinePolicies[name],
            store.identity(id: identity.id, in: account)?.inlinePolicies[name]?.utf8.elementsEqual(text.utf8) == true
        else { return total }
        return total - PolicyText.size(text)
    }

    package func delete(_ identity: IAMIdentity) throws(IAMError) {
        try requireStored(identity)
        let conditions: [(isMet: Bool, remedy: String)] = [
            (identity.attachedPolicies.isEmpty, "detach all policies"),
            (identity.inlinePolicies.isEmpty, "delete policies"),
            (store.keys(of: identity, in: account).isEmpty, "delete access keys"),
            (identity.groups.allSatisfy { store.identity(id: $0, in: account) == nil }, "remove users from group"),
            (store.referrers(.membership(groupID: identity.id), in: account).isEmpty, "remove users from group"),
        ]
        if let unmet = conditions.first(where: { !$0.isMet }) {
            throw IAMError(.deleteConflict, "Cannot delete entity, must \(unmet.remedy) first.")
        }
        principalChange = PrincipalChange(identity, to: nil, in: account)
        try write(nil, named: identity.id, to: store.identities)
        try changeName(from: identity, to: nil)
        try updatePlaceholders(for: identity, replacesPlaceholder: true)
    }

    private func changeName(from old: IAMIdentity?, to new: IAMIdentity?) throws(IAMError) {
        func key(_ identity: IAMIdentity?) -> ResourceKey? {
            guard let identity, let kind = identity.kind.declared else { return nil }
            return store.history.key(PrincipalKey(kind, named: identity.name), of: account)
        }
        guard key(old) != key(new) else { return }
        freedName = key(old)
        takenName = key(new)
        guard let old, let freedName else { return }
        do { writes += try store.history.writes(freeing: freedName, from: old.id) } catch { throw IAMError(error) }
    }

    /// Call it when the writes are in force. `resume` runs when the grants to an earlier holder of a new name have ended.
    fileprivate func settleNames(then resume: @escaping () -> Void) {
        if let freedName { store.history.noteFreed(freedName) }
        guard let takenName else { return resume() }
        store.history.review(takenName)
        store.history.rounds.afterRound(takenName, resume)
    }

    private func updatePlaceholders(for role: IAMIdentity, replacesPlaceholder: Bool) throws(IAMError) {
        guard role.kind == .role else { return }
        let (table, key) = (store.placeholders.table, store.placeholders.key(account))
        let isNew: Bool = store.identity(id: role.id, in: account) == nil
        guard var list = store.placeholders.list(with: role, isNew: isNew, in: account) else {
            needsSurvey = true
            return
        }
        // Only the node knows the placeholders. A stack's rollback or deletion would revoke this one for all who use it.
        if list.arns.contains(role.arn(in: account)), isNew, role.tags.contains(where: { $0.key == "busbar:stack" }) {
            let remedy: String = "Give the stack's role another name, or create this one outside the stack."
            throw IAMError(.alreadyExists, "Role with name \(role.name) is in use as a placeholder. \(remedy)")
        }
        if replacesPlaceholder { list.arns.remove(role.arn(in: account)) }
        if list != table[key] { try write(list, named: key.name, to: table) }
    }

    package func newPolicy(name: String, path: String) -> ManagedPolicy {
        ManagedPolicy(arn: "arn:aws:iam::\(account):policy\(path)\(name)", id: newID("ANPA"), created: store.now)
    }

    package func save(_ policy: ManagedPolicy) throws(IAMError) {
        try requireStored(policy)
        let name = policy.name.lowercased()
        let existing = store.policies[store.policies.key(name, of: account)]
        if existing == nil {
            try IAMError.check(store.policies.names(of: account).count + 1, atMost: 1_500, "PoliciesPerAccount")
        } else if existing?.id != policy.id {
            throw IAMError(
                .alreadyExists,
                "A policy called \(policy.name) already exists. Duplicate names are not allowed."
            )
        }
        guard policy.versions.count <= 5 else {
            throw IAMError(
                .limitExceeded,
                "A managed policy can have up to 5 versions. Delete one before you create another."
            )
        }
        try IAMError.check(PolicyText.size(policy.versions.last?.text ?? ""), atMost: 6_144, "PolicySize")
        try write(policy, named: name, to: store.policies)
        note(policy.namedPolicies, before: existing?.namedPolicies ?? [])
    }

    private func note(_ policies: [NamedPolicy], before: [NamedPolicy]) {
        let texts = Dictionary(before.map { ($0.name, $0.text) }) { first, _ in first }
        newPolicies += policies.filter { texts[$0.name] != $0.text }
    }

    package func delete(_ policy: ManagedPolicy) throws(IAMError) {
        try requireStored(policy)
        guard store.referrers(.attachment(policyARN: policy.arn), in: account).isEmpty,
            store.referrers(.boundary(policyARN: policy.arn), in: account).isEmpty
        else { throw IAMError(.deleteConflict, "Cannot delete a policy attached to entities.") }
        guard policy.versions.count == 1 else {
            throw IAMError(
                .deleteConflict,
                "This policy has more than one version. Delete all but the default version first."
            )
        }
        try write(nil, named: policy.name.lowercased(), to: store.policies)
    }

    package func createKey(for user: IAMIdentity, secret: String? = nil) throws(IAMError) -> (
        key: IAMAccessKey, secret: String
    ) {
        try requireStored(user)
        try IAMError.check(store.keys(of: user, in: account).count + 1, atMost: 2, "AccessKeysPerUser")
        var id: String
        repeat {
            id = AccessKeyID.make(.longTerm, account: account, using: &store.router.context.secretGenerator)
        } while store.key(id, in: account) != nil
        let secret = secret ?? Base64.encode(store.router.secureRandom(30))
        let sealed: String
        do { sealed = try store.keys.seal(secret, for: store.keys.key(id, of: account)) } catch {
            throw IAMError(error)
        }
        let key = IAMAccessKey(id: id, userID: user.id, created: store.now, sealedSecret: sealed)
        try save(key)
        return (key, secret)
    }

    package func save(_ key: IAMAccessKey) throws(IAMError) {
        try write(key, named: key.id, to: store.keys)
        // A full disk must not keep a leaked key active.
        writes[writes.count - 1].change.usesReserve = key.status != .active
    }

    package func delete(_ key: IAMAccessKey) throws(IAMError) { try write(nil, named: key.id, to: store.keys) }

    package func create(_ provider: OIDCProvider) throws(IAMError) {
        guard store.provider(at: provider.location, in: account) == nil else {
            throw IAMError(.alreadyExists, "Provider with url https://\(provider.location) already exists.")
        }
        try IAMError.check(
            store.providers.names(of: account).count + 1,
            atMost: 100,
            "OpenIdConnectProvidersPerAccount"
        )
        try save(provider)
    }

    package func save(_ provider: OIDCProvider) throws(IAMError) {
        try IAMError.check(provider.clientIDs.count, atMost: 100, "ClientIdsPerOpenIdConnectProvider")
        try write(provider, named: provider.location, to: store.providers)
    }

    package func delete(_ provider: OIDCProvider) throws(IAMError) {
        try write(nil, named: provider.location, to: store.providers)
    }

    /// Refuses an identity of the configuration.
    package func requireStored(_ identity: IAMIdentity) throws(IAMError) {
        guard identity.declaration != nil else { return }
        throw IAMError(
            .unmodifiable,
            "The \(identity.kind.rawValue) \(identity.name) is declared in the configuration. Only the operator can change it."
        )
    }

    private func requireStored(_ policy: ManagedPolicy) throws(IAMError) {
        if policy.owner == .aws { throw IAMError(.accessDenied, "Cannot change a policy that is managed by AWS.") }
        guard policy.path.hasPrefix(ManagedPolicy.configurationPath) else { return }
        throw IAMError(
            .unmodifiable,
            "The path \(ManagedPolicy.configurationPath) is reserved for the boundaries of the configuration."
        )
    }

    private func newID(_ prefix: String) -> String {
        UniqueID.make(prefix: prefix, from: store.router.secureRandom(UniqueID.randomBytes))
    }

    private func write<Record>(_ record: Record?, named name: String, to table: ResourceTable<Record>) throws(IAMError)
    {
        do { writes.append(try table.prepare(record, at: table.key(name, of: account))) } catch {
            throw IAMError(error)
        }
        writes[writes.count - 1].change.usesReserve = usesReserve
    }
}

extension IAMStore {
    /// Runs `body` after the account's earlier changes, and completes when its writes are durable and in force.
    ///
    /// No entity changes between `body` and the write, so `body` is the place to authorize the caller. It may run repeatedly.
    package func change<Output>(
        _ account: AccountID,
        _ body: @escaping (IAMTransaction) throws(IAMError) -> Output,
        completion: @escaping (Result<Output, IAMError>) -> Void
    ) {
        change(account, remoteIDs: [:], body, completion: completion)
    }

    private func change<Output>(
        _ account: AccountID,
        remoteIDs: RemoteIDs,
        after applied: PrincipalChange? = nil,
        _ body: @escaping (IAMTransaction) throws(IAMError) -> Output,
        completion: @escaping (Result<Output, IAMError>) -> Void
    ) {
        router.credentialStorage.changes.run(for: account.number) { [self, router] end in
            // A rename edits policies between two turns. Another change must not take either name meanwhile.
            if applied?.isDeletion == false {
                for resume in awaitingRename.removeValue(forKey: account) ?? [] {
                    router.clock.yield(for: .account(account), then: resume)
                }
            } else if awaitingRename[account] != nil {
                awaitingRename[account]?.append { [self] in
                    change(account, remoteIDs: remoteIDs, after: applied, body, completion: completion)
                }
                return end {}
            }
            let transaction = IAMTransaction(self, account)
            transaction.remoteIDs = remoteIDs
            let output: Output
            do throws(IAMError) { output = try body(transaction) } catch { return end { completion(.failure(error)) } }
            guard !transaction.writes.isEmpty else { return end { completion(.success(output)) } }
            if let (arn, owner) = transaction.unresolved {
                return end {
                    lookUp(arn, of: owner, for: account) { [weak self] result in
                        switch result {
                        case .failure(let error): completion(.failure(error))
                        case .success(let id):
                            self?.change(
                                account,
                                remoteIDs: remoteIDs.merging([arn: id]) { $1 },
                                body,
                                completion: completion
                            )
                        }
                    }
                }
            }
            if let pending = transaction.principalChange, pending != applied {
                if !pending.isDeletion { awaitingRename[account] = [] }
                return end {
                    updatePolicies(for: pending) { [self] error in
                        let rest = { (change: IAMTransaction) throws(IAMError) -> Output in
                            if let error { throw error }
                            return try body(change)
                        }
                        change(account, remoteIDs: remoteIDs, after: pending, rest, completion: completion)
                    }
                }
            }
            guard transaction.needsSurvey else {
                return router.credentialStorage.commit(transaction.writes, of: account) { result in
                    if case .failure(let error) = result { return end { completion(.failure(IAMError(error))) } }
                    for policy in transaction.newPolicies { self.warn(about: policy) }
                    end { transaction.settleNames { completion(.success(output)) } }
                }
            }
            end {
                placeholders.survey(account) { [self] result in
                    if case .failure(let error) = result { return completion(.failure(IAMError(.store(error)))) }
                    change(account, remoteIDs: remoteIDs, after: applied, body, completion: completion)
                }
            }
        }
    }
}
