import Checksums
import Glibc

/// The index at the end of a complete file of the history.
///
/// It consists of little-endian numbers of 32 bits: the offsets of the blocks; for each of 4,096 buckets the number of entries before
/// it, and the number of all; and the entries. The highest 12 bits of a key choose the bucket. An entry has the other 20, and the number
/// of the block in 12. At the end are 48 bytes that say where this is.
struct HistoryIndex {
    static let maximumBlocks = 4_095
    private static let tailBytes = 48
    private static let mark: UInt64 = 0x3178_6449_7242_7342
    private static let buckets = 4_096

    let path: String
    let size: Int
    /// When the first and the last block were written, in milliseconds of the wall clock.
    let first: Int64
    let last: Int64
    private let start: Int
    private let blockCount: Int
    private let keyCount: Int

    /// Reads where the index of a file is; nil if it has none.
    init?(path: String) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let size = Int(lseek(file, 0, SEEK_END))
        guard size > Self.tailBytes, let tail = Self.read(file, size - Self.tailBytes, Self.tailBytes) else {
            return nil
        }
        let fields = tail.withUnsafeBytes { bytes -> [Int64]? in
            var reader = RawReader(bytes)
            let fields = (0..<5).compactMap { _ in reader.take(Int64.self) }
            let sum = Checksum.crc32c(UnsafeRawBufferPointer(rebasing: bytes[..<40]))
            guard reader.take(UInt64.self) == Self.mark ^ UInt64(sum) else { return nil }
            return fields
        }
        guard let fields else { return nil }
        self.path = path
        self.size = size
        (first, last) = (fields[0], fields[1])
        (start, blockCount, keyCount) = (Int(fields[2]), Int(fields[3]), Int(fields[4]))
    }

    /// The bytes of an index that begins at `start`.
    static func encoded(
        _ offsets: [UInt32],
        _ keys: [UInt32],
        _ keyEnds: [Int],
        at start: Int,
        first: Int64,
        last: Int64
    ) -> [UInt8] {
        // Sorted by bucket: their sizes first, then each entry goes to its place.
        var ends = [UInt32](repeating: 0, count: buckets + 1)
        for key in keys { ends[Int(key >> 20) + 1] += 1 }
        for bucket in 0..<buckets { ends[bucket + 1] += ends[bucket] }
        var places = ends
        var entries = [UInt32](repeating: 0, count: keys.count)
        var next = 0
        for (block, end) in keyEnds.enumerated() {
            while next < end {
                let bucket = Int(keys[next] >> 20)
                entries[Int(places[bucket])] = keys[next] << 12 | UInt32(block)
                places[bucket] += 1
                next += 1
            }
        }
        let count = (offsets.count + buckets + 1 + entries.count) * 4
        return [UInt8](unsafeUninitializedCapacity: count + tailBytes) { buffer, filled in
            guard let base = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(base))
            for numbers in [offsets, ends, entries] { numbers.withUnsafeBytes { writer.put($0) } }
            for field in [first, last, Int64(start), Int64(offsets.count), Int64(keys.count)] { writer.put(field) }
            let sum = Checksum.crc32c(UnsafeRawBufferPointer(start: base + count, count: 40))
            writer.put(mark ^ UInt64(sum))
            filled = count + tailBytes
        }
    }

    /// Where the blocks are that have one of the keys, in their order; nil if the index cannot be read.
    func places(of keys: Set<UInt32>, in file: Int32) -> [Int]? {
        var blocks: Set<Int> = []
        let ends = start + blockCount * 4
        let entries = ends + (Self.buckets + 1) * 4
        for key in keys {
            guard let bounds = numbers(file, ends + Int(key >> 20) * 4, 2), bounds[0] <= bounds[1],
                Int(bounds[1]) <= keyCount,
                let found = numbers(file, entries + Int(bounds[0]) * 4, Int(bounds[1] - bounds[0]))
            else { return nil }
            for entry in found where entry >> 12 == key & 0xF_FFFF { blocks.insert(Int(entry & 0xFFF)) }
        }
        var places: [Int] = []
        for block in blocks.sorted() {
            guard block < blockCount, let offset = numbers(file, start + block * 4, 1) else { return nil }
            places.append(Int(offset[0]))
        }
        return places
    }

    /// Where all blocks are, in their order; nil if the index cannot be read.
    func allPlaces(in file: Int32) -> [Int]? { numbers(file, start, blockCount)?.map { Int($0) } }

    private func numbers(_ file: Int32, _ offset: Int, _ count: Int) -> [UInt32]? {
        guard let bytes = Self.read(file, offset, count * 4) else { return nil }
        return bytes.withUnsafeBytes { bytes in
            (0..<count).map { UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: $0 * 4, as: UInt32.self)) }
        }
    }

    static func read(_ file: Int32, _ offset: Int, _ count: Int) -> [UInt8]? {
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            filled = count == 0 ? 0 : max(0, pread(file, buffer.baseAddress, count, off_t(offset)))
        }
        return bytes.count == count ? bytes : nil
    }
}
