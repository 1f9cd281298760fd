import SansIO

/// Reads the log's files after a start, and decides where the log ends.
///
/// What was not synchronised before a crash may be on disk in any part: the end may be missing, or a piece in the middle while
/// later ones are there. So the log ends at the first record that is not intact, unless something intact says that the disk had
/// more:
/// - each record, each file's header and the state carry the position up to which everything was on disk when they were
///   written;
/// - ``LogMark`` carries it, too, soon after each synchronisation.
///
/// Then entries are lost that this member may have confirmed, and the log is corrupt. Only this cannot be told from an
/// interrupted write: damage to what the last synchronisations before a power failure wrote, when neither a later record nor the
/// mark reached the disk.
struct LogReplay {
    private let files: any LogFilePort
    private let firstFile: UInt32
    private var headers: [(file: UInt32, header: LogFileHeader)] = []
    /// The latest position that is said to have been on disk.
    private var synchronised: LogPosition

    private(set) var index: LogIndex
    /// Where the log ends.
    private(set) var end: LogPosition
    /// Files that do not belong to the log.
    private(set) var leftovers: [UInt32] = []
    /// The number for the next file.
    private(set) var nextFile: UInt32

    init(_ files: any LogFilePort, _ state: LogState, numbers: [UInt32], synchronised: LogPosition) throws(LogError) {
        self.files = files
        self.synchronised = synchronised
        firstFile = state.firstFile
        index = LogIndex(after: state.base.index)
        end = LogPosition(file: firstFile, offset: 0)
        nextFile = max(numbers.last ?? 0, synchronised.file, firstFile - 1) + 1
        for file in numbers where file >= firstFile {
            var reader = LogReader(files, file: file, windowBytes: LogFormat.fileHeaderBytes)
            guard let header = try reader.header() else { continue }
            headers.append((file, header))
            self.synchronised = max(self.synchronised, header.synchronised)
        }
        let chain = chain()
        for (place, file) in chain.enumerated() {
            let header = headers[file].header
            if place == 0 { index = LogIndex(after: header.nextIndex - 1) }
            let limit = place + 1 < chain.count ? headers[chain[place + 1]].header.previous.offset : nil
            guard try read(headers[file].file, header, upTo: limit) else { break }
        }
        let kept = Set(index.files.map(\.number))
        leftovers = numbers.filter { !kept.contains($0) }
        try checkEnd(numbers)
        guard index.firstIndex <= state.base.index + 1, index.lastIndex >= state.base.index else {
            let entries = "\(index.firstIndex) to \(index.lastIndex)"
            throw LogError(.corrupt, "the log has entries \(entries), though the base is \(state.base.index)")
        }
    }

    /// The files that follow each other up to the latest one, as positions in `headers`.
    private func chain() -> [Int] {
        var latest = headers.count - 1
        while latest >= 0 {
            var chain = [latest]
            while let first = chain.last, headers[first].file != firstFile {
                let previous = headers[first].header.previous
                if previous == LogPosition(file: firstFile, offset: 0) { return chain.reversed() }
                let place = headers.orderedIndex { $0.file < previous.file }
                guard place < first, headers[place].file == previous.file else { break }
                chain.append(place)
            }
            if let first = chain.last, headers[first].file == firstFile { return chain.reversed() }
            latest -= 1
        }
        return []
    }

    /// Reads the records of a file. Returns false when they end before `limit`.
    private mutating func read(_ file: UInt32, _ header: LogFileHeader, upTo limit: Int?) throws(LogError) -> Bool {
        guard header.nextIndex == index.lastIndex + 1 else {
            throw LogError(
                .corrupt,
                "\(LogFormat.fileName(file)) begins with entry \(header.nextIndex) after \(index.lastIndex)"
            )
        }
        index.begin(file: file)
        var reader = LogReader(files, file: file, windowBytes: 1 << 20)
        var offset = LogFormat.fileHeaderBytes
        while offset < limit ?? .max, let record = try reader.record(at: offset) {
            guard record.index > 0, record.index <= index.lastIndex + 1 else {
                throw LogError(
                    .corrupt,
                    "\(LogFormat.fileName(file)) has entry \(record.index) at \(offset), after \(index.lastIndex)"
                )
            }
            if record.kind == LogRecordHeader.removal {
                index.addRemoval(from: record.index, recordBytes: record.recordBytes)
            } else {
                index.add(record.index, term: record.term, recordBytes: record.recordBytes)
            }
            offset += record.recordBytes
        }
        end = LogPosition(file: file, offset: offset)
        return offset == limit
    }

    /// Fails if the disk had more than what could be read.
    private mutating func checkEnd(_ numbers: [UInt32]) throws(LogError) {
        for file in numbers where file >= end.file {
            var reader = LogReader(files, file: file, windowBytes: 1 << 20)
            let start = file == end.file ? max(end.offset, LogFormat.fileHeaderBytes) : LogFormat.fileHeaderBytes
            synchronised = max(synchronised, try reader.latestSynchronised(from: start))
        }
        guard synchronised > end else { return }
        throw LogError(
            .corrupt,
            "\(LogFormat.fileName(end.file)) is corrupt or incomplete at byte \(end.offset): entries from \(index.lastIndex + 1) "
                + "on are lost, though the disk had everything up to byte \(synchronised.offset) of "
                + LogFormat.fileName(synchronised.file)
        )
    }
}
