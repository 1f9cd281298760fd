import Glibc

/// The file of the history that gets the new blocks. Its index is in memory until it is complete.
struct GrowingHistoryFile {
    let path: String
    private let file: Int32
    private(set) var size = 0
    /// When the first and the last block were written.
    private(set) var first: Int64?
    private var last: Int64 = 0
    private var offsets: [UInt32] = []
    private var keys: [UInt32] = []
    /// For each block, the number of keys up to its end.
    private var keyEnds: [Int] = []

    /// Small enough for its index to need little memory, and large enough for few files.
    private static let largest = 16 << 20

    var isLarge: Bool { size >= Self.largest || offsets.count >= HistoryIndex.maximumBlocks }

    /// Creates a file; nil if that fails.
    init?(creating path: String) {
        self.path = path
        file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { return nil }
    }

    /// Goes on with the file of an earlier process, up to the first block that is not whole.
    init?(reading path: String, _ packer: HistoryPacker, _ find: HistoryFiles.Keys) {
        self.path = path
        file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return nil }
        while !isLarge, let (block, head) = HistorySearch.read(file, at: size) {
            note(block, head.time, HistoryPacker.headBytes + head.packed, find)
        }
        ftruncate(file, off_t(size))
    }

    func close() { Glibc.close(file) }

    /// Writes a block; false if that fails.
    mutating func append(
        _ block: [UInt8],
        _ packer: HistoryPacker,
        _ find: HistoryFiles.Keys,
        _ files: FileOperations
    ) -> Bool {
        let now = wallClockMilliseconds()
        guard let packed = packer.pack(block, time: now),
            packed.withUnsafeBytes({ files.write(file, $0, size) }) == 0
        else { return false }
        note(block, now, packed.count, find)
        return true
    }

    private mutating func note(_ block: [UInt8], _ time: Int64, _ bytes: Int, _ find: HistoryFiles.Keys) {
        if first == nil { first = time }
        last = time
        offsets.append(UInt32(size))
        size += bytes
        // Most facts on deliveries share their keys with others.
        var found: Set<UInt32> = []
        block.withUnsafeBytes { block in
            find(block) { key in if found.insert(key).inserted { keys.append(key) } }
        }
        keyEnds.append(keys.count)
    }

    /// Where the blocks are that have one of the keys; nil stands for all blocks.
    func places(of wanted: Set<UInt32>?) -> [Int] {
        guard let wanted else { return offsets.map { Int($0) } }
        guard !wanted.isEmpty else { return [] }
        // A file has about a million keys. This table spares most of them the hashing.
        let isPossible: UnsafeMutablePointer<Bool> = .allocate(capacity: 1 << 16)
        defer { isPossible.deallocate() }
        isPossible.initialize(repeating: false, count: 1 << 16)
        for key in wanted { isPossible[Int(key >> 16)] = true }
        return keys.withUnsafeBufferPointer { keys in
            var found: [Int] = []
            var index: Int = 0
            for (offset, end) in zip(offsets, keyEnds) {
                while index < end, !(isPossible[Int(keys[index] >> 16)] && wanted.contains(keys[index])) { index += 1 }
                if index < end { found.append(Int(offset)) }
                index = end
            }
            return found
        }
    }

    /// Writes the index and closes the file. Returns nil for an empty file, and if that fails.
    func complete(_ files: FileOperations) -> HistoryIndex? {
        defer { close() }
        guard let first else {
            unlink(path)
            return nil
        }
        let index = HistoryIndex.encoded(offsets, keys, keyEnds, at: size, first: first, last: last)
        guard index.withUnsafeBytes({ files.write(file, $0, size) }) == 0 else {
            // The next start reads the blocks.
            ftruncate(file, off_t(size))
            return nil
        }
        return HistoryIndex(path: path)
    }
}
