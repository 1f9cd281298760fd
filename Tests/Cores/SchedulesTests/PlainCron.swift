/// A day of the calendar, found by counting.
struct PlainDay {
    var year = 1970
    var month = 1
    var day = 1
    /// 1 for Sunday; 1970-01-01 was a Thursday.
    var weekday = 5
    var monthLength = 31

    /// The days from 1970-01-01 to the end of 2030.
    static let all: [PlainDay] = {
        var days = [PlainDay()]
        while let last = days.last, last.year < 2031 {
            var next = last
            next.weekday = last.weekday == 7 ? 1 : last.weekday + 1
            next.day += 1
            if next.day > next.monthLength {
                next.day = 1
                next.month = last.month == 12 ? 1 : last.month + 1
                next.year = last.month == 12 ? last.year + 1 : last.year
                let february = next.year % 4 == 0 ? 29 : 28
                next.monthLength = [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][next.month - 1]
            }
            days.append(next)
        }
        return days
    }()
}

/// A simple reader of valid `cron` expressions, which shares nothing with the one under test.
struct PlainCron {
    var minutes: [Bool]
    var hours: [Bool]
    private var months: [Bool]
    private var years: [Bool]
    private var dayOfMonth: String
    private var dayOfWeek: String

    init(_ text: String) {
        let fields = text.dropFirst("cron(".count).dropLast().split(separator: " ").map(String.init)
        minutes = Self.flags(fields[0], 0, 59)
        hours = Self.flags(fields[1], 0, 23)
        dayOfMonth = fields[2]
        let names = ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"]
        months = Self.flags(Self.numbered(fields[3], names), 1, 12)
        dayOfWeek = Self.numbered(fields[4], ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"])
        years = Self.flags(fields[5], 1970, 2199)
    }

    /// The field with numbers from 1 on in place of names.
    private static func numbered(_ field: String, _ names: [String]) -> String {
        var field = field
        for (index, name) in names.enumerated() { field.replace(name, with: "\(index + 1)") }
        return field
    }

    /// Which numbers a list selects; the flag of a number is at its own place.
    private static func flags(_ field: String, _ low: Int, _ high: Int) -> [Bool] {
        var flags = Array(repeating: false, count: high + 1)
        for item in field.split(separator: ",") {
            let parts = item.split(separator: "/")
            let step = parts.count == 2 ? Int(parts[1]) ?? 1 : 1
            let ends = parts[0] == "*" ? [low, high] : parts[0].split(separator: "-").compactMap { Int($0) }
            let last = ends.count == 2 ? ends[1] : parts.count == 2 ? high : ends[0]
            var value = ends[0]
            var distance = 0
            while true {
                if distance % step == 0 { flags[value] = true }
                if value == last { break }
                value = value == high ? low : value + 1
                distance += 1
            }
        }
        return flags
    }

    func selects(_ day: PlainDay) -> Bool {
        guard months[day.month], years[day.year] else { return false }
        if dayOfMonth == "?" { return selectsWeekday(day) }
        if dayOfMonth == "L" { return day.day == day.monthLength }
        if dayOfMonth.hasPrefix("L-") { return day.monthLength - day.day == Int(dayOfMonth.dropFirst(2)) }
        guard dayOfMonth.hasSuffix("W") else { return Self.flags(dayOfMonth, 1, 31)[day.day] }
        let wanted = Int(dayOfMonth.dropLast()) ?? day.monthLength
        guard wanted <= day.monthLength else { return false }
        // The first weekday at the distances 0, 1 and 2 from the wanted day, within the month.
        for candidate in [wanted, wanted - 1, wanted + 1, wanted - 2, wanted + 2]
        where candidate >= 1 && candidate <= day.monthLength {
            let weekday = (day.weekday - 1 + candidate - day.day + 70) % 7 + 1
            if weekday > 1, weekday < 7 { return candidate == day.day }
        }
        return false
    }

    private func selectsWeekday(_ day: PlainDay) -> Bool {
        if let hash = dayOfWeek.firstIndex(of: "#") {
            let number = Int(dayOfWeek[dayOfWeek.index(after: hash)...]) ?? 0
            return "\(day.weekday)" == dayOfWeek[..<hash] && day.day > 7 * number - 7 && day.day <= 7 * number
        }
        if dayOfWeek.hasSuffix("L") {
            return "\(day.weekday)" == dayOfWeek.dropLast() && day.day + 7 > day.monthLength
        }
        return Self.flags(dayOfWeek, 1, 7)[day.weekday]
    }
}
