import SansIO

/// A CA that has just been made, as PEM text.
package struct NewAuthority: Sendable {
    package let certificate: String
    package let key: String

    /// The intermediates last as long as the root, because only its offline key could renew them.
    private static let lifetime: Duration = .seconds(20 * 365 * 86_400)

    /// Without a signer, it is a root.
    package static func make(
        _ kind: String,
        signedBy signer: (any AuthorityKey)?,
        permitted: CertificateIdentity?,
        certificates: any CertificatePort,
        now: Timestamp,
        random: () -> UInt64
    ) throws -> NewAuthority {
        let key: String = try certificates.makeKey()
        let request: CertificateRequest = try certificates.request(forKey: key)
        let draft: AuthorityDraft = AuthorityDraft(
            // Revocation lists name their issuer, so each key has a name of its own.
            commonName: "busbar \(kind) CA \(request.keyID.prefix(16))",
            permitted: permitted,
            // The first byte keeps the number positive.
            serial: [1] + (0..<15).map { _ in UInt8(truncatingIfNeeded: random()) },
            // A day earlier, for machines whose clocks are behind.
            validity: (now + .seconds(-86_400))...(now + lifetime)
        )
        let certificate: Certificate = try signer?.issue(draft, to: request) ?? certificates.makeRoot(key: key, draft)
        return NewAuthority(certificate: certificate.pem, key: key)
    }
}
