import EventModel
import TypedInput

/// Why a text is not a policy, and where.
public struct PolicyError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kinds of fault.
    public enum Reason: Hashable, Sendable {
        /// The text is not JSON.
        case notJSON(JSONError.Reason)
        /// The text has more bytes than a policy may have.
        case tooLong(maximum: Int)
        /// An element has a value of the wrong type.
        case wrongType(element: String, expected: String)
        /// An element that the policy language does not have.
        case unknownElement(String)
        /// An element that one object contains twice.
        case duplicateElement(String)
        /// A required element that is missing.
        case missingElement(String)
        /// Two elements that exclude each other.
        case exclusiveElements(String, String)
        /// An element that this kind of policy cannot have.
        case elementNotAllowed(String)
        /// A list without values.
        case emptyList(String)
        /// An unknown version.
        case invalidVersion(String)
        /// An effect other than `Allow` and `Deny`.
        case invalidEffect(String)
        /// An unknown kind of principal.
        case unknownPrincipalType(String)
        /// A text that cannot be a principal.
        case invalidPrincipal(String)
        /// A text that is neither `service:Name` nor `*`.
        case invalidAction(String)
        /// A text that is neither an ARN nor `*`.
        case invalidResource(String)
        /// A statement id that another statement has.
        case duplicateStatementID(String)
        /// An unknown condition operator.
        case unknownOperator(String)
        /// A condition's value that cannot be read, and without which the policy would allow more.
        case unreadableValue(UnreadableValue)
    }

    /// What is wrong.
    public var reason: Reason
    /// The offset of the invalid byte.
    public var offset: Int
    /// Its line, from 1.
    public var line: Int
    /// Its position in the line in characters, from 1.
    public var column: Int
    /// The likely fix of a text that is not JSON.
    private var advice: String?

    init(_ reason: Reason, at offset: Int, in text: [UInt8]) {
        self.reason = reason
        self.offset = offset
        line = 1
        column = 1
        if case .notJSON(let cause) = reason { advice = JSONError(cause, at: offset).advice(in: text) }
        for byte in text.prefix(offset) {
            if byte == 0x0A {
                line += 1
                column = 1
            } else if !Bytes.isContinuation(byte) {
                column += 1
            }
        }
    }

    /// The reason and the position.
    public var description: String { "\(reason) (line \(line), column \(column))" + (advice.map { ": \($0)" } ?? "") }
}

extension PolicyError.Reason: CustomStringConvertible {
    /// The reason in words.
    public var description: String {
        switch self {
        case .notJSON(let reason): "not JSON: \(reason.rawValue)"
        case .tooLong(let maximum): "longer than \(maximum) bytes"
        case .wrongType(let element, let expected): "\(element) must be \(expected)"
        case .unknownElement(let name): "unknown element \"\(name)\""
        case .duplicateElement(let name): "element \"\(name)\" stands twice"
        case .missingElement(let name): "missing element \(name)"
        case .exclusiveElements(let one, let other): "\(one) and \(other) exclude each other"
        case .elementNotAllowed(let name): "\(name) is not allowed in this kind of policy"
        case .emptyList(let element): "\(element) must not be empty"
        case .invalidVersion(let text): "invalid Version \"\(text)\""
        case .invalidEffect(let text): "invalid Effect \"\(text)\""
        case .unknownPrincipalType(let text): "unknown kind of principal \"\(text)\""
        case .invalidPrincipal(let text): "invalid principal \"\(text)\""
        case .invalidAction(let text): "invalid action \"\(text)\""
        case .invalidResource(let text): "invalid resource \"\(text)\": neither an ARN nor *"
        case .duplicateStatementID(let text): "statement id \"\(text)\" stands twice"
        case .unknownOperator(let text): "unknown condition operator \"\(text)\""
        case .unreadableValue(let value): value.fault
        }
    }
}
