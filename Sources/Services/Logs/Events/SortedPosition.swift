/// Where a search in the order of time continues.
package struct SortedPosition: Sendable {
    /// Orders the events of one minute: by time, and then by arrival.
    struct Rank: Comparable, Sendable {
        let milliseconds: Int64
        let index: Int

        static func < (left: Rank, right: Rank) -> Bool {
            left.milliseconds == right.milliseconds ? left.index < right.index : left.milliseconds < right.milliseconds
        }
    }

    /// Behind the beginning of a minute, the rest of that minute is read in the order of arrival.
    package let place: LogPosition
    /// The events of that minute up to this one have been returned.
    var floor: Rank?

    package init(_ place: LogPosition) {
        self.place = place
    }

    init(_ place: LogPosition, floor: Rank?) {
        self.place = place
        self.floor = floor
    }

    /// Nil for a text that is no ``floorToken``.
    package init?(_ place: LogPosition, floorToken: Substring) {
        let parts: [Substring] = floorToken.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let milliseconds = Int64(parts[0]), let index = UInt32(parts[1]) else { return nil }
        self.init(place, floor: Rank(milliseconds: milliseconds, index: Int(index)))
    }

    package var floorToken: String? { floor.map { "\($0.milliseconds)/\($0.index)" } }
}
