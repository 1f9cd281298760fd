import SansIO
import StorePorts

/// Orders the events of a group: by time, and then by arrival.
struct LogRank: Comparable, Sendable {
    let milliseconds: Int64
    let index: Int

    static func < (left: LogRank, right: LogRank) -> Bool {
        left.milliseconds == right.milliseconds ? left.index < right.index : left.milliseconds < right.milliseconds
    }
}

/// Where a search continues.
package struct LogCursor: Sendable {
    /// The events of a minute that were there when its first page was read. Those that arrived later follow them.
    struct Pass: Sendable {
        /// The last event that was returned.
        let bound: LogRank
        /// How many events the minute had.
        let count: Int
        /// The most milliseconds by which one of them is older than an earlier arrival.
        let lag: Int64
    }

    package let isForward: Bool
    /// Forward, no earlier arrival is still to be returned. Backward, the beginning of a minute.
    let place: LogPosition
    /// Set if the minute of `place` has been returned in part.
    var pass: Pass?

    /// The cursor for the other direction, beside a page without events. It may repeat events of its minute, but misses none.
    package var reversed: LogCursor {
        let isWithinMinute: Bool = isForward && (place.index > 0 || pass != nil)
        return LogCursor(isForward: !isForward, place: LogPosition(minute: place.minute + (isWithinMinute ? 1 : 0)))
    }

    /// `f/` or `b/`, the place, and the pass behind a tilde.
    package var token: String {
        (isForward ? "f/" : "b/") + place.token
            + (pass.map { "~\($0.bound.milliseconds)/\($0.bound.index)/\($0.count)/\($0.lag)" } ?? "")
    }
}

extension LogCursor {
    package init?(token: String) {
        let parts: [Substring] = token.dropFirst(2).split(separator: "~", omittingEmptySubsequences: false)
        guard token.hasPrefix("f/") || token.hasPrefix("b/"), parts.count <= 2,
            let place = LogPosition(token: parts[0]), token.hasPrefix("f/") || place.index == 0
        else { return nil }
        self.init(isForward: token.hasPrefix("f/"), place: place)
        guard parts.count == 2 else { return }
        let numbers: [Substring] = parts[1].split(separator: "/", omittingEmptySubsequences: false)
        guard numbers.count == 4, let time = Int64(numbers[0]), Timestamp(milliseconds: time).minute == place.minute,
            let index = UInt32(numbers[1]), let count = UInt32(numbers[2]), let lag = UInt16(numbers[3])
        else { return nil }
        pass = Pass(bound: LogRank(milliseconds: time, index: Int(index)), count: Int(count), lag: Int64(lag))
    }
}
