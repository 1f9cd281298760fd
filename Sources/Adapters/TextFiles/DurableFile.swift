import Foundation

/// Writes small files that survive a power failure whole.
package enum DurableFile {
    /// Replaces a file atomically. Only its owner can read it.
    package static func write(_ text: String, to path: String) throws(TextFile.Failure) {
        try write(Array(text.utf8), to: path, owner: nil)
    }

    /// The same for any bytes. Root can give the file to another owner.
    package static func write(
        _ bytes: [UInt8],
        to path: String,
        owner: (user: uid_t, group: gid_t)?,
        mode: mode_t = 0o600
    ) throws(TextFile.Failure) {
        let temporary = path + ".new"
        unlink(temporary)
        let descriptor = open(temporary, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure(path) }
        defer {
            close(descriptor)
            unlink(temporary)
        }
        if let owner, fchown(descriptor, owner.user, owner.group) != 0 { throw failure(path) }
        if mode != 0o600, fchmod(descriptor, mode) != 0 { throw failure(path) }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 else { throw failure(path) }
            rest = rest.dropFirst(count)
        }
        guard fsync(descriptor) == 0, rename(temporary, path) == 0 else { throw failure(path) }
        try syncDirectory(of: path)
    }

    /// Makes the creation or the rename of a file durable.
    package static func syncDirectory(of path: String) throws(TextFile.Failure) {
        let folder = open(URL(fileURLWithPath: path).deletingLastPathComponent().path, O_RDONLY | O_CLOEXEC)
        guard folder >= 0 else { throw failure(path) }
        defer { close(folder) }
        guard fsync(folder) == 0 else { throw failure(path) }
    }

    package static func failure(_ path: String) -> TextFile.Failure {
        let reason = String(cString: strerror(errno))
        return TextFile.Failure(description: "\(path) cannot be written: \(reason)")
    }
}
