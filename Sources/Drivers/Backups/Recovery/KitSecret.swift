import SansIO

/// Why a kit cannot be used, or a recovery cannot go on.
package struct RecoveryFailure: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// What a cell knows of a recovery kit. It opens nothing, but lets its holder write an escrow, so it is never shown.
package struct KitRecipient: JSONRecord, Equatable, Sendable {
    /// The key to which escrows and backup keys are sealed, as hexadecimal digits.
    package let publicKey: String
    /// The public half of the recovery credential, as a signing request.
    package let credential: String
    /// In milliseconds since 1970.
    package let written: Int64

    private static let maximumCredentialBytes: Int = 4_096
    /// The end of the year 9999.
    static let latestTime: Int64 = 253_402_300_799_000

    package init(publicKey: String, credential: String, written: Int64) {
        self.publicKey = publicKey
        self.credential = credential
        self.written = written
    }

    /// Names the kit to operators.
    package var id: String { Hexadecimal.text(Digest.sha256(keyBytes).prefix(8)) }

    /// Empty if the key is malformed.
    var keyBytes: [UInt8] { Hexadecimal.bytes(publicKey) ?? [] }

    func check(with sealer: PublicKeySealer, _ certificates: any CertificatePort) throws(RecoveryFailure) {
        try sealer.requireAgreement()
        guard sealer.seal([], to: keyBytes, purpose: "") != nil, (0...Self.latestTime).contains(written),
            credential.utf8.count <= Self.maximumCredentialBytes
        else { throw RecoveryFailure("the public key of the kit is malformed") }
        do {
            _ = try certificates.request(in: credential)
        } catch {
            throw RecoveryFailure("the credential of the kit is malformed: \(error)")
        }
    }
}

/// The part of a recovery kit that no change of the cell makes stale.
package struct KitSecret: JSONRecord, Equatable, Sendable {
    package let recipient: KitRecipient
    /// Opens escrows and backup keys; as hexadecimal digits.
    private let privateKey: String
    /// Enrolls a node of the kit's own cell or edge; as PEM text.
    package let credentialKey: String

    package init(sealer: PublicKeySealer, certificates: any CertificatePort, now: Timestamp) throws {
        try sealer.requireAgreement()
        guard let key: RecipientKey = sealer.makeKey() else { throw RecoveryFailure("no recovery key can be made") }
        privateKey = Hexadecimal.text(key.secret)
        credentialKey = try certificates.makeKey()
        recipient = KitRecipient(
            publicKey: Hexadecimal.text(key.publicKey),
            credential: try certificates.request(forKey: credentialKey).pem,
            written: now.milliseconds
        )
    }

    package func key(for sealer: PublicKeySealer) throws(RecoveryFailure) -> RecipientKey {
        try sealer.requireAgreement()
        guard let key: RecipientKey = Hexadecimal.bytes(privateKey).flatMap(sealer.key(secret:)) else {
            throw RecoveryFailure("the recovery key of the kit is malformed")
        }
        return key
    }
}

extension PublicKeySealer {
    /// Any bytes are a secret, so only a library without the algorithm refuses these.
    func requireAgreement() throws(RecoveryFailure) {
        guard key(secret: [UInt8](repeating: 1, count: RecipientKey.byteCount)) == nil else { return }
        throw RecoveryFailure(
            "recovery kits need X25519, which this machine's OpenSSL does not offer, as in FIPS mode. "
                + "Set OPENSSL_CONF to a configuration with the default provider, or configure the node by hand"
        )
    }
}
