import SansIO
import Synchronization

/// A repeatable stand-in for the cipher. It hides bytes and detects changes, but it is not secure.
public final class MemoryCipher: CipherPort {
    private let generator: Mutex<SeededGenerator>

    /// Creates a cipher whose random bytes follow from the seed.
    public init(seed: UInt64) { generator = Mutex(SeededGenerator(seed: seed)) }

    /// The next bytes of the seeded sequence.
    public func randomBytes(_ count: Int) -> [UInt8]? { generator.withLock { Self.bytes(count, from: &$0) } }

    /// A hash of both arguments.
    public func derive(from key: [UInt8], context: [UInt8]) -> [UInt8]? {
        Self.hash([key, context], count: CipherSize.key)
    }

    /// Nil if the key has the wrong size.
    public func prepare(_ key: [UInt8]) -> (any PreparedKey)? { key.count == CipherSize.key ? Key(key) : nil }

    private static func bytes(_ count: Int, from generator: inout SeededGenerator) -> [UInt8] {
        var word: UInt64 = 0
        return (0..<count).map { index in
            word = index % 8 == 0 ? generator.next() : word >> 8
            return UInt8(truncatingIfNeeded: word)
        }
    }

    private static func hash(_ parts: [[UInt8]], count: Int) -> [UInt8] {
        var state: UInt64 = 0
        for part in parts {
            state = part.reduce(state &+ UInt64(part.count)) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        }
        var generator = SeededGenerator(seed: state)
        return bytes(count, from: &generator)
    }

    private final class Key: PreparedKey {
        private let key: [UInt8]

        init(_ key: [UInt8]) { self.key = key }

        func encrypt(
            _ plaintext: UnsafeRawBufferPointer,
            nonce: UnsafeRawBufferPointer,
            associated: UnsafeRawBufferPointer,
            into output: UnsafeMutableRawBufferPointer
        ) -> Bool {
            let text = mask(Array(plaintext), nonce)
            output.copyBytes(from: text + tag(text, nonce, associated))
            return true
        }

        func decrypt(
            _ ciphertext: UnsafeRawBufferPointer,
            nonce: UnsafeRawBufferPointer,
            associated: UnsafeRawBufferPointer,
            into output: UnsafeMutableRawBufferPointer
        ) -> Bool {
            let text = Array(ciphertext.prefix(output.count))
            output.copyBytes(from: mask(text, nonce))
            return ciphertext.dropFirst(output.count).elementsEqual(tag(text, nonce, associated))
        }

        private func mask(_ text: [UInt8], _ nonce: UnsafeRawBufferPointer) -> [UInt8] {
            zip(text, MemoryCipher.hash([key, Array(nonce)], count: text.count)).map { $0 ^ $1 }
        }

        private func tag(_ text: [UInt8], _ nonce: UnsafeRawBufferPointer, _ associated: UnsafeRawBufferPointer)
            -> [UInt8]
        {
            MemoryCipher.hash([key, Array(nonce), Array(associated), text], count: CipherSize.tag)
        }
    }
}
