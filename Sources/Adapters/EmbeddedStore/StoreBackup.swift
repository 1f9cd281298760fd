import Glibc
import StorePorts

/// Copies the store while it is in use (architecture §10). Runs on a thread of its own.
///
/// The copy is what a crash would leave at one moment, so a node opens it as after a crash. At that moment, the RocksDB thread
/// does nothing but take notes of what the store consists of (``takeMoment()``). This keeps both parts together:
///
/// - A delivery that moved from the journal to RocksDB is noted as done in the journal by the RocksDB thread, after the move.
///   Whatever the copied journal notes as done is therefore in the copied rows.
/// - A delivery that moved from a retry queue to the journal is removed from the queue by the RocksDB thread, after the append.
///   Whatever the copied rows no longer contain is therefore in the copied journal.
///
/// Notes that were not written yet only repeat deliveries, as after a crash.
///
/// Everything else is copied later, because it does not change any more: RocksDB never changes a table, hard links keep removed
/// ones, and the journal does not use copied segments again (``Journal/beginCopy(isLinked:)``).
final class StoreBackup: Sendable {
    /// What to copy, and where to.
    struct Request {
        /// The backup: an absolute path.
        var directory: String
        var origin: BackupManifest.Origin
        /// Further files of the data directory, relative to it.
        var others: [String]
        var sealing: BackupSeal.Maker = { _ in nil }
    }

    /// Where the files go, and those that are there.
    private struct Output {
        var writer: FileCopier
        var folder: String
        var files: [BackupManifest.File] = []

        mutating func copy(_ path: String, from source: String) throws(StoreError) {
            files.append(try writer.copy(path, from: source, to: folder))
        }
    }

    private struct Shared {
        var isCancelled = false
        var moment: Result<StoreMoment, StoreError>?
    }

    private let request: Request
    private let data: String
    private let minimumFreeBytes: UInt64
    private let journal: Journal
    private let queue: RocksQueue
    private let integrity: StoreIntegrity
    private let copier: FileCopier
    private let staging: BackupStaging
    private let shared: Monitor<Shared>

    init(_ request: Request, of store: EmbeddedStore) {
        self.request = request
        data = store.directory.path
        minimumFreeBytes = store.configuration.minimumFreeBytes
        journal = store.journal
        queue = store.queue
        integrity = store.integrity
        staging = BackupStaging(of: data)
        let shared = Monitor(Shared())
        self.shared = shared
        copier = FileCopier(files: journal.files) { shared.withLock { $0.isCancelled } }
    }

    /// Ends the backup early. It then fails, and leaves nothing behind.
    func cancel() {
        shared.withLock { $0.isCancelled = true }
        shared.signal()
    }

    /// Makes the backup.
    func run() throws(StoreError) -> BackupManifest {
        let place = try BackupPlace(request.directory, outside: data)
        guard mkdir(place.partial, 0o700) == 0 else { throw fileError(errno, "cannot create \(place.partial)") }
        defer { staging.remove() }
        do throws(StoreError) {
            try staging.prepare(for: place.partial)
            let manifest = try write(to: place)
            try place.publish(copier.files)
            return manifest
        } catch {
            DirectoryEntry.removeTree(place.partial)
            throw error
        }
    }

    private func write(to place: BackupPlace) throws(StoreError) -> BackupManifest {
        let moment = try takeMoment()
        var output: Output = try copyJournal(of: moment, to: place)
        if output.writer.sealing == nil { try moment.verify(journal: output.folder + "/journal", copier, integrity) }
        try moment.verify(rocks: staging.rocks, copier, integrity)
        try moment.writeNumbers(to: staging.path, copier.files)
        for name in try DirectoryEntry.names(in: staging.rocks).sorted() {
            try output.copy("rocksdb/\(name)", from: staging.path)
            // The link may be the last one, and would keep the space of removed rows until the end of a long backup.
            unlink("\(staging.rocks)/\(name)")
        }
        for name in ["sequence", "changes"] { try output.copy(name, from: staging.path) }
        for path in ["format"] + request.others { try output.copy(path, from: data) }
        var manifest = BackupManifest(origin: request.origin, time: moment.time, log: moment.log, files: output.files)
        if let seal: BackupSeal = output.writer.sealing {
            try manifest.write(to: staging.path, copier.files)
            try output.copy(BackupManifest.name, from: staging.path)
            try SmallFile.write(seal.envelopes, to: "\(place.partial)/\(BackupSeal.envelopeFile)")
            // With the sums of the stored bytes, a copy can be verified on a machine without keys.
            manifest.files = []
            for path in [BackupSeal.envelopeFile] + output.files.map({ "\(BackupSeal.folder)/\($0.path)" }) {
                manifest.files.append(try copier.examine(path, in: place.partial))
            }
            manifest.isSealed = true
        }
        try manifest.write(to: place.partial, copier.files)
        try copier.synchroniseNames(of: manifest.files, in: place.partial)
        return manifest
    }

    /// No plaintext of a sealed backup ever reaches its directory, which others may copy or take snapshots of.
    private func copyJournal(of moment: StoreMoment, to place: BackupPlace) throws(StoreError) -> Output {
        defer { journal.endCopy() }
        try requireRoom(for: moment.journal, at: place)
        var output: Output = Output(writer: copier, folder: place.partial)
        do {
            output.writer.sealing = try request.sealing(staging.path)
        } catch {
            throw error as? StoreError ?? StoreError(.failed, "the backup cannot be sealed: \(error)")
        }
        if output.writer.sealing != nil {
            output.folder += "/\(BackupSeal.folder)"
            try FileCopier.makeDirectory(output.folder)
            try moment.verify(journal: nil, copier, integrity)
        }
        output.files = try output.writer.copy(moment.journal, to: output.folder)
        return output
    }

    /// On the disk of the store, the reserve of the store must stay free.
    private func requireRoom(for segments: JournalCopy, at place: BackupPlace) throws(StoreError) {
        var byteCount = segments.segments.reduce(0) { $0 + $1.size }
        var facts = stat()
        for name in try DirectoryEntry.names(in: staging.rocks) where stat("\(staging.rocks)/\(name)", &facts) == 0 {
            byteCount += Int(facts.st_size)
        }
        var own = stat()
        let isShared = stat(data, &own) == 0 && stat(place.parent, &facts) == 0 && own.st_dev == facts.st_dev
        try copier.requireRoom(for: byteCount, beside: isShared ? minimumFreeBytes : 0, in: place.parent)
    }

    /// Has the RocksDB thread determine what the store consists of, and waits for it.
    private func takeMoment() throws(StoreError) -> StoreMoment {
        let operation = RocksOperation(
            // The shard knows no such operation. Zero would have a failed one repeated.
            number: .max,
            completion: .whenWritten,
            work: { [self] engine throws(StoreError) in
                answer(.success(try StoreMoment(engine, journal, checkpoint: staging.rocks)))
            },
            fail: { [self] in answer(.failure($0)) }
        )
        queue.add(operation, isUrgent: true)
        queue.kick()
        shared.lock()
        defer { shared.unlock() }
        while shared.guarded.pointee.moment == nil, !shared.guarded.pointee.isCancelled { shared.wait(until: nil) }
        guard let moment = shared.guarded.pointee.moment else { throw StoreError(.closed, "the node is stopping") }
        return try moment.get()
    }

    private func answer(_ moment: Result<StoreMoment, StoreError>) {
        shared.withLock { $0.moment = moment }
        shared.signal()
    }
}
