extension CertificateStore {
    /// The trusted authorities that are in use.
    public var authorities: [X509Certificate] { material.authorities }
}
