import Consensus
import EmbeddedStore
import Glibc
import StorePorts
import Synchronization

/// The files of a cell's log in a real directory.
///
/// The log's thread and the one that synchronises use it at the same time. Descriptors stay open until a file is removed.
final class LogDirectory: LogFilePort, Sendable {
    /// An open file. It is closed when nobody uses it any more, even if another thread removed it meanwhile.
    private final class File: Sendable {
        let descriptor: Int32
        /// Whether the file's name was on disk when it was opened.
        let isNameOnDisk: Atomic<Bool>

        init(_ descriptor: Int32, isNameOnDisk: Bool) {
            self.descriptor = descriptor
            self.isNameOnDisk = Atomic(isNameOnDisk)
        }

        deinit { Glibc.close(descriptor) }
    }

    private let path: String
    private let files = Mutex<[String: File]>([:])

    /// Uses a directory, and creates it if it is missing.
    init(path: String) throws(LogError) {
        self.path = path
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw Self.error(errno, "cannot create \(path)") }
        try synchroniseDirectory(path + "/..")
    }

    private static func error(_ code: Int32, _ what: String) -> LogError {
        let reason = strerror(code).map { String(cString: $0) } ?? "error \(code)"
        return LogError(code == ENOSPC || code == EDQUOT ? .full : .failed, "\(what): \(reason)")
    }

    private func synchroniseDirectory(_ path: String) throws(LogError) {
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw Self.error(errno, "cannot open \(path)") }
        defer { close(directory) }
        while fsync(directory) != 0 {
            // Some file systems cannot do this for a directory, and have nothing to do.
            if errno == EINVAL || errno == EROFS { return }
            if errno != EINTR { throw Self.error(errno, "cannot fsync \(path)") }
        }
    }

    private func file(_ name: String, create: Bool = false) throws(LogError) -> File {
        try files.withLock { files throws(LogError) in
            if let file = files[name] { return file }
            let path = "\(path)/\(name)"
            let descriptor = open(path, O_RDWR | O_CLOEXEC | (create ? O_CREAT : 0), 0o600)
            guard descriptor >= 0 else { throw Self.error(errno, "cannot open \(path)") }
            let file = File(descriptor, isNameOnDisk: false)
            files[name] = file
            return file
        }
    }

    func names() throws(LogError) -> [String] {
        var names: [String] = []
        do throws(StoreError) {
            try DirectoryEntry.each(in: path) { if !$0.isDirectory { names.append($0.name) } }
        } catch {
            throw LogError(.failed, error.message)
        }
        return names
    }

    func size(of name: String) throws(LogError) -> Int {
        var status = stat()
        guard fstat(try file(name).descriptor, &status) == 0 else {
            throw Self.error(errno, "cannot examine \(path)/\(name)")
        }
        return Int(status.st_size)
    }

    func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8] {
        let file = try file(name)
        var code: Int32 = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, done in
            while done < count, let start = buffer.baseAddress {
                let size = pread(file.descriptor, start + done, count - done, off_t(offset + done))
                if size < 0, errno == EINTR { continue }
                if size < 0 { code = errno }
                if size <= 0 { return }
                done += size
            }
        }
        guard code == 0 else { throw Self.error(code, "cannot read \(path)/\(name)") }
        return bytes
    }

    func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError) {
        let file = try file(name, create: true)
        let code: Int32 = bytes.withUnsafeBytes { bytes in
            var done = 0
            while done < bytes.count, let start = bytes.baseAddress {
                let size = pwrite(file.descriptor, start + done, bytes.count - done, off_t(offset + done))
                if size < 0, errno == EINTR { continue }
                if size <= 0 { return size < 0 ? errno : EIO }
                done += size
            }
            return 0
        }
        guard code == 0 else { throw Self.error(code, "cannot write \(path)/\(name)") }
    }

    func truncate(_ name: String, to size: Int) throws(LogError) {
        guard ftruncate(try file(name).descriptor, off_t(size)) == 0 else {
            throw Self.error(errno, "cannot cut \(path)/\(name)")
        }
    }

    func synchronise(_ name: String) throws(LogError) {
        let file = try file(name)
        while fdatasync(file.descriptor) != 0 {
            if errno != EINTR { throw Self.error(errno, "cannot fsync \(path)/\(name)") }
        }
        guard !file.isNameOnDisk.load(ordering: .relaxed) else { return }
        try synchroniseDirectory(path)
        file.isNameOnDisk.store(true, ordering: .relaxed)
    }

    func remove(_ name: String) throws(LogError) {
        try files.withLock { files throws(LogError) in
            files[name] = nil
            guard unlink("\(path)/\(name)") == 0 || errno == ENOENT else {
                throw Self.error(errno, "cannot remove \(path)/\(name)")
            }
        }
    }
}
