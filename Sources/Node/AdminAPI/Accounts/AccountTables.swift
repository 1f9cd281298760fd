import AWSWire
import Accounting
import Authorization
import EventModel
import Gateway
import NodeSettings
import SigV4

/// The accounts, principals and access keys of a node, ready for use. For many users it takes seconds to make them, so a reload
/// does that beside the shard.
package struct AccountTables: Sendable {
    package var accounts: Set<AccountID>
    package var keys: AccessKeys
    package var directory: IdentityDirectory
    package var quotas: [AccountID: [Quota: Int]] = [:]
    /// What ``quotas`` was merged from.
    package var quotaSources: (general: [Quota: Int], own: [AccountID: [Quota: Int]]) = ([:], [:])
    package var legacyKeys: KeyList = KeyList()
    /// Empty for an account without one.
    package var names: [AccountID: String] = [:]
    /// The accounts in which a file has suspended some rights.
    package var withSuspendedRights: Set<AccountID> = []

    package init(
        accounts: Set<AccountID>,
        keys: AccessKeys,
        directory: IdentityDirectory,
        quotas: [AccountID: [Quota: Int]] = [:],
        legacyKeys: KeyList = KeyList()
    ) {
        (self.accounts, self.keys, self.directory) = (accounts, keys, directory)
        (self.quotas, self.legacyKeys) = (quotas, legacyKeys)
    }
}

extension AccountTables {
    /// - Parameters:
    ///   - accounts: the accounts of the files.
    ///   - general: the quotas of each account that has none of its own.
    package init(_ accounts: [NodeConfiguration.Account], quotas general: [Quota: Int]) {
        self.accounts = Set(accounts.map(\.id))
        keys = AccountTables.accessKeys(accounts)
        legacyKeys = KeyList(
            accounts.flatMap { account in
                (account.keys + account.principals.flatMap(\.keys)).map { ($0.id, account.id) }
            }
        )
        directory = IdentityDirectory(accounts.map(\.declaration))
        quotaSources.general = general
        withSuspendedRights = Set(accounts.filter(\.hasSuspendedRights).map(\.id))
        for account in accounts {
            quotas[account.id] = general.merging(account.quotas) { $1 }
            quotaSources.own[account.id] = account.quotas
            names[account.id] = account.name ?? ""
        }
    }
}

extension AccountTables {
    static func accessKeys(_ accounts: [NodeConfiguration.Account]) -> AccessKeys {
        var keys = AccessKeys()
        for account in accounts {
            for key in account.keys {
                keys[key.id] = AccessKeys.Key(
                    credential: .init(secret: key.secret),
                    caller: .root(of: account.id)
                )
            }
            for principal in account.principals where principal.declaration.kind == .user {
                let user = principal.declaration
                let caller = Caller.user(user.arn(in: account.id), name: user.name, of: account.id)
                for key in principal.keys {
                    keys[key.id] = AccessKeys.Key(credential: .init(secret: key.secret), caller: caller)
                }
                for name in principal.certificates { keys.certificates[name] = caller }
            }
        }
        return keys
    }
}

extension NodeConfiguration.Account {
    var declaration: AccountDeclaration {
        var declaration = AccountDeclaration(account: id)
        declaration.organizationID = organizationID
        declaration.organizationPaths = organizationPaths
        declaration.principals = principals.map { principal in
            var declared = principal.declaration
            declared.accessKeyIDs = principal.keys.map(\.id)
            return declared
        }
        declaration.accessKeyIDs = keys.map(\.id)
        declaration.hasRefusedRoles = hasRefusedRoles
        return declaration
    }
}
