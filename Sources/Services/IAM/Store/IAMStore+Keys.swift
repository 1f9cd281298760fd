import EventModel
import Router
import ServiceKit

/// What authentication needs of an access key.
package struct KeyCredential {
    package let account: AccountID
    package let secret: String
    package let userARN: String
    package let userID: String
}

/// An access key in memory, with its secret decrypted.
final class OpenKey {
    var generation: UInt64 = 0
    /// Nil if the key may not sign.
    var credential: KeyCredential?
    var lastUse: IAMAccessKey.Use?
    /// The time of the last use that was given to the store.
    var writtenUse: Int?
}

extension IAMStore {
    /// The most by which the stored last use of a key or a role lags behind.
    static let useIntervalSeconds: Int = 900

    package func key(_ id: String, in account: AccountID) -> IAMAccessKey? { keys[keys.key(id, of: account)] }

    package func keys(of user: IAMIdentity, in account: AccountID) -> [IAMAccessKey] {
        (indexes[account]?.keys[user.id] ?? []).sorted().compactMap { key($0, in: account) }
    }

    package func lastUse(of key: IAMAccessKey) -> IAMAccessKey.Use? { openKeys[key.id]?.lastUse ?? key.lastUse }

    /// The credential of an active key whose account this cell hosts.
    package func credential(_ id: String) -> KeyCredential? {
        var open = openKeys[id]
        if open?.generation != keyGeneration { open = reopen(id) }
        return open?.credential.flatMap { isHosted($0.account) ? $0 : nil }
    }

    private func reopen(_ id: String) -> OpenKey? {
        guard let account = AccessKeyID.account(of: id), let key = key(id, in: account) else { return nil }
        let open = openKeys[id] ?? OpenKey()
        openKeys[id] = open
        (open.generation, open.credential) = (keyGeneration, nil)
        open.writtenUse = open.writtenUse ?? key.lastUse?.time
        guard key.status == .active, let user = identity(id: key.userID, in: account), !isHidden(user, in: account)
        else { return open }
        guard let secret = keys.open(key.sealedSecret, for: keys.key(id, of: account)) else {
            // A reload may bring the right sealing key.
            open.generation = 0
            router.warn("the sealing key does not open the secret of an access key", ["key": id])
            return open
        }
        open.credential = KeyCredential(
            account: account,
            secret: secret,
            userARN: user.arn(in: account),
            userID: user.id
        )
        return open
    }

    /// Records that a key has authenticated a request. The request does not wait for the write.
    package func noteUse(of id: String, service: String, region: String) {
        guard let open = openKeys[id], let account = open.credential?.account else { return }
        let use = IAMAccessKey.Use(time: now, service: service, region: region)
        open.lastUse = use
        if let written = open.writtenUse, abs(use.time - written) < Self.useIntervalSeconds { return }
        open.writtenUse = use.time
        change(account) { [self] transaction throws(IAMError) in
            guard var key = key(id, in: account) else { return }
            key.lastUse = use
            try transaction.save(key)
        } completion: { [weak router] result in
            guard case .failure(let error) = result else { return }
            router?.warn("the last use of an access key was not stored", ["key": id, "reason": error.message])
        }
    }
}
