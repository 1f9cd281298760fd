extension TLSContext {
    /// A client of web servers that trusts the CAs of this context, and those of a PEM text.
    package func webClient(alsoTrusting pem: String) throws(TLSError) -> TLSContext {
        let configuration: TLSConfiguration = .web(files: [], directories: authorityDirectories)
        let further: [X509Certificate] = try X509Certificate.parse(pem, name: "the CAs")
        let material: TLSMaterial = try TLSMaterial(
            CertificateFiles(certificateChainFile: nil, privateKeyFile: nil),
            CertificateFileContents(),
            trusting: authorities + further
        )
        return try TLSContext(role: .client, configuration: configuration, material: material, clock: nil)
    }
}
