import Glibc
import StorePorts

/// A backup that ``EmbeddedStore/backUp(to:as:including:completion:)`` made.
public struct Backup: Sendable {
    /// The directory of the backup.
    public let path: String
    /// What the backup consists of.
    public let manifest: BackupManifest
    let copier: FileCopier

    /// Where files wait in the data directory until all of them are there.
    private static let incoming = "restore.partial"

    /// Reads the manifest.
    ///
    /// - Throws: `failed` when there is no backup, `corrupt` when its manifest is damaged or of another version.
    public init(at path: String) throws(StoreError) {
        try self.init(at: path, files: .system)
    }

    init(at path: String, files: FileOperations) throws(StoreError) {
        self.path = path
        copier = FileCopier(files: files)
        do throws(StoreError) {
            manifest = try BackupManifest(try Self.text(of: "\(path)/\(BackupManifest.name)"))
        } catch {
            throw StoreError(error.code, "\(path) \(error.message)")
        }
    }

    private init(path: String, manifest: BackupManifest, copier: FileCopier) {
        self.path = path
        self.manifest = manifest
        self.copier = copier
    }

    /// The ``BackupSeal/envelopes`` of a sealed backup; nil for any other.
    ///
    /// - Throws: as ``verify()`` does.
    public func envelopes() throws(StoreError) -> [UInt8]? {
        guard manifest.isSealed else { return nil }
        for file in manifest.files where file.path == BackupSeal.envelopeFile { try verify(file) }
        return try copier.content(of: BackupSeal.envelopeFile, in: path)
    }

    /// The backup inside a sealed one. Its files are decrypted and authenticated as they are read.
    ///
    /// - Throws: `corrupt` when its manifest is damaged, or has another key.
    public func opened(with seal: BackupSeal) throws(StoreError) -> Backup {
        precondition(manifest.isSealed, "only a sealed backup has envelopes that give a key")
        var reader: FileCopier = copier
        reader.opening = seal
        let folder: String = "\(path)/\(BackupSeal.folder)"
        let inner: BackupManifest = try BackupManifest(try reader.content(of: BackupManifest.name, in: folder))
        return Backup(path: folder, manifest: inner, copier: reader)
    }

    /// Encrypted files hide the checksums in them. The node has compared those before it sealed the files.
    private var showsContent: Bool { !manifest.isSealed && copier.opening == nil }

    private static func text(of path: String) throws(StoreError) -> [UInt8] {
        do throws(StoreError) { return try SmallFile.bytes(at: path) } catch {
            let isMissing = access(path, F_OK) != 0 && errno == ENOENT
            let reason = isMissing ? "it has no \(BackupManifest.name)" : error.message
            throw StoreError(.failed, "is no backup that can be read: \(reason)")
        }
    }

    /// Reads every file, and compares it with the manifest and with the checksums in it.
    ///
    /// - Throws: `corrupt` when a file is damaged, `failed` when one cannot be read.
    public func verify() throws(StoreError) {
        for file in manifest.files { try verify(file) }
        guard showsContent else { return }
        if let finding = try JournalExtent.recorded(in: path)?.verify(in: path + "/journal").first?.finding {
            throw StoreError(.corrupt, "\(finding.file): \(finding.detail)")
        }
    }

    /// Reads one file and compares it with the manifest.
    ///
    /// - Throws: as ``verify()`` does.
    public func verify(_ file: BackupManifest.File) throws(StoreError) {
        try compare(try copier.examine(file.path, in: path), with: file)
        if showsContent, file.path.hasPrefix("rocksdb/") { try copier.verifyChecksums("\(path)/\(file.path)") }
    }

    /// Removes the backup.
    public func remove() { DirectoryEntry.removeTree(path) }

    func compare(_ found: BackupManifest.File, with expected: BackupManifest.File) throws(StoreError) {
        guard found != expected else { return }
        throw StoreError(.corrupt, "\(path)/\(expected.path) is corrupt")
    }

    /// Copies the backup into a data directory, and compares every file with the manifest.
    ///
    /// A store cannot be opened in the directory before all files are there. A failure leaves nothing behind.
    ///
    /// - Parameter directory: created if it is missing. It may have other files, but none of those in the backup.
    /// - Throws: `failed` when the directory is in use or has a store, `corrupt` when the backup is damaged, `full` when there is
    ///   too little room.
    public func restore(to directory: String) throws(StoreError) { try restore(to: directory, after: nil) }

    /// Copies the backup into a data directory as ``restore(to:)`` does, after further changes were made.
    ///
    /// - Parameters:
    ///   - directory: the data directory.
    ///   - change: gets the store before it is in the data directory. If it throws, nothing is left behind.
    /// - Throws: also what `change` throws.
    public func restore(
        to directory: String,
        after change: ((StandbyStore) throws(StoreError) -> Void)?
    ) throws(StoreError) {
        guard !manifest.isSealed else { throw StoreError(.failed, "\(path) is sealed, and has not been opened") }
        guard mkdir(directory, 0o700) == 0 || errno == EEXIST else {
            throw fileError(errno, "cannot create \(directory)")
        }
        let lock = try DirectoryLock(directory)
        defer { lock.unlock() }
        let names = Set(manifest.files.map { String($0.path.prefix { $0 != "/" }) }).union(["journal", "rocksdb"])
        let present = try DirectoryEntry.names(in: directory).filter(names.contains).sorted()
        guard present.isEmpty else {
            let what = "\(directory) already has \(present.joined(separator: ", "))"
            throw StoreError(.failed, what + ". Restore to an empty directory, or move these away")
        }
        try copier.requireRoom(for: manifest.byteCount, in: directory)
        let incoming = "\(directory)/\(Self.incoming)"
        DirectoryEntry.removeTree(incoming)
        defer { DirectoryEntry.removeTree(incoming) }
        guard mkdir(incoming, 0o700) == 0 else { throw fileError(errno, "cannot create \(incoming)") }
        for file in manifest.files { try compare(try copier.copy(file.path, from: path, to: incoming), with: file) }
        try copier.synchroniseNames(of: manifest.files, in: incoming)
        if let change { try self.change(incoming, change) }
        try move(names, from: incoming, to: directory)
    }

    private func change(
        _ directory: String,
        _ change: (StandbyStore) throws(StoreError) -> Void
    ) throws(StoreError) {
        let store = try StandbyStore(EmbeddedStoreConfiguration(directory: directory), files: copier.files)
        defer { store.close() }
        try change(store)
        try store.persist()
    }

    /// Moves the files to their places. A store with RocksDB and without `sequence` is refused as damaged, so `sequence` comes last
    /// and `rocksdb` first: no part of a backup is ever taken for a whole store.
    private func move(_ names: Set<String>, from incoming: String, to directory: String) throws(StoreError) {
        let first = ["rocksdb"]
        let last = ["sequence"]
        let order = first + names.subtracting(first + last).sorted() + last
        for name in order where access("\(incoming)/\(name)", F_OK) == 0 {
            guard rename("\(incoming)/\(name)", "\(directory)/\(name)") == 0 else {
                throw fileError(errno, "cannot rename \(incoming)/\(name)")
            }
        }
        unlink(DataDirectory.corruptionRecord(in: directory))
        let code = copier.files.synchroniseDirectory(directory)
        guard code == 0 else { throw fileError(code, "cannot fsync \(directory)") }
    }
}
