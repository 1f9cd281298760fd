import Certificates
import SansIO

/// A secret that all members of a cell have alike.
package struct Secret: Codable, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: String, Codable, Sendable {
        case adminToken = "admin-token"
        case rootKey = "root-key"
        case nodeAuthority = "node-ca"
        case edgeAuthority = "edge-ca"
    }

    package let kind: Kind
    /// The token, the root key in lower-case hexadecimal digits, or the private key of a CA as PEM text.
    package let key: String
    /// The certificate of a CA, as PEM text.
    package let certificate: String?

    package init(_ kind: Kind, key: String, certificate: String? = nil) {
        self.kind = kind
        self.key = key
        self.certificate = certificate
    }

    /// Identifies it without revealing it. A CA is identified by its certificate. White space does not count.
    package var digest: String {
        let text: [UInt8] = (certificate ?? key).utf8.filter { $0 > 0x20 }
        return Hexadecimal.text(Digest.sha256(Array("busbar \(kind.rawValue)\n".utf8) + text).prefix(16))
    }

    package var description: String { "\(kind.rawValue) \(digest)" }
}

/// A rotated secret, and the contents of configured files for which it stands in.
package struct SecretReplacement: Codable, Equatable, Sendable {
    package var secret: Secret
    /// The ``Secret/digest``s of the secrets that are no longer used.
    package var replaced: [String]
    /// The earlier CAs, latest first. They only sign roots, for nodes and edges that know no later one.
    package var former: [Secret] = []
}

/// What a member's configured files contain, and whether it can store rotated secrets.
package struct SecretInventory: Codable, Equatable, Sendable {
    package struct Entry: Codable, Equatable, Sendable {
        package var kind: Secret.Kind
        /// The admin user of a token.
        package var user: String?
        package var digest: String

        package init(_ secret: Secret, user: String? = nil) {
            kind = secret.kind
            self.user = user
            digest = secret.digest
        }
    }

    package var entries: [Entry] = []
    /// Whether Vault or KMS holds the root key.
    package var isRootKeyExternal: Bool = false
    /// Why it can store no secret.
    package var obstacle: String?
    /// Why it must not store a root key.
    package var rootKeyObstacle: String?
    /// Why it cannot take a new CA.
    package var authorityObstacle: String?

    package init() {}
}
