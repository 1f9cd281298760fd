import SansIO
import StorePorts

/// The start of an encrypted value. The ciphertext and the tag follow it. A ciphertext that is shorter than its plaintext
/// was compressed first.
///
/// Big-endian: the marker and the size of the plaintext (4 bytes each), the account and the number of the data key (8 each), the
/// salt (16), and a counter (4). The last 12 bytes are the nonce.
struct CiphertextHeader {
    static let byteCount: Int = StoredPayload.overhead - CipherSize.tag

    var count: Int
    var key: DataKeyID
    var salt: WordPair
    var counter: UInt32

    func write(to bytes: UnsafeMutableRawBufferPointer) {
        bytes.put(StoredPayload.Marker.encrypted.rawValue, at: 0)
        bytes.put(UInt32(count), at: 4)
        bytes.put(key.account, at: 8)
        bytes.put(key.number, at: 16)
        bytes.put(salt.high, at: 24)
        bytes.put(salt.low, at: 32)
        bytes.put(counter, at: 40)
    }

    /// Calls `body` with the nonce and the associated data: this header, the location of the value, and whether it is the head of
    /// a composite value.
    ///
    /// A message is not bound to its queue, because the store redrives it without a key. An event in the journal has no sequence
    /// yet. ``EncryptedStore`` checks the owner of their data keys instead.
    func authenticate(
        at location: ValueLocation,
        isHead: Bool,
        _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Bool
    ) -> Bool {
        var name = ""
        let fields: (kind: UInt32, first: UInt64, second: UInt64)
        switch location {
        case .intake(_, let acceptedAt): fields = (1, UInt64(bitPattern: acceptedAt.milliseconds), 0)
        case .parked(let ref): fields = (2, ref.event, ref.target)
        case .retryState(let ref): fields = (3, ref.event, ref.target)
        case .message(_, let key): fields = (4, key.major, key.minor)
        case .configuration(let key): (fields, name) = ((5, 0, 0), key)
        // Blocks have a format of their own: see `BlockCipher`.
        case .block: return false
        }
        let fixed = Self.byteCount + 20
        let size = fixed + name.utf8.count
        return withUnsafeTemporaryAllocation(byteCount: size, alignment: 8) { bytes in
            write(to: bytes)
            bytes.put(fields.kind | (isHead ? 0x100 : 0), at: Self.byteCount)
            bytes.put(fields.first, at: Self.byteCount + 4)
            bytes.put(fields.second, at: Self.byteCount + 12)
            if size > fixed { UnsafeMutableRawBufferPointer(rebasing: bytes[fixed...]).copyBytes(from: name.utf8) }
            let nonce = UnsafeRawBufferPointer(rebasing: bytes[(Self.byteCount - CipherSize.nonce)..<Self.byteCount])
            return body(nonce, UnsafeRawBufferPointer(rebasing: bytes[..<size]))
        }
    }
}

extension CiphertextHeader {
    /// Nil unless the bytes begin with an encrypted value.
    init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count >= StoredPayload.overhead, StoredPayload.marker(of: bytes) == .encrypted else { return nil }
        count = Int(bytes.integer(at: 4) as UInt32)
        key = DataKeyID(account: bytes.integer(at: 8), number: bytes.integer(at: 16))
        salt = WordPair(bytes.integer(at: 24), bytes.integer(at: 32))
        counter = bytes.integer(at: 40)
    }
}

extension UnsafeRawBufferPointer {
    func integer<Value: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Value {
        Value(bigEndian: loadUnaligned(fromByteOffset: offset, as: Value.self))
    }
}

extension UnsafeMutableRawBufferPointer {
    func put<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value, at offset: Int) {
        storeBytes(of: value.bigEndian, toByteOffset: offset, as: Value.self)
    }
}
