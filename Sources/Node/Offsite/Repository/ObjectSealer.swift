import Compression
import NodeSettings
import SansIO
import TLS

/// Compresses, encrypts and authenticates objects. The name is authenticated too, so no object can stand in for another.
struct ObjectSealer: Sendable {
    /// The most that one object holds, before compression.
    static let contentBytes: Int = 8_000_000
    private static let magic: [UInt8] = Array("BBO".utf8)
    private static let format: UInt8 = 1
    /// The magic, the format, and the size of the object.
    private static let headerBytes: Int = 8
    /// The header, and the salt and tag of the cipher.
    static let overheadBytes: Int = headerBytes + 40

    /// Identifies the store key without revealing it.
    let store: UInt64
    private let cipher: any CipherPort
    private let sealingKey: [UInt8]
    private let hashingKey: [UInt8]

    init(storeKey: [UInt8], cipher: any CipherPort) throws(RepositoryFailure) {
        let keys = ["objects", "names", "store"].compactMap {
            cipher.derive(from: storeKey, context: Array("busbar offsite \($0)".utf8))
        }
        guard keys.count == 3 else { throw RepositoryFailure("the keys of the backup cannot be derived") }
        (self.cipher, sealingKey, hashingKey, store) = (cipher, keys[0], keys[1], Self.number(keys[2]))
    }

    /// The first eight bytes of a hash.
    static func number(_ bytes: some Collection<UInt8>) -> UInt64 { bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

    /// The hash is keyed, so the bucket's owner cannot test a guess of the content.
    func hash(_ content: [UInt8]) throws(RepositoryFailure) -> [UInt64] {
        guard let hash = cipher.derive(from: hashingKey, context: OpenSSLDigest.sha256(content)) else {
            throw RepositoryFailure("a hash cannot be computed")
        }
        return [Self.number(hash), Self.number(hash.dropFirst(8))]
    }

    /// The size of the content, and then the content, which is compressed if it is shorter than that.
    static func pack(_ content: [UInt8]) -> [UInt8] {
        var packed: [UInt8] = []
        packed.appendInteger(UInt32(clamping: content.count))
        packed += ZstdCompressor().compress(content[...]) ?? content
        return packed
    }

    static func unpack(_ packed: [UInt8]) -> [UInt8]? {
        var reader = ByteReader(packed)
        guard let count = reader.integer(UInt32.self).map(Int.init), count <= contentBytes, reader.remaining <= count
        else { return nil }
        let rest = packed[reader.position...]
        return rest.count == count ? Array(rest) : ZstdCompressor().expand(rest, count: count)
    }

    func seal(packed: [UInt8], as name: String) throws(RepositoryFailure) -> [UInt8] {
        var header = Self.magic + [Self.format]
        header.appendInteger(UInt32(clamping: packed.count + Self.overheadBytes))
        let associated = header + name.utf8
        let digests = OpenSSLDigest.sha256(associated) + OpenSSLDigest.sha256(packed)
        guard let salt = cipher.derive(from: hashingKey, context: digests),
            let sealed = FixedSalt(cipher: cipher, salt: salt).seal(packed, key: sealingKey, associated: associated)
        else {
            throw RepositoryFailure("\(name) cannot be encrypted")
        }
        return header + sealed
    }

    func open(_ object: [UInt8], as name: String) throws(RepositoryDamage) -> [UInt8] {
        guard object.starts(with: Self.magic.prefix(object.count)) else { throw RepositoryDamage(name, .altered) }
        var reader = ByteReader(object)
        guard reader.range(Self.magic.count) != nil, let format = reader.byte(), let size = reader.integer(UInt32.self)
        else { throw RepositoryDamage(name, .truncated) }
        guard format == Self.format else { throw RepositoryDamage(name, .unknownFormat(format)) }
        guard object.count >= Int(size) else { throw RepositoryDamage(name, .truncated) }
        let (header, sealed) = (Array(object[..<Self.headerBytes]), Array(object[Self.headerBytes...]))
        guard let content = cipher.open(sealed, key: sealingKey, associated: header + name.utf8).flatMap(Self.unpack)
        else { throw RepositoryDamage(name, .altered) }
        return content
    }
}

/// Seals with a keyed hash of the message as its salt. So a repeated upload has the same bytes, and other messages have other keys.
private struct FixedSalt: CipherPort {
    let cipher: any CipherPort
    let salt: [UInt8]

    func randomBytes(_ count: Int) -> [UInt8]? { count <= salt.count ? Array(salt.prefix(count)) : nil }
    func derive(from key: [UInt8], context: [UInt8]) -> [UInt8]? { cipher.derive(from: key, context: context) }
    func prepare(_ key: [UInt8]) -> (any PreparedKey)? { cipher.prepare(key) }
}
