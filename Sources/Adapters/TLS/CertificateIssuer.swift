import COpenSSL
import SansIO

/// A certificate authority with its private key. It signs node certificates and revocation lists.
package struct CertificateIssuer: Sendable {
    package let certificate: X509Certificate
    private let material: TLSMaterial

    /// Reads two PEM files, and checks that they belong together.
    package init(certificateFile: String, keyFile: String) throws(TLSError) {
        let files = CertificateFiles(certificateChainFile: certificateFile, privateKeyFile: keyFile)
        try self.init(TLSMaterial(files, CertificateFileContents.read(files)))
    }

    /// The same for two PEM texts.
    package init(certificate: String, key: String) throws(TLSError) {
        let files = CertificateFiles(certificateChainFile: "the CA's certificate", privateKeyFile: "of the CA")
        let contents = zip(files.paths, [certificate, key]).map { ($0, Array($1.utf8)) }
        try self.init(TLSMaterial(files, CertificateFileContents(bytes: Dictionary(uniqueKeysWithValues: contents))))
    }

    private init(_ material: TLSMaterial) throws(TLSError) {
        guard let first = material.chain.first, first.isAuthority else {
            throw TLSError(
                operation: material.files.certificateChainFile ?? "",
                reason: "not a CA with the key usages keyCertSign and cRLSign"
            )
        }
        (self.material, certificate) = (material, first)
    }

    /// Signs a message as ``NodeSigner`` does. It must not begin like DER, or it could pass for a certificate.
    package func sign(_ message: [UInt8]) throws(TLSError) -> [UInt8] { try NodeSigner(material).sign(message) }

    /// Signs a leaf certificate, by default for both ends of a connection. It does not check the name constraints.
    package func issue(
        to request: SigningRequest,
        commonName: String,
        names: CertificateIdentity,
        ipAddresses: [String] = [],
        usages: [CertificateUsage] = [.server, .client],
        serial: [UInt8],
        validity: ClosedRange<Timestamp>
    ) throws(TLSError) -> X509Certificate {
        let alternatives = try CertificateDraft.list(
            names.uris.map { "URI:\($0)" } + names.dnsNames.map { "DNS:\($0)" } + ipAddresses.map { "IP:\($0)" }
        )
        let purposes = usages.map { $0 == .server ? "serverAuth" : "clientAuth" }.joined(separator: ",")
        let extensions = [
            ("basicConstraints", "critical,CA:FALSE"), ("keyUsage", "critical,digitalSignature"),
            ("extendedKeyUsage", purposes), ("subjectAltName", alternatives),
        ]
        return try CertificateDraft(commonName: commonName, extensions: extensions, serial: serial, validity: validity)
            .sign(request, by: certificate, key: material.privateKey)
    }

    /// Signs an intermediate CA that can issue only leaves. The `permitted` URIs are host names. If DNS names are restricted too,
    /// it can issue no IP addresses.
    package func issueAuthority(
        to request: SigningRequest,
        commonName: String,
        permitted: CertificateIdentity? = nil,
        serial: [UInt8],
        validity: ClosedRange<Timestamp>
    ) throws(TLSError) -> X509Certificate {
        var extensions = [("basicConstraints", "critical,CA:TRUE,pathlen:0"), Self.authorityUsage]
        if let permitted {
            let excluded = permitted.dnsNames.isEmpty ? [] : ["IP:0.0.0.0/0.0.0.0", "IP:::/::", "email:."]
            let constraints = try CertificateDraft.list(
                ["critical"] + permitted.uris.map { "permitted;URI:\($0)" }
                    + permitted.dnsNames.map { "permitted;DNS:\($0)" }
                    + excluded.map { "excluded;\($0)" }
            )
            extensions.append(("nameConstraints", constraints))
        }
        return try CertificateDraft(commonName: commonName, extensions: extensions, serial: serial, validity: validity)
            .sign(request, by: certificate, key: material.privateKey)
    }

    /// Makes the self-signed certificate of a root CA for a private key in PEM text.
    package static func makeRoot(key pem: String, commonName: String, serial: [UInt8], validity: ClosedRange<Timestamp>)
        throws(TLSError) -> X509Certificate
    {
        let request = try SigningRequest(key: pem)
        let key = PEMText.read(pem) { PEM_read_bio_PrivateKey($0, nil, PEMText.noPassword, nil) }
        defer { EVP_PKEY_free(key) }
        let extensions = [("basicConstraints", "critical,CA:TRUE"), authorityUsage]
        return try CertificateDraft(commonName: commonName, extensions: extensions, serial: serial, validity: validity)
            .sign(request, by: nil, key: key)
    }

    private static let authorityUsage: (String, String) = ("keyUsage", "critical,keyCertSign,cRLSign")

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

    static func addExtension(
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
