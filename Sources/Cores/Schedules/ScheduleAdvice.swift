/// Explains why an expression is refused, and proposes one that works if it is evident what was meant.
struct ScheduleAdvice: CustomStringConvertible {
    /// What is wrong, without the full stop.
    private var fault: String
    /// What leads to the proposals.
    private var lead = "Write"
    /// What to write instead; two expressions if one cannot say it.
    private(set) var proposals: [String] = []

    var description: String {
        switch proposals.count {
        case 0: return "\(fault)."
        case 1: return "\(fault). \(lead): \(proposals[0])"
        default: return "\(fault). \(lead) two schedules: \(proposals.joined(separator: " and "))"
        }
    }

    init(_ error: ScheduleError) {
        switch error.reason {
        case .onlyOnDefaultBus:
            fault = "Only rules of the default bus have schedules. EventBridge Scheduler can put events on every bus"
        case .tooLong:
            fault = "An expression has at most \(ScheduleExpression.maximumLength) characters"
        default:
            let written = WrittenSchedule(error.expression)
            fault = Self.fault(of: written, error)
            guard error.dialect == .scheduler || written.kind != .at else { return }
            switch written.kind {
            case .cron: addCron(written.content, error)
            case .rate: addRate(written.content, error)
            case .at: addOneTime(written.content, error)
            case nil: break
            }
        }
    }

    /// What is wrong around the parentheses.
    private static func fault(of written: WrittenSchedule, _ error: ScheduleError) -> String {
        if written.kind == .at, error.dialect == .rule {
            return "Rules have rate(...) and cron(...) only. EventBridge Scheduler also has at(...)"
        }
        if let shorthand = written.shorthand { return "\(shorthand) is not known here" }
        if written.isPadded { return "No blanks may stand before or after the expression" }
        guard let kind = written.kind else {
            let forms = error.dialect == .rule ? "rate(...) or cron(...)" : "rate(...), cron(...) or at(...)"
            return "An expression has the form \(forms), such as rate(5 minutes) or cron(0 9 ? * MON-FRI *)"
        }
        return "The expression must have the form \(kind)(...), with \(kind) in lower case and both parentheses"
    }

    private mutating func addCron(_ content: String, _ error: ScheduleError) {
        let advice = CronAdvice(content)
        proposals = working(advice.proposals, error.dialect)
        if advice.hasOtherNumbers { lead = "Weekdays are numbered from 1 for SUN, unlike in Unix cron. Write" }
        if proposals.isEmpty, let withoutSeconds = advice.withoutSeconds {
            proposals = working(withoutSeconds, error.dialect)
            if !proposals.isEmpty, error.reason != .unknownForm {
                fault = "cron has no field for seconds: the first field is the minute"
                return
            }
        }
        if error.reason != .unknownForm { fault = advice.fault(error.reason) }
    }

    private mutating func addRate(_ content: String, _ error: ScheduleError) {
        let advice = RateAdvice(content)
        proposals = working(advice.proposal.map { [$0] } ?? [], error.dialect)
        if error.reason != .unknownForm { fault = advice.fault(error.reason) }
    }

    private mutating func addOneTime(_ content: String, _ error: ScheduleError) {
        let advice = OneTimeAdvice(content)
        proposals = working(advice.proposal.map { [$0] } ?? [], error.dialect)
        if advice.isInUTC { lead = "With the time zone UTC, write" }
        if error.reason != .unknownForm { fault = advice.fault }
    }

    /// The expressions if all of them are admitted; otherwise none.
    private func working(_ expressions: [String], _ dialect: ScheduleDialect) -> [String] {
        expressions.allSatisfy { (try? ScheduleExpression($0, dialect: dialect)) != nil } ? expressions : []
    }
}

/// An expression as people write it: perhaps with blanks around it, in upper case, or without parentheses.
struct WrittenSchedule {
    enum Kind: String, CaseIterable {
        case cron
        case rate
        case at
    }

    /// Nil if nothing tells it.
    private(set) var kind: Kind?
    /// What stands or should stand between the parentheses.
    private(set) var content: String
    /// A shorthand of other schedulers, such as `@daily`.
    private(set) var shorthand: String?
    /// Whether blanks around the expression are all that is wrong with its form.
    private(set) var isPadded = false

    private static let shorthands = [
        ("@yearly", "0 0 1 1 ? *"), ("@annually", "0 0 1 1 ? *"), ("@monthly", "0 0 1 * ? *"),
        ("@weekly", "0 0 ? * SUN *"), ("@daily", "0 0 * * ? *"), ("@midnight", "0 0 * * ? *"),
        ("@hourly", "0 * * * ? *"),
    ]

    init(_ text: String) {
        let trimmed = text.trimmed
        let lowercase = trimmed.lowercased()
        content = trimmed
        if trimmed.hasPrefix("@") {
            for (name, fields) in Self.shorthands where name == lowercase {
                (kind, content, shorthand) = (.cron, fields, trimmed)
            }
            return
        }
        for candidate in Kind.allCases where lowercase.hasPrefix(candidate.rawValue) {
            let rest = trimmed.dropFirst(candidate.rawValue.count)
            guard rest.first?.isLetter != true else { continue }
            kind = candidate
            content = Self.withoutParentheses(rest)
            isPadded = text != trimmed && trimmed.hasPrefix(candidate.rawValue + "(") && trimmed.hasSuffix(")")
            return
        }
        content = Self.withoutParentheses(trimmed[...])
        if (5...7).contains(content.split(whereSeparator: \.isWhitespace).count) {
            kind = .cron
        } else if OneTimeAdvice(content).proposal != nil {
            kind = .at
        } else if RateAdvice(content).proposal != nil {
            kind = .rate
        }
    }

    private static func withoutParentheses(_ text: Substring) -> String {
        var text = String(text).trimmed[...]
        if text.first == "(" { text.removeFirst() }
        if text.last == ")" { text.removeLast() }
        return String(text).trimmed
    }
}

extension String {
    /// The text without blanks at its ends.
    fileprivate var trimmed: String {
        var text = self[...]
        while text.first?.isWhitespace == true { text.removeFirst() }
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }
}
