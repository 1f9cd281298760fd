import Backups
import MemoryPorts
import SansIO

extension BackupTools {
    /// Tools that are repeatable, and not secure.
    static func model(seed: UInt64) -> BackupTools {
        BackupTools(cipher: MemoryCipher(seed: seed), compressor: NoCompression(), agreement: ModelAgreement())
    }
}

/// A public key is the complement of its secret, so both sides get the same result.
private struct ModelAgreement: KeyAgreementPort {
    func publicKey(of secret: [UInt8]) -> [UInt8]? { secret.count == RecipientKey.byteCount ? secret.map(~) : nil }

    func sharedSecret(of secret: [UInt8], with publicKey: [UInt8]) -> [UInt8]? {
        secret.count == publicKey.count ? zip(secret, publicKey).map { $0 ^ $1 } : nil
    }
}

private struct NoCompression: CompressionPort {
    func compress(_ bytes: ArraySlice<UInt8>) -> [UInt8]? { nil }
    func expand(_ bytes: ArraySlice<UInt8>, count: Int) -> [UInt8]? { nil }
}

extension CipherPort {
    /// A key as 64 hexadecimal digits.
    func makeRootKey() -> String { Hexadecimal.text(randomBytes(CipherSize.key) ?? []) }

    /// Repeatable, like the stored form of a key, so that an unchanged key is not taken for a new one.
    func wrap(_ secret: [UInt8], rootKey: String) -> [UInt8] {
        let key: [UInt8] = Hexadecimal.bytes(rootKey) ?? []
        return Digest.sha256(key).prefix(8) + zip(secret, key).map { $0 ^ $1 }
    }

    /// Nil unless one of the root keys has wrapped it.
    func unwrap(_ wrapped: [UInt8], rootKeys: [String]) -> [UInt8]? {
        rootKeys.compactMap { Hexadecimal.bytes($0) }.first { wrapped.starts(with: Digest.sha256($0).prefix(8)) }
            .map { zip(wrapped.dropFirst(8), $0).map { $0 ^ $1 } }
    }
}

/// Values that stand for large contents. A backup holds only their places, which keeps it small.
struct Shelf<Value> {
    private var values: [Value] = []

    /// Returns the bytes that stand for the value. They begin unlike any entry of a cell's log.
    mutating func put(_ value: Value) -> [UInt8] {
        values.append(value)
        return Array("#\(values.count - 1)".utf8)
    }

    subscript(place: [UInt8]) -> Value {
        guard let index = Int(String(decoding: place.dropFirst(), as: UTF8.self)), values.indices.contains(index) else {
            preconditionFailure("a backup has returned other bytes than it was given")
        }
        return values[index]
    }
}
