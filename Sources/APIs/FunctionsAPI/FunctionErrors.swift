import AWSWire
import EventModel
import Functions
import StorePorts

/// The errors of the service `lambda`, whose statuses are those of AWS.
extension AWSErrorKind {
    static let functionNotFound = AWSErrorKind("ResourceNotFoundException", status: 404)
    static let functionConflict = AWSErrorKind("ResourceConflictException", status: 409)
    static let functionParameter = AWSErrorKind("InvalidParameterValueException")
    static let functionRevision = AWSErrorKind("PreconditionFailedException", status: 412)
    static let functionAccessDenied = AWSErrorKind("AccessDeniedException", status: 403)
    static let functionThrottled = AWSErrorKind("TooManyRequestsException", status: 429)
    static let functionContent = AWSErrorKind("InvalidRequestContentException")
    static let functionTooLarge = AWSErrorKind("RequestTooLargeException", status: 413)
    /// No worker runs the function. Clients try again.
    static let functionNotReady = AWSErrorKind("ResourceNotReadyException", status: 502, fault: .receiver)
    static let functionFailure = AWSErrorKind("ServiceException", status: 500, fault: .receiver)
}

extension AWSError {
    static func missingFunction(_ reference: FunctionReference) -> AWSError {
        AWSError(.functionNotFound, "Function not found: \(reference.arn)")
    }

    static func parameter(_ text: String) -> AWSError { AWSError(.functionParameter, text) }

    init(_ fault: DeploymentFault, of function: FunctionAddress) {
        switch fault {
        case .function(let fault): self.init(fault, FunctionReference(function))
        case .notDeployed: self = .parameter("\(function.arn) has no code. Deploy it with CreateFunction.")
        case .notFound(let text): self.init(.functionNotFound, text)
        case .conflict(let text): self.init(.functionConflict, text)
        case .invalid(let text): self = .parameter(text)
        case .storageExceeded(let text): self.init(AWSErrorKind("CodeStorageExceededException"), text)
        case .otherRevision:
            self.init(
                .functionRevision,
                "The Revision Id provided does not match the latest Revision Id. Call the GetFunction/GetAlias API to "
                    + "retrieve the latest Revision Id"
            )
        }
    }

    /// The wire form of a refusal.
    init(_ fault: FunctionFault, _ reference: FunctionReference, statement: String = "") {
        switch fault {
        case .noSuchFunction: self = .missingFunction(reference)
        case .noPolicy: self.init(.functionNotFound, "No policy is associated with the given resource.")
        case .noSuchStatement:
            self.init(.functionNotFound, "Statement \(statement) is not found in resource policy.")
        case .statementExists:
            self.init(
                .functionConflict,
                "The statement id (\(statement)) provided already exists. Please provide a new statement id, or remove the "
                    + "existing statement."
            )
        case .policyTooLong(let size):
            self.init(.policyLengthExceeded, "The final policy size (\(size)) is bigger than the limit (20480).")
        case .otherRevision:
            self.init(
                .functionRevision,
                "The Revision Id provided does not match the latest Revision Id. Call the GetPolicy API to retrieve the "
                    + "latest Revision Id"
            )
        case .invalid(let text): self.init(.functionParameter, text)
        case .tooManyFunctions(let limit):
            self.init(.functionParameter, "The account has \(limit) functions, as many as it may have.")
        case .throttled(let text): self.init(.functionThrottled, text)
        case .store(let error) where error.code == .full || error.code == .conflict:
            self.init(.functionThrottled, "The change cannot be stored now: \(error.reason)")
        case .store(let error): self.init(.functionFailure, "The change could not be stored: \(error.reason)")
        }
    }
}

extension TextPattern {
    /// A function by name or by ARN, perhaps with a qualifier.
    static let function = TextPattern(
        #"(arn:(aws[a-zA-Z-]*)?:lambda:)?([a-z]{2}(-gov)?-[a-z]+-\d{1}:)?(\d{12}:)?(function:)?"#
            + #"([a-zA-Z0-9-_\.]+)(:(\$LATEST|[a-zA-Z0-9-_]+))?"#
    ) { value in
        AccountID(number: 0).flatMap { FunctionReference(value, region: "any", account: $0) } != nil
    }

    /// Versions and aliases.
    static let functionQualifier = TextPattern("(|[a-zA-Z0-9$_-]+)", FunctionReference.isQualifier)

    static let functionVersion: TextPattern = TextPattern(#"(\$LATEST|[0-9]+)"#) {
        $0 == FunctionVersion.latest || $0.utf8.allSatisfy { byte in (0x30...0x39).contains(byte) }
    }

    static let functionAlias: TextPattern = TextPattern("(?!^[0-9]+$)([a-zA-Z0-9-_]+)") {
        FunctionReference.isQualifier($0) && !functionVersion.matches($0)
    }

    static let functionHandler: TextPattern = TextPattern(#"[^\s]+"#) { $0.utf8.allSatisfy { $0 > 0x20 } }

    /// Statement ids of a function's policy.
    static let functionStatement = TextPattern("([a-zA-Z0-9-_]+)", TextPattern.statementID.matches)

    /// Actions of a function's policy.
    static let functionAction = TextPattern("(lambda:[*]|lambda:[a-zA-Z]+|[*])") { value in
        if value == "*" || value == "lambda:*" { return true }
        return value.utf8.starts(with: "lambda:".utf8) && value.utf8.count > 7
            && value.utf8.dropFirst(7).allSatisfy { (0x61...0x7A).contains($0 | 0x20) }
    }

    /// Resources that events come from. Their names may have blanks, as those of alarms do.
    static let sourceARN = TextPattern(
        #"arn:(aws[a-zA-Z0-9-]*):([a-zA-Z0-9\-])+:([a-z]{2}(-gov)?-[a-z]+-\d{1})?:(\d{12})?:(.*)"#
    ) { value in
        ARN(value) != nil && !value.utf8.contains { $0 < 0x20 || $0 == 0x7F }
    }

    /// Accounts.
    static let account = TextPattern(#"\d{12}"#) { AccountID($0) != nil }
}
