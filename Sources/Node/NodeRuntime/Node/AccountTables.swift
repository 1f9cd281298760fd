import AWSAPI
import Accounting
import EventModel
import Router

/// The accounts, principals and access keys of a node, ready for use. For many users it takes seconds to make them, so a reload
/// does that beside the shard.
struct AccountTables: Sendable {
    var accounts: Set<AccountID>
    var keys: AccessKeys
    var directory: IdentityDirectory
    var quotas: [AccountID: [Quota: Int]] = [:]
}

extension AccountTables {
    /// - Parameters:
    ///   - accounts: the accounts of the files.
    ///   - general: the quotas of each account that has none of its own.
    init(_ accounts: [NodeConfiguration.Account], quotas general: [Quota: Int]) {
        self.accounts = Set(accounts.map(\.id))
        keys = NodeCore.keys(accounts)
        directory = IdentityDirectory(accounts.map(\.declaration))
        for account in accounts { quotas[account.id] = general.merging(account.quotas) { $1 } }
    }
}
