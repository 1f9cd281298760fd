import EventModel
import SansIO

/// `at(yyyy-mm-ddThh:mm:ss)`: once, in local time (spec: patterns §8.5).
public struct OneTimeExpression: Sendable, Hashable {
    /// The seconds from 1970-01-01T00:00:00 to the time, both on the same local clock.
    public let localSeconds: Int

    /// Parses the text between the parentheses.
    init(_ content: ArraySlice<UInt8>) throws(ScheduleError) {
        guard let seconds = CivilTime(content.span, form: "0000-11-22T33:44:55")?.secondsSince1970 else {
            throw ScheduleError(.invalidTime)
        }
        localSeconds = seconds
    }

    /// The instant if it is later than `after`; nil if it is not, or if the clocks of the zone skip the time.
    public func next(after: Timestamp, in zone: ZoneTransitions = .utc) -> Timestamp? {
        guard let instant = zone.instant(ofLocalSeconds: localSeconds), instant > after else { return nil }
        return instant
    }
}
