import Foundation
import NodeSettings
import SansIO
import TLS

/// A root key in a file. A ciphertext is the Base64 of a random nonce and the output of AES-256-GCM.
struct FileHolder: RootKeyHolder {
    let path: String

    func wrap(_ key: [UInt8], context: String) throws(RootKeyFailure) -> (ciphertext: String, rootKey: String) {
        let root = try read()
        try synchronize()
        var message = key
        guard let nonce = AEADKey.randomBytes(AEADKey.nonceBytes),
            AEADKey(root)?.seal(&message, nonce: nonce, associated: Array(context.utf8)) == true
        else { throw RootKeyFailure("OpenSSL cannot encrypt") }
        return (Base64.encode(nonce + message), "\(path) (fingerprint \(Self.fingerprint(root)))")
    }

    func unwrap(_ ciphertext: String, context: String) throws(RootKeyFailure) -> [UInt8] {
        let (root, bytes) = (try read(), Data(base64Encoded: ciphertext) ?? Data())
        let nonce = Array(bytes.prefix(AEADKey.nonceBytes))
        var message = Array(bytes.dropFirst(AEADKey.nonceBytes))
        guard AEADKey(root)?.open(&message, nonce: nonce, associated: Array(context.utf8)) == true else {
            throw RootKeyFailure("the key in \(path) (fingerprint \(Self.fingerprint(root))) does not open it")
        }
        return message
    }

    private func read() throws(RootKeyFailure) -> [UInt8] {
        do { return try RootKeySource.key(inFile: path) } catch { throw RootKeyFailure("\(path): \(error)") }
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
