import SansIO
import Schedules
import TestSupport
import Testing

/// `cron` in 20 time zones, compared with a walk over every minute on a plain calendar.
///
/// `BUSBAR_SCHEDULE_ROUNDS` sets the number of expressions for each zone; one in 40 is followed for more than a year.
@Suite(.timeLimit(.minutes(60))) struct ZoneOracleTests {
    private static let rounds = ScheduleInputs.number("BUSBAR_SCHEDULE_ROUNDS") ?? 25

    /// The minutes since the Unix epoch, later than `start` and up to `end`, at which the expression fires.
    private func expected(_ text: String, _ zone: PlainZone, after start: Int, through end: Int) -> [Int] {
        let cron = PlainCron(text)
        var found: [Int] = []
        var next = 0
        var offset = 0
        var latest = Int.min
        var day = -1
        var isDaySelected = false
        // A day earlier, to know which times the clocks have shown already.
        for minute in (start - 1_440)...end {
            while next < zone.changes.count, zone.changes[next].minute <= minute {
                offset = zone.changes[next].offset
                next += 1
            }
            let local = minute + offset
            // Clocks that went back show earlier times again, which do not count.
            guard local > latest else { continue }
            latest = local
            guard minute > start else { continue }
            if local / 1_440 != day {
                day = local / 1_440
                isDaySelected = cron.selects(PlainDay.all[day])
            }
            if isDaySelected, cron.hours[local / 60 % 24], cron.minutes[local % 60] { found.append(minute) }
        }
        return found
    }

    private func list(_ low: Int, _ high: Int, _ random: inout SeededGenerator) -> String {
        let numbers = (0..<4).map { _ in Int.random(in: low...high, using: &random) }
        let step = Int.random(in: 1...(high - low), using: &random)
        switch Int.random(in: 0..<7, using: &random) {
        case 0: return "*"
        case 1: return "*/\(step)"
        case 2: return "\(numbers[0])/\(step)"
        case 3: return "\(numbers[0])-\(numbers[1])/\(step)"
        case 4: return "\(numbers[0])-\(numbers[1]),\(numbers[2])"
        default: return "\(numbers[0]),\(numbers[1]),\(numbers[2]),\(numbers[3])"
        }
    }

    private func expression(_ random: inout SeededGenerator) -> String {
        let names = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]
        let weekday = names[Int.random(in: 0..<7, using: &random)]
        let other = names[Int.random(in: 0..<7, using: &random)]
        let day = Int.random(in: 1...31, using: &random)
        let days: (String, String)
        // Most expressions select many days, so that they fire near the changes of the clocks.
        switch Int.random(in: 0..<16, using: &random) {
        case 0: days = (["L", "LW", "L-\(day - 1)", "\(day)W"][day % 4], "?")
        case 1: days = ("?", "\(weekday)#\(Int.random(in: 1...5, using: &random))")
        case 2: days = ("?", "\(weekday)L")
        case 3: days = ("?", "\(weekday)-\(other)")
        case 4: days = ("?", "\(weekday),\(other)")
        case 5: days = (list(1, 31, &random), "?")
        default: days = Bool.random(using: &random) ? ("*", "?") : ("?", "*")
        }
        let month = ["*", "*", "*", "*/2", "FEB-NOV", "3,4,9,10", "OCT-APR"][Int.random(in: 0..<7, using: &random)]
        let year = Int.random(in: 0..<20, using: &random) == 0 ? "2010-2030/2" : "*"
        return "cron(\(list(0, 59, &random)) \(list(0, 23, &random)) \(days.0) \(month) \(days.1) \(year))"
    }

    /// Half of the walks are around a change of the clocks.
    private func start(_ zone: PlainZone, length: Int, _ random: inout SeededGenerator) -> Int {
        let period = PlainZone.periods[Int.random(in: 0..<2, using: &random)]
        let possible = (period.lowerBound + 1_440)...(period.upperBound - length - 1)
        let changes = zone.changes.map(\.minute).filter { possible.contains($0 - length / 2) }
        if let change = changes.randomElement(using: &random), Bool.random(using: &random) {
            return min(possible.upperBound, change - Int.random(in: 0...(length / 2), using: &random))
        }
        return Int.random(in: possible, using: &random)
    }

    @Test(arguments: PlainZone.all)
    func firesAsAWalkOverEveryMinuteSays(plain: PlainZone) throws {
        let zone = try #require(ZoneTransitions(zoneFile: try ScheduleInputs.zone(plain.name)))
        let seed = UInt64(ScheduleInputs.number("BUSBAR_SCHEDULE_SEED") ?? Int.random(in: 0 ... .max))
        var random = SeededGenerator(seed: seed)
        for round in 1...Self.rounds {
            let text = expression(&random)
            let length = (round % 40 == 0 ? 400 : 6) * 1_440
            let start = start(plain, length: length, &random)
            let parsed = try ScheduleExpression(text, dialect: .rule)
            var time = Timestamp(milliseconds: Int64(start) * 60_000 + Int64.random(in: 0..<60_000, using: &random))
            var found: [Int] = []
            while let next = parsed.next(after: time, anchor: time, in: zone), next.seconds <= (start + length) * 60 {
                #expect(next.milliseconds % 60_000 == 0)
                found.append(Int(next.seconds) / 60)
                time = next
            }
            let expected = expected(text, plain, after: start, through: start + length)
            let comment = "\(text) in \(plain.name) after minute \(start), seed \(seed)"
            #expect(found == expected, Comment(rawValue: comment))
            guard found == expected else { return }
        }
    }

    /// The table of offsets is independent of the reader of zone files.
    @Test(arguments: PlainZone.all)
    func readsTheOffsetsOfZones(plain: PlainZone) throws {
        let zone = try #require(ZoneTransitions(zoneFile: try ScheduleInputs.zone(plain.name)))
        for change in plain.changes { #expect(zone.offset(atSeconds: change.minute * 60) == change.offset * 60) }
        for (before, after) in zip(plain.changes, plain.changes.dropFirst()) {
            // Nothing is known about the time between the periods.
            if PlainZone.periods.contains(where: { $0.lowerBound == after.minute }) { continue }
            #expect(zone.offset(atSeconds: after.minute * 60 - 1) == before.offset * 60)
        }
    }

    /// A node looks for the next time of thousands of schedules in a second.
    @Test func findsTheNextTimeWithinMicroseconds() throws {
        let zone = try #require(ZoneTransitions(zoneFile: try ScheduleInputs.zone("Europe/Berlin")))
        var random = SeededGenerator(seed: 7)
        let expressions = try (0..<200).map { _ in try ScheduleExpression(expression(&random), dialect: .rule) }
        var calls = 0
        let passed = CPUTime.measure {
            for expression in expressions {
                var time = Timestamp(milliseconds: 1_800_000_000_000)
                for _ in 0..<50 {
                    guard let next = expression.next(after: time, anchor: time, in: zone) else { break }
                    time = next
                    calls += 1
                }
            }
        }
        let each = passed / max(1, calls)
        print("the next time of a schedule takes \(each)")
        #expect(each < .microseconds(200))
    }
}
