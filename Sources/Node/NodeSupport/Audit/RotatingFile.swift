import Foundation
import Glibc
import Synchronization

/// A file that grows by whole lines. When it is full, it is renamed to `NAME.1`, that one to `NAME.2`, and so on. The last one
/// is not deleted, but merged with its successor by ``AuditShares``.
package final class RotatingFile: Sendable {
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

    package init(_ path: String, maximumBytes: Int, count: Int) {
        (self.path, self.maximumBytes, self.count) = (path, maximumBytes, count)
    }

    deinit {
        present.withLock { if $0.descriptor >= 0 { close($0.descriptor) } }
    }

    /// Appends lines, each of them whole or not at all.
    func append(_ lines: [[UInt8]]) throws(Failure) {
        try present.withLock { (file) throws(Failure) in
            if file.descriptor < 0 || !isInPlace(file) { try open(&file) }
            var pending: [UInt8] = []
            for line in lines {
                if file.size + pending.count > 0, file.size + pending.count + line.count > maximumBytes {
                    try append(pending, to: &file)
                    pending = []
                    rotate(file)
                    try open(&file)
                }
                pending += line
            }
            try append(pending, to: &file)
        }
    }

    private func append(_ lines: [UInt8], to file: inout Present) throws(Failure) {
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

    private func rotate(_ file: Present) {
        _ = fdatasync(file.descriptor)
        var names = (0..<count).map { $0 == 0 ? path : "\(path).\($0)" }
        let oldest = Array(names.suffix(2).reversed())
        if count == 1 {
            // Half of the only file is left for new lines.
            if !merge(oldest, within: maximumBytes / 2) { unlink(path) }
        } else if access(oldest[0], F_OK) == 0, merge(oldest, within: maximumBytes) {
            unlink(oldest[1])
            names.removeLast()
        }
        for (name, next) in zip(names, names.dropFirst()).reversed() { _ = rename(name, next) }
    }

    /// Replaces the first of the files by the lines of all that stay. False if that cannot be written, as on a full disk.
    private func merge(_ names: [String], within room: Int) -> Bool {
        // The pattern `NAME*` must not match it.
        let url = URL(fileURLWithPath: path)
        let temporary = url.deletingLastPathComponent().appendingPathComponent(".\(url.lastPathComponent).new").path
        let descriptor = Glibc.open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard descriptor >= 0 else { return false }
        defer {
            close(descriptor)
            unlink(temporary)
        }
        var (output, pending, isWhole) = (Present(descriptor: descriptor), [UInt8](), true)
        func flush() {
            do { try append(pending, to: &output) } catch { isWhole = false }
            pending = []
        }
        AuditShares.select(from: names.lazy.flatMap { LineReader($0) }, within: room) {
            pending += $0
            if pending.count >= 1 << 16 { flush() }
        }
        flush()
        return isWhole && fdatasync(descriptor) == 0 && rename(temporary, names[0]) == 0
    }
}

/// The lines of a file, each with its end; none if the file is missing.
private final class LineReader: Sequence, IteratorProtocol {
    private let file: UnsafeMutablePointer<FILE>?
    private var buffer: UnsafeMutablePointer<CChar>?
    private var capacity: Int = 0

    init(_ path: String) { file = fopen(path, "re") }

    deinit {
        if let file { fclose(file) }
        free(buffer)
    }

    func next() -> [UInt8]? {
        guard let file, case let count = getline(&buffer, &capacity, file), count > 0 else { return nil }
        let line = [UInt8](UnsafeRawBufferPointer(start: buffer, count: count))
        return line.last == 0x0A ? line : line + [0x0A]
    }
}
