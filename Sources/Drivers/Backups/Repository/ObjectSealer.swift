import SansIO

/// Compresses, encrypts and authenticates objects. The name is authenticated too, so no object can stand in for another.
struct ObjectSealer: Sendable {
    /// The keys of one ``BackupGeneration``.
    private struct Keys: Sendable {
        let generation: UInt64
        let sealing: [UInt8]
        let hashing: [UInt8]
    }

    /// The most that one object holds, before compression.
    static let contentBytes: Int = 8_000_000
    private static let magic: [UInt8] = Array("BBO".utf8)
    /// Objects of generation 0 have format 1. Format 2 ends its header with the generation.
    private static let formats: ClosedRange<UInt8> = 1...2

    /// Identifies the store key without revealing it.
    let store: UInt64
    private let tools: BackupTools
    /// Seals and hashes new objects.
    private let newest: Keys
    private let all: [Keys]

    init(storeKey: [UInt8], generations: [BackupGeneration] = [], tools: BackupTools) throws(RepositoryFailure) {
        var keys: Keys = try Self.keys(0, from: storeKey, tools)
        var all: [Keys] = [keys]
        for generation in generations {
            let key: [UInt8] = try Self.derive(storeKey + generation.secret, "generation", tools)
            keys = try Self.keys(generation.number, from: key, tools)
            all.append(keys)
        }
        store = Self.number(try Self.derive(storeKey, "store", tools))
        newest = keys
        self.all = all
        self.tools = tools
    }

    private static func keys(_ generation: UInt64, from key: [UInt8], _ tools: BackupTools) throws(RepositoryFailure)
        -> Keys
    {
        Keys(
            generation: generation,
            sealing: try derive(key, "objects", tools),
            hashing: try derive(key, "names", tools)
        )
    }

    private static func derive(_ key: [UInt8], _ purpose: String, _ tools: BackupTools) throws(RepositoryFailure)
        -> [UInt8]
    {
        guard let derived: [UInt8] = tools.cipher.derive(from: key, context: Array("busbar offsite \(purpose)".utf8))
        else {
            throw RepositoryFailure("the keys of the backup cannot be derived")
        }
        return derived
    }

    var generation: UInt64 { newest.generation }

    /// The header, and the salt and tag of the cipher.
    var overheadBytes: Int { (generation == 0 ? 8 : 16) + 40 }

    /// The first eight bytes of a hash.
    static func number(_ bytes: some Collection<UInt8>) -> UInt64 { bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

    /// The hash is keyed, so the bucket's owner cannot test a guess of the content, and generations share no piece.
    func hash(_ content: [UInt8]) throws(RepositoryFailure) -> [UInt64] {
        guard let hash: [UInt64] = hash(digest: Digest.sha256(content), newest) else {
            throw RepositoryFailure("a hash cannot be computed")
        }
        return hash
    }

    /// Whether the content has this hash in any generation.
    func matches(_ content: [UInt8], hash expected: [UInt64]) -> Bool {
        let digest: [UInt8] = Digest.sha256(content)
        return all.contains { hash(digest: digest, $0) == expected }
    }

    private func hash(digest: [UInt8], _ keys: Keys) -> [UInt64]? {
        tools.cipher.derive(from: keys.hashing, context: digest).map {
            [Self.number($0), Self.number($0.dropFirst(8))]
        }
    }

    /// The size of the content, and then the content, which is compressed if it is shorter than that.
    func pack(_ content: [UInt8]) -> [UInt8] {
        var packed: [UInt8] = []
        packed.appendInteger(UInt32(clamping: content.count))
        packed += tools.compressor.compress(content[...]) ?? content
        return packed
    }

    func unpack(_ packed: [UInt8]) -> [UInt8]? {
        var reader = ByteReader(packed)
        guard let count = reader.integer(UInt32.self).map(Int.init), count <= Self.contentBytes,
            reader.remaining <= count
        else { return nil }
        let rest = packed[reader.position...]
        return rest.count == count ? Array(rest) : tools.compressor.expand(rest, count: count)
    }

    func seal(packed: [UInt8], as name: String) throws(RepositoryFailure) -> [UInt8] {
        var header: [UInt8] = Self.magic + [generation == 0 ? 1 : 2]
        header.appendInteger(UInt32(clamping: packed.count + overheadBytes))
        if generation > 0 { header.appendInteger(generation) }
        let associated = header + name.utf8
        let digests = Digest.sha256(associated) + Digest.sha256(packed)
        guard let salt = tools.cipher.derive(from: newest.hashing, context: digests),
            let sealed = FixedSalt(cipher: tools.cipher, salt: salt).seal(
                packed,
                key: newest.sealing,
                associated: associated
            )
        else {
            throw RepositoryFailure("\(name) cannot be encrypted")
        }
        return header + sealed
    }

    func open(_ object: [UInt8], as name: String, onlyNewest: Bool = false) throws(RepositoryDamage) -> [UInt8] {
        guard object.starts(with: Self.magic.prefix(object.count)) else { throw RepositoryDamage(name, .altered) }
        var reader = ByteReader(object)
        guard reader.range(Self.magic.count) != nil, let format = reader.byte(), let size = reader.integer(UInt32.self)
        else { throw RepositoryDamage(name, .truncated) }
        guard Self.formats.contains(format) else { throw RepositoryDamage(name, .unknownFormat(format)) }
        guard object.count >= Int(size), let number: UInt64 = format == 1 ? 0 : reader.integer(UInt64.self) else {
            throw RepositoryDamage(name, .truncated)
        }
        guard let keys: Keys = (onlyNewest ? [newest] : all).first(where: { $0.generation == number }) else {
            throw RepositoryDamage(name, .unknownKey)
        }
        let associated: [UInt8] = Array(object[..<reader.position]) + name.utf8
        let sealed: [UInt8] = Array(object[reader.position...])
        guard let content = tools.cipher.open(sealed, key: keys.sealing, associated: associated).flatMap(unpack)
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
