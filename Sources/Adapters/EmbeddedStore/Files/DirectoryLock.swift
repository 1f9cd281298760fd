import Glibc
import StorePorts

/// Keeps other processes out of a data directory.
final class DirectoryLock {
    private let file: Int32
    private var isLocked = true

    /// Locks a directory that exists.
    ///
    /// - Throws: `failed` when another process has locked it, or when the lock file cannot be opened.
    init(_ directory: String) throws(StoreError) {
        let name = directory + "/lock"
        let opened = Glibc.open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw fileError(errno, "cannot open \(name)") }
        guard flock(opened, LOCK_EX | LOCK_NB) == 0 else {
            let holder = Self.text(of: opened).flatMap { Int($0) }
            Glibc.close(opened)
            let user = holder.map { "process \($0)" } ?? "another process"
            throw StoreError(.failed, "\(directory) is in use by \(user)")
        }
        let number = "\(getpid())"
        ftruncate(opened, 0)
        _ = number.utf8CString.withUnsafeBytes { pwrite(opened, $0.baseAddress, number.utf8.count, 0) }
        file = opened
    }

    deinit {
        unlock()
    }

    /// Lets another process use the directory.
    func unlock() {
        guard isLocked else { return }
        isLocked = false
        ftruncate(file, 0)
        // A child process that is just being started has the file open, too, and would keep the lock for a moment.
        flock(file, LOCK_UN)
        Glibc.close(file)
    }

    /// The text of a small file.
    static func text(of file: Int32) -> String? {
        var bytes = [UInt8](repeating: 0, count: 256)
        let count = bytes.withUnsafeMutableBytes { pread(file, $0.baseAddress, $0.count, 0) }
        return count > 0 ? String(decoding: bytes[0..<count], as: UTF8.self) : nil
    }
}
