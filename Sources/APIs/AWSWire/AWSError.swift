import AccessPolicy

/// An error for an AWS client: its kind and a message.
public struct AWSError: Error, Equatable, Sendable {
    /// The code, the status and the fault.
    public var kind: AWSErrorKind
    /// The text that people read.
    public var message: String
    /// More words for people, where AWS's text says too little. Clients skip this member of the answer.
    public var reason: String?

    /// Creates an error. A refusal that the policies cannot decide yet is no denial, so it gets a kind that clients retry.
    public init(_ kind: AWSErrorKind, _ message: String) {
        self.kind = GuardrailRefusal.isUndecided(message) ? .serviceUnavailable : kind
        self.message = message
    }

    /// For a write whose `ExpectedPolicy` is not the present one.
    package static var stalePolicy: AWSError {
        AWSError(AWSErrorKind("PreconditionFailedException", status: 412), "The policy is not the ExpectedPolicy.")
    }

    /// `ValidationException` with the given text.
    public static func validation(_ message: String) -> AWSError {
        AWSError(.validation, message)
    }
}

/// A kind of error as every protocol writes it.
public struct AWSErrorKind: Hashable, Sendable {
    /// Whose fault an error is.
    public enum Fault: String, Sendable {
        /// The caller's.
        case sender = "Sender"
        /// The service's.
        case receiver = "Receiver"
    }

    /// The code in `__type` of the JSON protocols, perhaps with a namespace: `com.amazonaws.sqs#QueueDoesNotExist`.
    public var code: String
    /// The HTTP status.
    public var status: Int
    /// The code of the query protocol, when it is not the shape (spec: control §1.6).
    public var legacyCode: String?
    /// The text of the query protocol, when it is not that of the error.
    public var queryMessage: String?
    /// Whose fault it is.
    public var fault: Fault

    /// Creates a kind.
    public init(_ code: String, status: Int = 400, legacyCode: String? = nil, fault: Fault = .sender) {
        self.code = code
        self.status = status
        self.legacyCode = legacyCode
        self.fault = fault
    }

    /// The code without its namespace.
    public var shape: String {
        guard let mark = code.utf8.firstIndex(of: UInt8(ascii: "#")) else { return code }
        return String(code[code.utf8.index(after: mark)...])
    }

    /// The code of the query protocol.
    public var queryCode: String { legacyCode ?? shape }
}
