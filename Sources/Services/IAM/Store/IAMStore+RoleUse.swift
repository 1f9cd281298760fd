import EventModel
import Router
import ServiceKit

/// When roles were last assumed. The roles of the configuration have no row, so a restart forgets theirs.
extension IAMStore {
    package func lastUse(ofRole role: IAMIdentity, in account: AccountID) -> IAMIdentity.Use? {
        roleUses[identities.key(role.id, of: account)]?.use ?? role.lastUse
    }

    /// Records that a session has started. Its caller does not wait for the write.
    package func noteUse(ofRole id: String, in account: AccountID, region: String) {
        let (key, use) = (identities.key(id, of: account), IAMIdentity.Use(time: now, region: region))
        if let written = roleUses[key]?.written, abs(use.time - written) < Self.useIntervalSeconds {
            roleUses[key]?.use = use
            return
        }
        roleUses[key] = (use, use.time)
        guard identities[key] != nil else { return }
        change(account) { [self] transaction throws(IAMError) in
            guard var role = identities[key], !isHidden(role, in: account) else { return }
            role.lastUse = use
            try transaction.save(role)
        } completion: { [weak router] result in
            guard case .failure(let error) = result else { return }
            router?.warn("the last use of a role was not stored", ["role": id, "reason": error.message])
        }
    }
}
