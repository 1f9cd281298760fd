import SansIO

extension X509Certificate {
    /// The SHA-256 digest of the certificate, as hexadecimal digits.
    package var fingerprint: String { Hexadecimal.text(Digest.sha256(der)) }
}
