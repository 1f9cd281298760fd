import SansIO
import SigV4

/// A bearer token of an access key, for senders that cannot sign: `ID.CODE`.
///
/// The code is an HMAC of the key's secret, so the token ends with the key, and nobody can sign requests with it.
public enum BearerToken {
    private static let purpose = "busbar-events"

    /// The token of a key.
    public static func make(accessKeyID: String, secret: String, digest: any SigV4Digest) -> String {
        "\(accessKeyID).\(code(secret, digest))"
    }

    /// The id of the key and the code; nil for what is no token.
    package static func parse(_ token: Substring) -> (accessKeyID: String, code: String)? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[0].isEmpty, parts[1].utf8.count == 64 else { return nil }
        return (String(parts[0]), String(parts[1]))
    }

    /// Whether a code belongs to a secret. The time does not depend on where they differ.
    package static func matches(_ given: String, secret: String, _ digest: any SigV4Digest) -> Bool {
        let difference = zip(given.utf8, code(secret, digest).utf8).reduce(0) { $0 | ($1.0 ^ $1.1) }
        return difference == 0 && given.utf8.count == 64
    }

    private static func code(_ secret: String, _ digest: any SigV4Digest) -> String {
        let (key, message) = (Array(secret.utf8), Array(purpose.utf8))
        var result = [UInt8](repeating: 0, count: 32)
        result.withUnsafeMutableBytes { result in
            key.withUnsafeBytes { key in
                message.withUnsafeBytes { digest.hmacSHA256(key: key, message: $0, into: result) }
            }
        }
        return Hexadecimal.text(result)
    }
}
