import Accounting
import EventModel
import Queues
import SansIO

/// What accounts use. Each family names at most ``namedAccounts`` accounts or `LargestQueues.limit` queues, and adds up the
/// others under the name `other`.
extension MetricsPage {
    static let namedAccounts: Int = 100

    mutating func add(_ queues: [QueueFigures], now: Timestamp) {
        func add(_ name: String, _ value: (QueueFigures) -> UInt64?) {
            family(name)
            for figures in queues {
                guard let value = value(figures) else { continue }
                let queue = figures.queue
                let labels = [
                    ("account", queue?.account.description ?? "other"), ("region", queue?.region ?? "other"),
                    ("queue", queue?.name ?? "other"),
                ]
                sample(name, labels, value)
            }
        }
        add("busbar_queue_messages") { $0.messages }
        add("busbar_queue_bytes") { $0.bytes }
        add("busbar_queue_oldest_age_seconds") { figures in
            figures.oldest.map { UInt64(max(0, (now - $0).milliseconds / 1_000)) }
        }
    }

    mutating func add(_ ledger: AccountLedger) {
        let largest = ledger.accounts.sorted { $0.storedBytes + $0.keptBytes > $1.storedBytes + $1.keptBytes }
        func add(_ name: String, _ place: KeyPath<AccountUsage, Int>) {
            family(name)
            for usage in largest.prefix(Self.namedAccounts) {
                sample(name, [("account", usage.account.description)], usage[keyPath: place])
            }
            guard largest.count > Self.namedAccounts else { return }
            let rest = largest.dropFirst(Self.namedAccounts).reduce(0) { $0 + $1[keyPath: place] }
            sample(name, [("account", "other")], rest)
        }
        add("busbar_account_stored_bytes", \.ownBytes)
        add("busbar_account_subscriber_bytes", \.subscriberBytes)
        add("busbar_account_archived_bytes", \.archivedBytes)
        add("busbar_account_queues", \.queues)
        add("busbar_account_calls_under_way", \.callsUnderWay)
        add("busbar_account_connections", \.connections)
        addRefusals(ledger.refused)
        addLargest("busbar_account_steps_total", largest.map { ($0.account, $0.work.steps) })
        addLargest("busbar_account_step_limits_total", largest.map { ($0.account, $0.work.exhaustions) })
        let costs = ledger.costlyAccounts.map { (account: $0, cost: ledger.cost(of: $0)) }
        addLargest("busbar_account_cpu_milliseconds_total", costs.map { ($0.account, $0.cost.milliseconds) })
        addLargest("busbar_account_memory_bytes", costs.map { ($0.account, $0.cost.memoryBytes) })
        let turns = ledger.turns
        single("busbar_unowned_cpu_milliseconds_total", turns.nanoseconds(of: .node) / 1_000_000)
        single("busbar_long_turns_total", turns.longTurns)
        single("busbar_longest_turn_milliseconds", turns.longestTurn / 1_000_000)
    }

    /// Names the accounts with the highest values. If these are counters, the sum of the others never decreases either.
    private mutating func addLargest<Value: BinaryInteger>(_ name: String, _ values: [(AccountID, Value)]) {
        family(name)
        let ranked = values.sorted { $0.1 == $1.1 ? $0.0 < $1.0 : $0.1 > $1.1 }
        for (account, value) in ranked.prefix(Self.namedAccounts) {
            sample(name, [("account", account.description)], value)
        }
        guard ranked.count > Self.namedAccounts else { return }
        sample(name, [("account", "other")], ranked.dropFirst(Self.namedAccounts).reduce(0) { $0 + $1.1 })
    }

    /// The accounts come in the order of their first refusals, so that a counter always has the same name.
    private mutating func addRefusals(_ accounts: [AccountUsage]) {
        let name = "busbar_quota_refusals_total"
        family(name)
        for usage in accounts.prefix(Self.namedAccounts) {
            for (quota, count) in usage.refusals.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                sample(name, [("account", usage.account.description), ("quota", quota.rawValue)], count)
            }
        }
        let others = accounts.dropFirst(Self.namedAccounts)
        for quota in Quota.allCases {
            let count = others.reduce(UInt64(0)) { $0 + ($1.refusals[quota] ?? 0) }
            if count > 0 { sample(name, [("account", "other"), ("quota", quota.rawValue)], count) }
        }
    }
}
