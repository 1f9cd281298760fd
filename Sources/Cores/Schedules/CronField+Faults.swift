extension CronField {
    static let all = [minute, hour, dayOfMonth, month, dayOfWeek, year]

    private var isDay: Bool { name.hasPrefix("day") }

    /// What is wrong with an item of this field, and what to write there; without the full stop.
    func fault(of item: String) -> String {
        if item.isEmpty { return "A comma in \(name) has no value next to it" }
        return markFault(item) ?? stepFault(item) ?? nameFault(item) ?? numberFault(item)
            ?? "\(name) cannot be '\(item)': it takes \(values), ranges with - and lists with ,"
    }

    /// The values that the field can have, in words.
    private var values: String {
        guard let first = names.first, let last = names.last else { return "\(low) to \(high)" }
        return "\(low) to \(high) or \(first) to \(last)"
    }

    /// `?`, `#`, `L` and `W`, which have special meanings.
    private func markFault(_ item: String) -> String? {
        if item.contains("?") {
            return isDay ? "? stands alone in \(name)" : "\(name) cannot be ?: write * for every \(name)"
        }
        if item.contains("#") {
            return name == "day-of-week"
                ? "# selects one weekday of each month and stands alone, such as MON#1 to MON#5 for Mondays"
                : "# is possible only in day-of-week"
        }
        let words = item.uppercased().split { !$0.isLetter }
        if words.contains("W") || words.contains("LW") {
            return name == "day-of-month"
                ? "W stands behind one day, such as 15W for the weekday nearest to the 15th, or LW for the last weekday"
                : "W is possible only in day-of-month"
        }
        guard words.contains("L") else { return nil }
        switch name {
        case "day-of-month": return "L is the last day of the month, and L-3 the third day before it, up to L-30"
        case "day-of-week": return "L stands behind one weekday, such as 6L or FRIL for the last Friday of the month"
        default: return "L is possible only in day-of-month and day-of-week"
        }
    }

    private func stepFault(_ item: String) -> String? {
        let parts = item.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count > 1 else { return nil }
        guard admitsSteps else { return "\(name) has no steps: list the days, such as MON,WED,FRI" }
        if parts.count == 2, let step = Int(parts[1]), step > 0, !parts[0].isEmpty { return nil }
        return "A step in \(name) is a number from 1 on behind *, a value or a range, such as */5, and not '\(item)'"
    }

    private func nameFault(_ item: String) -> String? {
        let words = item.split { !$0.isLetter }
        guard !words.isEmpty else { return nil }
        guard !names.isEmpty else { return "\(name) cannot be '\(item)': it takes numbers from \(low) to \(high)" }
        let known = words.allSatisfy { word in names.contains { "\($0)" == word.uppercased() } }
        return known ? nil : "\(name) cannot be '\(item)': it takes \(values)"
    }

    private func numberFault(_ item: String) -> String? {
        let numbers = item.split(separator: "/").first?.split { !$0.isNumber } ?? []
        if let wrong = numbers.first(where: { Int($0).map { $0 < low || $0 > high } ?? true }) {
            return name == "hour" && wrong == "24"
                ? "hour takes 0 to 23: midnight is 0, not 24" : "\(name) takes \(values), not \(wrong)"
        }
        guard !wraps, numbers.count == 2 else { return nil }
        return "A range in \(name) begins with the lower number, unlike '\(item)'"
    }
}
