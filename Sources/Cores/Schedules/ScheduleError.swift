/// Why a schedule expression is refused: `ValidationException`, HTTP 400.
public struct ScheduleError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kinds of fault.
    public enum Reason: Hashable, Sendable {
        /// A rule with a schedule on another bus than the default one.
        case onlyOnDefaultBus
        /// More than 256 characters.
        case tooLong
        /// Neither `rate(…)` nor `cron(…)` nor, where admitted, `at(…)`.
        case unknownForm
        /// A rate that is not a positive integer, one space and a unit.
        case invalidRate
        /// A rate whose unit has the wrong form, singular or plural, for its number.
        case unitDisagrees
        /// A number of fields other than six.
        case fieldCount(Int)
        /// A field of `cron` with an item that breaks the grammar.
        case invalidField(name: String, item: String)
        /// `?` is not in exactly one of day-of-month and day-of-week.
        case dayFieldsConflict
        /// Not a local date and time, or a date that does not exist.
        case invalidTime
    }

    /// What is wrong.
    public let reason: Reason
    /// The refused expression.
    public let expression: String
    /// The API whose rules the expression breaks.
    public let dialect: ScheduleDialect

    /// Creates an error.
    public init(_ reason: Reason, expression: String = "", dialect: ScheduleDialect = .rule) {
        self.reason = reason
        self.expression = expression
        self.dialect = dialect
    }

    /// The message of the API's answer (spec: patterns §8.1, §8.5).
    ///
    /// - Parameters:
    ///   - expression: the expression as it was sent.
    ///   - dialect: which API answers.
    /// - Returns: the message.
    public func message(expression: String, dialect: ScheduleDialect) -> String {
        switch dialect {
        case .scheduler: return "Invalid Schedule Expression \(expression)."
        case .rule where reason == .onlyOnDefaultBus:
            return "ScheduleExpression is supported only on the default event bus."
        case .rule: return "Parameter ScheduleExpression is not valid."
        }
    }

    /// What is wrong and how to correct it, in words for people. If it is evident what was meant, the text ends with an
    /// expression that works.
    public var description: String { ScheduleAdvice(self).description }

    /// What to write instead, if it is evident what was meant: one expression, or two that are needed together.
    public var proposals: [String] { ScheduleAdvice(self).proposals }
}
