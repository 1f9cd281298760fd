import EventModel

/// Accounts that move to and from other cells.
extension TenantBook {
    /// An account with readable secrets, and with the digests of its deleted ones.
    private struct MovingAccount: Codable {
        private enum CodingKeys: String, CodingKey { case deletedSecrets }

        let account: IdentityFile.Account
        let deletedSecrets: [String]

        init(_ account: IdentityFile.Account, deletedSecrets: Set<String>) {
            self.account = account
            self.deletedSecrets = deletedSecrets.sorted()
        }

        init(_ bytes: [UInt8], of expected: AccountID) throws {
            self = try CanonicalJSON.decode(bytes)
            guard account.id == expected.description else {
                throw Failure(description: "these identities are of \(account.id)")
            }
        }

        init(from decoder: any Decoder) throws {
            account = try IdentityFile.Account(from: decoder)
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            deletedSecrets = try fields.decodeIfPresent([String].self, forKey: .deletedSecrets) ?? []
        }

        func encode(to encoder: any Encoder) throws {
            try account.encode(to: encoder)
            var fields = encoder.container(keyedBy: CodingKeys.self)
            try fields.encode(deletedSecrets, forKey: .deletedSecrets)
        }
    }

    /// The accounts that the configuration does not declare, each with its organization.
    package var movableAccounts: [String: IdentityFile.Organization?] {
        let configured: Set<String> = Set(declared.map(\.id.description))
        let accounts: [IdentityFile.Account] = file.accounts.filter { !configured.contains($0.id) }
        return Dictionary(accounts.map { ($0.id, $0.organization) }) { first, _ in first }
    }

    package func checkDeparture(of account: AccountID) throws {
        guard !declared.contains(where: { $0.id == account }) else {
            throw Failure(
                description: "\(path) declares account \(account), so it cannot move. Give it a key with "
                    + "`busbar key create`, remove it from the configuration, and make its users and roles again"
            )
        }
        guard !suspended.accounts.contains(account.description) else {
            throw Failure(
                description: "a file has suspended some access of account \(account): reload the newest identity file, "
                    + "or confirm the present one with \(ReloadRefusal.confirmation)"
            )
        }
        _ = try removable(account)
        _ = try sealingKey()
    }

    package func checkArrival(of account: AccountID) throws {
        try checkNew(account, name: nil)
        // The sender asks before it gets the grant, and checks the certificate itself afterwards.
        guard configuration.cluster?.peers.registrar != nil || certificate?.covers(account) != false else {
            throw Failure(description: "the certificate of the cell does not cover account \(account)")
        }
        _ = try sealingKey()
    }

    /// An account as JSON, in which its secrets are readable.
    package func exported(_ account: AccountID) throws -> [UInt8] {
        let sealing: SealingKey = try sealingKey()
        let open: IdentityFile.Account = try file.accounts[file.index(of: account)].changingKeys {
            try sealing.open($0.sealed, keyID: $0.id)
        }
        return Array(try CanonicalJSON.encode(MovingAccount(open, deletedSecrets: deletedSecrets[open.id] ?? [])).utf8)
    }

    /// Adds an account of another cell, and seals its secrets.
    package mutating func take(_ bytes: [UInt8], of account: AccountID) throws {
        let sealing: SealingKey = try sealingKey()
        let moving: MovingAccount = try MovingAccount(bytes, of: account)
        let sealed: IdentityFile.Account = try moving.account.changingKeys { try sealing.seal($0.sealed, keyID: $0.id) }
        file.accounts.removeAll { $0.id == sealed.id }
        let known: Set<String> = Set(identities.keys.map(\.id))
        if let key = sealed.allKeys.first(where: { known.contains($0.id) }) {
            throw Failure(description: "another account of the cell has the access key \(key.id) too: replace it first")
        }
        file.accounts.append(sealed)
        note(moving)
    }

    /// Takes only the revocations from an account that has come already.
    package mutating func withdraw(_ bytes: [UInt8], of account: AccountID) throws {
        let moving: MovingAccount = try MovingAccount(bytes, of: account)
        let revoked: Set<String> = Set(moving.account.allKeys.filter { !$0.active }.map(\.id))
        let present: [IdentityFile.Key] = file.accounts.first { $0.id == moving.account.id }?.allKeys ?? []
        for key in present where key.active && revoked.contains(key.id) { try file.changeKey(key.id, isActive: false) }
        note(moving)
    }

    /// Removes an account that another cell has. Its keys may come back with it.
    package mutating func release(_ account: AccountID) {
        file.accounts.removeAll { $0.id == account.description }
        departed.insert(account.description)
    }

    private mutating func note(_ moving: MovingAccount) {
        guard !moving.deletedSecrets.isEmpty else { return }
        deletedSecrets[moving.account.id, default: []].formUnion(moving.deletedSecrets)
    }
}

extension IdentityFile.Account {
    /// The access keys of the account and of its users.
    fileprivate var allKeys: [IdentityFile.Key] { keys + principals.flatMap(\.keys) }

    /// The account with other texts for the secrets of all keys.
    fileprivate func changingKeys(_ secret: (IdentityFile.Key) throws -> String) throws -> Self {
        let change = { (key: IdentityFile.Key) in
            var key = key
            key.sealed = try secret(key)
            return key
        }
        var account = self
        account.keys = try keys.map(change)
        for index in principals.indices { account.principals[index].keys = try principals[index].keys.map(change) }
        return account
    }
}
