import COpenSSL
import SansIO

/// The fields of a certificate before it is signed.
struct CertificateDraft {
    let commonName: String
    /// Names and values in the syntax of OpenSSL's configuration files, without the key identifiers.
    let extensions: [(String, String)]
    let serial: [UInt8]
    let validity: ClosedRange<Timestamp>

    private static let operation: String = "issuing a certificate"

    /// The value of an extension with several items.
    static func list(_ items: [String]) throws(TLSError) -> String {
        // A comma would begin another item.
        guard items.joined().utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: ",") }) else {
            throw TLSError(.malformedNames, operation: operation, reason: "a name has forbidden characters")
        }
        return items.joined(separator: ",")
    }

    /// Signs it for the public key of a request. Without an issuer it is self-signed.
    func sign(_ request: SigningRequest, by issuer: X509Certificate?, key: OpaquePointer?) throws(TLSError)
        -> X509Certificate
    {
        ERR_clear_error()
        guard let key, let made = X509_new() else { throw TLSError.fromQueue(Self.operation) }
        defer { X509_free(made) }
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, issuer?.pointer ?? made, made, nil, nil, 0)
        let all = extensions + [("subjectKeyIdentifier", "hash"), ("authorityKeyIdentifier", "keyid:always")]
        guard X509_set_version(made, 2) == 1, X509_set_pubkey(made, request.publicKey) == 1,
            ASN1_STRING_set(X509_get_serialNumber(made), serial, Int32(serial.count)) == 1,
            X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", V_ASN1_UTF8STRING, commonName, -1, -1, 0)
                == 1,
            X509_set_issuer_name(made, X509_get_subject_name(issuer?.pointer ?? made)) == 1,
            ASN1_TIME_set(X509_getm_notBefore(made), Int(validity.lowerBound.seconds)) != nil,
            ASN1_TIME_set(X509_getm_notAfter(made), Int(validity.upperBound.seconds)) != nil,
            all.allSatisfy({ CertificateIssuer.addExtension($0, $1, &context) { X509_add_ext(made, $0, -1) } }),
            X509_sign(made, key, SignatureKey.digest(for: key)) > 0, let signed = X509_dup(made)
        else { throw TLSError.fromQueue(Self.operation) }
        return X509Certificate(owning: signed)
    }
}
