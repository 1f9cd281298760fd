/// Why an expression was refused, or why its evaluation failed.
public struct ExpressionError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kinds of failure.
    public enum Kind: Hashable, Sendable {
        /// The text is not a valid expression.
        case syntax
        /// The expression cannot be applied to this input, or gave null or no value.
        case evaluation
        /// The steps or the memory of the limits ran out. Larger limits may be enough.
        case budget
    }

    /// The kind of failure.
    public var kind: Kind
    /// JSONata's code, such as `T2001`.
    public var code: String
    /// What is wrong. It quotes the input only where the expression passes it to `$error` or `$assert`.
    public var message: String
    /// The character of the template at which the failing part begins, counted from 1.
    public var position: Int?
    /// The steps that the evaluation used before it failed.
    public var steps: Int = 0

    /// Whether only the budget ran out, so that larger limits may give a result.
    public var isOverBudget: Bool { kind == .budget }

    /// The message, the position and the code.
    public var description: String { message + (position.map { " at position \($0)" } ?? "") + " (\(code))" }

    init(_ code: String, _ message: String, kind: Kind = .evaluation, at position: Int? = nil) {
        self.kind = kind
        self.code = code
        self.message = message
        self.position = position
    }

    /// The module throws only this type, but untyped, which keeps the frames of the recursive functions small.
    init(_ error: any Error) {
        guard let known = error as? ExpressionError else { preconditionFailure("unexpected error: \(error)") }
        self = known
    }
}
