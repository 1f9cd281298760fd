import Glibc
import StorePorts

/// The directory that a backup becomes. The backup is written beside it, under another name, and gets its name at the end, so
/// that a backup with its name is whole.
struct BackupPlace {
    let path: String
    /// The directory that holds the backup.
    let parent: String
    /// Where the backup is written.
    var partial: String { path + BackupStaging.suffix }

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
        guard try DirectoryEntry.names(in: path).isEmpty else { throw StoreError(.failed, "\(path) is not empty") }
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
            DirectoryEntry.removeTree(path)
            throw fileError(code, "cannot fsync \(parent)")
        }
    }
}
