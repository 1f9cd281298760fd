extension TLSContext {
    /// The CAs that a client trusts.
    package enum Authorities: Sendable {
        case text(String)
        case file(String)
        case parsed([X509Certificate], directories: [String] = [])
    }

    /// The CAs that it trusts. Other contexts can share them, because parsing the system's takes long.
    package var authorities: [X509Certificate] { snapshot.trust?.authorities ?? [] }

    /// The directories with the further CAs that it trusts.
    package var authorityDirectories: [String] { snapshot.trust?.policy.authorityDirectories ?? [] }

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
        var directories: [String] = []
        switch authorities {
        case .text(let text): parsed = try X509Certificate.parse(text, name: "the CAs")
        case .file(let path):
            files.authorityFiles = [path]
            contents = try CertificateFileContents.read(files)
        case .parsed(let certificates, let further): (parsed, directories) = (certificates, further)
        }
        // These names stand for the texts in errors.
        for (text, name, place) in [
            (certificate, "the certificate", \CertificateFiles.certificateChainFile),
            (key, "of the client", \CertificateFiles.privateKeyFile),
        ] {
            guard let text else { continue }
            (files[keyPath: place], contents.bytes[name]) = (name, Array(text.utf8))
        }
        var configuration = TLSConfiguration.web(files: [], directories: directories)
        configuration.applicationProtocols = .none
        let material = try TLSMaterial(files, contents, trusting: parsed)
        return try TLSContext(role: .client, configuration: configuration, material: material, clock: nil)
    }
}
