import Glibc
import StorePorts

/// The directory that a backup becomes. The backup is written beside it, under another name, and gets its name at the end, so
/// that a backup with its name is whole.
struct BackupPlace {
    let path: String
    /// The directory that holds the backup.
    let parent: String
    /// Where the backup is written.
    var partial: String { path + Self.suffix }

    static let suffix = ".partial"

    /// Checks a place for a backup.
    ///
    /// - Parameters:
    ///   - given: an absolute path.
    ///   - data: the data directory, in which no backup may be.
    /// - Throws: `failed` when a backup cannot be there.
    init(_ given: String, outside data: String) throws(StoreError) {
        var parts = given.split(separator: "/")
        guard given.hasPrefix("/"), let name = parts.popLast(), name != ".", name != ".." else {
            throw StoreError(.failed, "'\(given)' is no absolute path of a new directory")
        }
        parent = try Self.resolved("/" + parts.joined(separator: "/"))
        path = parent == "/" ? "/\(name)" : "\(parent)/\(name)"
        guard !"\(path)/".utf8.starts(with: "\(try Self.resolved(data))/".utf8) else {
            throw StoreError(.failed, "\(path) is in the data directory; a backup must be outside of it")
        }
        try requireNothing()
    }

    private static func resolved(_ path: String) throws(StoreError) -> String {
        guard let found = realpath(path, nil) else { throw fileError(errno, "cannot open \(path)") }
        defer { free(found) }
        return String(cString: found)
    }

    /// Checks that nothing is at the path but an empty directory.
    private func requireNothing() throws(StoreError) {
        var facts = stat()
        guard lstat(path, &facts) == 0 else {
            guard errno == ENOENT else { throw fileError(errno, "cannot examine \(path)") }
            return
        }
        guard facts.st_mode & S_IFMT == S_IFDIR else { throw StoreError(.failed, "\(path) exists and is no directory") }
        guard try JournalDirectory.entries(path).isEmpty else { throw StoreError(.failed, "\(path) is not empty") }
        var outside = stat()
        guard stat(parent, &outside) == 0, outside.st_dev == facts.st_dev else {
            throw StoreError(.failed, "\(path) is where a file system is mounted; name a new directory in it")
        }
    }

    /// Gives the backup its name.
    func publish(_ files: FileOperations) throws(StoreError) {
        guard rename(partial, path) == 0 else { throw fileError(errno, "cannot rename \(partial)") }
        let code = files.synchroniseDirectory(parent)
        guard code == 0 else {
            FileCopier.remove(path)
            throw fileError(code, "cannot synchronise \(parent)")
        }
    }
}

/// What a backup needs in the data directory: hard links to the files of RocksDB, and the place of the unfinished copy.
struct BackupStaging {
    let path: String
    /// The checkpoint of RocksDB.
    var rocks: String { path + "/rocksdb" }
    /// A symbolic link to the unfinished copy.
    private var note: String { path + "/copy" }

    init(of data: String) {
        path = data + "/backup"
    }

    /// Creates the directory, and notes where the copy is written.
    ///
    /// - Throws: `failed` when there is a directory with this name that no backup has created.
    func prepare(for partial: String) throws(StoreError) {
        remove()
        guard mkdir(path, 0o700) == 0, symlink(partial, note) == 0 else {
            throw fileError(errno, "cannot create \(path)")
        }
    }

    /// Removes the directory if a backup has created it. Somebody may keep copies under this name. The note goes last, because it
    /// tells the difference.
    func remove() {
        var facts = stat()
        guard lstat(note, &facts) == 0, facts.st_mode & S_IFMT == S_IFLNK else {
            // Without a note, it can only be a backup's if it is empty.
            rmdir(path)
            return
        }
        for name in (try? JournalDirectory.entries(path)) ?? [] where "\(path)/\(name)" != note {
            FileCopier.remove("\(path)/\(name)")
        }
        FileCopier.remove(path)
    }

    /// Removes what a process has left that ended during a backup, the unfinished copy included.
    func removeLeftovers() {
        var text = [CChar](repeating: 0, count: 4096)
        let count = readlink(note, &text, text.count)
        let partial = String(decoding: text.prefix(max(0, count)).map { UInt8(bitPattern: $0) }, as: UTF8.self)
        if partial.hasSuffix(BackupPlace.suffix) { FileCopier.remove(partial) }
        remove()
    }
}
