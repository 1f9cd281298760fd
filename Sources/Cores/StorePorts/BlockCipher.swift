import SansIO

/// The keys for blocks that an adapter compresses and then encrypts on a thread of its own: those of an archive or of the history.
///
/// An encrypted block is the number of its key, followed by a sealed message of the ``CipherPort``.
package struct BlockCipher: Sendable, Equatable {
    package enum Failure: Error {
        /// The key was deleted.
        case erased
        case corrupt
    }

    private let cipher: any CipherPort
    private let current: UInt64
    package var keys: [UInt64: [UInt8]]
    package var erased: Set<UInt64> = []
    /// True until the conversion of the store has rewritten all blocks.
    package var acceptsPlaintext: Bool = false

    /// Encrypts with `keys[current]`.
    package init(_ cipher: any CipherPort, keys: [UInt64: [UInt8]], current: UInt64) {
        self.cipher = cipher
        self.keys = keys
        self.current = current
    }

    package func encrypt(_ block: [UInt8], context: [UInt8]) throws(StoreError) -> [UInt8] {
        guard let key = keys[current], let sealed = cipher.seal(block, key: key, associated: context) else {
            throw StoreError(.failed, "a block cannot be encrypted")
        }
        var bytes: [UInt8] = []
        bytes.appendInteger(current)
        return bytes + sealed
    }

    package func decrypt(_ bytes: [UInt8], context: [UInt8]) throws(Failure) -> [UInt8] {
        var reader = ByteReader(bytes)
        guard let number = reader.integer(UInt64.self) else { throw .corrupt }
        guard let key = keys[number] else { throw erased.contains(number) ? .erased : .corrupt }
        guard let block = cipher.open(Array(bytes[reader.position...]), key: key, associated: context) else {
            throw .corrupt
        }
        return block
    }

    package static func == (left: BlockCipher, right: BlockCipher) -> Bool {
        (left.current, left.keys, left.erased, left.acceptsPlaintext)
            == (right.current, right.keys, right.erased, right.acceptsPlaintext)
    }
}

extension ArchiveCursor {
    /// The associated data that binds an encrypted block to this position.
    package func context(in archive: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        for word in [archive, UInt64(bitPattern: day), UInt64(bitPattern: minute), sequence] {
            bytes.appendInteger(word)
        }
        return bytes
    }
}
