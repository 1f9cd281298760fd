/// What was meant by a refused `rate` expression.
struct RateAdvice {
    /// An expression for what was meant; nil if it is not evident.
    private(set) var proposal: String?
    private let unit: Unit?
    private let isPositive: Bool
    private let isTooLong: Bool

    private enum Unit: Int {
        case second = 1
        case minute = 60
        case hour = 3_600
        case day = 86_400
        case week = 604_800
        /// Months and years have no fixed length.
        case month = 0
        case year = -1

        init?(_ word: String) {
            switch word {
            case "s", "sec", "secs", "second", "seconds": self = .second
            case "m", "min", "mins", "minute", "minutes": self = .minute
            case "h", "hr", "hrs", "hour", "hours": self = .hour
            case "d", "day", "days": self = .day
            case "w", "week", "weeks": self = .week
            case "month", "months": self = .month
            case "year", "years": self = .year
            default: return nil
            }
        }
    }

    init(_ content: String) {
        let compact = content.lowercased().filter { !$0.isWhitespace }
        let number = compact.prefix { !$0.isLetter }
        unit = Unit(String(compact[number.endIndex...]))
        let tenths = Self.tenths(number)
        isPositive = tenths.map { $0 > 0 } ?? false
        isTooLong = number.count > 9 && number.allSatisfy(\.isNumber)
        guard let unit, let tenths, isPositive else { return }
        switch unit {
        case .month: proposal = tenths == 10 ? "cron(0 0 1 * ? *)" : nil
        case .year: proposal = tenths == 10 ? "cron(0 0 1 1 ? *)" : nil
        default:
            let seconds = max(60, tenths * unit.rawValue / 10)
            let isWhole = tenths % 10 == 0 && unit != .second && unit != .week
            let units: [(Unit, String)] = [(.day, "day"), (.hour, "hour"), (.minute, "minute")]
            let isFitting = { (candidate: Unit) in isWhole ? candidate == unit : seconds % candidate.rawValue == 0 }
            guard let (chosen, name) = units.first(where: { isFitting($0.0) }) else { return }
            let count = seconds / chosen.rawValue
            proposal = "rate(\(count) \(name)\(count == 1 ? "" : "s"))"
        }
    }

    /// Ten times a number with at most one digit behind the point.
    private static func tenths(_ text: Substring) -> Int? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard let whole = parts.first, whole.count <= 9, let number = Digits.value(Array(whole.utf8)[...]) else {
            return nil
        }
        guard parts.count == 2 else { return parts.count == 1 ? number * 10 : nil }
        guard parts[1].count == 1, let tenths = Digits.value(Array(parts[1].utf8)[...]) else { return nil }
        return number * 10 + tenths
    }

    /// What is wrong, without the full stop.
    func fault(_ reason: ScheduleError.Reason) -> String {
        if reason == .unitDisagrees { return "The unit of a rate is singular for 1 and plural for every other number" }
        switch unit {
        case .second: return "A rate has no seconds: the shortest interval is one minute"
        case .week, .month, .year: return "A rate counts minutes, hours or days"
        case nil: return "A rate is a number and minutes, hours or days, such as rate(5 minutes)"
        default: break
        }
        if isTooLong { return "The interval is too long" }
        guard isPositive else { return "The number of a rate is a whole number from 1 on" }
        return "A rate is a whole number, one blank and a unit in lower case, without blanks next to the parentheses"
    }
}
