import Glibc
import StorePorts

/// Makes a checkpoint, which has the format of a backup. It needs little room, because most files are hard links.
///
/// Sendable: only whether it is cancelled changes.
final class StoreCheckpoint: Sendable {
    /// The store at one moment, and the entry of the log after which a member goes on.
    struct Moment: Sendable {
        var index: UInt64
        var store: StoreMoment
    }

    private let path: String
    private let data: String
    private let copier: FileCopier
    private let isCancelled: Monitor<Bool>
    private var partial: String { path + BackupStaging.suffix }

    init(at path: String, data: String, files: FileOperations) {
        self.path = path
        self.data = data
        let isCancelled = Monitor(false)
        self.isCancelled = isCancelled
        copier = FileCopier(files: files) { isCancelled.withLock { $0 } }
    }

    func cancel() { isCancelled.withLock { $0 = true } }

    /// Determines what the checkpoint consists of. Called on the RocksDB thread.
    func begin(_ engine: RocksEngine, _ journal: Journal) throws(StoreError) -> Moment {
        let index = try engine.committedChanges.restartIndex
        try prepare()
        return try removingOnFailure { () throws(StoreError) -> Moment in
            Moment(index: index, store: try StoreMoment(engine, journal, checkpoint: partial + "/rocksdb"))
        }
    }

    /// Links the tables of a standby's store and copies its journal. Nothing may be applied meanwhile.
    func begin(_ database: RocksDatabase, _ journal: JournalCopy) throws(StoreError) -> [BackupManifest.File] {
        try prepare()
        return try removingOnFailure { () throws(StoreError) -> [BackupManifest.File] in
            try database.checkpoint(to: partial + "/rocksdb")
            return try copier.copy(journal, to: partial)
        }
    }

    private func removingOnFailure<Value>(_ work: () throws(StoreError) -> Value) throws(StoreError) -> Value {
        do throws(StoreError) { return try work() } catch {
            DirectoryEntry.removeTree(partial)
            throw error
        }
    }

    /// Removes an earlier checkpoint, but nothing else, and creates the directory of the incomplete one.
    private func prepare() throws(StoreError) {
        DirectoryEntry.removeTree(partial)
        if access("\(path)/\(BackupManifest.name)", F_OK) == 0 { DirectoryEntry.removeTree(path) }
        guard rmdir(path) == 0 || errno == ENOENT else { throw fileError(errno, "cannot replace \(path)") }
        try FileCopier.makeDirectory(partial)
    }

    /// Copies the files that will change, and computes all sums.
    func complete(_ moment: StoreMoment, _ journal: Journal, _ integrity: StoreIntegrity) throws(StoreError) {
        try removingOnFailure { () throws(StoreError) in
            let segments: [BackupManifest.File] = try copy(moment.journal, of: journal)
            try moment.verify(journal: partial + "/journal", copier, integrity)
            try complete(moment, segments: segments, integrity)
        }
    }

    /// Verifies the tables, and computes all sums. The journal's `segments` have been copied.
    func complete(_ moment: StoreMoment, segments: [BackupManifest.File], _ integrity: StoreIntegrity)
        throws(StoreError)
    {
        try removingOnFailure { () throws(StoreError) in
            var files: [BackupManifest.File] = segments
            try moment.verify(rocks: partial + "/rocksdb", copier, integrity)
            try moment.writeNumbers(to: partial, copier.files)
            for name in try DirectoryEntry.names(in: partial + "/rocksdb").sorted() {
                files.append(try copier.examine("rocksdb/\(name)", in: partial))
            }
            for name in ["sequence", "changes"] { files.append(try copier.examine(name, in: partial)) }
            files.append(try copier.copy("format", from: data, to: partial))
            let origin = BackupManifest.Origin(cell: "", node: "", version: "")
            try BackupManifest(origin: origin, time: moment.time, files: files).write(to: partial, copier.files)
            guard rename(partial, path) == 0 else { throw fileError(errno, "cannot rename \(partial)") }
        }
    }

    private func copy(_ copy: JournalCopy, of journal: Journal) throws(StoreError) -> [BackupManifest.File] {
        defer { journal.endCopy() }
        return try copier.copy(copy, to: partial)
    }
}
