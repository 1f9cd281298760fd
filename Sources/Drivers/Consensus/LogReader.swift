import Checksums

/// Reads records of one file in ascending order through a window, so that one call of the port reads several.
struct LogReader {
    /// The number of the file.
    let file: UInt32
    private let name: String
    private let files: any LogFilePort
    private let windowBytes: Int
    private var window: [UInt8] = []
    private var windowStart = 0

    init(_ files: any LogFilePort, file: UInt32, windowBytes: Int = 256 << 10) {
        (self.files, self.file, self.windowBytes) = (files, file, windowBytes)
        name = LogFormat.fileName(file)
    }

    /// Makes the window contain the bytes if the file has them.
    private mutating func load(_ offset: Int, _ count: Int) throws(LogError) -> Bool {
        if offset >= windowStart, offset + count <= windowStart + window.count { return true }
        window = try files.read(name, from: offset, count: max(count, windowBytes))
        windowStart = offset
        return window.count >= count
    }

    /// The header of the file; nil if it is damaged or incomplete.
    mutating func header() throws(LogError) -> LogFileHeader? {
        guard try load(0, LogFormat.fileHeaderBytes) else { return nil }
        return LogFileHeader.decode(window, file: file)
    }

    /// The header of an intact record; nil if there is none. Its content can be read until the next call.
    mutating func record(at offset: Int) throws(LogError) -> LogRecordHeader? {
        let wasLoaded = !window.isEmpty
        if let header = try intactRecord(at: offset) { return header }
        guard wasLoaded else { return nil }
        // The window may be from before the record was written.
        window = []
        return try intactRecord(at: offset)
    }

    private mutating func intactRecord(at offset: Int) throws(LogError) -> LogRecordHeader? {
        guard try load(offset, LogFormat.recordHeaderBytes), let header = header(at: offset),
            try load(offset, header.recordBytes)
        else { return nil }
        let start = offset - windowStart + LogFormat.recordHeaderBytes
        let checksum = window.withUnsafeBytes {
            Checksum.crc32c(UnsafeRawBufferPointer(rebasing: $0[start..<start + LogFormat.padded(header.count)]))
        }
        return checksum == header.contentChecksum ? header : nil
    }

    private func header(at offset: Int) -> LogRecordHeader? {
        window.withUnsafeBytes {
            LogRecordHeader.decode($0, at: offset - windowStart, position: LogPosition(file: file, offset: offset))
        }
    }

    /// The entry of the record that was read last.
    func entry(at offset: Int, _ header: LogRecordHeader) -> LogEntry? {
        guard let kind = LogEntry.Kind(rawValue: header.kind) else { return nil }
        let start = offset - windowStart + LogFormat.recordHeaderBytes
        return LogEntry(term: header.term, kind: kind, data: Array(window[start..<start + header.count]))
    }

    /// The highest position that any record from `offset` on says to have been on disk. The records need not follow each other.
    mutating func latestSynchronised(from offset: Int) throws(LogError) -> LogPosition {
        var latest = LogPosition(raw: 0)
        var offset = offset
        while try load(offset, LogFormat.recordHeaderBytes) {
            let end = windowStart + window.count - LogFormat.recordHeaderBytes
            while offset <= end {
                if let header = header(at: offset) { latest = max(latest, header.synchronised) }
                offset += 8
            }
        }
        return latest
    }
}
