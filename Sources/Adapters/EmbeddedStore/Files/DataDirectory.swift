import Glibc
import StorePorts

/// The directory that contains a store. It is created if it is missing, has a known format, and is locked while it is open.
final class DataDirectory {
    let path: String
    var journal: String { path + "/journal" }
    var rocks: String { path + "/rocksdb" }
    var sequences: String { path + "/sequence" }
    var floor: String { path + "/changes" }

    private let lock: DirectoryLock
    /// The file with the version of the program that last opened the store.
    static let writerName = "version"

    /// The file that records known corruption.
    static func corruptionRecord(in directory: String) -> String { directory + "/corruption" }

    /// Creates, locks and checks the directory.
    ///
    /// - Throws: `failed` when another process uses the directory, it cannot be created, or a later version wrote it;
    ///   `corrupt` when its format is unreadable.
    init(_ given: String, files: FileOperations, checksFormat: Bool = true) throws(StoreError) {
        // With a slash at the end, the name to synchronise would be empty.
        let slashes = given.utf8.reversed().prefix { $0 == UInt8(ascii: "/") }.count
        let path = String(given.dropLast(min(slashes, max(0, given.utf8.count - 1))))
        self.path = path
        for directory in [path, path + "/journal"] {
            if mkdir(directory, 0o700) == 0 {
                let code = files.synchroniseName(of: directory)
                guard code == 0 else { throw fileError(code, "cannot fsync the name of \(directory)") }
            } else if errno != EEXIST {
                throw fileError(errno, "cannot create \(directory)")
            }
        }
        lock = try DirectoryLock(path)
        DirectoryEntry.removeTree(path + Self.checkpointLinks)
        try CheckpointInstallation(of: path, files: files).finish()
        if checksFormat { try Self.checkFormat(path, files) }
    }

    /// Notes which version of the program opens the store, for ``StoreDescription``. Nothing depends on it.
    func note(writer: String) {
        let name = "\(path)/\(Self.writerName)"
        guard !writer.isEmpty, Self.text(of: name) != writer + "\n" else { return }
        let file = Glibc.open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        _ = (writer + "\n").withCString { pwrite(file, $0, strlen($0), 0) }
        Glibc.close(file)
    }

    /// The text of a small file; nil if it is missing or empty.
    static func text(of name: String) -> String? {
        let file = Glibc.open(name, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { Glibc.close(file) }
        return DirectoryLock.text(of: file)
    }

    /// Lets another process open the directory.
    func unlock() { lock.unlock() }

    private static func checkFormat(_ path: String, _ files: FileOperations) throws(StoreError) {
        let name = path + "/format"
        let file = Glibc.open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw fileError(errno, "cannot open \(name)") }
        defer { Glibc.close(file) }
        let format = StoreFormat.initialText
        let found = DirectoryLock.text(of: file) ?? ""
        // An earlier format is overwritten in place, which changes one digit and works on a full disk.
        if found.isEmpty || StoreFormat.isReadable(found) && StoreFormat.number(in: found) ?? 0 < StoreFormat.base {
            let count = format.utf8.count
            let written = format.utf8CString.withUnsafeBytes { pwrite(file, $0.baseAddress, count, 0) }
            guard written == count, fsync(file) == 0 else { throw fileError(errno, "cannot write \(name)") }
            let code = files.synchroniseName(of: name)
            guard code == 0 else { throw fileError(code, "cannot keep \(name)") }
        } else if !StoreFormat.isReadable(found) {
            let shown = found.prefix(80).filter { !$0.isNewline }
            let text = "\(path) holds \"\(shown)\", which this version cannot read"
            guard StoreFormat.number(in: found) ?? 0 > StoreFormat.current else { throw StoreError(.corrupt, text) }
            throw StoreError(
                .failed,
                "\(text). Run the later version that wrote it, or restore a backup from before the upgrade"
            )
        }
    }
}

extension DataDirectory {
    /// The folder with the hard links of checkpoints that are being uploaded.
    static let checkpointLinks: String = "/offsite.links"
}
