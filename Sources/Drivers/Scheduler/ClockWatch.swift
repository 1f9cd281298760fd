import SansIO
import StorePorts

/// Follows what happens to the wall clock and to the database of time zones, also while the node is down.
final class ClockWatch {
    /// What the store remembers of both.
    struct Mark: Equatable {
        /// The wall clock has shown about this time.
        var wall: Timestamp
        /// The edition of the database by which the schedules are due.
        var edition: String

        init(wall: Timestamp, edition: String) {
            self.wall = wall
            self.edition = edition
        }

        init?(_ value: [UInt8]) {
            var reader = ByteReader(value)
            guard let wall = reader.integer(Int64.self) else { return nil }
            self.wall = Timestamp(milliseconds: wall)
            edition = String(decoding: value[reader.position...], as: UTF8.self)
        }

        var value: [UInt8] {
            var bytes: [UInt8] = []
            bytes.appendInteger(wall.milliseconds)
            return bytes + edition.utf8
        }
    }

    /// A pass over all schedules that the clock or the database may have moved.
    struct Review {
        /// Where it goes on.
        var cursor = ScheduleKeys.due
        var edition: String
        /// Grows when the review begins again.
        var round = 0
    }

    private let clock: SteadyClock
    /// How far the wall clock is ahead of the steady one.
    private var lead: Duration
    /// The mark in the store; nil if there is none, because there were no schedules.
    var mark: Mark?
    /// The edition by which the schedules are due.
    var edition: String
    /// The times that nobody saw pass.
    var missed: MissedTimes
    var review: Review?
    /// Whether reviews may have passed over schedules of paused accounts, also in an earlier process, or of another cell.
    var hasPassedOver = true
    private static let step = Duration.seconds(1)
    private static let interval = Duration.seconds(60)

    init(_ clock: SteadyClock, edition: String) {
        self.clock = clock
        self.edition = edition
        let now = clock.now
        lead = clock.wall - now
        missed = MissedTimes(until: clock.wall)
    }

    /// How far the wall clock was set since the last call: forward, or back if the duration is negative.
    func observeStep() -> Duration {
        let now = clock.now
        let present = clock.wall - now
        let distance = present - lead
        guard max(distance, .zero - distance) >= Self.step else { return .zero }
        lead = present
        return distance
    }

    /// Whether the mark in the store is outdated. It stays ahead of the clock until all schedules have followed a clock that
    /// was set back.
    func needsMark(at now: Timestamp) -> Bool {
        guard let mark else { return false }
        return now - mark.wall >= Self.interval || review == nil && (now < mark.wall || edition != mark.edition)
    }

    /// The change that stores a new mark.
    func change(to now: Timestamp) -> ConfigurationChange {
        let mark = Mark(wall: now, edition: edition)
        self.mark = mark
        return ConfigurationChange(key: ScheduleKeys.clock, value: mark.value)
    }
}
