import CZstd
import SansIO

/// Compresses with zstd's fastest standard level, which is quick enough for the shard.
package struct ZstdCompressor: CompressionPort {
    package init() {}

    package func compress(_ bytes: ArraySlice<UInt8>) -> [UInt8]? {
        let output = Self.fill(max(bytes.count - 1, 0), from: bytes) { ZSTD_compress($0, $1, $2, $3, 1) }
        return output.isEmpty ? nil : output
    }

    package func expand(_ bytes: ArraySlice<UInt8>, count: Int) -> [UInt8]? {
        let output = Self.fill(count, from: bytes) { ZSTD_decompress($0, $1, $2, $3) }
        return output.count == count ? output : nil
    }

    /// Empty if zstd fails or needs more than `capacity`.
    private static func fill(
        _ capacity: Int,
        from input: ArraySlice<UInt8>,
        with transform: (UnsafeMutableRawPointer?, Int, UnsafeRawPointer?, Int) -> Int
    ) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            let output = UnsafeMutableRawPointer(buffer.baseAddress)
            let size = input.withUnsafeBytes { transform(output, capacity, $0.baseAddress, $0.count) }
            count = ZSTD_isError(size) == 0 ? size : 0
        }
    }
}
