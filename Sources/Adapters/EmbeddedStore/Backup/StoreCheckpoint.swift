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
    private let journal: Journal
    private let copier: FileCopier
    private let isCancelled: Monitor<Bool>
    private var partial: String { path + BackupStaging.suffix }

    init(at path: String, data: String, _ journal: Journal) {
        self.path = path
        self.data = data
        self.journal = journal
        let isCancelled = Monitor(false)
        self.isCancelled = isCancelled
        copier = FileCopier(files: journal.files) { isCancelled.withLock { $0 } }
    }

    func cancel() { isCancelled.withLock { $0 = true } }

    /// Determines what the checkpoint consists of. Called on the RocksDB thread.
    func begin(_ engine: RocksEngine) throws(StoreError) -> Moment {
        let index = try engine.committedChanges.restartIndex
        try clear()
        guard mkdir(partial, 0o700) == 0 else { throw fileError(errno, "cannot create \(partial)") }
        do throws(StoreError) {
            return Moment(index: index, store: try StoreMoment(engine, journal, checkpoint: partial + "/rocksdb"))
        } catch {
            DirectoryEntry.removeTree(partial)
            throw error
        }
    }

    /// Removes an earlier checkpoint, but nothing else.
    private func clear() throws(StoreError) {
        DirectoryEntry.removeTree(partial)
        if access("\(path)/\(BackupManifest.name)", F_OK) == 0 { DirectoryEntry.removeTree(path) }
        guard rmdir(path) == 0 || errno == ENOENT else { throw fileError(errno, "cannot replace \(path)") }
    }

    /// Copies the files that will change, and computes all sums.
    func complete(_ moment: StoreMoment, _ integrity: StoreIntegrity) throws(StoreError) {
        do throws(StoreError) {
            var files = try copyJournal(moment.journal)
            try moment.verify(journal: partial + "/journal", rocks: partial + "/rocksdb", copier, integrity)
            try moment.writeNumbers(to: partial, copier.files)
            for name in try DirectoryEntry.names(in: partial + "/rocksdb").sorted() {
                files.append(try copier.examine("rocksdb/\(name)", in: partial))
            }
            for name in ["sequence", "changes"] { files.append(try copier.examine(name, in: partial)) }
            files.append(try copier.copy("format", from: data, to: partial))
            let origin = BackupManifest.Origin(cell: "", node: "", version: "")
            try BackupManifest(origin: origin, time: moment.time, files: files).write(to: partial, copier.files)
            guard rename(partial, path) == 0 else { throw fileError(errno, "cannot rename \(partial)") }
        } catch {
            DirectoryEntry.removeTree(partial)
            throw error
        }
    }

    private func copyJournal(_ copy: JournalCopy) throws(StoreError) -> [BackupManifest.File] {
        defer { journal.endCopy() }
        return try copier.copy(copy, to: partial)
    }
}
