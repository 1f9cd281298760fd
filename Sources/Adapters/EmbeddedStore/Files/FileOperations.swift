import CStore
import Glibc
import StorePorts

/// The calls through which the store changes the disk, so a test can make them fail.
struct FileOperations: Sendable {
    /// Writes all bytes at an offset: zero, or an error number.
    var write: @Sendable (_ file: Int32, _ bytes: UnsafeRawBufferPointer, _ offset: Int) -> Int32
    /// Puts a file's data on disk: zero, or an error number.
    var synchronise: @Sendable (_ file: Int32) -> Int32
    /// Reserves the disk blocks of a new file: zero, or an error number.
    var allocate: @Sendable (_ file: Int32, _ byteCount: Int) -> Int32
    /// Puts the names in a directory on disk: zero, or an error number.
    var synchroniseDirectory: @Sendable (_ path: String) -> Int32
    /// Free bytes of the file system that contains a path, or nil if they are unknown.
    var freeBytes: @Sendable (_ path: String) -> UInt64?
    /// Runs before RocksDB writes a batch or synchronises its log: nil, or the error to fail with.
    var engineFault: @Sendable () -> StoreError?

    /// The system's calls.
    static let system = FileOperations(
        write: { file, bytes, offset in
            var done = 0
            while done < bytes.count {
                guard let start = bytes.baseAddress else { return 0 }
                let written = pwrite(file, start + done, bytes.count - done, off_t(offset + done))
                if written < 0, errno == EINTR { continue }
                if written < 0 { return errno }
                if written == 0 { return EIO }
                done += written
            }
            return 0
        },
        synchronise: { file in
            while fdatasync(file) != 0 {
                if errno != EINTR { return errno }
            }
            return 0
        },
        allocate: { file, byteCount in
            posix_fallocate(file, 0, off_t(byteCount))
        },
        synchroniseDirectory: { path in
            let descriptor = Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            guard descriptor >= 0 else { return errno }
            defer { Glibc.close(descriptor) }
            while fsync(descriptor) != 0 {
                // Some file systems cannot do this for a directory, and have nothing to do.
                if errno == EINVAL || errno == EROFS { return 0 }
                if errno != EINTR { return errno }
            }
            return 0
        },
        freeBytes: { path in
            var figures = statvfs()
            guard statvfs(path, &figures) == 0 else { return nil }
            return UInt64(figures.f_bavail) * UInt64(figures.f_frsize)
        },
        engineFault: { nil }
    )
}

extension FileOperations {
    /// Puts a large file's data on disk: zero, or an error number. The log of the cell is synchronised meanwhile, and waits behind a
    /// small piece of the file only.
    func synchroniseInPieces(_ file: Int32, byteCount: Int) -> Int32 {
        let code = busbar_write_back(file, byteCount)
        return code != 0 ? code : synchronise(file)
    }

    /// Puts the name of a created or renamed file or directory on disk: zero, or an error number.
    func synchroniseName(of path: String) -> Int32 {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return synchroniseDirectory(".") }
        return synchroniseDirectory(slash == path.startIndex ? "/" : String(path[..<slash]))
    }
}

/// The store's error for a failed system call.
func fileError(_ code: Int32, _ what: String) -> StoreError {
    let kind: StoreError.Code = code == ENOSPC || code == EDQUOT ? .full : .failed
    return StoreError(kind, "\(what): \(describe(code))")
}

/// Checks whether the disk has the free bytes that the configuration requires, and in a cell the disks of most members. Asks only
/// from time to time.
final class SpaceGuard: Sendable {
    private struct Reading {
        var nextCheck: UInt64 = 0
        var isFull = false
        var isCellFull = false
        var spareBytes: UInt64?
    }

    private let reading = Monitor(Reading())
    private let path: String
    private let minimum: UInt64
    private let freeBytes: @Sendable (String) -> UInt64?
    private let changes: (any ChangeLog)?

    init(path: String, minimum: UInt64, files: FileOperations, changes: (any ChangeLog)? = nil) {
        self.path = path
        self.minimum = minimum
        self.changes = changes
        freeBytes = files.freeBytes
    }

    /// Free bytes above the required ones, as of the last check; nil when unknown. In a cell, no more than the disks of most members
    /// have.
    var spareBytes: UInt64? { reading.withLock { $0.spareBytes } }

    /// Whether too few bytes are free. The answer is at most 100 ms old, or 10 ms while the disk is full.
    func isFull(now: UInt64) -> Bool {
        reading.withLock { reading in
            guard now >= reading.nextCheck else { return reading.isFull }
            let free = freeBytes(path)
            reading.isCellFull = changes?.isFull ?? false
            reading.isFull = (free ?? .max) < minimum || reading.isCellFull
            let cellBytes = changes?.roomBytes ?? .max
            reading.spareBytes = free.map { min($0 - min($0, minimum), cellBytes) }
            reading.nextCheck = now + (reading.isFull ? 10_000_000 : 100_000_000)
            return reading.isFull
        }
    }

    /// The free bytes of the disk.
    var free: UInt64 { freeBytes(path) ?? .max }

    /// Whether `byteCount` more may be taken from the disk.
    func hasRoom(for byteCount: Int) -> Bool {
        free >= minimum + UInt64(byteCount)
    }

    /// The error of operations while the disk is full.
    var error: StoreError {
        guard !reading.withLock({ $0.isCellFull }) else {
            return StoreError(.full, "a quorum of the cell's members lacks free disk space")
        }
        return StoreError(.full, "less than \(minimum) bytes are free on the disk that holds \(path)")
    }
}
