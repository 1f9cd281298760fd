import COpenSSL
import SansIO

/// A certificate authority with its private key. It signs node certificates and revocation lists.
package struct CertificateIssuer: Sendable {
    package let certificate: X509Certificate
    private let material: TLSMaterial

    /// Reads two PEM files, and checks that they belong together.
    package init(certificateFile: String, keyFile: String) throws(TLSError) {
        let files = CertificateFiles(certificateChainFile: certificateFile, privateKeyFile: keyFile)
        material = try TLSMaterial(files, CertificateFileContents.read(files))
        guard let first = material.chain.first, first.isAuthority else {
            throw TLSError(operation: certificateFile, reason: "not a CA with the key usages keyCertSign and cRLSign")
        }
        certificate = first
    }

    /// Signs a message as ``NodeSigner`` does. It must not begin like DER, or it could pass for a certificate.
    package func sign(_ message: [UInt8]) throws(TLSError) -> [UInt8] { try NodeSigner(material).sign(message) }

    /// Signs a certificate for both ends of a connection. It does not check the name constraints.
    package func issue(
        to request: SigningRequest,
        commonName: String,
        names: CertificateIdentity,
        serial: [UInt8],
        validity: ClosedRange<Timestamp>
    ) throws(TLSError) -> X509Certificate {
        let operation = "issuing a certificate"
        let alternatives = names.uris.map { "URI:\($0)" } + names.dnsNames.map { "DNS:\($0)" }
        // OpenSSL reads them as one list, in which a comma would begin another name.
        guard alternatives.joined().utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: ",") }) else {
            throw TLSError(.malformedNames, operation: operation, reason: "a name has forbidden characters")
        }
        let extensions = [
            ("basicConstraints", "critical,CA:FALSE"), ("keyUsage", "critical,digitalSignature"),
            ("extendedKeyUsage", "serverAuth,clientAuth"), ("subjectKeyIdentifier", "hash"),
            ("authorityKeyIdentifier", "keyid:always"), ("subjectAltName", alternatives.joined(separator: ",")),
        ]
        ERR_clear_error()
        guard let key = material.privateKey, let leaf = X509_new() else { throw TLSError.fromQueue(operation) }
        defer { X509_free(leaf) }
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, certificate.pointer, leaf, nil, nil, 0)
        guard X509_set_version(leaf, 2) == 1, X509_set_pubkey(leaf, request.publicKey) == 1,
            ASN1_STRING_set(X509_get_serialNumber(leaf), serial, Int32(serial.count)) == 1,
            X509_set_issuer_name(leaf, X509_get_subject_name(certificate.pointer)) == 1,
            X509_NAME_add_entry_by_txt(X509_get_subject_name(leaf), "CN", V_ASN1_UTF8STRING, commonName, -1, -1, 0)
                == 1,
            ASN1_TIME_set(X509_getm_notBefore(leaf), Int(validity.lowerBound.seconds)) != nil,
            ASN1_TIME_set(X509_getm_notAfter(leaf), Int(validity.upperBound.seconds)) != nil,
            extensions.allSatisfy({ Self.addExtension($0, $1, &context) { X509_add_ext(leaf, $0, -1) } }),
            X509_sign(leaf, key, SignatureKey.digest(for: key)) > 0, let signed = X509_dup(leaf)
        else { throw TLSError.fromQueue(operation) }
        return X509Certificate(owning: signed)
    }

    /// Signs a complete revocation list, and returns it as PEM text.
    package func revoke(_ serials: [[UInt8]], number: Int64, validity: ClosedRange<Timestamp>) throws(TLSError)
        -> String
    {
        ERR_clear_error()
        let (list, integer) = (X509_CRL_new(), ASN1_INTEGER_new())
        let start = ASN1_TIME_set(nil, Int(validity.lowerBound.seconds))
        let end = ASN1_TIME_set(nil, Int(validity.upperBound.seconds))
        defer {
            for value in [integer, start, end] { ASN1_STRING_free(value) }
            X509_CRL_free(list)
        }
        func add(_ serial: [UInt8]) -> Bool {
            let entry = X509_REVOKED_new()
            guard ASN1_STRING_set(integer, serial, Int32(serial.count)) == 1,
                X509_REVOKED_set_serialNumber(entry, integer) == 1, X509_REVOKED_set_revocationDate(entry, start) == 1,
                X509_CRL_add0_revoked(list, entry) == 1
            else {
                X509_REVOKED_free(entry)
                return false
            }
            return true
        }
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, certificate.pointer, nil, nil, list, 0)
        guard let key = material.privateKey, integer != nil, X509_CRL_set_version(list, 1) == 1,
            X509_CRL_set_issuer_name(list, X509_get_subject_name(certificate.pointer)) == 1,
            X509_CRL_set1_lastUpdate(list, start) == 1, X509_CRL_set1_nextUpdate(list, end) == 1,
            serials.allSatisfy(add), X509_CRL_sort(list) == 1, ASN1_INTEGER_set_int64(integer, number) == 1,
            X509_CRL_add1_ext_i2d(list, NID_crl_number, integer, 0, 0) == 1,
            Self.addExtension("authorityKeyIdentifier", "keyid:always", &context, { X509_CRL_add_ext(list, $0, -1) }),
            X509_CRL_sign(list, key, SignatureKey.digest(for: key)) > 0,
            let pem = PEMText.write({ PEM_write_bio_X509_CRL($0, list) })
        else { throw TLSError.fromQueue("issuing a revocation list") }
        return pem
    }

    private static func addExtension(
        _ name: String,
        _ value: String,
        _ context: inout X509V3_CTX,
        _ add: (OpaquePointer) -> Int32
    ) -> Bool {
        guard let made = X509V3_EXT_nconf(nil, &context, name, value) else { return false }
        defer { X509_EXTENSION_free(made) }
        return add(made) == 1
    }
}
