import NodeSettings
import SansIO
import TLS

/// The key that encrypts all other keys of a store. Outside of memory, it exists only as a ``WrappedStoreKey``.
package struct StoreKey: Equatable, Sendable, CustomStringConvertible {
    package let bytes: [UInt8]

    package init(bytes: [UInt8]) { self.bytes = bytes }

    package static func generate() throws(RootKeyFailure) -> StoreKey {
        guard let bytes = AEADKey.randomBytes(AEADKey.keyBytes) else {
            throw RootKeyFailure("the system has no random bytes")
        }
        return StoreKey(bytes: bytes)
    }

    /// Identifies the key without revealing it.
    var id: String { Hexadecimal.text(Array(OpenSSLDigest.sha256(Array("busbar store key".utf8) + bytes).prefix(16))) }

    package var description: String { id }
}
