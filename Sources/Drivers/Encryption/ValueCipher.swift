import SansIO
import StorePorts

/// Encrypts and decrypts single values under the keys of one store.
///
/// A data key encrypts nothing itself. A writer draws a random salt, derives a subkey from it, and counts nonces in memory. No
/// counter is ever resumed, so a crash, a restore or a failover cannot repeat a nonce.
final class ValueCipher {
    private final class Subkey {
        let id: DataKeyID
        let salt: WordPair
        let key: any PreparedKey
        var counter: UInt32 = 0
        var bytes: Int = 0

        init(id: DataKeyID, salt: WordPair, key: any PreparedKey) { (self.id, self.salt, self.key) = (id, salt, key) }

        /// Far below the limits of AES-GCM for one key.
        var isUsable: Bool { counter < 1 << 28 && bytes < 1 << 36 }
    }

    let cipher: any CipherPort
    /// Unwraps the keys of the ``KeyRing``.
    var storedKey: (DataKeyID) throws(CipherFailure) -> [UInt8] = { _ throws(CipherFailure) in throw .noKey }
    private let compressor: (any CompressionPort)?
    private let storeKey: [UInt8]
    private var writers: [DataKeyID: Subkey] = [:]
    private var readers: [DataKeyID: [WordPair: Subkey]] = [:]
    private var cachedCount: Int = 0
    /// The values of a batch nearly always share their key.
    private var lastWriter: Subkey?
    private var lastReader: Subkey?

    /// A subkey takes about 2 KB. At this limit the cache starts again.
    private static let maximumCached: Int = 8_192
    /// On its own, a smaller payload shrinks too little to pay for the CPU time.
    private static let minimumCompressed: Int = 4_096

    init(_ cipher: any CipherPort, storeKey: [UInt8], compressor: (any CompressionPort)? = nil) {
        self.compressor = compressor
        self.cipher = cipher
        self.storeKey = storeKey
    }

    func forget(_ id: DataKeyID) {
        cachedCount -= readers.removeValue(forKey: id)?.count ?? 0
        (writers[id], lastWriter, lastReader) = (nil, nil, nil)
    }

    func dataKey(_ id: DataKeyID) throws(CipherFailure) -> [UInt8] {
        if id.isStored { return try storedKey(id) }
        return try derive(try derive(storeKey, "busbar account key", [id.account]), "busbar data key", [id.number])
    }

    /// With `compositeCount`, the result is the prefix and the head of a composite value with so many bytes of plaintext.
    func encrypt(_ plaintext: [UInt8], at location: ValueLocation, under id: DataKeyID, compositeCount: Int? = nil)
        throws(CipherFailure) -> [UInt8]
    {
        let subkey = try writer(id)
        let header = CiphertextHeader(count: plaintext.count, key: id, salt: subkey.salt, counter: subkey.counter)
        subkey.counter += 1
        let isHead = compositeCount != nil
        let body = isHead ? plaintext : compressed(plaintext, at: location)
        subkey.bytes += body.count
        let start = isHead ? StoredPayload.prefixBytes : 0
        let size = start + body.count + StoredPayload.overhead
        var value = [UInt8](zeros: size)
        let succeeded = value.withUnsafeMutableBytes { bytes in
            if let compositeCount {
                bytes.put(StoredPayload.Marker.composite.rawValue, at: 0)
                bytes.put(UInt32(compositeCount), at: 4)
            }
            header.write(to: UnsafeMutableRawBufferPointer(rebasing: bytes[start...]))
            let output = UnsafeMutableRawBufferPointer(rebasing: bytes[(start + CiphertextHeader.byteCount)..<size])
            return header.authenticate(at: location, isHead: isHead) { nonce, associated in
                body.withUnsafeBytes { subkey.key.encrypt($0, nonce: nonce, associated: associated, into: output) }
            }
        }
        guard succeeded else { throw .noKey }
        return value
    }

    /// Returns the plaintext, and the data key so that the caller can check its owner.
    func decrypt(_ value: [UInt8], at location: ValueLocation)
        throws(CipherFailure) -> (bytes: [UInt8], key: DataKeyID)
    {
        if value.withUnsafeBytes(StoredPayload.marker) == .composite {
            return try decrypt(composite: value, at: location)
        }
        return try decrypt(single: value[...], at: location)
    }

    func decrypt(single value: ArraySlice<UInt8>, at location: ValueLocation, isHead: Bool = false)
        throws(CipherFailure) -> (bytes: [UInt8], key: DataKeyID)
    {
        guard let header = value.withUnsafeBytes({ CiphertextHeader($0) }),
            value.count <= header.count + StoredPayload.overhead
        else { throw .notAuthentic }
        let subkey = try reader(header.key, salt: header.salt)
        let size = value.count - StoredPayload.overhead
        var body = [UInt8](zeros: size)
        let succeeded = body.withUnsafeMutableBytes { output in
            header.authenticate(at: location, isHead: isHead) { nonce, associated in
                value.withUnsafeBytes { bytes in
                    let text = UnsafeRawBufferPointer(rebasing: bytes[CiphertextHeader.byteCount...])
                    return subkey.key.decrypt(text, nonce: nonce, associated: associated, into: output)
                }
            }
        }
        guard succeeded else { throw .notAuthentic }
        guard size < header.count else { return (body, header.key) }
        guard let plaintext = compressor?.expand(body[...], count: header.count) else { throw .notAuthentic }
        return (plaintext, header.key)
    }

    /// Configuration rows stay uncompressed: they mix secrets with text that callers choose, so their size would leak.
    private func compressed(_ plaintext: [UInt8], at location: ValueLocation) -> [UInt8] {
        guard (Self.minimumCompressed...StoredPayload.maximumExpanded).contains(plaintext.count),
            location.place != .configuration, let smaller = compressor?.compress(plaintext[...]),
            smaller.count < plaintext.count
        else { return plaintext }
        return smaller
    }

    private func writer(_ id: DataKeyID) throws(CipherFailure) -> Subkey {
        if lastWriter?.id != id { lastWriter = writers[id] }
        if let lastWriter, lastWriter.isUsable { return lastWriter }
        guard let random = cipher.randomBytes(16) else { throw .noKey }
        let subkey = try reader(id, salt: random.withUnsafeBytes { WordPair($0.integer(at: 0), $0.integer(at: 8)) })
        (writers[id], lastWriter) = (subkey, subkey)
        return subkey
    }

    private func reader(_ id: DataKeyID, salt: WordPair) throws(CipherFailure) -> Subkey {
        if let lastReader, lastReader.id == id, lastReader.salt == salt { return lastReader }
        lastReader = readers[id]?[salt]
        if let lastReader { return lastReader }
        guard let key = cipher.prepare(try derive(try dataKey(id), "busbar subkey", [salt.high, salt.low])) else {
            throw .noKey
        }
        if cachedCount >= Self.maximumCached { (writers, readers, cachedCount) = ([:], [:], 0) }
        let subkey = Subkey(id: id, salt: salt, key: key)
        readers[id, default: [:]][salt] = subkey
        cachedCount += 1
        return subkey
    }

    private func derive(_ key: [UInt8], _ label: String, _ numbers: [UInt64]) throws(CipherFailure) -> [UInt8] {
        var context = Array(label.utf8)
        for number in numbers { context.appendInteger(number) }
        guard let derived = cipher.derive(from: key, context: context) else { throw .noKey }
        return derived
    }
}
