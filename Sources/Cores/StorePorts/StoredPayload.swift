/// What a store knows about encrypted values without a key: they begin with a marker and the size of their plaintext.
///
/// Stores count that size, so quotas and limits mean the same with and without encryption, and a conversion changes no counter.
package enum StoredPayload {
    /// The first four bytes. No event, message or JSON text begins with 0xFF.
    package enum Marker: UInt32 {
        /// Stands in memory for an event whose key was deleted.
        case erased = 0xFF42_4500
        case encrypted = 0xFF42_4501
        /// Two encrypted values, of which the second is shared with the journal or with other messages.
        case composite = 0xFF42_4502
    }

    /// The marker and the size, both big-endian.
    package static let prefixBytes: Int = 8
    /// What encryption adds to a value.
    package static let overhead: Int = 60
    /// The largest plaintext of a compressed value.
    package static let maximumExpanded: Int = 4 << 20

    package static func marker(of bytes: UnsafeRawBufferPointer) -> Marker? {
        guard bytes.count >= prefixBytes, bytes[0] == 0xFF else { return nil }
        return Marker(rawValue: UInt32(bigEndian: bytes.loadUnaligned(as: UInt32.self)))
    }

    package static func isEncrypted(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count >= overhead && marker(of: bytes) ?? .erased != .erased
    }

    /// A placeholder with the size of the erased event, so that backlog sizes still add up.
    package static func erased(count: Int) -> [UInt8] {
        let marker = withUnsafeBytes(of: Marker.erased.rawValue.bigEndian) { Array($0) }
        return marker + repeatElement(0, count: max(count, prefixBytes) - marker.count)
    }

    package static func isErased(_ bytes: [UInt8]) -> Bool { bytes.withUnsafeBytes(marker) == .erased }
}

extension UnsafeRawBufferPointer {
    /// The size of a stored value before encryption. It is bounded, because nothing has authenticated it yet.
    package var plaintextCount: Int {
        guard StoredPayload.isEncrypted(self) else { return count }
        return Swift.min(
            Swift.max(count, StoredPayload.maximumExpanded),
            Int(UInt32(bigEndian: loadUnaligned(fromByteOffset: 4, as: UInt32.self)))
        )
    }
}

extension [UInt8] {
    /// The size of a stored value before encryption.
    package var plaintextCount: Int { withUnsafeBytes { $0.plaintextCount } }
}
