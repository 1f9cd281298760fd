import AWSWire
import Authorization
import ServiceHosting
import Sessions

/// The errors of STS (spec: sts §1, §3).
extension AWSError {
    static func invalid(_ message: String) -> AWSError { AWSError(AWSErrorKind("ValidationError"), message) }

    static func denied(_ message: String) -> AWSError { AWSError(AWSErrorKind("AccessDenied", status: 403), message) }

    static func malformedPolicy(_ message: String) -> AWSError {
        AWSError(AWSErrorKind("MalformedPolicyDocument"), message)
    }

    static func tooLarge(_ message: String) -> AWSError { AWSError(AWSErrorKind("PackedPolicyTooLarge"), message) }

    init(_ failure: WebIdentityFailure) {
        switch failure {
        case .invalid(let text): self.init(AWSErrorKind("InvalidIdentityToken"), text)
        case .expired(let text): self.init(AWSErrorKind("ExpiredTokenException"), text)
        case .unreachable(let text): self.init(AWSErrorKind("IDPCommunicationError"), text)
        case .throttled: self.init(.throttling, "Too many web identity tokens are waiting for verification.")
        }
    }

    init(_ failure: SessionIssuer.Failure) {
        switch failure {
        case .key(let error): self.init(error)
        case .roleDeleted: self = .denied("The role was deleted during the call.")
        case .tooLarge:
            self = .tooLarge(
                "The session's policies, tags and names exceed \(SessionClaims.maximumBytes) bytes together."
            )
        }
    }
}

extension AccessVerdict {
    func require() throws(AWSError) {
        if case .denied(let text) = self { throw .denied(text) }
    }
}
