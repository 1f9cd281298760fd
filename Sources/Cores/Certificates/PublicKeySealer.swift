import SansIO

/// Diffie-Hellman key agreement: X25519 in production. Every value has ``RecipientKey/byteCount`` bytes, and any such bytes are a secret.
package protocol KeyAgreementPort: Sendable {
    /// Nil if the secret has the wrong size or the library fails.
    func publicKey(of secret: [UInt8]) -> [UInt8]?
    /// Nil also for a public key that would give the same result with every secret.
    func sharedSecret(of secret: [UInt8], with publicKey: [UInt8]) -> [UInt8]?
}

/// The key pair of a recipient of ``PublicKeySealer``.
package struct RecipientKey: Equatable, Sendable, CustomStringConvertible {
    package static let byteCount: Int = 32

    package let secret: [UInt8]
    package let publicKey: [UInt8]

    /// Identifies the pair without revealing either half.
    package var description: String { Digest.keyID(publicKey) }
}

/// Encrypts a message so that only the holder of a private key can read it. OpenSSL 3.0 has no HPKE.
///
/// A sealed message is a fresh public key, and then the output of ``CipherPort/seal(_:key:associated:)`` under a key that derives from
/// the shared secret and both public keys. It names no sender: whoever knows the recipient's public key can write one.
package struct PublicKeySealer: Sendable {
    private let agreement: any KeyAgreementPort
    private let cipher: any CipherPort

    package init(agreement: any KeyAgreementPort, cipher: any CipherPort) {
        self.agreement = agreement
        self.cipher = cipher
    }

    /// Nil if the system has no random bytes.
    package func makeKey() -> RecipientKey? { cipher.randomBytes(RecipientKey.byteCount).flatMap(key(secret:)) }

    package func key(secret: [UInt8]) -> RecipientKey? {
        agreement.publicKey(of: secret).map { RecipientKey(secret: secret, publicKey: $0) }
    }

    /// A message opens only for the same `purpose`. Nil if the public key is invalid or the library fails.
    package func seal(_ plaintext: [UInt8], to publicKey: [UInt8], purpose: String) -> [UInt8]? {
        guard let own: RecipientKey = makeKey(),
            let shared: [UInt8] = agreement.sharedSecret(of: own.secret, with: publicKey),
            let key: [UInt8] = messageKey(shared, sender: own.publicKey, recipient: publicKey)
        else { return nil }
        return cipher.seal(plaintext, key: key, associated: Array(purpose.utf8)).map { own.publicKey + $0 }
    }

    /// Nil if the message, the key or the purpose differ.
    package func open(_ sealed: [UInt8], with key: RecipientKey, purpose: String) -> [UInt8]? {
        let sender: [UInt8] = Array(sealed.prefix(RecipientKey.byteCount))
        guard let shared: [UInt8] = agreement.sharedSecret(of: key.secret, with: sender),
            let derived: [UInt8] = messageKey(shared, sender: sender, recipient: key.publicKey)
        else { return nil }
        return cipher.open(Array(sealed.dropFirst(sender.count)), key: derived, associated: Array(purpose.utf8))
    }

    private func messageKey(_ shared: [UInt8], sender: [UInt8], recipient: [UInt8]) -> [UInt8]? {
        cipher.derive(from: shared, context: Array("busbar sealed to a public key".utf8) + sender + recipient)
    }
}
