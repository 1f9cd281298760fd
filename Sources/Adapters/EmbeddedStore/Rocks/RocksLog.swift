import Checksums
import Glibc
import StorePorts

/// A log of RocksDB, and how many of its bytes are there, or were on disk at one moment.
struct RocksLog: Equatable {
    var number: UInt64
    var byteCount: UInt64

    func path(in directory: String) -> String { "\(directory)/\(Self.digits(number)).log" }

    /// A number as RocksDB writes it in the name of a file.
    static func digits(_ number: UInt64) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, 6 - digits.utf8.count)) + digits
    }

    /// The logs in RocksDB's directory, in order.
    static func all(in directory: String) -> [RocksLog] {
        var found: [RocksLog] = []
        try? DirectoryEntry.each(in: directory) { entry in
            guard entry.name.hasSuffix(".log"), let number = UInt64(entry.name.dropLast(4)) else { return }
            found.append(RocksLog(number: number, byteCount: 0))
        }
        found.sort { $0.number < $1.number }
        for index in found.indices { found[index].measure(in: directory) }
        return found
    }

    /// Sets the number of bytes to the size of the file.
    mutating func measure(in directory: String) {
        var status = stat()
        if stat(path(in: directory), &status) == 0 { byteCount = UInt64(max(0, status.st_size)) }
    }
}

/// RocksDB's format of logs: records in blocks, each with a checksum, its length and its kind.
extension RocksLog {
    private static let blockBytes = 32 << 10
    private static let headerBytes = 7
    private static let blocksPerRead = 32
    /// Whole records, and the parts of those that cross blocks. RocksDB has further kinds for options that the store does not use.
    private static let kinds: ClosedRange<UInt8> = 1...4

