import Glibc
import TypedInput

/// Reads every file that a command or the configuration names, up to a limit.
package enum InputFile {
    /// The most bytes of a kind of file.
    package struct Limit: Equatable, Sendable {
        /// Policies, patterns, events, certificates and secrets.
        package static let document: Limit = Limit(bytes: 8 << 20)
        /// The configuration. Release 0.4.0 reads as much.
        package static let configuration: Limit = Limit(bytes: 1 << 30)
        /// What Busbar writes itself, and grows with the accounts: identity files, kits, reports and state.
        package static let data: Limit = Limit(bytes: 1 << 30)

        package let bytes: Int

        package init(bytes: Int) {
            self.bytes = bytes
        }
    }

    /// The path that stands for standard input.
    package static let standardInput: String = "-"

    /// The bytes of a file, a pipe or a device.
    ///
    /// Without `waits`, it refuses a terminal and a named pipe that has no writer, where it could wait for ever.
    package static func bytes(at path: String, limit: Limit, waits: Bool = true) throws(InputFailure) -> [UInt8] {
        let descriptor: Int32 = try descriptor(of: path, waits: waits)
        defer { close(descriptor) }
        var status: stat = stat()
        guard fstat(descriptor, &status) == 0 else { throw systemFailure }
        let kind: mode_t = status.st_mode & S_IFMT
        guard waits || (kind != S_IFCHR && kind != S_IFBLK) else {
            throw InputFailure(description: "it is a terminal or another device: name a file, or pipe the text in")
        }
        let bytes: [UInt8] = try read(descriptor, size: kind == S_IFREG ? Int(status.st_size) : 0, limit: limit)
        guard waits || kind == S_IFREG || !bytes.isEmpty else {
            throw InputFailure(
                description: "it is a pipe to which nothing was written: check the program that feeds it"
            )
        }
        return bytes
    }

    /// Opens a file that may be too large to read at once. The caller closes it.
    package static func descriptor(of path: String, waits: Bool = true) throws(InputFailure) -> Int32 {
        guard path == standardInput || !isFolder(path) else {
            throw InputFailure(description: "it is a folder: name a file")
        }
        let flags: Int32 = O_RDONLY | O_CLOEXEC | O_NOCTTY | (waits ? 0 : O_NONBLOCK)
        let opened: Int32 = path == standardInput ? -1 : open(path, flags)
        guard opened >= 0 else {
            guard let own: Int32 = ownDescriptor(path) else { throw systemFailure }
            let copy: Int32 = fcntl(own, F_DUPFD_CLOEXEC, 0)
            guard copy >= 0 else { throw systemFailure }
            return copy
        }
        guard waits || fcntl(opened, F_SETFL, 0) == 0 else {
            defer { close(opened) }
            throw systemFailure
        }
        return opened
    }

    /// Whether a path leads to a folder, also through symbolic links.
    package static func isFolder(_ path: String) -> Bool {
        var status: stat = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    /// The words for the last failure of a system call.
    package static var lastError: String { String(cString: strerror(errno)) }

    private static var systemFailure: InputFailure { InputFailure(description: lastError) }

    /// `size` is zero if it is unknown.
    private static func read(_ descriptor: Int32, size: Int, limit: Limit) throws(InputFailure) -> [UInt8] {
        let excess: InputFailure = InputFailure(
            description: "it has more than \(limit.bytes) bytes, which is the limit"
        )
        guard size <= limit.bytes else { throw excess }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(size)
        var chunk: [UInt8] = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count: Int = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw systemFailure }
            if count == 0 { return bytes }
            guard bytes.count + count <= limit.bytes else { throw excess }
            // Doubling the buffer of an endless stream would need more memory than the limit.
            if bytes.count + count > max(bytes.capacity, 64 << 20) { bytes.reserveCapacity(limit.bytes) }
            bytes += chunk[..<count]
        }
    }

    /// The open descriptor that a path such as `/dev/stdin` names. Linux opens such a path anew, which fails for a socket, and for a
    /// pipe of another user, as in `… | sudo -u busbar busbar config check /dev/stdin`.
    private static func ownDescriptor(_ path: String) -> Int32? {
        if path == standardInput || path == "/dev/stdin" { return STDIN_FILENO }
        return path.utf8.starts(with: "/dev/fd/".utf8) ? Int32(path.dropFirst("/dev/fd/".count)) : nil
    }
}
