import Foundation
import SansIO

/// The credentials that all members use for the offsite backup. The cell state has them sealed, and bound to their endpoint.
package struct SealedBucketKey: Codable, Equatable, Sendable, CustomStringConvertible {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    let id: String
    let secret: String
    /// The PEM text of the CAs to trust; nil for the system's.
    let roots: String?

    package init(id: String, secret: String, roots: String?) {
        self.id = id
        self.secret = secret
        self.roots = roots
    }

    /// Without the secret, because a description may get into a log.
    package var description: String { id }

    private static func binding(_ endpoint: String?) -> String { "the bucket at \(endpoint ?? "Amazon S3")" }

    init(opening sealed: String, for bucket: BucketSettings, with key: SealingKey?) throws {
        guard let key else { throw Failure(description: "it has no sealing key") }
        self = try CanonicalJSON.decode(key.open(sealed, keyID: Self.binding(bucket.endpoint)).utf8)
    }

    func sealed(for bucket: BucketSettings, with key: SealingKey?) throws -> String {
        guard let key else {
            throw Failure(
                description: "the bucket's credentials are stored sealed, and this node has no sealing key: set "
                    + "endpoints.sealingKeyFile on every member, or add the section `offsite` to their files"
            )
        }
        return try key.seal(CanonicalJSON.encode(self), keyID: Self.binding(bucket.endpoint))
    }

    /// Gives a bucket these credentials. Its client needs the CAs as a file, which is written to a data directory.
    func complete(_ bucket: inout BucketSettings, in data: String) throws {
        bucket.credentials = NodeConfiguration.Service.Credentials(id: id, secret: secret)
        guard let roots else { return }
        let digest: String = Hexadecimal.text(Array(OpenSSLDigest.sha256(Array(roots.utf8)).prefix(8)))
        let path: String = "\(data)/offsite-roots-\(digest).pem"
        // A command that runs as root may write it for the node.
        if access(path, R_OK) != 0 { try DurableFile.write(Array(roots.utf8), to: path, owner: nil, mode: 0o644) }
        bucket.roots = path
    }
}

extension BucketSettings {
    /// Replaces the credentials, for a command that was given some.
    package mutating func use(_ key: ClientKey) {
        credentials = NodeConfiguration.Service.Credentials(
            id: key.id,
            secret: key.secret,
            sessionToken: key.sessionToken
        )
    }
}
