import Checksums
import SansIO

/// A place in the log's files. Files are numbered in the order of their creation and only ever grow, so a later byte has a higher
/// position than all bytes that were written before it.
struct LogPosition: Comparable {
    /// The number of the file in the upper half, the offset in the lower half.
    var raw: UInt64

    init(raw: UInt64) { self.raw = raw }

    init(file: UInt32, offset: Int) { raw = UInt64(file) << 32 | UInt64(offset) }

    var file: UInt32 { UInt32(raw >> 32) }
    var offset: Int { Int(raw & 0xFFFF_FFFF) }

    static func < (left: LogPosition, right: LogPosition) -> Bool { left.raw < right.raw }
}

/// How the log's files look. Numbers are in network byte order; everything begins at a multiple of eight bytes.
///
/// A file has a header and then records, each with a header and the content, filled up with zeros. The checksum of a header
/// includes the header's position, so that leftovers of other files and copies in the content never count.
enum LogFormat {
    static let fileHeaderBytes = 48
    static let recordHeaderBytes = 40

    static let filePrefix = "log-"

    static func fileName(_ number: UInt32) -> String {
        let digits = String(number)
        return filePrefix + String(repeating: "0", count: 10 - digits.count) + digits
    }

    static func fileNumber(_ name: String) -> UInt32? {
        guard name.hasPrefix(filePrefix), let number = UInt32(name.dropFirst(filePrefix.count)),
            fileName(number) == name
        else {
            return nil
        }
        return number
    }

    static func padded(_ count: Int) -> Int { (count + 7) & ~7 }

    static func checksum(_ bytes: UnsafeRawBufferPointer, at position: LogPosition) -> UInt32 {
        Checksum.crc32c(bytes, after: position.file &* 0x9E37_79B1 ^ UInt32(truncatingIfNeeded: position.offset))
    }
}

/// The beginning of a file.
struct LogFileHeader: Equatable {
    private static let magic: UInt64 = 0x3130_676F_4C42_4242

    /// Where the log ended before this file. What is behind it in earlier files does not count.
    var previous: LogPosition
    /// The entry that comes next.
    var nextIndex: UInt64
    /// Everything before this position was on disk when the file was begun.
    var synchronised: LogPosition

    func encode(file: UInt32, into bytes: inout [UInt8]) {
        let start = bytes.count
        bytes.appendInteger(Self.magic)
        bytes.appendInteger(previous.raw)
        bytes.appendInteger(nextIndex)
        bytes.appendInteger(synchronised.raw)
        let checksum = bytes.withUnsafeBytes {
            LogFormat.checksum(UnsafeRawBufferPointer(rebasing: $0[start...]), at: LogPosition(file: file, offset: 0))
        }
        bytes.appendInteger(UInt64(checksum))
        bytes.appendInteger(UInt64(0))
    }

    /// Nil when the bytes are no intact header of this file.
    static func decode(_ bytes: [UInt8], file: UInt32) -> LogFileHeader? {
        bytes.withUnsafeBytes { bytes in
            guard bytes.count >= LogFormat.fileHeaderBytes, bytes.integer(0, UInt64.self) == magic else { return nil }
            let body = UnsafeRawBufferPointer(rebasing: bytes[0..<32])
            let checksum = LogFormat.checksum(body, at: LogPosition(file: file, offset: 0))
            guard bytes.integer(32, UInt64.self) == UInt64(checksum), bytes.integer(40, UInt64.self) == 0,
                bytes.integer(16, UInt64.self) > 0
            else {
                return nil
            }
            return LogFileHeader(
                previous: LogPosition(raw: bytes.integer(8, UInt64.self)),
                nextIndex: bytes.integer(16, UInt64.self),
                synchronised: LogPosition(raw: bytes.integer(24, UInt64.self))
            )
        }
    }
}

/// The beginning of a record: an entry, or the note that entries were removed.
struct LogRecordHeader: Equatable {
    private static let magic: UInt16 = 0xB5E7
    /// The kind of a record without an entry: those from its index on were removed.
    static let removal: UInt8 = 0

    var kind: UInt8
    var index: UInt64
    var term: UInt64
    /// Everything before this position was on disk when the record was written.
    var synchronised: LogPosition
    /// Bytes of the content, without the zeros after it.
    var count: Int
    /// The checksum of the content and the zeros after it.
    var contentChecksum: UInt32

    /// The size of the whole record.
    var recordBytes: Int { LogFormat.recordHeaderBytes + LogFormat.padded(count) }

    /// Appends a record to `bytes`, which begin at `start` of the file.
    static func encode(
        _ entry: LogEntry,
        kind: UInt8,
        index: UInt64,
        synchronised: LogPosition,
        into bytes: inout [UInt8],
        from start: LogPosition
    ) {
        let offset = bytes.count
        bytes.appendInteger(magic)
        bytes.appendInteger(UInt16(kind))
        bytes.appendInteger(UInt32(entry.data.count))
        bytes.appendInteger(index)
        bytes.appendInteger(entry.term)
        bytes.appendInteger(synchronised.raw)
        bytes.appendInteger(UInt64(0))
        bytes.append(contentsOf: entry.data)
        for _ in entry.data.count..<LogFormat.padded(entry.data.count) { bytes.append(0) }
        bytes.withUnsafeMutableBytes { all in
            let record = UnsafeMutableRawBufferPointer(rebasing: all[offset...])
            let content = Checksum.crc32c(UnsafeRawBufferPointer(rebasing: record[LogFormat.recordHeaderBytes...]))
            record.storeBytes(of: content.bigEndian, toByteOffset: 32, as: UInt32.self)
            let position = LogPosition(raw: start.raw + UInt64(offset))
            let header = LogFormat.checksum(UnsafeRawBufferPointer(rebasing: record[0..<36]), at: position)
            record.storeBytes(of: header.bigEndian, toByteOffset: 36, as: UInt32.self)
        }
    }

    /// Nil when no intact header begins at `offset` of `bytes`, which is `position` in the log.
    static func decode(_ bytes: UnsafeRawBufferPointer, at offset: Int, position: LogPosition) -> LogRecordHeader? {
        guard bytes.count - offset >= LogFormat.recordHeaderBytes, bytes.integer(offset, UInt16.self) == magic else {
            return nil
        }
        let body = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + 36])
        guard bytes.integer(offset + 36, UInt32.self) == LogFormat.checksum(body, at: position) else { return nil }
        return LogRecordHeader(
            kind: UInt8(truncatingIfNeeded: bytes.integer(offset + 2, UInt16.self)),
            index: bytes.integer(offset + 8, UInt64.self),
            term: bytes.integer(offset + 16, UInt64.self),
            synchronised: LogPosition(raw: bytes.integer(offset + 24, UInt64.self)),
            count: Int(bytes.integer(offset + 4, UInt32.self)),
            contentChecksum: bytes.integer(offset + 32, UInt32.self)
        )
    }
}

extension UnsafeRawBufferPointer {
    func integer<Value: FixedWidthInteger>(_ offset: Int, _: Value.Type) -> Value {
        Value(bigEndian: loadUnaligned(fromByteOffset: offset, as: Value.self))
    }
}
