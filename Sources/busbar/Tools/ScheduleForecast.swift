import EventModel
import SansIO
import Schedules

/// The next times of a schedule, as `busbar schedule next` prints them.
struct ScheduleForecast {
    private let expression: ScheduleExpression
    private let zoneName: String
    private let zone: ZoneTransitions
    private(set) var occurrences: [Timestamp] = []
    /// Whether there are no further ones.
    private(set) var isAll = false
    /// What to know about the times, such as local times that the zone's clocks skip or show twice.
    var notes: [String] = []

    /// Which times to find.
    struct Range {
        /// Times after this one.
        var after: Timestamp
        /// For recurring schedules, the first possible time. A rate counts from here.
        var start: Timestamp?
        /// For recurring schedules, the last possible time.
        var end: Timestamp?
        var count = 10
    }

    /// Notes that are worth printing; a yearly schedule may have one every year.
    private static let maximumNotes = 20

    init(_ expression: ScheduleExpression, zoneName: String, zone: ZoneTransitions, range: Range) {
        self.expression = expression
        self.zoneName = zoneName
        self.zone = zone
        var range = range
        var anchor = range.after
        switch expression {
        case .at: (range.start, range.end) = (nil, nil)
        case .rate(let rate): anchor = range.start.map { $0 + .milliseconds(-rate.milliseconds) } ?? anchor
        case .cron: break
        }
        let first = max(range.after, range.start.map { $0 + .milliseconds(-1) } ?? range.after)
        var last = first
        while occurrences.count < range.count, let next = expression.next(after: last, anchor: anchor, in: zone),
            next <= range.end ?? .distantFuture
        {
            occurrences.append(next)
            last = next
        }
        isAll = occurrences.count < range.count
        if case .rate = expression { return }
        addNotes(from: first, to: isAll ? range.end ?? .distantFuture : last)
    }

    /// Compares the times that the expression selects with the local times around each change of the clocks.
    private mutating func addNotes(from first: Timestamp, to last: Timestamp) {
        for change in zone.transitions(after: Int(first.seconds), through: Int(last.seconds)) {
            let before = zone.offset(atSeconds: change.seconds - 1)
            let (low, high) = (change.seconds + min(before, change.offset), change.seconds + max(before, change.offset))
            let times = selected(from: low, to: high)
            guard let time = times.first, let end = times.last else { continue }
            guard notes.count < Self.maximumNotes else {
                return notes.append("There are more such changes of the clocks.")
            }
            let (day, isOne) = (Self.local(time, "").prefix(10), times.count == 1)
            let clock = isOne ? Self.clock(time) : "\(Self.clock(time)) to \(Self.clock(end))"
            notes.append(
                change.offset > before
                    ? "\(clock) \(isOne ? "does" : "do") not exist on \(day) in \(zoneName): no occurrence"
                    : "\(clock) \(isOne ? "comes" : "come") twice on \(day) in \(zoneName): only the first time counts"
            )
        }
    }

    /// The local times that the expression selects, in seconds from 1970-01-01T00:00:00 on the same clocks.
    private func selected(from low: Int, to high: Int) -> [Int] {
        var found: [Int] = []
        var time = Timestamp(milliseconds: Int64(low) * 1_000 - 1)
        while let next = expression.next(after: time, anchor: time), next.seconds < high {
            found.append(Int(next.seconds))
            time = next
        }
        return found
    }

    private static func clock(_ localSeconds: Int) -> String {
        String(CivilTime(seconds: localSeconds).iso8601.dropFirst(11).prefix(5))
    }

    /// `yyyy-mm-ddThh:mm:ss` and the offset.
    private static func local(_ localSeconds: Int, _ offset: String) -> String {
        CivilTime(seconds: localSeconds).iso8601.dropLast() + offset
    }

    /// The time on the zone's clocks with its offset from UTC, such as `2030-07-01T09:00:00+02:00`.
    func localTime(_ time: Timestamp) -> String {
        let offset = zone.offset(atSeconds: Int(time.seconds))
        let clock = CivilTime(seconds: abs(offset)).iso8601.dropFirst(11).prefix(5)
        return Self.local(Int(time.seconds) + offset, (offset < 0 ? "-" : "+") + clock)
    }

    private func weekday(_ time: Timestamp) -> String {
        let local = CivilTime(seconds: Int(time.seconds) + zone.offset(atSeconds: Int(time.seconds)))
        let day = CivilTime.days(year: local.year, month: local.month, day: local.day)
        return ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"][CivilTime.weekday(ofDay: day)]
    }

    /// The times as a table, and the notes.
    var lines: [String] {
        guard !occurrences.isEmpty else { return ["There is no occurrence."] + notes }
        let isUTC = zoneName == "UTC"
        let rows = occurrences.map { time in
            let utc = CivilTime(time).iso8601
            return isUTC ? [weekday(time) + " " + utc] : [weekday(time) + " " + localTime(time), utc]
        }
        let table = TextTable.lines([isUTC ? ["UTC"] : [zoneName, "UTC"]] + rows)
        return table + (isAll ? ["There are no further occurrences."] : []) + notes
    }

    var json: JSONObject {
        [
            "zone": .string(zoneName),
            "occurrences": .array(
                occurrences.map { time in
                    .object(["local": .string(localTime(time)), "utc": .string(CivilTime(time).iso8601)])
                }
            ), "isAll": .bool(isAll), "notes": .array(notes.map { .string($0) }),
        ]
    }
}
