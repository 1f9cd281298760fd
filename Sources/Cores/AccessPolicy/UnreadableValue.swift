/// A value of a condition that its operator cannot read.
public struct UnreadableValue: Sendable, Hashable, CustomStringConvertible {
    /// The effect of the statement.
    public var effect: PolicyStatement.Effect
    /// The operator.
    public var comparison: ConditionOperator
    /// The key as written.
    public var key: String
    /// The value as written; nil if it results from a policy variable.
    public var value: String?

    /// The fault and its consequence.
    public var description: String {
        guard comparison.failsClosed(isDeny: effect == .deny) else { return "\(fault), so this value never matches" }
        return "\(fault), so this condition of the \(effect.rawValue) \(effect == .deny ? "always" : "never") holds"
    }

    var fault: String {
        let shown = value.map { "\"\(String($0.unicodeScalars.prefix(200)))\"" } ?? "the value of a policy variable"
        return "\(comparison) on \(key) cannot read \(shown) as \(expected)"
    }

    private var expected: String {
        switch comparison.comparison {
        case .stringEquals, .stringEqualsIgnoreCase, .stringLike: "text"
        case .numericEquals, .numericLessThan, .numericLessThanEquals, .numericGreaterThan, .numericGreaterThanEquals:
            "a decimal number"
        case .dateEquals, .dateLessThan, .dateLessThanEquals, .dateGreaterThan, .dateGreaterThanEquals:
            "a time like 2026-01-15T12:00:00Z"
        case .bool, .null: "true or false"
        case .binaryEquals: "base64"
        case .ipAddress: "an address or a range like 10.0.0.0/8"
        case .arnEquals, .arnLike: "an ARN of six parts"
        }
    }
}

extension ConditionOperator {
    /// Whether an unreadable value decides the condition against the caller. Among the alternatives of an `Allow`, or the exceptions
    /// of a `Deny`, leaving it out only grants less, so the other values still count.
    func failsClosed(isDeny: Bool) -> Bool { isDeny != isNegated }
}

extension PolicyStatement.Condition {
    func unreadableValues(in effect: PolicyStatement.Effect, version: PolicyDocument.Version) -> [UnreadableValue] {
        values.filter { ConditionValue($0, for: comparison.comparison, variables: version == .v2012) == nil }
            .map { UnreadableValue(effect: effect, comparison: comparison, key: key, value: $0) }
    }
}

extension PolicyDocument {
    /// The values that their operators cannot read, by statement in order.
    public var unreadableValues: [PolicyAdvice] {
        statements.enumerated().flatMap { index, statement in
            statement.conditions.flatMap { $0.unreadableValues(in: statement.effect, version: version) }
                .map { PolicyAdvice(statementIndex: index, warning: .unreadableValue($0)) }
        }
    }
}
