import NodeSettings
import SansIO
import Testing

/// A wrong hash would refuse every signed call, so the hashes are compared with those of another library.
@Suite struct OpenSSLDigestTests {
    private func bytes(_ count: Int) -> [UInt8] { (0..<count).map { UInt8($0 % 251) } }

    @Test func messagesHaveTheirHashes() {
        let expected = [
            0: "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
            3: "ae4b3280e56e2faf83f414a6e3dabe9d5fbe18976544c05fed121accb85b53fc",
            64: "fdeab9acf3710362bd2658cdc9a29e8f9c757fcf9811603a8c447cd1d9151108",
            10_000: "0cd0bf930677960951dda8588edcb6b293c0c3b26ef3ba72cddff4ddfc6822c7",
        ]
        for (count, digits) in expected {
            var hash = bytes(32)
            bytes(count).withUnsafeBytes { message in
                hash.withUnsafeMutableBytes { OpenSSLDigest().sha256(message, into: $0) }
            }
            #expect(Hexadecimal.text(hash) == digits, "\(count) bytes")
        }
    }

    /// Contexts keep the latest keys of 32 bytes. With a zero byte behind it, a key gives the same code, and is not kept.
    @Test func aKeptKeyIsNeverTakenForAnother() {
        func code(_ key: [UInt8]) -> [UInt8] {
            var code = bytes(32)
            key.withUnsafeBytes { key in
                code.withUnsafeMutableBytes {
                    OpenSSLDigest().hmacSHA256(key: key, message: .init(rebasing: key[..<31]), into: $0)
                }
            }
            return code
        }
        let keys = (0..<12).map { bytes(31) + [UInt8($0)] }
        let expected = keys.map { code($0 + [0]) }
        var generator = SeededGenerator(seed: 1)
        for index in (0..<500).map({ _ in Int.random(in: keys.indices, using: &generator) }) {
            #expect(code(index == 0 ? keys[0] + [0] : keys[index]) == expected[index])
        }
        #expect(Set(expected).count == keys.count)
    }

    /// Keys that are longer than a block of 64 bytes are hashed first.
    @Test func messagesAreAuthenticatedWithKeysOfAnyLength() {
        let expected = [
            (0, 0, "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad"),
            (20, 3, "81198a3d9a1c5bf32a90a8a23c5494e653828a589f02b052c74a918ae77d373f"),
            (64, 119, "ca6685b0f62111a765bc5a2a95f85661b1881d9e1f6650be4cfe3d740fbcf30b"),
            (65, 10_000, "d85ccfb134bf290e87619e9e9baf6c0fce507d47c3169cd839d1fe388e424508"),
            (131, 3, "cd278b906190e902bf204d2d22f9ce9ff3633817aa6dfd3b75e177e0a84eab7f"),
        ]
        for (keyBytes, count, digits) in expected {
            var code = bytes(32)
            bytes(keyBytes).withUnsafeBytes { key in
                bytes(count).withUnsafeBytes { message in
                    code.withUnsafeMutableBytes {
                        OpenSSLDigest().hmacSHA256(key: key, message: message, into: $0)
                    }
                }
            }
            #expect(Hexadecimal.text(code) == digits, "key of \(keyBytes) bytes, message of \(count)")
        }
    }
}
