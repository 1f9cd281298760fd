import Foundation
import Glibc
import Synchronization

/// A file that grows by whole lines. When it is full, it is renamed to `NAME.1`, that one to `NAME.2`, and so on; the last one
/// is deleted.
final class RotatingFile: Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String

        init(_ what: String) { description = "\(what): \(String(cString: strerror(errno)))" }
    }

    private struct Present {
        var descriptor: Int32 = -1
        var size = 0
    }

    let path: String
    private let maximumBytes: Int
    /// The number of files, the present one included.
    private let count: Int
    private let present = Mutex(Present())

    init(_ path: String, maximumBytes: Int, count: Int) {
        (self.path, self.maximumBytes, self.count) = (path, maximumBytes, count)
    }

    deinit {
        present.withLock { if $0.descriptor >= 0 { close($0.descriptor) } }
    }

    /// Appends lines, or nothing if that fails.
    func append(_ lines: [UInt8]) throws(Failure) {
        try present.withLock { (file) throws(Failure) in
            if file.descriptor < 0 || !isInPlace(file) { try open(&file) }
            if file.size > 0, file.size + lines.count > maximumBytes {
                rename(&file)
                try open(&file)
            }
            var written = 0
            while written < lines.count {
                let count = lines[written...].withUnsafeBytes { write(file.descriptor, $0.baseAddress, $0.count) }
                if count < 0, errno == EINTR { continue }
                guard count > 0 else {
                    let failure = Failure("\(path) cannot be written")
                    // A part of a line would spoil the next one.
                    _ = ftruncate(file.descriptor, off_t(file.size))
                    throw failure
                }
                written += count
            }
            file.size += written
        }
    }

    /// Puts what was appended on the disk.
    func synchronise() {
        present.withLock { if $0.descriptor >= 0 { _ = fdatasync($0.descriptor) } }
    }

    /// Whether the name still leads to the open file, which somebody may have moved or deleted.
    private func isInPlace(_ file: Present) -> Bool {
        var (named, opened) = (stat(), stat())
        return stat(path, &named) == 0 && fstat(file.descriptor, &opened) == 0 && named.st_ino == opened.st_ino
            && named.st_dev == opened.st_dev
    }

    private func open(_ file: inout Present) throws(Failure) {
        if file.descriptor >= 0 { close(file.descriptor) }
        file = Present()
        let folder = (path as NSString).deletingLastPathComponent
        if !folder.isEmpty, mkdir(folder, 0o700) != 0, errno != EEXIST {
            throw Failure("\(folder) cannot be made")
        }
        let descriptor = Glibc.open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Failure("\(path) cannot be opened") }
        var facts = stat()
        _ = fstat(descriptor, &facts)
        file = Present(descriptor: descriptor, size: Int(facts.st_size))
        // A power failure may have left a part of a line.
        var last: UInt8 = 0x0A
        if file.size > 0, pread(descriptor, &last, 1, off_t(file.size - 1)) == 1, last != 0x0A {
            last = 0x0A
            file.size += max(0, write(descriptor, &last, 1))
        }
    }

    private func rename(_ file: inout Present) {
        _ = fdatasync(file.descriptor)
        if count == 1 { unlink(path) }
        for number in stride(from: count - 1, to: 0, by: -1) {
            _ = Glibc.rename(number == 1 ? path : "\(path).\(number - 1)", "\(path).\(number)")
        }
    }
}
