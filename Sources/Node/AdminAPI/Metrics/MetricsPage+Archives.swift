import Archiving
import StorePorts

extension MetricsPage {
    /// What the archives hold.
    mutating func add(_ archives: Archives) {
        single("busbar_archives", archives.count)
        single("busbar_archived_events", archives.total.events)
        single("busbar_archived_bytes", archives.total.bytes)
    }
}

extension MetricsPage {
    /// What replays do.
    mutating func add(_ replays: Replays) {
        let statistics = replays.statistics
        single("busbar_replays_active", replays.runningCount)
        single("busbar_replayed_events_total", statistics.events)
        single("busbar_replay_refused_events_total", statistics.refused)
        single("busbar_replays_failed_total", statistics.failed)
    }
}
