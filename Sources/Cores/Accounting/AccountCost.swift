import EventModel
import SansIO

/// What an account costs a node.
package struct AccountCost: Equatable, Sendable {
    /// The shard's time since the node began to serve.
    package var nanoseconds: Int64 = 0
    /// What the account has reserved now (``MemoryLedger``).
    package var memoryBytes: Int = 0

    package init() {}

    package var milliseconds: Int64 { nanoseconds / 1_000_000 }

    /// The fields for `busbar top` and the console.
    package var json: JSONObject {
        ["cpuMicroseconds": .integer(nanoseconds / 1_000), "memoryBytes": .integer(memoryBytes)]
    }
}

extension AccountLedger {
    /// The shard's turns, which measure the time.
    package var turns: ShardTurns { node.clock.turns }

    package func cost(of account: AccountID) -> AccountCost {
        var cost = AccountCost()
        cost.nanoseconds = turns.nanoseconds(of: .account(account))
        cost.memoryBytes = memory.accounts[account]?.bytes ?? 0
        return cost
    }

    /// The accounts that have used time or memory, in no order.
    package var costlyAccounts: [AccountID] {
        Array(Set(turns.owners.compactMap(\.account)).union(memory.accounts.keys))
    }
}
