import EmbeddedStore
import Foundation
import StorePorts

/// The directory where a member puts a checkpoint that it fetches. Its methods wait for the disk.
struct CheckpointFolder: Sendable {
    let path: String
    /// Bytes that must stay free beside the checkpoint.
    var reserve: UInt64 = 0
    /// How much room there is; another one in tests.
    var freeBytes: @Sendable (_ directory: String) -> UInt64? = { FilePart.freeBytes(in: $0) }

    /// Which checkpoint the directory belongs to. The file is beside it, so that the directory has only what the checkpoint has.
    private var note: String { path + ".offer" }

    /// What is left of a checkpoint to fetch or to check.
    struct Work: Sendable {
        var backup: Backup
        /// How many bytes of each of its files are there already, in the same order.
        var present: [Int]
    }

    /// Prepares the directory for a checkpoint. What an earlier attempt has fetched of the same one stays.
    func prepare(for offer: CheckpointOffer) throws(StoreError) -> Work {
        let manifest = "\(path)/\(BackupManifest.name)"
        let former = try? FilePart.read(note, from: 0, count: FilePart.size(of: note) ?? 0)
        if former != offer.encoded || FilePart.size(of: manifest) != offer.manifest.count {
            try clear()
            try make(path)
            try FilePart.write(offer.manifest, to: manifest, at: 0)
            try FilePart.synchronise(manifest)
            try FilePart.write(offer.encoded, to: note, at: 0)
            try FilePart.synchronise(note)
        }
        let backup = try Backup(at: path)
        let files = backup.manifest.files
        let present = present(of: files)
        if let lack = lackOfRoom(for: files, present) { throw lack }
        for folder in folders(of: files) { try make(folder) }
        return Work(backup: backup, present: present)
    }

    /// Whether what is missing of the checkpoint has room now.
    var hasRoom: Bool {
        guard let files = try? Backup(at: path).manifest.files else { return true }
        return lackOfRoom(for: files, present(of: files)) == nil
    }

    private func present(of files: [BackupManifest.File]) -> [Int] {
        files.map { min($0.byteCount, FilePart.size(of: "\(path)/\($0.path)") ?? 0) }
    }

    private func lackOfRoom(for files: [BackupManifest.File], _ present: [Int]) -> StoreError? {
        let missing = zip(files, present).reduce(0) { $0 + $1.0.byteCount - $1.1 }
        // The installation links the tables of RocksDB, and copies everything else.
        let copied = files.reduce(0) { $0 + ($1.path.hasPrefix("rocksdb/") ? 0 : $1.byteCount) }
        let needed = UInt64(missing + copied) + reserve
        guard let free = freeBytes(path), free < needed else { return nil }
        return StoreError(.full, "\(path) needs \(needed) free bytes; \(free) are free")
    }

    /// Writes the next bytes of a file. If they are its last ones, compares the file with its sum.
    ///
    /// - Returns: false if the file is damaged; it is then removed.
    func write(
        _ bytes: [UInt8],
        to file: BackupManifest.File,
        of backup: Backup,
        at offset: Int
    ) throws(StoreError) -> Bool {
        let name = "\(path)/\(file.path)"
        try FilePart.write(bytes, to: name, at: offset)
        guard offset + bytes.count >= file.byteCount else { return true }
        try FilePart.synchronise(name)
        do throws(StoreError) {
            try backup.verify(file)
            return true
        } catch {
            guard error.code == .corrupt else { throw error }
            _ = try? FileManager.default.removeItem(atPath: name)
            return false
        }
    }

    /// Puts the names of all files on disk.
    func finish(_ files: [BackupManifest.File]) throws(StoreError) {
        for folder in [path] + folders(of: files) { try FilePart.synchronise(folder) }
    }

    private func folders(of files: [BackupManifest.File]) -> [String] {
        var folders: Set<String> = []
        for file in files {
            var parts = file.path.split(separator: "/").dropLast()
            while !parts.isEmpty {
                folders.insert("\(path)/\(parts.joined(separator: "/"))")
                parts.removeLast()
            }
        }
        return folders.sorted()
    }

    private func make(_ folder: String) throws(StoreError) {
        do {
            try FileManager.default.createDirectory(
                atPath: folder,
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700]
            )
        } catch {
            throw StoreError(.failed, "\(folder) cannot be made: \(error.localizedDescription)")
        }
    }

    /// The note goes first, because it says that the rest can be used.
    private func clear() throws(StoreError) {
        for name in [note, path] where FileManager.default.fileExists(atPath: name) {
            do {
                try FileManager.default.removeItem(atPath: name)
            } catch {
                throw StoreError(.failed, "\(name) cannot be removed: \(error.localizedDescription)")
            }
        }
    }
}
