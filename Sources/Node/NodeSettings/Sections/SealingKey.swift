import Foundation
import SansIO
import TLS

/// The key that encrypts the secrets of an identity file: AES-256-GCM.
///
/// A sealed secret is the base64 text of a version byte, a nonce of 12 bytes, the encrypted secret and a tag of 16 bytes. The
/// access key's id is authenticated, too, so that a sealed secret does not open for another access key.
package struct SealingKey: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private let bytes: [UInt8]
    private static let version: UInt8 = 1

    /// Creates a key from 64 hexadecimal digits; white space around them is ignored.
    package init(hexadecimal text: String) throws {
        guard let bytes = Hexadecimal.bytes(text.asSecret), bytes.count == 32
        else {
            throw Failure(description: "a sealing key is 64 hexadecimal digits, such as `openssl rand -hex 32` prints")
        }
        self.bytes = bytes
    }

    /// Reads a key from a file or from an environment variable.
    package init(file: String?, variable: String?, environment: [String: String]) throws {
        if let file {
            let text: String
            do {
                text = try SecretFile(file).secret
            } catch {
                throw Failure(description: "the sealing key's file cannot be read: \(file.unreadable("\(error)"))")
            }
            try self.init(hexadecimal: text)
        } else if let variable {
            guard let text = environment[variable] else {
                throw Failure(description: "the sealing key's variable is not set: \(variable.shownVariable)")
            }
            try self.init(hexadecimal: text)
        } else {
            throw Failure(description: "a sealing key is needed: name its file or its environment variable")
        }
    }

    /// Identifies the key without revealing it.
    var fingerprint: String {
        Hexadecimal.text(Array(OpenSSLDigest.sha256(Array("busbar sealing key".utf8) + bytes).prefix(8)))
    }

    /// Creates a new key, as hexadecimal digits.
    package static func generate() throws -> String {
        Hexadecimal.text(try random(32))
    }

    private static func random(_ count: Int) throws -> [UInt8] {
        guard let bytes = AEADKey.randomBytes(count) else {
            throw Failure(description: "the system has no random bytes")
        }
        return bytes
    }

    package func seal(_ secret: String, keyID: String) throws -> String {
        let nonce = try Self.random(AEADKey.nonceBytes)
        var message = Array(secret.utf8)
        guard let key = AEADKey(bytes), key.seal(&message, nonce: nonce, associated: Array(keyID.utf8)) else {
            throw Failure(description: "the secret cannot be encrypted")
        }
        return Data([Self.version] + nonce + message).base64EncodedString()
    }

    /// Decrypts the secret of an access key.
    ///
    /// - Throws: ``Failure`` when it was sealed with another key, or when the text was changed.
    package func open(_ sealed: String, keyID: String) throws -> String {
        let start = 1 + AEADKey.nonceBytes
        guard let data = Data(base64Encoded: sealed), data.first == Self.version,
            data.count > start + AEADKey.tagBytes, let key = AEADKey(bytes)
        else { throw Self.wrong(keyID) }
        var message = [UInt8](data[start...])
        guard key.open(&message, nonce: [UInt8](data[1..<start]), associated: Array(keyID.utf8)),
            let secret = String(validating: message, as: UTF8.self)
        else { throw Self.wrong(keyID) }
        return secret
    }

    private static func wrong(_ keyID: String) -> Failure {
        Failure(description: "the secret of \(keyID) cannot be decrypted: another sealing key, or corruption")
    }
}
