import SansIO

/// A schedule drawn from a seed. It knows its times by brute force, without the code that it tests.
struct DrawnSchedule {
    private enum Kind {
        case rate(Int)
        /// A local minute.
        case at(Int)
        case cron(minutes: [Int], hours: [Int], days: Days)
    }

    private enum Days {
        private static let names = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"]

        case every
        case dates([Int])
        case last
        case weekdays([Int])
        case ordinal(weekday: Int, number: Int)

        func contains(_ day: YearTable.Day) -> Bool {
            switch self {
            case .every: true
            case .dates(let dates): dates.contains(day.day)
            case .last: day.day == day.length
            case .weekdays(let weekdays): weekdays.contains(day.weekday)
            case .ordinal(let weekday, let number): day.weekday == weekday && (day.day + 6) / 7 == number
            }
        }

        /// The fields for the day of the month, the month and the day of the week.
        var text: String {
            switch self {
            case .every: "* * ?"
            case .dates(let dates): "\(list(dates)) * ?"
            case .last: "L * ?"
            case .weekdays(let weekdays): "? * " + weekdays.map { Self.names[$0 - 1] }.joined(separator: ",")
            case .ordinal(let weekday, let number): "? * \(weekday)#\(number)"
            }
        }
    }

    let name: String
    let zone: YearTable.Zone
    private let kind: Kind
    private let created: Int
    private(set) var start: Int?
    private(set) var end: Int?

    /// - Parameters:
    ///   - name: the schedule's name.
    ///   - minutes: when it is created, and the end of the test.
    ///   - isDense: whether it may happen more than a few times a day.
    ///   - generator: draws everything.
    init(_ name: String, _ minutes: Range<Int>, isDense: Bool, _ generator: inout SeededGenerator) {
        func draw(_ range: ClosedRange<Int>, _ count: Int) -> [Int] {
            var numbers: Set<Int> = []
            while numbers.count < count { numbers.insert(Int.random(in: range, using: &generator)) }
            return numbers.sorted()
        }
        self.name = name
        created = minutes.lowerBound
        zone = YearTable.zones[Int.random(in: 0..<YearTable.zones.count, using: &generator)]
        switch Int.random(in: 0..<8, using: &generator) {
        case 0:
            let rates = isDense ? [5, 7, 60, 90, 1_440] : [360, 1_000, 1_440, 2_880, 10_080]
            kind = .rate(rates[Int.random(in: 0..<rates.count, using: &generator)])
        case 1: kind = .at(Int.random(in: (created + 1_440)..<minutes.upperBound, using: &generator))
        default:
            let count = isDense ? Int.random(in: 1...4, using: &generator) : 1
            // Clocks change at night.
            let isNight = Bool.random(using: &generator)
            let days: Days
            switch Int.random(in: 0..<6, using: &generator) {
            case 0, 1: days = .every
            case 2: days = .dates(draw(1...31, 5))
            case 3: days = .last
            case 4: days = .weekdays(draw(1...7, 3))
            default:
                days = .ordinal(
                    weekday: Int.random(in: 1...7, using: &generator),
                    number: Int.random(in: 1...5, using: &generator)
                )
            }
            kind = .cron(minutes: draw(0...59, count), hours: draw(0...(isNight ? 3 : 23), count), days: days)
        }
        if case .at = kind { return }
        if Int.random(in: 0..<4, using: &generator) == 0 {
            start = Int.random(in: (created + 1)..<minutes.upperBound, using: &generator)
        }
        if Int.random(in: 0..<4, using: &generator) == 0 {
            end = Int.random(in: (start ?? created)..<minutes.upperBound, using: &generator)
        }
    }

    var isOneTime: Bool { if case .at = kind { true } else { false } }

    var expression: String {
        switch kind {
        case .rate(let minutes): return "rate(\(minutes) minutes)"
        case .cron(let minutes, let hours, let days): return "cron(\(list(minutes)) \(list(hours)) \(days.text) *)"
        case .at(let minute):
            let day = YearTable.day(minute / 1_440)
            let year = minute / 1_440 < 365 ? 2026 : 2027
            let time = minute % 1_440
            return "at(\(year)-\(two(day.month))-\(two(day.day))T\(two(time / 60)):\(two(time % 60)):00)"
        }
    }

    /// The minutes in UTC when the schedule should happen, up to the end of `minutes`.
    func times(_ minutes: Range<Int>, _ shown: ShownMinutes) -> [Int] {
        var times: [Int] = []
        switch kind {
        case .rate(let interval):
            return stride(from: start ?? created, to: minutes.upperBound, by: interval).filter { $0 <= end ?? .max }
        case .at(let minute): times = [shown[minute]].compactMap { $0 }
        case .cron(let inHour, let hours, let days):
            for day in (minutes.lowerBound / 1_440 - 1)...(minutes.upperBound / 1_440)
            where days.contains(YearTable.day(day)) {
                for hour in hours { times += inHour.compactMap { shown[day * 1_440 + hour * 60 + $0] } }
            }
        }
        return times.filter { $0 > created && $0 >= start ?? 0 && $0 <= end ?? .max }.sorted()
    }
}

private func list(_ numbers: [Int]) -> String { numbers.map(String.init).joined(separator: ",") }

private func two(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
