import CZstd
import Checksums

/// Compresses blocks of the history, and expands them.
///
/// In front of a compressed block are, little-endian, a mark, the compressed size, the size and the checksum in 32 bits each, and the
/// time of the wall clock in 64. Used by one thread at a time.
final class HistoryPacker {
    static let headBytes = 24
    /// A sign of a block in a file that has no index.
    private static let mark: UInt32 = 0x4842_5342
    private static let largest = 1 << 24
    /// Negative levels of zstd leave ids in the events as they are, which take twice the room then.
    private static let level: Int32 = 1
    private let context = ZSTD_createCCtx()

    struct Head {
        var packed: Int
        var plain: Int
        var checksum: UInt32
        var time: Int64

        /// Reads the head of a block; nil for anything else.
        init?(_ bytes: UnsafeRawBufferPointer) {
            var reader = RawReader(bytes)
            guard reader.take(UInt32.self) == HistoryPacker.mark, let packed = reader.take(UInt32.self),
                let plain = reader.take(UInt32.self), let checksum = reader.take(UInt32.self),
                let time = reader.take(Int64.self), packed < HistoryPacker.largest, plain < HistoryPacker.largest
            else { return nil }
            (self.packed, self.plain, self.checksum, self.time) = (Int(packed), Int(plain), checksum, time)
        }
    }

    deinit { ZSTD_freeCCtx(context) }

    /// The block as it is in a file; nil without memory.
    func pack(_ block: [UInt8], time: Int64) -> [UInt8]? {
        let bound = ZSTD_compressBound(block.count)
        let packed = [UInt8](unsafeUninitializedCapacity: Self.headBytes + bound) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            let body = UnsafeMutableRawPointer(start + Self.headBytes)
            let size = block.withUnsafeBytes { source in
                ZSTD_compressCCtx(context, body, bound, source.baseAddress, source.count, Self.level)
            }
            guard ZSTD_isError(size) == 0 else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(Self.mark)
            writer.put(UInt32(size))
            writer.put(UInt32(block.count))
            writer.put(Checksum.crc32c(UnsafeRawBufferPointer(start: body, count: size)))
            writer.put(time)
            count = Self.headBytes + size
        }
        return packed.isEmpty ? nil : packed
    }

    /// The block behind a head; nil if it is damaged.
    static func expand(_ body: UnsafeRawBufferPointer, _ head: Head) -> [UInt8]? {
        guard body.count == head.packed, Checksum.crc32c(body) == head.checksum else { return nil }
        let plain = [UInt8](unsafeUninitializedCapacity: head.plain) { buffer, count in
            let size = ZSTD_decompress(buffer.baseAddress, buffer.count, body.baseAddress, body.count)
            count = ZSTD_isError(size) == 0 ? min(size, buffer.count) : 0
        }
        return plain.count == head.plain ? plain : nil
    }
}
