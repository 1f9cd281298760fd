import Glibc
import StorePorts

/// The part of the journal that must be intact: every frame from the start of one segment to an offset in a later one.
struct JournalExtent: Sendable, Equatable {
    var firstSegment: UInt64
    /// Lower than ``firstSegment`` if the extent is empty.
    var lastSegment: UInt64
    var end: Int

    /// The extent of a journal without segments.
    static let empty: JournalExtent = JournalExtent(firstSegment: 1, lastSegment: 0, end: JournalFormat.pageBytes)

    var isEmpty: Bool { lastSegment < firstSegment }

    var numbers: [UInt64] { [firstSegment, lastSegment, UInt64(end)] }

    func contains(_ other: JournalExtent) -> Bool {
        other.isEmpty || (firstSegment <= other.firstSegment && (lastSegment, end) >= (other.lastSegment, other.end))
    }

    /// Reads the extent and compares it with its checksums. The files are not changed.
    ///
    /// - Returns: the first problem of each segment that has one.
    /// - Throws: `closed` when the pacer cancels, `failed` when a file cannot be read.
    func verify(
        in directory: String,
        pacer: ReadPacer = { _ in true }
    ) throws(StoreError) -> [(segment: UInt64, finding: Corruption)] {
        guard !isEmpty else { return [] }
        return try verify(try Self.segments(in: directory), pacer)
    }

    /// The same for segments that are open, and may have been released since.
    func firstDamage(among files: [JournalFile], pacer: ReadPacer) throws(StoreError) -> Corruption? {
        guard !isEmpty else { return nil }
        var segments: [UInt64: (file: JournalFile, header: SegmentHeader)] = [:]
        for file in files {
            if let header: SegmentHeader = try JournalScan.header(of: file) { segments[header.number] = (file, header) }
        }
        return try verify(segments, pacer).first?.finding
    }

    private func verify(
        _ segments: [UInt64: (file: JournalFile, header: SegmentHeader)],
        _ pacer: ReadPacer
    ) throws(StoreError) -> [(segment: UInt64, finding: Corruption)] {
        var found: [(segment: UInt64, finding: Corruption)] = []
        for number in firstSegment...lastSegment {
            do throws(StoreError) {
                guard let file = segments[number]?.file else {
                    throw StoreError(.corrupt, "its file is missing, or the header of the file is corrupt")
                }
                let end = number == lastSegment ? end : Int(segments[number + 1]?.header.previousEnd ?? 0)
                try Self.verify(file, segment: number, before: end, pacer)
            } catch {
                guard error.code == .corrupt else { throw error }
                found.append((number, Corruption(segment: number, error.message)))
            }
        }
        return found
    }

    /// The extent that a data directory or a backup records.
    ///
    /// Nil if there is no record, or if the journal has a later segment: then a version without watermarks has used the store.
    static func recorded(in directory: String) throws(StoreError) -> JournalExtent? {
        guard var extent = JournalExtent(Watermark.numbers(.journal, in: directory + "/changes")) else { return nil }
        guard let newest = try segments(in: directory + "/journal").max(by: { $0.key < $1.key }) else { return extent }
        extent.firstSegment = max(extent.firstSegment, newest.value.header.oldestLive)
        return newest.key > extent.lastSegment ? nil : extent
    }

    private static func segments(
        in directory: String
    ) throws(StoreError) -> [UInt64: (file: JournalFile, header: SegmentHeader)] {
        guard access(directory, F_OK) == 0 else { return [:] }
        var segments: [UInt64: (file: JournalFile, header: SegmentHeader)] = [:]
        for name in try DirectoryEntry.names(in: directory) where name.hasSuffix(".segment") {
            let path = "\(directory)/\(name)"
            do throws(StoreError) {
                let file = try JournalFile.open(path: path, isReadOnly: true)
                if let header = try JournalScan.header(of: file) { segments[header.number] = (file, header) }
            } catch {
                // A running store may have released it.
                guard access(path, F_OK) != 0 else { throw error }
            }
        }
        return segments
    }

    private static func verify(
        _ file: JournalFile,
        segment: UInt64,
        before end: Int,
        _ pacer: ReadPacer
    ) throws(StoreError) {
        let reader = JournalReader(file)
        var offset = JournalFormat.pageBytes
        while offset < end {
            let header = try reader.frame(at: offset).header
            guard header.segment == segment else {
                throw StoreError(.corrupt, "\(file.path) has stale data at byte \(offset)")
            }
            guard pacer(header.frameBytes) else { throw StoreError(.closed, "the node is stopping") }
            offset += header.frameBytes
        }
    }
}

extension JournalExtent {
    init?(_ numbers: [UInt64]) {
        guard numbers.count == 3 else { return nil }
        self.init(firstSegment: numbers[0], lastSegment: numbers[1], end: Int(clamping: numbers[2]))
    }
}
