import SansIO

extension MetricsPage {
    /// The result of the last reload; zeros before the first.
    package mutating func add(_ report: ReloadReport?) {
        single(
            "busbar_reload_timestamp_seconds",
            (report?.time.milliseconds ?? 0) / 1_000
        )
        single("busbar_reload_refused", report?.refused.count ?? 0)
        single(
            "busbar_reload_needs_restart",
            report?.needsRestart.count ?? 0
        )
    }
}
