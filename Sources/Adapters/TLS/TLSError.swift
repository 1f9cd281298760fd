import COpenSSL

/// Why a context could not be made, or why a connection failed.
public struct TLSError: Error, Hashable, CustomStringConvertible {
    /// The kinds of failure; also values of a metric's label.
    public enum Code: String, Sendable, CaseIterable {
        /// A certificate of the other side's chain has expired, by more than the clock skew that is allowed.
        case certificateExpired = "certificate_expired"
        /// A certificate of the other side's chain is not valid yet, by more than the clock skew that is allowed.
        case certificateNotYetValid = "certificate_not_yet_valid"
        /// A revocation list names a certificate of the other side's chain.
        case certificateRevoked = "certificate_revoked"
        /// The policy requires a current revocation list and there is none, or a list is not signed by its issuer.
        case revocationUnknown = "revocation_unknown"
        /// A certificate carries a name that its authority is not allowed to issue.
        case nameConstraint = "name_constraint"
        /// The chain does not end at an authority of this side.
        case unknownAuthority = "unknown_authority"
        /// A certificate was not issued by an authority, or its signature is wrong.
        case invalidChain = "invalid_chain"
        /// The certificate is for the other end of a connection.
        case wrongUsage = "wrong_usage"
        /// A key or a signature is too weak.
        case weakKey = "weak_key"
        /// The server's certificate is for another host.
        case wrongName = "wrong_name"
        /// The certificate's names contain forbidden bytes, or it does not have exactly one URI although the policy requires it.
        case malformedNames = "malformed_names"
        /// The other side is a node of a cell that a promotion has superseded.
        case superseded
        /// The other side has sent no certificate.
        case certificateMissing = "certificate_missing"
        /// The other side refused the connection; the reason contains its alert.
        case refusedByPeer = "refused_by_peer"
        /// The other side does not speak TLS, or the two sides have no version or cipher in common.
        case protocolError = "protocol_error"
        /// Everything else: files, settings, memory.
        case other
    }

    /// The kind of failure.
    public var code: Code
    /// The operation that failed, e.g. `handshake`.
    public var operation: String
    /// OpenSSL's reasons, oldest first, or a text of this module.
    public var reason: String

    /// Ends the reason of each refusal that depends on the time.
    package static let clockHint: String = " (according to this machine's clock)"

    /// Creates an error.
    public init(_ code: Code = .other, operation: String, reason: String) {
        self.code = code
        self.operation = operation
        self.reason = reason
    }

    /// The operation and the reason.
    public var description: String { "\(operation): \(reason)" }

    /// Makes an error of OpenSSL's error queue of this thread, and empties the queue.
    static func fromQueue(_ operation: String) -> TLSError {
        var reasons: [String] = []
        var error = TLSError(operation: operation, reason: "")
        while reasons.count < 8 {
            let code = ERR_get_error()
            if code == 0 { break }
            error.code = Self.code(reason: Int32(truncatingIfNeeded: busbar_ERR_reason(code)), before: error.code)
            if let text = ERR_reason_error_string(code) {
                reasons.append(String(cString: text))
            } else {
                reasons.append("error \(busbar_ERR_reason(code))")
            }
        }
        ERR_clear_error()
        error.reason = reasons.isEmpty ? "no reason given" : reasons.joined(separator: "; ")
        return error
    }

    private static func code(reason: Int32, before: Code) -> Code {
        // Reasons from 1000 on are the other side's alerts, by number. These ones are about certificates (RFC 8446 §6.2); 40 is
        // what OpenSSL sends when an application refuses a certificate.
        if [40, 42, 43, 44, 45, 46, 48, 49, 116].contains(reason - 1000) { return .refusedByPeer }
        if reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE { return .certificateMissing }
        return before
    }

    /// The kind of failure of a verification error (`X509_V_ERR_...`).
    static func code(verification error: Int32) -> Code {
        switch error {
        case X509_V_ERR_CERT_HAS_EXPIRED:
            return .certificateExpired
        case X509_V_ERR_CERT_NOT_YET_VALID:
            return .certificateNotYetValid
        case X509_V_ERR_CERT_REVOKED:
            return .certificateRevoked
        case X509_V_ERR_UNABLE_TO_GET_CRL, X509_V_ERR_CRL_HAS_EXPIRED, X509_V_ERR_CRL_NOT_YET_VALID,
            X509_V_ERR_CRL_SIGNATURE_FAILURE, X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER, X509_V_ERR_KEYUSAGE_NO_CRL_SIGN,
            X509_V_ERR_UNHANDLED_CRITICAL_CRL_EXTENSION, X509_V_ERR_DIFFERENT_CRL_SCOPE,
            X509_V_ERR_CRL_PATH_VALIDATION_ERROR:
            return .revocationUnknown
        case X509_V_ERR_PERMITTED_VIOLATION, X509_V_ERR_EXCLUDED_VIOLATION, X509_V_ERR_SUBTREE_MINMAX,
            X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE, X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX,
            X509_V_ERR_UNSUPPORTED_NAME_SYNTAX:
            return .nameConstraint
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
            X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
            X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_CERT_UNTRUSTED:
            return .unknownAuthority
        case X509_V_ERR_INVALID_PURPOSE, X509_V_ERR_CERT_REJECTED:
            return .wrongUsage
        case X509_V_ERR_EE_KEY_TOO_SMALL, X509_V_ERR_CA_KEY_TOO_SMALL, X509_V_ERR_CA_MD_TOO_WEAK:
            return .weakKey
        case X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH:
            return .wrongName
        default:
            return .invalidChain
        }
    }
}
