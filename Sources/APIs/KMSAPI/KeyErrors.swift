import AWSWire
import StorePorts

/// The errors of KMS (spec: kms §2).
extension AWSErrorKind {
    static let notFound: Self = Self("NotFoundException")
    static let alreadyExists: Self = Self("AlreadyExistsException")
    static let invalidARN: Self = Self("InvalidArnException")
    static let invalidAliasName: Self = Self("InvalidAliasNameException")
    static let invalidMarker: Self = Self("InvalidMarkerException")
    static let invalidState: Self = Self("KMSInvalidStateException")
    static let invalidKeyUsage: Self = Self("InvalidKeyUsageException")
    static let invalidCiphertext: Self = Self("InvalidCiphertextException")
    static let incorrectKey: Self = Self("IncorrectKeyException")
    static let malformedPolicy: Self = Self("MalformedPolicyDocumentException")
    static let invalidTag: Self = Self("TagException")
    static let dryRun: Self = Self("DryRunOperationException")
    static let keyUnavailable: Self = Self("KeyUnavailableException", status: 500, fault: .receiver)
}

extension AWSError {
    /// A fault as KMS itself reports it.
    init(kms fault: KeyFault) {
        switch fault.reason {
        case .disabled: self.init(AWSErrorKind("DisabledException"), "\(fault.key) is disabled.")
        case .pendingDeletion: self.init(.invalidState, "\(fault.key) is pending deletion.")
        case .deleted, .invalid: self = .noSuchKey(fault.key)
        case .denied(let text): self.init(.accessDenied, text)
        }
    }

    static func noSuchKey(_ arn: String) -> AWSError { AWSError(.notFound, "Key '\(arn)' does not exist") }
    static func noSuchAlias(_ arn: String) -> AWSError { AWSError(.notFound, "Alias \(arn) is not found.") }
}
