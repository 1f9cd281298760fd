extension TLSContext {
    /// The CAs that a client trusts.
    package enum Authorities: Sendable {
        case text(String)
        case file(String)
        case parsed([X509Certificate])
    }

    /// The CAs that it trusts. Other contexts can share them, because parsing the system's takes long.
    package var authorities: [X509Certificate] { snapshot.trust?.authorities ?? [] }

    /// A client of another protocol than HTTP, which verifies servers as a web client does. Its certificate and key are PEM text.
    package static func client(
        trusting authorities: Authorities,
        certificate: String?,
        key: String?
    ) throws(TLSError) -> TLSContext {
        var (files, contents) = (
            CertificateFiles(certificateChainFile: nil, privateKeyFile: nil), CertificateFileContents()
        )
        var parsed: [X509Certificate] = []
        switch authorities {
        case .text(let text): parsed = try X509Certificate.parse(text, name: "the CAs")
        case .file(let path):
            files.authorityFiles = [path]
            contents = try CertificateFileContents.read(files)
        case .parsed(let certificates): parsed = certificates
        }
        // These names stand for the texts in errors.
        for (text, name, place) in [
            (certificate, "the certificate", \CertificateFiles.certificateChainFile),
            (key, "of the client", \CertificateFiles.privateKeyFile),
        ] {
            guard let text else { continue }
            (files[keyPath: place], contents.bytes[name]) = (name, Array(text.utf8))
        }
        var configuration = TLSConfiguration(
            certificateChainFile: nil,
            privateKeyFile: nil,
            peerVerification: .required(caFiles: []),
            applicationProtocols: .none
        )
        configuration.policy.isForWebServers = true
        let material = try TLSMaterial(files, contents, trusting: parsed)
        return try TLSContext(role: .client, configuration: configuration, material: material, clock: nil)
    }
}
