import Queues
import ServiceKit

extension StoredTable {
    /// The router also declares the tables of queues and schedules, because it owns their services.
    package static let ofRouter: [StoredTable] = [
        StoredTable(KeyPauseRecord.self),
        StoredTable(DeletedBusPolicy.self),
        StoredTable(RoleBinding.self),
        StoredTable(SuspensionRecord.self),
        StoredTable(AccountRow.self),
        StoredTable(QueueKey.configurationPrefix, .goesBack),
        StoredTable(QueueKey.keptPrefix, .goesBack),
        StoredTable("queue-removal/", .goesBack),
        StoredTable("schedule/", .goesBack),
        StoredTable("schedule-clock", .goesBack),
        StoredTable("schedule-count/", .goesBack),
        StoredTable("schedule-due/", .goesBack),
        StoredTable("schedule-group/", .goesBack),
        StoredTable(MetricStore.prefix, .goesBack),
        StoredTable(ClockMarks.key, .goesBack),
        StoredTable(EdgeRetentions.prefix, .goesBack),
        StoredTable(KnownAccounts.prefix, .goesBack),
        StoredTable(MovedRetentions.prefix, .goesBack),
        StoredTable(FormerTarget.prefix, .goesBack),
        StoredTable(StoreOrigins.initialKey, .goesBack),
        StoredTable(StoreOrigins.key, .staysLatest),
    ]
}
