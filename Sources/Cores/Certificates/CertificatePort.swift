import SansIO

/// Keys, certificates and signatures, without files. Calls take up to milliseconds, and may come from any thread.
package protocol CertificatePort: Sendable {
    /// Every certificate in PEM text; at least one. `name` stands for the text in an error.
    func certificates(in pem: String, name: String) throws(CertificateFault) -> [Certificate]
    /// Every revocation list in PEM text; at least one.
    func lists(in pem: String, name: String) throws(CertificateFault) -> [CRL]
    /// The revoked serial numbers of a list.
    func serials(of list: CRL) -> [[UInt8]]

    /// Generates a private key, as PEM text.
    func makeKey() throws(CertificateFault) -> String
    /// The request of a private key.
    func request(forKey key: String) throws(CertificateFault) -> CertificateRequest
    /// Parses a request, and verifies its signature.
    func request(in pem: String) throws(CertificateFault) -> CertificateRequest

    /// Pairs the certificate of a CA with its private key, both as PEM text. It fails unless they belong together.
    func authority(certificate: String, key: String) throws(CertificateFault) -> any AuthorityKey
    /// Makes the self-signed certificate of a root CA.
    func makeRoot(key: String, _ draft: AuthorityDraft) throws(CertificateFault) -> Certificate

    /// Whether a CA has signed a certificate. Validity and revocation are not checked.
    func isSigned(_ certificate: Certificate, by authority: Certificate) -> Bool
    /// Whether a list names a CA as its issuer, and has its signature.
    func isSigned(_ list: CRL, by authority: Certificate) -> Bool
    /// Whether the key of a certificate has signed a message. The certificate is not verified.
    func verifies(_ signature: [UInt8], of message: [UInt8], by certificate: Certificate) -> Bool
}

/// A CA with its private key.
package protocol AuthorityKey: Sendable {
    var certificate: Certificate { get }

    /// Signs a leaf certificate. It does not check the name constraints.
    func issue(_ draft: LeafDraft, to request: CertificateRequest) throws(CertificateFault) -> Certificate
    /// Signs an intermediate CA that can issue only leaves.
    func issue(_ draft: AuthorityDraft, to request: CertificateRequest) throws(CertificateFault) -> Certificate
    /// Signs a complete revocation list, and returns it as PEM text.
    func revoke(_ serials: [[UInt8]], number: Int64, validity: ClosedRange<Timestamp>) throws(CertificateFault)
        -> String
    /// Signs a message. It must not begin like DER, or it could pass for a certificate.
    func sign(_ message: [UInt8]) throws(CertificateFault) -> [UInt8]
}

/// The contents of a leaf certificate. Its times are rounded down to seconds.
package struct LeafDraft: Sendable {
    package var commonName: String
    package var names: CertificateIdentity
    package var ipAddresses: [String]
    /// Without `clientAuth`, no node accepts it as that of a peer.
    package var isForServersOnly: Bool
    package var serial: [UInt8]
    package var validity: ClosedRange<Timestamp>

    package init(
        commonName: String,
        names: CertificateIdentity,
        ipAddresses: [String] = [],
        isForServersOnly: Bool = false,
        serial: [UInt8],
        validity: ClosedRange<Timestamp>
    ) {
        self.commonName = commonName
        self.names = names
        self.ipAddresses = ipAddresses
        self.isForServersOnly = isForServersOnly
        self.serial = serial
        self.validity = validity
    }
}

/// The contents of the certificate of a CA.
package struct AuthorityDraft: Sendable {
    package var commonName: String
    /// The name constraints of an intermediate CA. The URIs are host names.
    package var permitted: CertificateIdentity?
    package var serial: [UInt8]
    package var validity: ClosedRange<Timestamp>

    package init(commonName: String, permitted: CertificateIdentity?, serial: [UInt8], validity: ClosedRange<Timestamp>)
    {
        self.commonName = commonName
        self.permitted = permitted
        self.serial = serial
        self.validity = validity
    }
}
