import EventModel
import Replication

/// The accounts of a cell state as a node uses them: with the secrets of the keys that work.
///
/// An account is hosted even if its secrets are not readable here, so that its events and messages are kept.
struct CellAccounts: Sendable {
    private(set) var all: [NodeConfiguration.Account] = []
    private(set) var problems: [UnfitCause: String] = [:]
    /// The IDs of the declared keys whose secrets are neither in the files nor readable in the state.
    private(set) var keysWithoutSecret: [String] = []
    private var declared: [NodeConfiguration.Account] = []
    private var identities: [NodeConfiguration.Account] = []
    /// The version and the sealing key of the identities, if they were decoded without errors.
    private var source: [String?]?

    /// Identities that are unchanged since `former` are not decoded again.
    init(_ state: CellState, secrets: MemberSecrets, after former: CellAccounts?) throws {
        let entries: [String: String] = state.entries
        // A restore can put later tombstones beside earlier keys.
        let deleted: Set<String> = Set(state.deletedSecrets.values.joined())
        declared = try state.configuredAccounts(without: deleted).replacingSecrets { key in
            let secret: String? = secrets.secret(digest: key.secret, in: entries)
            if secret == nil {
                problems[.settings] = "it lacks the secret of access key \(key.id)"
                keysWithoutSecret.append(key.id)
            }
            return secret
        }
        source = [entries[EntryKind.identityVersionKey], secrets.identityKey?.fingerprint]
        if let former, former.source == source {
            identities = former.identities
        } else {
            try decodeIdentities(entries, secrets)
            identities = identities.replacingSecrets { key in
                let isDeleted: Bool = !deleted.isEmpty && deleted.contains(MemberSecrets.digest(of: key))
                return isDeleted || state.isMarked(Suspension.keyPrefix, key) ? nil : key.secret
            }
        }
        join()
        try SuspendedPrincipals(in: state).apply(to: &all)
    }

    func apply(to node: inout NodeConfiguration) {
        node.accounts = all
        node.fileAccounts = declared
        node.identityAccounts = identities
    }

    /// What both have counts as the configuration declares it. A user keeps the keys of both.
    private mutating func join() {
        all = declared
        let shared: Set<String> = declared.isEmpty ? [] : AccountFacts(declared).shared(with: AccountFacts(identities))
        var further: [String: [NodeConfiguration.Key]] = [:]
        for account in shared.isEmpty ? [] : identities {
            for principal in account.principals {
                further[AccountFacts.name(principal, of: account)] = principal.keys.filter {
                    !shared.contains(AccountFacts.name($0))
                }
            }
        }
        for (index, account) in declared.enumerated() where !further.isEmpty {
            for (place, principal) in account.principals.enumerated() {
                all[index].principals[place].keys += further[AccountFacts.name(principal, of: account)] ?? []
            }
        }
        all.merge(identities.without(shared))
    }

    private mutating func decodeIdentities(_ entries: [String: String], _ secrets: MemberSecrets) throws {
        let file: IdentityFile = try IdentityFile(entries: entries)
        var errors: [FileRemark] = []
        identities = file.accounts(sealing: secrets.identityKey, remarks: &errors)
        guard let error = errors.first else { return }
        source = nil
        problems[error.path.contains(".keys[") ? .sealingKey : .settings] = error.text
        // A running process keeps a key that works.
        for key in secrets.sealingKeys.values {
            var remaining: [FileRemark] = []
            let accounts: [NodeConfiguration.Account] = file.accounts(sealing: key, remarks: &remaining)
            guard remaining.count < errors.count else { continue }
            identities = accounts
            errors = remaining
        }
    }
}

extension CellState {
    /// The accounts of the configuration, with the keys and rights that are in force. The keys have digests in place of their secrets.
    package func configuredAccountsInForce() throws -> [NodeConfiguration.Account] {
        var accounts: [NodeConfiguration.Account] = try configuredAccounts(without: Set(deletedSecrets.values.joined()))
        try SuspendedPrincipals(in: self).apply(to: &accounts)
        return accounts
    }

    /// Leaves out the keys that are inactive or suspended, or have one of the `deleted` digests.
    fileprivate func configuredAccounts(without deleted: Set<String>) throws -> [NodeConfiguration.Account] {
        try DeclaredEntries.decode(entries).replacingSecrets { key in
            let isOff: Bool = isMarked(Self.inactivePrefix, key) || isMarked(Suspension.keyPrefix, key)
            return isOff || deleted.contains(key.secret) ? nil : key.secret
        }
    }

    fileprivate func isMarked(_ prefix: String, _ key: NodeConfiguration.Key) -> Bool {
        entries[prefix + EntryPath.escaped(key.id)] != nil
    }
}
