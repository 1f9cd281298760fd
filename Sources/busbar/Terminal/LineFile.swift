import Foundation
import Glibc
import TextFiles

/// A regular file of JSON Lines that is open for writing.
struct LineFile {
    /// No event makes a longer line, so a longer one is not this program's.
    private static let longestLine: Int = 16 << 20

    let descriptor: Int32

    /// The descriptor cannot read, but this path opens the same file.
    private var path: String { "/proc/self/fd/\(descriptor)" }

    /// Makes the name of a new file durable, if its folder may be read.
    func syncName() throws {
        let folder: Int32 = open(
            URL(filePath: path).resolvingSymlinksInPath().deletingLastPathComponent().path,
            O_RDONLY
        )
        guard folder >= 0 else { return }
        defer { close(folder) }
        guard fsync(folder) == 0 || errno == EINVAL else { throw LineOutput.Failure() }
    }

    /// Writes and syncs whole lines. After a failure, the file ends as before.
    func append(_ lines: [UInt8]) throws {
        // Another run may append to the file, and its unfinished line must not pass for a torn one. Not all file systems have locks.
        flock(descriptor, LOCK_EX)
        defer { flock(descriptor, LOCK_UN) }
        let end: off_t? = try endLastLine()
        do throws(LineOutput.Failure) {
            try write(lines)
            guard fdatasync(descriptor) == 0 else { throw LineOutput.Failure() }
        } catch {
            if let end { try cut(at: end) }
            throw error
        }
    }

    /// Removes the half line of a run that was killed, and ends any other last line. Returns the size; nil if writes do not append.
    private func endLastLine() throws -> off_t? {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw LineOutput.Failure() }
        let size: off_t = status.st_size
        guard fcntl(descriptor, F_GETFL) & O_APPEND != 0 || lseek(descriptor, 0, SEEK_CUR) == size else { return nil }
        guard size > 0 else { return 0 }
        let line: [UInt8]? = try lastLine(before: size)
        if line?.isEmpty == true { return size }
        if let line, JSONLine.isTorn(line) {
            try cut(at: size - off_t(line.count))
            return size - off_t(line.count)
        }
        try write([JSONLine.end])
        return size + 1
    }

    /// The bytes behind the last line break; nil if they are too many, or the file may not be read.
    private func lastLine(before size: off_t) throws -> [UInt8]? {
        guard let file = FileHandle(forReadingAtPath: path) else { return nil }
        for length in [1, Self.longestLine] {
            let start = UInt64(max(0, size - off_t(length)))
            try file.seek(toOffset: start)
            let tail: [UInt8] = Array(try file.read(upToCount: length) ?? Data())
            if let index = tail.lastIndex(of: JSONLine.end) { return Array(tail[(index + 1)...]) }
            if start == 0 { return tail }
        }
        return nil
    }

    private func cut(at size: off_t) throws(LineOutput.Failure) {
        guard ftruncate(descriptor, size) == 0, lseek(descriptor, size, SEEK_SET) == size else {
            throw LineOutput.Failure()
        }
    }

    private func write(_ bytes: [UInt8]) throws(LineOutput.Failure) {
        var start: Int = 0
        while start < bytes.count {
            let count: Int = bytes[start...].withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            guard count >= 0 || errno == EINTR else { throw LineOutput.Failure() }
            start += max(count, 0)
        }
    }
}