    /// Reads the bytes that were on disk. With `mayBeTorn`, they may end within a record.
    ///
    /// - Returns: where the first damaged record begins, or nil.
    func firstDamage(at path: String, mayBeTorn: Bool = false) throws(StoreError) -> Int? {
        let file = Glibc.open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw fileError(errno, "cannot open \(path)") }
        defer { Glibc.close(file) }
        var buffer = [UInt8](repeating: 0, count: Self.blockBytes * Self.blocksPerRead)
        var offset = 0
        while offset < Int(byteCount) {
            let wanted = min(buffer.count, Int(byteCount) - offset)
            let count = buffer.withUnsafeMutableBytes { pread(file, $0.baseAddress, wanted, off_t(offset)) }
            guard count >= 0 else { throw fileError(errno, "cannot read \(path)") }
            guard count == wanted else { return offset + count }
            for start in stride(from: 0, to: count, by: Self.blockBytes) {
                let end = min(start + Self.blockBytes, count)
                let damage = buffer.withUnsafeBytes { bytes in
                    Self.firstDamage(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), mayBeTorn: mayBeTorn)
                }
                if let damage { return offset + start + damage }
            }
            offset += count
        }
        return nil
    }

    private static func checksum(_ bytes: UnsafeRawBufferPointer) -> UInt32 { masked(Checksum.crc32c(bytes)) }

    private static func masked(_ sum: UInt32) -> UInt32 { (sum >> 15 | sum << 17) &+ 0xA282_EAD8 }

    /// A log with the intact records of a corrupt one. RocksDB would skip the rest of each block with a corrupt record.
    static func intactRecords(of log: [UInt8]) -> [UInt8] {
        var intact: [UInt8] = []
        var record: [UInt8]?
        for start in stride(from: 0, to: log.count, by: blockBytes) {
            var block = log[start..<min(start + blockBytes, log.count)]
            while block.count >= headerBytes {
                let header = Array(block.prefix(headerBytes))
                var fragment = block.prefix(headerBytes + Int(header[4]) + Int(header[5]) << 8)
                var isIntact = fragment.withUnsafeBytes { firstDamage($0, mayBeTorn: false) } == nil
                if !isIntact, let count = block.withUnsafeBytes(recordBytesByChecksum) {
                    (fragment, isIntact) = (block.prefix(count), true)
                }
                block = block.dropFirst(fragment.count)
                guard isIntact else {
                    record = nil
                    continue
                }
                let (isFirst, isLast) = (header[6] <= 2, header[6] == 1 || header[6] == 4)
                if isFirst { record = [] }
                record?.append(contentsOf: fragment.dropFirst(headerBytes))
                guard isLast, let whole = record else { continue }
                append(whole, to: &intact)
                record = nil
            }
        }
        return intact
    }

    /// The size of the first record, if only its length field is corrupt. The checksum does not cover that field.
    private static func recordBytesByChecksum(_ bytes: UnsafeRawBufferPointer) -> Int? {
        guard kinds.contains(bytes[headerBytes - 1]) else { return nil }
        let expected = UInt32(littleEndian: bytes.loadUnaligned(as: UInt32.self))
        var sum: UInt32 = 0
        return (headerBytes...bytes.count).first { end in
            sum = Checksum.crc32c(UnsafeRawBufferPointer(rebasing: bytes[end - 1..<end]), after: sum)
            return masked(sum) == expected
        }
    }

    /// Appends a record to the bytes of a log or a MANIFEST.
    static func append(_ record: [UInt8], to log: inout [UInt8]) {
        var rest = record[...]
        var isFirst = true
        while !rest.isEmpty {
            while blockBytes - log.count % blockBytes < headerBytes { log.append(0) }
            let fragment = rest.prefix(blockBytes - log.count % blockBytes - headerBytes)
            rest = rest.dropFirst(fragment.count)
            let kind: UInt8 = isFirst ? (rest.isEmpty ? 1 : 2) : (rest.isEmpty ? 4 : 3)
            let covered: [UInt8] = [kind] + fragment
            withUnsafeBytes(of: covered.withUnsafeBytes(checksum).littleEndian) { log += $0 }
            withUnsafeBytes(of: UInt16(fragment.count).littleEndian) { log += $0 }
            log += covered
            isFirst = false
        }
    }

    private static func firstDamage(_ block: UnsafeRawBufferPointer, mayBeTorn: Bool) -> Int? {
        var offset = 0
        // Less than a header at the end of a block is empty.
        while block.count - offset >= headerBytes {
            var reader = RawReader(UnsafeRawBufferPointer(rebasing: block[offset...]))
            guard let sum = reader.take(UInt32.self), let length = reader.take(UInt16.self),
                let kind = reader.take(UInt8.self)
            else { return offset }
            let end = offset + headerBytes + Int(length)
            if mayBeTorn, end > block.count, end <= blockBytes { return nil }
            guard kinds.contains(kind), end <= block.count else { return offset }
            // The checksum covers the kind and the content.
            let covered = UnsafeRawBufferPointer(rebasing: block[offset + headerBytes - 1..<end])
            guard sum == checksum(covered) else { return offset }
            offset = end
        }
        return nil
    }
}

/// Knows the sizes of the logs that RocksDB has begun since it was opened. It reads the directory only after a file has come or
/// gone.
struct RocksLogSizes {
    private let directory: String
    /// The last log from before RocksDB was opened.
    private let formerLog: UInt64
    private var logs: [RocksLog] = []
    /// When a file came or went last, in milliseconds; nil if another one may come with the same time.
    private var changedAt: Int64?
    /// File systems tell the time in steps that are shorter than this.
    private static let step: Int64 = 50

    init(directory: String, after formerLog: UInt64) {
        self.directory = directory
        self.formerLog = formerLog
        _ = current()
    }

    mutating func current() -> [RocksLog] {
        var status = stat()
        guard stat(directory, &status) == 0 else { return [] }
        let changedAt = Int64(status.st_mtim.tv_sec) * 1_000 + Int64(status.st_mtim.tv_nsec) / 1_000_000
        if changedAt == self.changedAt, let last = logs.indices.last {
            logs[last].measure(in: directory)
        } else {
            self.changedAt = abs(wallClockMilliseconds() - changedAt) > Self.step ? changedAt : nil
            let newest = logs.last
            logs = RocksLog.all(in: directory).filter { $0.number > formerLog }
            // RocksDB never deletes its newest log. If somebody else has, the record must show that it is missing.
            if let newest, newest.number > logs.last?.number ?? 0 { logs.append(newest) }
        }
        return logs
    }
}
