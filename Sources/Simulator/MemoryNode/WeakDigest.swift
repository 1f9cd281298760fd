import SansIO
import SigV4

/// Not a cryptographic digest: enough to tell texts and keys apart where signatures themselves are not the point.
package struct WeakDigest: SigV4Digest {
    package init() {}

    package func sha256(_ message: UnsafeRawBufferPointer, into result: UnsafeMutableRawBufferPointer) {
        mix(0x9E37_79B9_7F4A_7C15, [message], result)
    }

    /// Takes all, so that tests use this path on every processor.
    package func sha256(together messages: () -> [[UInt8]]) -> [SHA256Hash] {
        messages().map { message in
            var hash = [UInt8](repeating: 0, count: 32)
            message.withUnsafeBytes { message in hash.withUnsafeMutableBytes { sha256(message, into: $0) } }
            return SHA256Hash(hash)
        }
    }

    package func hmacSHA256(
        key: UnsafeRawBufferPointer,
        message: UnsafeRawBufferPointer,
        into result: UnsafeMutableRawBufferPointer
    ) {
        mix(0xBF58_476D_1CE4_E5B9, [key, message], result)
    }

    private func mix(_ seed: UInt64, _ parts: [UnsafeRawBufferPointer], _ result: UnsafeMutableRawBufferPointer) {
        var state = seed
        for part in parts {
            for byte in part { state = (state ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
            state = (state ^ UInt64(part.count)) &* 0x94D0_49BB_1331_11EB
        }
        var generator = SeededGenerator(seed: state)
        for word in 0..<4 { result.storeBytes(of: generator.next(), toByteOffset: word * 8, as: UInt64.self) }
    }
}
