import EventModel

/// The rule of a zone for the future: a `TZ` string of POSIX, such as `CET-1CEST,M3.5.0,M10.5.0/3`, with the extensions of
/// zone files (RFC 9636 §3.3).
struct ZoneRule {
    /// Seconds that local clocks are ahead of UTC outside daylight saving time.
    let standardOffset: Int
    private var daylight: Daylight?

    private struct Daylight {
        var offset: Int
        var start: Change
        var end: Change
    }

    /// A day of each year, and the seconds from its beginning to the change.
    private struct Change {
        var day: Day
        var seconds: Int
    }

    private enum Day {
        /// 0...365, counting 29 February.
        case ofYear(Int)
        /// 1...365, as if no year had a 29 February.
        case withoutLeapDay(Int)
        /// The nth weekday of a month, where 5 is the last one, and 0 is Sunday.
        case ofWeek(month: Int, number: Int, weekday: Int)

        /// The days since 1970-01-01.
        func days(in year: Int) -> Int {
            let newYear = CivilTime.days(year: year, month: 1, day: 1)
            switch self {
            case .ofYear(let day): return newYear + day
            case .withoutLeapDay(let day):
                let isBehindLeapDay = day >= 60 && CivilTime.days(inMonth: 2, of: year) == 29
                return newYear + day - (isBehindLeapDay ? 0 : 1)
            case .ofWeek(let month, let number, let weekday):
                let first = CivilTime.days(year: year, month: month, day: 1)
                var day = (weekday - CivilTime.weekday(ofDay: first) + 7) % 7 + (number - 1) * 7
                if day >= CivilTime.days(inMonth: month, of: year) { day -= 7 }
                return first + day
            }
        }
    }

    /// Parses a rule; nil if the text breaks the format.
    init?(_ bytes: ArraySlice<UInt8>) {
        var text = Text(rest: bytes)
        guard text.skipName(), let west = text.duration(maximumHours: 24) else { return nil }
        standardOffset = -west
        guard !text.rest.isEmpty else { return }
        guard text.skipName() else { return nil }
        var offset = standardOffset + 3_600
        if !text.skip(",") {
            guard let west = text.duration(maximumHours: 24), text.skip(",") else { return nil }
            offset = -west
        }
        guard let start = text.change(), text.skip(","), let end = text.change(), text.rest.isEmpty,
            abs(offset) <= ZoneTransitions.maximumOffset
        else { return nil }
        daylight = Daylight(offset: offset, start: start, end: end)
    }

    /// The transitions of some years, in ascending order. Two may have the same time; then the later one counts.
    func transitions(years: ClosedRange<Int>) -> [ZoneTransitions.Transition] {
        guard let daylight else { return [] }
        var found: [(transition: ZoneTransitions.Transition, isStart: Bool)] = []
        for year in years {
            let start = daylight.start.day.days(in: year) * 86_400 + daylight.start.seconds - standardOffset
            let end = daylight.end.day.days(in: year) * 86_400 + daylight.end.seconds - daylight.offset
            found.append((ZoneTransitions.Transition(seconds: start, offset: daylight.offset), true))
            found.append((ZoneTransitions.Transition(seconds: end, offset: standardOffset), false))
        }
        // Where daylight saving time never ends, it begins again when it ends.
        found.sort { ($0.transition.seconds, $0.isStart ? 1 : 0) < ($1.transition.seconds, $1.isStart ? 1 : 0) }
        return found.map(\.transition)
    }

    /// The offset before one of the rule's transitions.
    func offset(before transition: ZoneTransitions.Transition) -> Int {
        transition.offset == standardOffset ? daylight?.offset ?? standardOffset : standardOffset
    }

    /// What is left of the text.
    private struct Text {
        var rest: ArraySlice<UInt8>

        mutating func skip(_ mark: Unicode.Scalar) -> Bool {
            guard let first = rest.first, first == UInt8(ascii: mark) else { return false }
            rest.removeFirst()
            return true
        }

        /// Skips the name of a time: at least three letters, or anything between `<` and `>`.
        mutating func skipName() -> Bool {
            if skip("<") {
                guard let end = rest.firstIndex(of: UInt8(ascii: ">")) else { return false }
                rest = rest[(end + 1)...]
                return true
            }
            let name = rest.prefix { ($0 | 0x20) >= UInt8(ascii: "a") && ($0 | 0x20) <= UInt8(ascii: "z") }
            rest = rest[name.endIndex...]
            return name.count >= 3
        }

        mutating func number(_ range: ClosedRange<Int>) -> Int? {
            let digits = rest.prefix { $0 >= 0x30 && $0 <= 0x39 }
            rest = rest[digits.endIndex...]
            return Digits.value(digits).flatMap { range.contains($0) ? $0 : nil }
        }

        /// `[+-]hh[:mm[:ss]]` in seconds.
        mutating func duration(maximumHours: Int) -> Int? {
            let isNegative = skip("-")
            if !isNegative { _ = skip("+") }
            guard let hours = number(0...maximumHours) else { return nil }
            var seconds = hours * 3_600
            for unit in [60, 1] where skip(":") {
                guard let part = number(0...59) else { return nil }
                seconds += part * unit
            }
            return isNegative ? -seconds : seconds
        }

        /// A day, and the time if it is not 02:00.
        mutating func change() -> Change? {
            let day: Day
            if skip("M") {
                guard let month = number(1...12), skip("."), let number = number(1...5), skip("."),
                    let weekday = self.number(0...6)
                else { return nil }
                day = .ofWeek(month: month, number: number, weekday: weekday)
            } else if skip("J") {
                guard let number = number(1...365) else { return nil }
                day = .withoutLeapDay(number)
            } else {
                guard let number = number(0...365) else { return nil }
                day = .ofYear(number)
            }
            guard skip("/") else { return Change(day: day, seconds: 7_200) }
            return duration(maximumHours: 167).map { Change(day: day, seconds: $0) }
        }
    }
}
