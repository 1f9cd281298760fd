import Glibc
import TemplateTree

/// Reads the text files of stacks as editors and shells save them. No message repeats the content, which may be a secret.
enum InputFile {
    /// The path that stands for standard input.
    static let standardInput: String = "-"

    /// The text of a file or a pipe, without a byte-order mark and with line feeds as its line ends.
    static func text(at path: String, maximumBytes: Int) throws(TemplateError) -> String {
        try text(of: try bytes(at: path, maximumBytes: maximumBytes))
    }

    static func bytes(at path: String, maximumBytes: Int) throws(TemplateError) -> [UInt8] {
        let isInput: Bool = path == standardInput || path == "/dev/stdin"
        // Opening a named pipe would otherwise wait for a writer that may never come.
        let descriptor: Int32 = isInput ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)
        guard descriptor >= 0 else { throw unreadable() }
        defer { close(descriptor) }
        var status: stat = stat()
        guard fstat(descriptor, &status) == 0, isInput || fcntl(descriptor, F_SETFL, 0) == 0 else { throw unreadable() }
        let kind: mode_t = status.st_mode & S_IFMT
        guard kind != S_IFDIR else { throw TemplateError(line: nil, "it is a folder: name a file") }
        guard kind != S_IFCHR, kind != S_IFBLK else {
            throw TemplateError(line: nil, "it is a terminal or another device: name a file, or pipe the text in")
        }
        var bytes: [UInt8] = []
        var chunk: [UInt8] = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count: Int = read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw unreadable() }
            if count == 0 { break }
            bytes += chunk[..<count]
            guard bytes.count <= maximumBytes else {
                throw TemplateError(line: nil, "it has more than \(maximumBytes) bytes, which is the limit")
            }
        }
        guard kind == S_IFREG || !bytes.isEmpty else {
            throw TemplateError(line: nil, "it is a pipe to which nothing was written: check the program that feeds it")
        }
        return bytes
    }

    static func text(of bytes: [UInt8]) throws(TemplateError) -> String {
        var content: [UInt8] = try utf8(of: bytes)
        guard !content.contains(0) else { throw binary }
        if content.starts(with: [0xEF, 0xBB, 0xBF]) { content.removeFirst(3) }
        content = withLineFeeds(content)
        if let text = String(validating: content, as: UTF8.self) { return text }
        let lines: [ArraySlice<UInt8>] = content.split(separator: 0x0A, omittingEmptySubsequences: false)
        let index: Int = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
        throw TemplateError(line: index + 1, "this is not UTF-8, but probably Latin-1: save the file as UTF-8")
    }

    /// Whether a path leads to a folder, also through symbolic links.
    static func isFolder(_ path: String) -> Bool {
        var status: stat = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    /// The words for the last failure of a system call.
    static var lastError: String { String(cString: strerror(errno)) }

    private static let binary: TemplateError = TemplateError(
        line: nil,
        "it is a binary file: name a text file in UTF-8 or UTF-16"
    )

    private static func unreadable() -> TemplateError { TemplateError(line: nil, "it cannot be read: \(lastError)") }

    /// Converts UTF-16, which Windows PowerShell writes. It has a byte-order mark, or a zero byte beside its first letter.
    private static func utf8(of bytes: [UInt8]) throws(TemplateError) -> [UInt8] {
        guard bytes.count >= 2 else { return bytes }
        let isBigEndian: Bool = bytes[0] == 0 || bytes.starts(with: [0xFE, 0xFF])
        guard isBigEndian || bytes[1] == 0 || bytes.starts(with: [0xFF, 0xFE]) else { return bytes }
        let high: Int = isBigEndian ? 0 : 1
        let units: [UInt16] = stride(from: 0, to: bytes.count - 1, by: 2).map { (index: Int) -> UInt16 in
            UInt16(bytes[index + high]) << 8 | UInt16(bytes[index + 1 - high])
        }
        guard bytes.count.isMultiple(of: 2), let text = String(validating: units, as: UTF16.self) else { throw binary }
        return Array(text.utf8)
    }

    private static func withLineFeeds(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.contains(0x0D) else { return bytes }
        var output: [UInt8] = []
        var previous: UInt8 = 0
        for byte in bytes {
            if byte != 0x0A || previous != 0x0D { output.append(byte == 0x0D ? 0x0A : byte) }
            previous = byte
        }
        return output
    }
}
