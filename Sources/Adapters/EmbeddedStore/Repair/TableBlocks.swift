import CStore

/// Reads the data blocks of a table from its start, for a table that RocksDB cannot open because its index or footer is lost.
///
/// The blocks follow each other, each with a trailer of its compression type and its checksum. Only the index has their sizes, so the
/// end of a block is inferred from its content and confirmed by the checksum. Reading ends at the first block that is no intact data.
struct TableBlocks {
    /// The newest version of a row; without a value for a deletion.
    typealias Row = (key: [UInt8], value: [UInt8]?)

    private let bytes: [UInt8]
    private var offset: Int = 0
    /// The last key that was read.
    private(set) var lastKey: [UInt8]?

    private static let trailerBytes: Int = 5
    private static let largestBlockBytes: Int = 256 << 20

    private enum Compression: UInt8 {
        case uncompressed = 0
        case lz4 = 4
    }

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// The rows of the next block; nil at the end.
    mutating func next() -> [Row]? {
        guard let (block, end) = compressedBlock() ?? plainBlock(), let versions = Self.rows(of: block) else {
            return nil
        }
        // An index block begins with low keys again.
        if let lastKey, versions.first?.key.lexicographicallyPrecedes(lastKey) == true { return nil }
        offset = end + Self.trailerBytes
        return versions.filter { row in
            defer { lastKey = row.key }
            return row.key != lastKey
        }
    }

    private func hasTrailer(_ compression: Compression, at end: Int) -> Bool {
        guard end + Self.trailerBytes <= bytes.count, bytes[end] == compression.rawValue else { return false }
        let sum = UInt32(Self.word(at: end + 1, in: bytes))
        return bytes[offset...end].withUnsafeBytes { busbar_table_block_matches($0.baseAddress, $0.count, sum) }
    }

    /// A block ends with the offsets of its restart points, of which the first is zero, and with their number.
    private func plainBlock() -> (block: [UInt8], end: Int)? {
        for end in stride(from: offset + 8, to: bytes.count, by: 1)
        where bytes[end] == Compression.uncompressed.rawValue {
            let restarts = end - 4 - 4 * Self.word(at: end - 4, in: bytes)
            guard (offset + 1..<end - 4).contains(restarts), Self.word(at: restarts, in: bytes) == 0 else { continue }
            if hasTrailer(.uncompressed, at: end) { return (Array(bytes[offset..<end]), end) }
        }
        return nil
    }

    /// The decompressed size, and then LZ4 sequences of literals and matches. The library cannot tell where they end.
    private func compressedBlock() -> (block: [UInt8], end: Int)? {
        var input = bytes[offset...]
        guard let size = input.popVarint(), size <= Self.largestBlockBytes else { return nil }
        var block: [UInt8] = []
        while block.count < size, let token = input.popFirst() {
            guard let literals = input.pop(input.popLZ4Length(token >> 4)) else { return nil }
            block += literals
            guard block.count < size, let low = input.popFirst(), let high = input.popFirst() else { break }
            let (distance, length) = (Int(low) + Int(high) << 8, input.popLZ4Length(token & 15) + 4)
            guard distance > 0, distance <= block.count, length <= size - block.count else { return nil }
            for _ in 0..<length { block.append(block[block.count - distance]) }
        }
        return block.count == size && hasTrailer(.lz4, at: input.startIndex) ? (block, input.startIndex) : nil
    }

    /// Each entry shares a prefix with the key before it. A key ends with eight bytes, of which the first tells a value from a deletion.
    private static func rows(of block: [UInt8]) -> [Row]? {
        guard block.count >= 8 else { return nil }
        var input = block.dropLast(4 + 4 * word(at: block.count - 4, in: block))
        var key: [UInt8] = []
        var rows: [Row] = []
        while !input.isEmpty {
            guard let shared = input.popVarint(), let unshared = input.popVarint(), let valueBytes = input.popVarint(),
                shared <= key.count, let suffix = input.pop(unshared), let value = input.pop(valueBytes)
            else { return nil }
            key = Array(key.prefix(shared) + suffix)
            guard key.count > 8, key[key.count - 8] <= 1 else { return nil }
            rows.append((Array(key.dropLast(8)), key[key.count - 8] == 1 ? Array(value) : nil))
        }
        return rows
    }

    private static func word(at offset: Int, in bytes: [UInt8]) -> Int {
        bytes[offset..<offset + 4].reversed().reduce(0) { $0 << 8 | Int($1) }
    }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func pop(_ count: Int) -> ArraySlice<UInt8>? {
        guard count <= self.count else { return nil }
        defer { self = dropFirst(count) }
        return prefix(count)
    }

    fileprivate mutating func popVarint() -> Int? {
        var number = 0
        for shift in stride(from: 0, to: 35, by: 7) {
            guard let byte = popFirst() else { return nil }
            number |= Int(byte & 0x7F) << shift
            if byte < 0x80 { return number }
        }
        return nil
    }

    /// Completes the four bits of a length in a token.
    fileprivate mutating func popLZ4Length(_ nibble: UInt8) -> Int {
        var length = Int(nibble)
        while nibble == 15, let byte = popFirst() {
            length += Int(byte)
            if byte < 255 { break }
        }
        return length
    }
}
