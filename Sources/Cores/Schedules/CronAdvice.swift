/// What was meant by the fields of a refused `cron` expression.
///
/// Other schedulers write the same fields differently: Unix cron has no year, no `?` and counts days of the week from 0 for
/// Sunday; Quartz has seconds in front.
struct CronAdvice {
    private let fields: [String]

    init(_ content: String) {
        let words = content.split(whereSeparator: \.isWhitespace)
        fields = words.map { String($0.last == "," && $0.count > 1 ? $0.dropLast() : $0) }
    }

    /// Whether the proposals name weekdays whose numbers were those of Unix cron.
    var hasOtherNumbers: Bool {
        (5...6).contains(fields.count) && fields[4].contains(where: \.isNumber) && Self.isUnix(fields)
    }

    /// Whether days of the week are counted as in Unix cron: there is a 0, or nothing of AWS's own notation.
    private static func isUnix(_ fields: [String]) -> Bool {
        let (dayOfMonth, dayOfWeek) = (fields[2], fields[4])
        if dayOfWeek.split(whereSeparator: { !$0.isNumber }).contains("0"), !dayOfWeek.contains("#") { return true }
        return dayOfMonth != "?" && !dayOfMonth.contains(where: \.isLetter) && dayOfWeek != "?"
            && !dayOfWeek.contains("#") && !dayOfWeek.uppercased().hasSuffix("L")
    }

    /// One expression, or two if both day fields select days.
    var proposals: [String] {
        switch fields.count {
        case 5: return repaired(fields + ["*"])
        case 6: return repaired(fields)
        default: return []
        }
    }

    /// The same if the first field stands for seconds; nil if it cannot.
    var withoutSeconds: [String]? {
        switch fields.count {
        case 6: return repaired(fields.dropFirst() + ["*"])
        case 7: return repaired(Array(fields.dropFirst()))
        default: return nil
        }
    }

    private func repaired(_ fields: [String]) -> [String] {
        let month = Self.namesRepaired(fields[3], Self.months)
        let dayOfMonth = fields[2].uppercased()
        let dayOfWeek = Self.numbersRepaired(Self.namesRepaired(fields[4], Self.weekdays), isUnix: Self.isUnix(fields))
        let days: [(String, String)]
        switch (dayOfMonth, dayOfWeek) {
        case ("?", "?"), ("*", "*"): days = [("*", "?")]
        case ("?", _), (_, "?"): days = [(dayOfMonth, dayOfWeek)]
        case ("*", _): days = [("?", dayOfWeek)]
        case (_, "*"): days = [(dayOfMonth, "?")]
        default: days = [(dayOfMonth, "?"), ("?", dayOfWeek)]
        }
        return days.map { "cron(\(fields[0]) \(fields[1]) \($0.0) \(month) \($0.1) \(fields[5]))" }
    }

    private static let months = [
        "JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE", "JULY", "AUGUST", "SEPTEMBER", "OCTOBER", "NOVEMBER",
        "DECEMBER",
    ]
    private static let weekdays = ["SUNDAY", "MONDAY", "TUESDAY", "WEDNESDAY", "THURSDAY", "FRIDAY", "SATURDAY"]

    /// The field in upper case, and with three letters of each name.
    private static func namesRepaired(_ field: String, _ names: [String]) -> String {
        var result = ""
        var rest = field.uppercased()[...]
        while let first = rest.first {
            let word = first.isLetter ? rest.prefix(while: \.isLetter) : rest.prefix(1)
            rest = rest[word.endIndex...]
            result += word.count > 3 && names.contains { $0.hasPrefix(word) } ? word.prefix(3) : word
        }
        return result
    }

    /// Writes days of the week by their names where numbers would mean other days or steps are not admitted.
    private static func numbersRepaired(_ field: String, isUnix: Bool) -> String {
        let items = field.split(separator: ",", omittingEmptySubsequences: false).map { item -> String in
            let parts = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 || isUnix && item.contains(where: \.isNumber) else { return String(item) }
            let ends = parts[0] == "*" ? [0, 6] : parts[0].split(separator: "-").map { weekday($0, isUnix: isUnix) }
            guard (1...2).contains(ends.count), let first = ends[0], let end = ends.last ?? nil,
                let step = parts.count == 2 ? Int(parts[1]) : 1, step > 0
            else { return String(item) }
            let last = ends.count == 1 && parts.count == 2 ? 6 : end
            let length = last >= first ? last - first : last - first + 7
            let name = { (day: Int) in String(weekdays[day % 7].prefix(3)) }
            if step > 1 {
                let days = stride(from: 0, through: min(length, 6), by: min(step, 7))
                return days.map { name(first + $0) }.joined(separator: ",")
            }
            return length == 0 ? name(first) : length >= 6 ? "*" : "\(name(first))-\(name(last))"
        }
        return items.contains("*") ? "*" : items.joined(separator: ",")
    }

    /// 0 for Sunday to 6 for Saturday, and 7 for the Sunday at the end of a range.
    private static func weekday(_ text: Substring, isUnix: Bool) -> Int? {
        if let number = Int(text) {
            return isUnix ? ((0...7).contains(number) ? number : nil) : (1...7).contains(number) ? number - 1 : nil
        }
        return text.count == 3 ? weekdays.firstIndex { $0.hasPrefix(text) } : nil
    }

    /// What is wrong, without the full stop.
    func fault(_ reason: ScheduleError.Reason) -> String {
        switch reason {
        case .dayFieldsConflict:
            guard fields.count == 6 else { break }
            let days = Set([fields[2], fields[4]])
            if days.count == 1, let both = days.first, both == "*" || both == "?" {
                return "Day-of-month and day-of-week cannot both be \(both): exactly one of them must be ?"
            }
            return "Day-of-month and day-of-week cannot both select days: exactly one of them must be ?"
        case .invalidField(let name, let item):
            if let field = CronField.all.first(where: { $0.name == name }) { return field.fault(of: item) }
        default: break
        }
        switch fields.count {
        case 5: return "cron needs six fields, and this has five: the year is missing"
        case 6: return "The six fields have blanks between them, and none next to the parentheses"
        case let count:
            return "cron needs six fields (minute, hour, day-of-month, month, day-of-week, year), and this has \(count)"
        }
    }
}
