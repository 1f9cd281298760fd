import EventModel
import SansIO
import Scheduler

extension MetricsPage {
    /// The occurrences of schedules, and the number of schedules of each account.
    mutating func add(_ schedules: ScheduleDriver, of accounts: Set<AccountID>) {
        let statistics = schedules.statistics
        single("busbar_schedule_occurrences_total", statistics.taken)
        single("busbar_schedule_occurrences_late_total", statistics.late)
        single("busbar_schedule_occurrences_skipped_total", statistics.skipped)
        single("busbar_schedule_occurrences_refused_total", statistics.refused)
        single(
            "busbar_schedule_lag_milliseconds",
            statistics.lag.milliseconds
        )
        let counts = accounts.map { (account: $0, count: schedules.count(of: $0)) }.filter { $0.count > 0 }
            .sorted { ($1.count, $0.account) < ($0.count, $1.account) }
        family("busbar_account_schedules")
        for (account, count) in counts.prefix(Self.namedAccounts) {
            sample("busbar_account_schedules", [("account", account.description)], count)
        }
        guard counts.count > Self.namedAccounts else { return }
        let rest = counts.dropFirst(Self.namedAccounts).reduce(0) { $0 + $1.count }
        sample("busbar_account_schedules", [("account", "other")], rest)
    }
}
