import SansIO
import StorePorts

/// A message or a parked event that ends with the ciphertext that its event has in the journal. The store replaces those
/// bytes by a reference, so an event is encrypted, written and replicated once for all its queues. The messages of subscribers end in
/// the same way with one of the ``RecentBodies``, which have the node's key.
///
/// After the marker and the size come an encrypted head and the encrypted event. The head contains the event's time of acceptance
/// (8 bytes), how many of its first bytes to skip (4), its tag, and the bytes that precede the shared ones.
extension ValueCipher {
    /// Fewer shared bytes are not worth a second decryption.
    static let minimumShared: Int = 256

    /// Nil if the value has too little of the event, if either has a customer key, or if the event has the key of another account.
    func encrypt(
        _ plaintext: [UInt8],
        at location: ValueLocation,
        under id: DataKeyID,
        sharing event: RecentAppends.Event
    ) throws(CipherFailure) -> StoredContent? {
        guard let other = event.ciphertext.withUnsafeBytes({ CiphertextHeader($0) })?.key,
            !id.isStored, !other.isStored, id.account == other.account || other == .node
        else { return nil }
        let shared = Self.commonSuffix(plaintext, event.plaintext)
        guard shared >= max(Self.minimumShared, event.plaintext.count / 4 * 3) else { return nil }
        var head: [UInt8] = []
        head.reserveCapacity(12 + CipherSize.tag + plaintext.count - shared)
        head.appendInteger(event.acceptedAt.milliseconds)
        head.appendInteger(UInt32(event.plaintext.count - shared))
        // With `+=`, `suffix` and `dropLast` would resolve to those of Sequence, which visit every byte.
        head += event.ciphertext[(event.ciphertext.count - CipherSize.tag)...]
        head += plaintext[..<(plaintext.count - shared)]
        let encrypted = try encrypt(head, at: location, under: id, compositeCount: plaintext.count)
        return .composite(head: encrypted, event: event.ciphertext, plaintext: plaintext)
    }

    func decrypt(composite value: [UInt8], at location: ValueLocation) throws(CipherFailure) -> (
        bytes: [UInt8], key: DataKeyID
    ) {
        let parts: ArraySlice<UInt8> = value.dropFirst(StoredPayload.prefixBytes)
        guard let header = parts.withUnsafeBytes({ CiphertextHeader($0) }) else { throw .notAuthentic }
        let size = header.count + StoredPayload.overhead
        let head = try decrypt(single: parts.prefix(size), at: location, isHead: true).bytes
        var reader = ByteReader(head)
        guard let time = reader.integer(Int64.self), let skipped = reader.integer(UInt32.self),
            let tag = reader.range(CipherSize.tag), head[tag] == value.suffix(CipherSize.tag)
        else { throw .notAuthentic }
        let origin = ValueLocation.intake(target: 0, acceptedAt: Timestamp(milliseconds: time))
        let event = try decrypt(single: parts.dropFirst(size), at: origin).bytes
        var plaintext: [UInt8] = []
        plaintext.reserveCapacity(value.plaintextCount)
        plaintext += head[reader.position...]
        plaintext += event[min(event.count, Int(skipped))...]
        guard plaintext.count == value.plaintextCount else { throw .notAuthentic }
        return (plaintext, header.key)
    }

    static func commonSuffix(_ left: [UInt8], _ right: [UInt8]) -> Int {
        left.withUnsafeBytes { left in right.withUnsafeBytes { left.commonSuffixCount(with: $0) } }
    }
}
