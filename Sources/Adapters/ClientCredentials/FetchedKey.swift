import ClientSettings
import EventModel
import SansIO

/// An access key as its source has supplied it.
struct FetchedKey: Sendable {
    var key: ClientKey
    /// Nil for a key that does not expire.
    var expiresAt: Timestamp?
}

/// Why a source has supplied no key. The message never contains a secret.
package struct CredentialFailure: Error, CustomStringConvertible {
    package let description: String
    /// Whether the node was unavailable, so that waiting may help.
    package let isTemporary: Bool

    init(_ description: String, isTemporary: Bool = false) {
        (self.description, self.isTemporary) = (description, isTemporary)
    }
}

extension FetchedKey {
    /// Reads the fields that STS and credential processes have in common; nil if one is missing or malformed.
    init?(field: (String) -> String?) {
        guard let id = field("AccessKeyId"), let secret = field("SecretAccessKey"), !id.isEmpty, !secret.isEmpty else {
            return nil
        }
        let token = field("SessionToken") ?? ""
        guard (id + token).utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return nil }
        self.init(key: ClientKey(id: id, secret: secret, sessionToken: token.isEmpty ? nil : token))
        guard let expiration = field("Expiration") else { return }
        guard let time = Timestamp(expiration: expiration) else { return nil }
        expiresAt = time
    }
}
