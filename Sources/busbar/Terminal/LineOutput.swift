import Glibc

/// Standard output for lines whose source forgets them afterwards. A write returns only when they have been handed over.
struct LineOutput {
    struct Failure: Error, CustomStringConvertible {
        let description: String

        init(code: Int32 = errno) {
            description =
                code == EPIPE || code == EBADF
                ? "Standard output is closed" : "Standard output cannot be written: \(String(cString: strerror(code)))"
        }
    }

    private enum Kind {
        case file, pipe, terminal
        /// A socket or a device.
        case other
    }

    /// A pipe that is ready takes this many bytes without blocking.
    private static let pieceBytes = Int(PIPE_BUF)
    /// How long the reader of a pipe gets to close it after the first lines, as `head` does after it has read more than it prints.
    private static let graceMilliseconds: Int32 = 100

    private let kind: Kind
    private var hasWritten: Bool = false

    var isTerminal: Bool { kind == .terminal }

    init() throws {
        guard !StandardStreams.isOutputClosed else { throw Failure(code: EBADF) }
        var status = stat()
        guard fstat(STDOUT_FILENO, &status) == 0 else { throw Failure() }
        switch status.st_mode & S_IFMT {
        case S_IFREG: kind = .file
        case S_IFIFO: kind = .pipe
        default: kind = isatty(STDOUT_FILENO) == 1 ? .terminal : .other
        }
        // A write beyond the limit of a file's size then fails, as on a full disk.
        signal(SIGXFSZ, SIG_IGN)
        if kind == .file { try LineFile(descriptor: STDOUT_FILENO).syncName() }
    }

    /// A file has synced the lines afterwards, and the reader of a pipe has read them. `waiting` is called while a reader is slow.
    mutating func write(_ lines: [UInt8], waiting: () throws -> Void) throws {
        switch kind {
        case .file: try LineFile(descriptor: STDOUT_FILENO).append(lines)
        case .terminal:
            try StandardStreams.export(lines[...])
            guard StandardStreams.flush() else { throw Failure() }
        case .other: try writeInPieces(lines, waiting: waiting)
        case .pipe:
            try writeInPieces(lines, waiting: waiting)
            try awaitReader(waiting: waiting)
        }
        hasWritten = true
    }

    /// Throws if the reader of a pipe has gone.
    func checkReader() throws(Failure) { if kind == .pipe { _ = try Self.poll(for: 0, milliseconds: 0) } }

    private func writeInPieces(_ lines: [UInt8], waiting: () throws -> Void) throws {
        var start: Int = 0
        while start < lines.count {
            try waiting()
            guard try Self.poll(for: POLLOUT, milliseconds: 100) else { continue }
            let count: Int = lines[start...].prefix(Self.pieceBytes).withUnsafeBytes {
                Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count)
            }
            guard count >= 0 || errno == EINTR || errno == EAGAIN else { throw Failure() }
            start += max(count, 0)
        }
    }

    /// What is still in a pipe is lost when its reader ends.
    private func awaitReader(waiting: () throws -> Void) throws {
        var pause: Int32 = 1
        while true {
            var unread: Int32 = 0
            guard ioctl(STDOUT_FILENO, UInt(FIONREAD), &unread) == 0 else { throw Failure() }
            if unread == 0 { break }
            try waiting()
            _ = try Self.poll(for: 0, milliseconds: pause)
            pause = min(pause * 2, 64)
        }
        _ = try Self.poll(for: 0, milliseconds: hasWritten ? 0 : Self.graceMilliseconds)
    }

    /// Whether one of the events has come in time. It throws as soon as the other side has closed.
    private static func poll(for events: Int32, milliseconds: Int32) throws(Failure) -> Bool {
        var output = pollfd(fd: STDOUT_FILENO, events: Int16(events), revents: 0)
        guard Glibc.poll(&output, 1, milliseconds) >= 0 || errno == EINTR else { throw Failure() }
        guard Int32(output.revents) & (POLLERR | POLLHUP | POLLNVAL) == 0 else { throw Failure(code: EPIPE) }
        return output.revents != 0
    }
}
