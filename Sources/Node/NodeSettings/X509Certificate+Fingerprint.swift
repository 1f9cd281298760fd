import SansIO
import TLS

extension X509Certificate {
    /// The SHA-256 digest of the certificate, as hexadecimal digits.
    package var fingerprint: String { Hexadecimal.text(OpenSSLDigest.sha256(der)) }
}
