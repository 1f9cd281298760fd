import COpenSSL
import SansIO

/// SHA-256. It is a pure function, so it needs no port.
package enum Digest {
    /// The length of a ``keyID(_:)`` before it is written as text.
    package static let keyIDBytes: Int = 14

    package static func sha256(_ message: [UInt8]) -> [UInt8] {
        var digest: [UInt8] = [UInt8](repeating: 0, count: 32)
        _ = SHA256(message, message.count, &digest)
        return digest
    }

    /// Identifies a public key in DER (`SubjectPublicKeyInfo`), as hexadecimal digits.
    package static func keyID(_ der: [UInt8]) -> String { Hexadecimal.text(sha256(der).prefix(keyIDBytes)) }
}
