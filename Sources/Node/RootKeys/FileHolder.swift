import Foundation
import NodeSettings
import SansIO
import TLS

/// A root key in a file. A ciphertext is the Base64 of a random nonce and the output of AES-256-GCM.
struct FileHolder: RootKeyHolder {
    let path: String
    /// A rotation may have put a key there that stands in for the one in the file.
    var secrets: RotatedSecrets?
    /// A former or staged key of `secrets`, to be used instead.
    var spare: String?

    func wrap(_ key: [UInt8], context: String) throws(RootKeyFailure) -> (ciphertext: String, rootKey: String) {
        let found: Key = try read()
        let root: [UInt8] = found.bytes
        try synchronize()
        var message = key
        guard let nonce = AEADKey.randomBytes(AEADKey.nonceBytes),
            AEADKey(root)?.seal(&message, nonce: nonce, associated: Array(context.utf8)) == true
        else { throw RootKeyFailure("OpenSSL cannot encrypt") }
        return (Base64.encode(nonce + message), found.name)
    }

    func unwrap(_ ciphertext: String, context: String) throws(RootKeyFailure) -> [UInt8] {
        let root: Key = try read()
        let bytes: Data = Data(base64Encoded: ciphertext) ?? Data()
        let nonce = Array(bytes.prefix(AEADKey.nonceBytes))
        var message = Array(bytes.dropFirst(AEADKey.nonceBytes))
        guard AEADKey(root.bytes)?.open(&message, nonce: nonce, associated: Array(context.utf8)) == true else {
            throw RootKeyFailure("the key in \(root.name) does not open it")
        }
        return message
    }

    /// Where the key is now, with its fingerprint.
    func name() throws(RootKeyFailure) -> String { try read().name }

    private struct Key {
        let bytes: [UInt8]
        let place: String

        var name: String { "\(place) (fingerprint \(FileHolder.fingerprint(bytes)))" }
    }

    private func read() throws(RootKeyFailure) -> Key {
        if let spare { return Key(bytes: Hexadecimal.bytes(spare) ?? [], place: path) }
        let configured: Secret
        do { configured = try .rootKey(inFile: path) } catch { throw RootKeyFailure("\(path): \(error)") }
        let present: Secret
        do { present = try secrets?.load().present(for: configured) ?? configured } catch {
            throw RootKeyFailure("\(error)")
        }
        return Key(
            bytes: Hexadecimal.bytes(present.key) ?? [],
            place: present == configured ? path : secrets?.source ?? path
        )
    }

    /// A shell may have written the file a moment ago. A power failure must not take it once a store depends on it.
    private func synchronize() throws(RootKeyFailure) {
        let file = URL(fileURLWithPath: path).resolvingSymlinksInPath()
        for name in [file.path, file.deletingLastPathComponent().path] {
            let descriptor = open(name, O_RDONLY | O_CLOEXEC)
            // The node may lack the permission to list the directory.
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            guard fsync(descriptor) == 0 || errno == EINVAL || errno == EROFS else {
                throw RootKeyFailure("cannot fsync \(name): \(String(cString: strerror(errno)))")
            }
        }
    }

    private static func fingerprint(_ key: [UInt8]) -> String {
        Hexadecimal.text(Array(OpenSSLDigest.sha256(Array("busbar root key".utf8) + key).prefix(8)))
    }
}
