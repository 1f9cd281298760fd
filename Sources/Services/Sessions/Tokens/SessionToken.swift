import SansIO
import SigV4

/// A session token: the base64 text of the claims and of their HMAC under a key of the role.
///
/// The secret access key is a second HMAC of the claims, so it is in neither the token nor the store.
struct SessionToken {
    private enum Purpose: UInt8 {
        case token = 1
        case secret = 2
    }

    /// Unverified until ``secret(under:_:)`` succeeds.
    let claims: SessionClaims
    let body: [UInt8]
    private let code: [UInt8]
    private static let codeBytes: Int = 16
    /// 40 characters, like the secrets of AWS.
    private static let secretBytes: Int = 30

    /// Signs claims; nil if they are too large.
    init?(_ claims: SessionClaims, key: [UInt8], _ digest: any SigV4Digest) {
        self.claims = claims
        body = claims.bytes
        guard body.count <= SessionClaims.maximumBytes else { return nil }
        code = Array(Self.hmac(.token, body, key, digest).prefix(Self.codeBytes))
    }

    init?(parsing text: String) {
        guard text.utf8.count <= 2 * SessionClaims.maximumBytes, let bytes = Base64.decode(text.utf8.span) else {
            return nil
        }
        body = bytes.dropLast(Self.codeBytes)
        code = bytes.suffix(Self.codeBytes)
        guard let claims = SessionClaims(decoding: body) else { return nil }
        self.claims = claims
    }

    var text: String { Base64.encode(body + code) }

    /// The secret access key; nil if the token was not signed with `key`. The comparison takes constant time.
    func secret(under key: [UInt8], _ digest: any SigV4Digest) -> String? {
        let difference: UInt8 = zip(code, Self.hmac(.token, body, key, digest)).reduce(0) { $0 | ($1.0 ^ $1.1) }
        guard difference == 0 else { return nil }
        return Base64.encode(Array(Self.hmac(.secret, body, key, digest).prefix(Self.secretBytes)))
    }

    private static func hmac(_ purpose: Purpose, _ body: [UInt8], _ key: [UInt8], _ digest: any SigV4Digest) -> [UInt8]
    {
        let message = [purpose.rawValue] + body
        var result = [UInt8](repeating: 0, count: 32)
        result.withUnsafeMutableBytes { result in
            key.withUnsafeBytes { key in
                message.withUnsafeBytes { digest.hmacSHA256(key: key, message: $0, into: result) }
            }
        }
        return result
    }
}
