import EventModel
import IAM
import NodeSettings
import NodeSupport
import Router
import SansIO

/// What tenants have created through IAM, as the routes about all identities see it. Belongs to the shard.
struct TenantIdentities {
    let store: IAMStore

    func has(key id: String) -> Bool { AccessKeyID.account(of: id).flatMap { store.key(id, in: $0) } != nil }

    /// The tenant's user or role of that name, in any letter case, even if it is hidden.
    func identity(_ subject: IdentityFile.Subject) -> IAMIdentity? {
        subject.principal.flatMap {
            store.storedIdentity(IAMIdentity.Kind($0.kind), named: $0.name, in: subject.account)
        }
    }

    func keys(_ query: IdentityQuery, completion: @escaping ([KeysView.Key]) -> Void) {
        if let id = query.id {
            guard let account = AccessKeyID.account(of: id), query.includes(id, of: account),
                let key = store.key(id, in: account), let user = store.identity(id: key.userID, in: account)
            else { return completion([]) }
            return completion([view(of: key, user, account)])
        }
        var found: [KeysView.Key] = []
        visit(query.account) { user, account in
            found += store.keys(of: user, in: account).map { view(of: $0, user, account) }
        } then: {
            completion(found)
        }
    }

    func principals(_ query: IdentityQuery, completion: @escaping ([PrincipalsView.Principal]) -> Void) {
        var found: [PrincipalsView.Principal] = []
        visit(query.account ?? query.id.flatMap { ARN($0) }.flatMap { AccountID($0.account) }) { identity, account in
            let arn: String = identity.arn(in: account)
            guard identity.kind != .group, query.includes(arn, of: account) else { return }
            found.append(
                PrincipalsView.Principal(
                    arn: arn,
                    origin: .iam,
                    isHidden: store.isHidden(identity, in: account),
                    policyCount: identity.inlinePolicies.count + identity.attachedPolicies.count,
                    keyCount: store.keys(of: identity, in: account).count,
                    tags: identity.tags.map { PrincipalTag(key: $0.key, value: $0.value) },
                    policies: query.id == nil ? nil : policies(of: identity, in: account)
                )
            )
        } then: {
            completion(found)
        }
    }

    /// The tenant cannot activate a key that the operator has deactivated.
    func change(
        key id: String,
        _ action: IdentityChange.KeyAction,
        of account: AccountID,
        completion: @escaping (Result<IdentityOutcome, any Error>) -> Void
    ) {
        store.change(account) { [store] change throws(IAMError) in
            let status: IAMAccessKey.Status = action == .activate ? .active : .blocked
            guard var key = store.key(id, in: account), action == .delete || key.status != status else { return false }
            key.status = status
            if action == .delete { try change.delete(key) } else { try change.save(key) }
            return true
        } completion: { (result: Result<Bool, IAMError>) in
            completion(result.map { IdentityOutcome(account: account, isChanged: $0) }.mapError(Self.refusal))
        }
    }

    /// A repetition with the same client token returns the same key.
    func createKey(
        for id: String,
        of account: AccountID,
        token: String,
        completion: @escaping (Result<IdentityOutcome, any Error>) -> Void
    ) {
        store.change(account) { [store] change throws(IAMError) in
            guard let user = store.identity(id: id, in: account), user.kind == .user else {
                throw IAMError(.noSuchEntity, "there is no such user")
            }
            for key in store.keys(of: user, in: account) {
                guard let secret = store.credential(key.id)?.secret, FirstSecret.isMade(secret, for: token) else {
                    continue
                }
                return IdentityOutcome(account: account, isChanged: false, key: .init(id: key.id, secret: secret))
            }
            let made = try change.createKey(for: user, secret: FirstSecret.make(for: token))
            return IdentityOutcome(account: account, isChanged: true, key: .init(id: made.key.id, secret: made.secret))
        } completion: { (result: Result<IdentityOutcome, IAMError>) in
            completion(result.mapError(Self.refusal))
        }
    }

    private static func refusal(_ error: IAMError) -> any Error {
        let statuses: [IAMError.Code: Int] = [.noSuchEntity: 404, .limitExceeded: 409]
        return AdminRefusal(error.message, status: statuses[error.code] ?? 503)
    }

    /// Visits the identities of one account, or of all that have any.
    private func visit(
        _ account: AccountID?,
        _ step: @escaping (IAMIdentity, AccountID) -> Void,
        then: @escaping () -> Void
    ) {
        let all: [(id: String, account: AccountID)] = (account.map { [$0] } ?? store.accounts).flatMap { account in
            store.identityIDs(of: account).map { ($0, account) }
        }
        store.router.clock.inPieces(all[...], for: .node) { [store] entry in
            if let identity = store.identity(id: entry.id, in: entry.account) { step(identity, entry.account) }
        } then: {
            then()
        }
    }

    private func view(of key: IAMAccessKey, _ user: IAMIdentity, _ account: AccountID) -> KeysView.Key {
        KeysView.Key(
            id: key.id,
            account: account.description,
            owner: user.arn(in: account),
            isActive: key.status == .active,
            origin: .iam,
            created: CivilTime(seconds: key.created).iso8601,
            lastUsed: store.lastUse(of: key).map { CivilTime(seconds: $0.time).iso8601 }
        )
    }

    private func policies(of identity: IAMIdentity, in account: AccountID) -> [PrincipalsView.Policy] {
        var found: [PrincipalsView.Policy] = []
        func add(_ name: String, _ text: String?) { if let text { found.append(.init(name: name, text: text)) } }
        for holder in [identity] + identity.groups.sorted().compactMap({ store.identity(id: $0, in: account) }) {
            let source: String = holder.kind == .group ? " of group \(holder.name)" : ""
            for (name, text) in holder.inlinePolicies.sorted(by: { $0.key < $1.key }) {
                add("policy \(name)\(source)", text)
            }
            for arn in holder.attachedPolicies.sorted() {
                add("policy \(arn)\(source)", store.policy(arn, in: account)?.text)
            }
        }
        add("permissions boundary", identity.boundary.flatMap { store.policy($0, in: account)?.text })
        add("trust policy", identity.trust?.text)
        return found
    }
}
