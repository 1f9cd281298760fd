import Archiving
import SansIO
import StorePorts

extension MetricsPage {
    /// What the archives hold, and whether there is room for more.
    mutating func add(_ archives: Archives, now: Timestamp) {
        single("busbar_archives", archives.count)
        single("busbar_archived_events", archives.total.events)
        single("busbar_archived_bytes", archives.total.bytes)
        single("busbar_archive_lost_events_total", archives.lostEvents)
        let seconds = archives.stoppedSince.map { max(1, (now - $0).milliseconds / 1_000) } ?? 0
        single("busbar_archives_stopped_seconds", seconds)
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
