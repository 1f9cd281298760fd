import Glibc
import StorePorts

extension StandbyStore {
    /// Replaces the store in a data directory by a checkpoint, which is removed.
    ///
    /// If the process ends meanwhile, either the former store is still there and the checkpoint can be installed again, or the next
    /// opening puts the new one in place.
    ///
    /// - Parameters:
    ///   - path: the directory of the checkpoint. Nothing need be copied if it is in the file system of the data.
    ///   - configuration: where the store is. It must be closed.
    ///   - keepsFormer: whether the former store is put aside, in the directory `store.damaged` beside it, in place of an earlier one.
    /// - Throws: `corrupt` when the checkpoint is damaged, `full` when there is too little room, `failed` when the store is in use or the
    ///   disk fails.
    public static func install(
        checkpointAt path: String,
        to configuration: EmbeddedStoreConfiguration,
        keepsFormer: Bool = false
    ) throws(StoreError) {
        try install(checkpointAt: path, to: configuration, keepsFormer: keepsFormer, files: .system)
    }

    static func install(
        checkpointAt path: String,
        to configuration: EmbeddedStoreConfiguration,
        keepsFormer: Bool,
        files: FileOperations
    ) throws(StoreError) {
        let checkpoint = try Backup(at: path, files: files)
        let directory = try DataDirectory(configuration.directory, files: files, checksFormat: !keepsFormer)
        defer { directory.unlock() }
        let installation = CheckpointInstallation(of: directory.path, files: files)
        try installation.prepare(checkpoint)
        if keepsFormer { try installation.putFormerAside() }
        try installation.finish()
        checkpoint.remove()
    }
}

/// Puts the files of a checkpoint in the place of a store's. They get ready beside it; from then on, the store is replaced even if
/// the process ends in between.
struct CheckpointInstallation {
    private let data: String
    private let files: FileOperations
    private var ready: String { data + "/checkpoint.ready" }
    var partial: String { data + "/checkpoint.partial" }

    /// What a store consists of. Each is replaced whole.
    private static let parts = ["rocksdb", "journal", "changes", "sequence", "format"]

    init(of data: String, files: FileOperations) {
        self.data = data
        self.files = files
    }

    /// Gets the files ready, and compares them with the manifest.
    func prepare(_ checkpoint: Backup) throws(StoreError) {
        FileCopier.remove(partial)
        do throws(StoreError) {
            // A journal without any segment has no file in the checkpoint.
            for folder in [partial, partial + "/journal", partial + "/rocksdb"] {
                guard mkdir(folder, 0o700) == 0 else { throw fileError(errno, "cannot create \(folder)") }
            }
            for file in checkpoint.manifest.files { try checkpoint.compare(try take(file, checkpoint), with: file) }
            try checkpoint.copier.synchroniseNames(of: checkpoint.manifest.files, in: partial)
            try commit()
        } catch {
            FileCopier.remove(partial)
            throw error
        }
    }

    /// Declares the files in ``partial`` ready.
    func commit() throws(StoreError) {
        guard rename(partial, ready) == 0 else { throw fileError(errno, "cannot rename \(partial)") }
        try synchronise()
    }

    private func take(_ file: BackupManifest.File, _ checkpoint: Backup) throws(StoreError) -> BackupManifest.File {
        let target = "\(partial)/\(file.path)"
        // RocksDB replaces its files and never changes them. All others will be written.
        guard file.path.hasPrefix("rocksdb/"), link("\(checkpoint.path)/\(file.path)", target) == 0 else {
            return try checkpoint.copier.copy(file.path, from: checkpoint.path, to: partial)
        }
        let found = try checkpoint.copier.examine(file.path, in: partial)
        let linked = open(target, O_RDONLY | O_CLOEXEC)
        guard linked >= 0 else { throw fileError(errno, "cannot open \(target)") }
        defer { close(linked) }
        let code = files.synchronise(linked)
        guard code == 0 else { throw fileError(code, "cannot synchronise \(target)") }
        return found
    }

    /// Moves the store away that is replaced, and removes the one that was moved before.
    func putFormerAside() throws(StoreError) {
        let place = data + "/store.damaged"
        FileCopier.remove(place)
        guard mkdir(place, 0o700) == 0 else { throw fileError(errno, "cannot create \(place)") }
        for part in Self.parts where access("\(data)/\(part)", F_OK) == 0 {
            guard rename("\(data)/\(part)", "\(place)/\(part)") == 0 else {
                throw fileError(errno, "cannot rename \(data)/\(part)")
            }
        }
    }

    /// Puts files in place that are ready. Does nothing if there are none.
    func finish() throws(StoreError) {
        guard access(ready, F_OK) == 0 else { return }
        for part in Self.parts where access("\(ready)/\(part)", F_OK) == 0 {
            FileCopier.remove("\(data)/\(part)")
            guard rename("\(ready)/\(part)", "\(data)/\(part)") == 0 else {
                throw fileError(errno, "cannot rename \(ready)/\(part)")
            }
        }
        unlink(StoreIntegrity.path(in: data))
        try synchronise()
        FileCopier.remove(ready)
    }

    private func synchronise() throws(StoreError) {
        let code = files.synchroniseDirectory(data)
        guard code == 0 else { throw fileError(code, "cannot synchronise \(data)") }
    }
}
