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

extension CheckpointInstallation {
    /// Gets the files ready, and compares them with the manifest.
    func prepare(_ checkpoint: Backup) throws(StoreError) {
        DirectoryEntry.removeTree(partial)
        do throws(StoreError) {
            // A journal without any segment has no file in the checkpoint.
            for folder in [partial, partial + "/journal", partial + "/rocksdb"] {
                guard mkdir(folder, 0o700) == 0 else { throw fileError(errno, "cannot create \(folder)") }
            }
            for file in checkpoint.manifest.files { try checkpoint.compare(try take(file, checkpoint), with: file) }
            try checkpoint.copier.synchroniseNames(of: checkpoint.manifest.files, in: partial)
            try commit()
        } catch {
            DirectoryEntry.removeTree(partial)
            throw error
        }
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
        guard code == 0 else { throw fileError(code, "cannot fsync \(target)") }
        return found
    }
}
