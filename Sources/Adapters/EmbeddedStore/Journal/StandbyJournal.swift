import Glibc
import StorePorts

/// The journal of a standby: one file for each segment that recovery may need.
struct StandbyJournal {
    private let directory: String
    private let segmentBytes: Int
    private let operations: FileOperations
    private var segments: [UInt64: JournalFile] = [:]
    private var nextFileIndex = 1
    /// The last segment that began since the store was opened.
    private var current: UInt64?
    /// Segments that were written since they were last put on disk.
    private var unsynchronised: Set<UInt64> = []

    /// Whether there is a segment.
    var isUsed: Bool { !segments.isEmpty }

    /// The segments that are there. Where the last one ends is not known.
    var extent: JournalExtent {
        guard let first = segments.keys.min(), let last = segments.keys.max() else { return .empty }
        return JournalExtent(firstSegment: first, lastSegment: last, end: JournalFormat.pageBytes)
    }

    /// The files of the segments, oldest first.
    var files: [JournalFile] { segments.sorted { $0.key < $1.key }.map(\.value) }

    /// Opens the files of a journal, and removes those that recovery needs no more.
    init(directory: String, segmentBytes: Int, files: FileOperations) throws(StoreError) {
        self.directory = directory
        self.segmentBytes = segmentBytes
        operations = files
        var headless: [JournalFile] = []
        var newest: SegmentHeader?
        for (index, path) in try JournalDirectory.list(directory) {
            nextFileIndex = max(nextFileIndex, index + 1)
            let file = try JournalFile.open(path: path)
            guard let header = try JournalScan.header(of: file) else {
                headless.append(file)
                continue
            }
            segments[header.number] = file
            if header.number > newest?.number ?? 0 { newest = header }
        }
        for file in headless {
            // A damaged header does not make the rest worthless.
            if let number = try JournalScan.firstFrameSegment(of: file), segments[number] == nil {
                segments[number] = file
            } else {
                file.remove()
            }
        }
        if let newest { release(before: newest.oldestLive) }
    }

    /// Begins a segment, and releases those that recovery needs no more.
    mutating func begin(_ header: SegmentHeader) throws(StoreError) {
        release(before: header.oldestLive)
        current = header.number
        if segments[header.number] == nil {
            let path = JournalDirectory.path(nextFileIndex, in: directory)
            segments[header.number] = try JournalFile.reserve(path: path, byteCount: segmentBytes, files: operations)
            nextFileIndex += 1
        }
        var page = [UInt8](repeating: 0, count: JournalFormat.pageBytes)
        page.withUnsafeMutableBytes { bytes in
            if let start = bytes.baseAddress { header.encode(to: start) }
        }
        try page.read { bytes throws(StoreError) in try put(bytes, in: header.number, at: 0) }
    }

    /// Writes frames.
    mutating func write(_ bytes: UnsafeRawBufferPointer, segment: UInt64, at offset: Int) throws(StoreError) {
        guard segments[segment] != nil else {
            // The changes are repeated from a point at which the segment had begun, and it was released later.
            if let current, segment > current {
                throw StoreError(.corrupt, "the cell's log has frames of journal segment \(segment), which never began")
            }
            return
        }
        guard offset >= JournalFormat.pageBytes, offset + bytes.count <= JournalFormat.largestSegmentBytes else {
            throw StoreError(.corrupt, "the cell's log has frames outside of journal segment \(segment)")
        }
        try put(bytes, in: segment, at: offset)
    }

    private mutating func put(_ bytes: UnsafeRawBufferPointer, in segment: UInt64, at offset: Int) throws(StoreError) {
        guard var file = segments[segment] else { return }
        let end = offset + bytes.count
        if end > file.byteCount {
            // The segments of the active member may be larger, and those of a checkpoint are cut off behind their frames.
            let byteCount = max(JournalFormat.roundUp(end, to: JournalFormat.pageBytes), segmentBytes)
            guard ftruncate(file.descriptor, off_t(byteCount)) == 0 else {
                throw fileError(errno, "cannot extend \(file.path)")
            }
            file = try JournalFile.open(path: file.path)
            segments[segment] = file
        }
        unsynchronised.insert(segment)
        let code = operations.write(file.descriptor, bytes, offset)
        guard code == 0 else { throw fileError(code, "cannot write \(file.path)") }
    }

    private mutating func release(before oldest: UInt64) {
        for (number, file) in segments where number < oldest {
            segments[number] = nil
            unsynchronised.remove(number)
            file.remove()
        }
    }

    /// Puts everything that was written on disk.
    mutating func synchronise() throws(StoreError) {
        for number in unsynchronised.sorted() {
            guard let file = segments[number] else { continue }
            let code = operations.synchroniseInPieces(file.descriptor, byteCount: file.byteCount)
            guard code == 0 else { throw fileError(code, "cannot fsync \(file.path)") }
        }
        let code = operations.synchroniseDirectory(directory)
        guard code == 0 else { throw fileError(code, "cannot fsync \(directory)") }
        unsynchronised = []
    }
}
