import Foundation
import SansIO

/// The section `encryption`: where the root key is (docs/operations/encryption.md).
package struct EncryptionSettings: Equatable, Sendable {
    package var rootKey: RootKeySource
    /// Keys that only decrypt: during a rotation, or for an older backup.
    package var previousRootKeys: [RootKeySource]
    /// Where the keys are that `busbar rotate root-key` has generated.
    package var secrets: RotatedSecrets?

    /// Why a node without this section creates no store.
    package static let requirement: String =
        "a new store needs a root key: write `openssl rand -hex 32` to a file, and set encryption: {rootKey: {file: FILE}}. "
        + "To store events unencrypted, set encryption: {enabled: false}"

    package init(rootKey: RootKeySource, previousRootKeys: [RootKeySource] = []) {
        (self.rootKey, self.previousRootKeys) = (rootKey, previousRootKeys)
    }
}

/// Who holds a root key.
package enum RootKeySource: Equatable, Sendable {
    /// A key of the transit engine of Vault or OpenBao.
    package struct Vault: Equatable, Sendable {
        package var url: String
        package var mount: String
        package var key: String
        package var namespace: String?
        package var authorities: String?
        package var login: VaultLogin
    }

    /// The files are read at each use, because agents replace them.
    package enum VaultLogin: Equatable, Sendable {
        case token(file: String)
        case appRole(mount: String, roleID: String, secretFile: String)
        case kubernetes(mount: String, role: String, tokenFile: String)
    }

    /// A symmetric key of AWS KMS.
    package struct KMS: Equatable, Sendable {
        package var arn: String
        package var region: String
        package var endpoint: String
        package var authorities: String?
        package var credentials: NodeConfiguration.Service.Credentials
    }

    case file(String)
    case vault(Vault)
    case awsKms(KMS)

    /// The key in the configuration, which stores record too.
    package var kind: String {
        switch self {
        case .file: "file"
        case .vault: "vault"
        case .awsKms: "awsKms"
        }
    }

    /// Reads the key in a file.
    package static func key(inFile path: String) throws(TextFile.Failure) -> [UInt8] {
        guard let key = Hexadecimal.bytes(try SecretFile(path).secret), key.count == 32 else {
            throw .init(description: "a root key is 64 hexadecimal digits, such as `openssl rand -hex 32` prints")
        }
        return key
    }

    /// What to tell whoever gets a new root key.
    package static func advice(forFile path: String) -> String {
        "Keep a copy of the root key, \(path), on another machine: the data and its backups are useless without it."
    }
}
