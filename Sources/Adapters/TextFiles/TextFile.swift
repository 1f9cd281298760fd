import Foundation
import Glibc
import InputFiles
import TLS

/// Reads texts as people save them: in UTF-8 or UTF-16, with the line ends of Windows, or through a pipe.
package enum TextFile {
    package typealias Failure = InputFailure

    /// Reads a file, a pipe, a device, or standard input for `-`.
    ///
    /// - Returns: the text without its byte-order mark, in which every line ends with a line feed.
    package static func read(_ path: String, limit: InputFile.Limit = .data) throws(Failure) -> String {
        try text(FileSnapshot.read(path) { path throws(Failure) in try InputFile.bytes(at: path, limit: limit) })
    }

    /// Whether a path leads to a file that can be read repeatedly, unlike a pipe.
    package static func isRegular(_ path: String) -> Bool {
        var status: stat = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Decodes the content of a file.
    package static func text(_ bytes: [UInt8]) throws(Failure) -> String { try InputText.decode(bytes) }
}

extension String {
    /// The text as a secret or a key: files and variables often end it with a line feed.
    package var asSecret: String { trimmingCharacters(in: .whitespacesAndNewlines) }
}
