import EventModel
import Foundation
import Glibc
import TLS

/// Reads texts as people save them: with a byte-order mark, with the line ends of Windows, or through a pipe.
package enum TextFile {
    /// Why a text cannot be read. The words never repeat what is in the file, because that may be a secret.
    package struct Failure: Error, Equatable, CustomStringConvertible {
        package let description: String

        package init(description: String) {
            self.description = description
        }
    }

    /// Larger files are refused, because no text that a person saves is that large.
    static let maximumBytes = 1 << 30

    /// Reads a file, a pipe or a device such as `/dev/stdin`.
    ///
    /// - Returns: the text without its byte-order mark, in which every line ends with a line feed.
    package static func read(_ path: String) throws(Failure) -> String { try text(FileSnapshot.read(path, or: bytes)) }

    /// Whether a path leads to a file that can be read repeatedly, unlike a pipe.
    package static func isRegular(_ path: String) -> Bool {
        var status: stat = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    private static func bytes(_ path: String) throws(Failure) -> [UInt8] {
        var descriptor = open(path, O_RDONLY | O_CLOEXEC)
        if descriptor < 0, let own = ownDescriptor(path) { descriptor = dup(own) }
        guard descriptor >= 0 else { throw Failure(description: reason(errno)) }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw Failure(description: reason(errno)) }
            if count == 0 { return bytes }
            bytes += chunk[..<count]
            if bytes.count > maximumBytes { throw Failure(description: "it has more than \(maximumBytes) bytes") }
        }
    }

    /// The open descriptor that a path such as `/dev/stdin` names. Linux opens such a path anew, which fails for a socket, and for a
    /// pipe of another user, as in `… | sudo -u busbar busbar config check /dev/stdin`.
    private static func ownDescriptor(_ path: String) -> Int32? {
        if path == "/dev/stdin" { return STDIN_FILENO }
        return path.hasPrefix("/dev/fd/") ? Int32(path.dropFirst("/dev/fd/".count)) : nil
    }

    private static func reason(_ error: Int32) -> String { String(cString: strerror(error)) }

    /// Decodes a text.
    ///
    /// - Throws: ``Failure`` that names the first line with another encoding than UTF-8.
    package static func text(_ bytes: [UInt8]) throws(Failure) -> String {
        // Text in UTF-16 begins with a byte-order mark, or has a zero byte beside each letter.
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) || bytes.contains(0) {
            let line = bytes.firstIndex(of: 0).map { bytes[..<$0].count { $0 == 0x0A } + 1 } ?? 1
            throw Failure(description: "line \(line) is UTF-16; save the file as UTF-8")
        }
        let content = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes.dropFirst(3)) : bytes
        guard let text = String(validating: withLineFeeds(content), as: UTF8.self) else {
            let lines = content.split(separator: 0x0A, omittingEmptySubsequences: false)
            let line = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
            let reason = "line \(line + 1) is not UTF-8, but probably Latin-1; save the file as UTF-8"
            throw Failure(description: reason)
        }
        return text
    }

    private static func withLineFeeds(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.contains(0x0D) else { return bytes }
        var output: [UInt8] = []
        output.reserveCapacity(bytes.count)
        for (index, byte) in bytes.enumerated() {
            if byte != 0x0D {
                output.append(byte)
            } else if index + 1 == bytes.count || bytes[index + 1] != 0x0A {
                output.append(0x0A)
            }
        }
        return output
    }
}

extension String {
    /// The text as a secret or a key: files and variables often end it with a line feed.
    package var asSecret: String { trimmingCharacters(in: .whitespacesAndNewlines) }
}

extension JSONError {
    /// The reason with the line of a text that is not JSON.
    package func words(in text: [UInt8]) -> String {
        "\(reason.rawValue) in line \(text.prefix(offset).count { $0 == 0x0A } + 1)"
    }
}
