import SansIO
import Schedules

/// Dates and time zones of 2026 as tables, for the independent calculation. Minutes count from 2026-01-01T00:00Z.
struct YearTable {
    struct Day {
        var month: Int
        /// From 1 on.
        var day: Int
        /// 1 for Sunday to 7 for Saturday.
        var weekday: Int
        /// Days of the month.
        var length: Int
    }

    struct Zone {
        var name: String
        /// Minutes ahead of UTC at the beginning of the year.
        var offset: Int
        var changes: [(minute: Int, offset: Int)] = []

        func offset(at minute: Int) -> Int { changes.last { $0.minute <= minute }?.offset ?? offset }

        var transitions: ZoneTransitions {
            ZoneTransitions(
                initialOffset: offset * 60,
                transitions: changes.map {
                    let seconds = Int(ScheduleScene.beginning.seconds) + $0.minute * 60
                    return ZoneTransitions.Transition(seconds: seconds, offset: $0.offset * 60)
                }
            )
        }
    }

    /// The first day is 2025-12-31, because some clocks are behind UTC.
    private static let days: [Day] = {
        var days = [Day(month: 12, day: 31, weekday: 4, length: 31)]
        let lengths = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
        for (index, length) in (lengths + lengths.prefix(2)).enumerated() {
            for day in 1...length {
                let weekday = (3 + days.count) % 7 + 1
                days.append(Day(month: index % 12 + 1, day: day, weekday: weekday, length: length))
            }
        }
        return days
    }()

    /// A day by its number; 0 is 2026-01-01.
    static func day(_ number: Int) -> Day { days[number + 1] }

    /// The first minute of a day of 2026, and a time of that day.
    private static func minute(_ month: Int, _ day: Int, _ hour: Int, _ minute: Int = 0) -> Int {
        let number = days.indices.first { days[$0].month == month && days[$0].day == day && $0 > 0 } ?? 1
        return (number - 1) * 1_440 + hour * 60 + minute
    }

    static let zones: [Zone] = {
        func europe(_ name: String, _ offset: Int) -> Zone {
            let changes = [(minute(3, 29, 1), offset + 60), (minute(10, 25, 1), offset)]
            return Zone(name: name, offset: offset, changes: changes)
        }
        func america(_ name: String, _ offset: Int) -> Zone {
            let changes = [(minute(3, 8, 2) - offset, offset + 60), (minute(11, 1, 1) - offset, offset)]
            return Zone(name: name, offset: offset, changes: changes)
        }
        func south(_ name: String, _ summer: Int, _ end: Int, _ winter: Int, _ start: Int) -> Zone {
            Zone(name: name, offset: summer, changes: [(end, winter), (start, summer)])
        }
        return [
            europe("Europe/London", 0), europe("Europe/Berlin", 60), europe("Europe/Helsinki", 120),
            america("America/St_Johns", -210), america("America/New_York", -300), america("America/Denver", -420),
            america("America/Los_Angeles", -480),
            south("Australia/Sydney", 660, minute(4, 4, 16), 600, minute(10, 3, 16)),
            south("Australia/Lord_Howe", 660, minute(4, 4, 15), 630, minute(10, 3, 15, 30)),
            south("Pacific/Auckland", 780, minute(4, 4, 14), 720, minute(9, 26, 14)),
            south("Pacific/Chatham", 825, minute(4, 4, 14), 765, minute(9, 26, 14)),
            south("America/Santiago", -180, minute(4, 5, 3), -240, minute(9, 6, 4)),
            Zone(name: "Asia/Kolkata", offset: 330), Zone(name: "Asia/Kathmandu", offset: 345),
            Zone(name: "Asia/Tokyo", offset: 540), Zone(name: "America/Phoenix", offset: -420),
            Zone(name: "Pacific/Kiritimati", offset: 840), Zone(name: "Pacific/Pago_Pago", offset: -660),
            Zone(name: "Asia/Dubai", offset: 240), Zone(name: "UTC", offset: 0),
        ]
    }()
}

/// When the clocks of a zone first show each local minute, found by looking at them every minute.
struct ShownMinutes {
    private var first: [Int32]
    private let start: Int

    init(_ zone: YearTable.Zone, _ minutes: Range<Int>) {
        start = minutes.lowerBound - 1_440
        first = Array(repeating: -1, count: minutes.count + 2 * 1_440)
        for minute in minutes {
            let place = minute + zone.offset(at: minute) - start
            if first[place] < 0 { first[place] = Int32(minute) }
        }
    }

    /// The minute in UTC; nil if the clocks do not show the local minute.
    subscript(local: Int) -> Int? {
        let place = local - start
        guard first.indices.contains(place), first[place] >= 0 else { return nil }
        return Int(first[place])
    }
}
