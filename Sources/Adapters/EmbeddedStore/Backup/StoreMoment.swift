import CRocksDB
import Glibc
import SansIO
import StorePorts

/// What the store consists of at one moment, for a copy.
struct StoreMoment: Sendable {
    var time: Timestamp
    /// The number of RocksDB's changes.
    var changes: UInt64
    var journal: JournalCopy
    /// The place in the log of a cell.
    var log: BackupManifest.LogPlace?

    /// Determines it on the RocksDB thread, and creates a directory with hard links to RocksDB's files. The journal's segments can be
    /// read until ``Journal/endCopy()``, or, with `isLinked`, until ``CheckpointLinks/release()``.
    init(_ engine: RocksEngine, _ journal: Journal, checkpoint path: String, isLinked: Bool = false) throws(StoreError)
    {
        // Read first, because more is written meanwhile.
        let mark = engine.changes?.latestMark
        try engine.flush()
        let database = try engine.database
        try database.checkpoint(to: path)
        time = Timestamp(milliseconds: wallClockMilliseconds())
        changes = database.latestSequence
        self.journal = journal.beginCopy(isLinked: isLinked)
        if let mark, let end = engine.changes?.latestIndex { log = BackupManifest.LogPlace(mark: mark, end: end) }
    }

    /// The present moment of a standby's store.
    init(changes: UInt64, journal: JournalCopy) {
        time = Timestamp(milliseconds: wallClockMilliseconds())
        self.changes = changes
        self.journal = journal
    }

    /// Writes the numbers that the store keeps outside of its two parts, as they were at the moment.
    func writeNumbers(to directory: String, _ files: FileOperations) throws(StoreError) {
        try Self.writeNumbers(sequence: journal.sequenceLimit, changes: changes, journal.extent, to: directory, files)
    }

    static func writeNumbers(
        sequence: UInt64,
        changes: UInt64,
        _ extent: JournalExtent,
        to directory: String,
        _ files: FileOperations
    ) throws(StoreError) {
        for (name, number) in [("sequence", sequence), ("changes", changes)] {
            let path = "\(directory)/\(name)"
            let code = try SequenceFile(path: path, files: files, isExpected: false).reserve(below: number, turn: 1)
            guard code == 0 else { throw fileError(code, "cannot write \(path)") }
        }
        _ = try JournalWatermark(extent, in: directory + "/changes")
    }

    /// Verifies the copied journal and RocksDB's checkpoint, whose files RocksDB copies and links unread.
    ///
    /// - Throws: `corrupt`, after the corruption was recorded; `closed` when the copy is cancelled.
    func verify(journal copy: String, rocks: String, _ copier: FileCopier, _ integrity: StoreIntegrity)
        throws(StoreError)
    {
        try verify(journal: copy, copier, integrity)
        try verify(rocks: rocks, copier, integrity)
    }

    /// Without a `copy`, it reads the journal's own segments, so it must precede ``Journal/endCopy()``.
    func verify(journal copy: String?, _ copier: FileCopier, _ integrity: StoreIntegrity) throws(StoreError) {
        let finding: Corruption?
        if let copy {
            finding = try journal.extent.verify(in: copy, pacer: { _ in !copier.isCancelled() }).first?.finding
        } else {
            finding = try journal.extent.firstDamage(among: journal.segments.map(\.file)) { _ in !copier.isCancelled() }
        }
        guard let finding else { return }
        integrity.add(finding)
        throw StoreError(.corrupt, "\(finding.file): \(finding.detail)")
    }

    func verify(rocks: String, _ copier: FileCopier, _ integrity: StoreIntegrity) throws(StoreError) {
        for name in try DirectoryEntry.names(in: rocks) {
            do throws(StoreError) { try copier.verifyChecksums("\(rocks)/\(name)") } catch {
                if error.code == .corrupt { integrity.add(Corruption(file: "rocksdb/" + name, detail: error.message)) }
                throw error
            }
        }
    }
}

extension RocksDatabase {
    /// Creates a directory with hard links to all tables and with a copy of the other files. A lone node waits for no table to be
    /// written: what is only in memory is also in the log, of which RocksDB keeps a few megabytes.
    func checkpoint(to path: String) throws(StoreError) {
        try completeFiles()
        space.fileSearch.lock()
        defer { space.fileSearch.unlock() }
        var message: UnsafeMutablePointer<CChar>?
        let checkpoint = rocksdb_checkpoint_object_create(database, &message)
        if let error = Self.takeError(message, "cannot prepare a checkpoint") { throw error }
        defer { rocksdb_checkpoint_object_destroy(checkpoint) }
        rocksdb_checkpoint_create(checkpoint, path, .max, &message)
        if let error = Self.takeError(message, "cannot create the checkpoint \(path)") { throw error }
    }
}

/// The journal at one moment, for a backup.
struct JournalCopy: Sendable {
    struct Segment: Sendable {
        var file: JournalFile
        /// Where the copied bytes end.
        var end: Int
        /// The size of the copy. Zeros follow the copied bytes, as in a new file.
        var size: Int
    }

    var segments: [Segment]
    /// No sequence from here on was used.
    var sequenceLimit: UInt64
    /// What must be intact in the copy.
    var extent: JournalExtent
}

extension Journal {
    /// Determines what the journal consists of. Its segments can be read until ``endCopy()``. Called on the RocksDB thread, which
    /// also releases segments.
    func beginCopy(isLinked: Bool) -> JournalCopy {
        let firstIntact = watermark.extent.firstSegment
        return shared.withLock { state in
            if isLinked { state.linked.append(state.live.last?.number ?? 0) } else { state.isCopied = true }
            var segments = state.live.map {
                JournalCopy.Segment(file: $0.file, end: $0.file.byteCount, size: $0.file.byteCount)
            }
            if let last = segments.indices.last {
                // Frames behind the end may be incomplete, or may belong to a later moment. A file of less than 64 KB would count
                // as cut short.
                let size = max(JournalFormat.roundUp(state.end, to: JournalFormat.pageBytes), 1 << 16)
                segments[last].end = state.end
                segments[last].size = min(size, segments[last].size)
            }
            let extent = JournalExtent(
                firstSegment: firstIntact,
                lastSegment: state.live.last?.number ?? 0,
                end: state.end
            )
            return JournalCopy(segments: segments, sequenceLimit: state.sequenceLimit, extent: extent)
        }
    }

    /// Lets the journal use its files again.
    func endCopy() {
        shared.withLock { $0.isCopied = false }
    }
}

extension FileCopier {
    /// Copies the journal's segments.
    func copy(_ journal: JournalCopy, to target: String) throws(StoreError) -> [BackupManifest.File] {
        var copied: [BackupManifest.File] = []
        for segment in journal.segments {
            let name = segment.file.path.split(separator: "/").last ?? ""
            copied.append(
                try copy(
                    segment.file.descriptor,
                    "journal/\(name)",
                    byteCount: segment.end,
                    size: segment.size,
                    to: target
                )
            )
        }
        return copied
    }
}
