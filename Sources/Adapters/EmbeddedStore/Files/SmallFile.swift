import Glibc
import StorePorts

/// Files that are read and written whole.
enum SmallFile {
    /// Reads a file. With `untilBadSector`, an I/O error ends it.
    static func bytes(at path: String, untilBadSector: Bool = false) throws(StoreError) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw fileError(errno, "cannot open \(path)") }
        defer { close(file) }
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = read(file, &piece, piece.count)
            if count < 0, errno == EIO, untilBadSector { return bytes }
            guard count >= 0 else { throw fileError(errno, "cannot read \(path)") }
            guard count > 0 else { return bytes }
            bytes += piece[..<count]
        }
    }

    /// The text of a file; nil if it cannot be read.
    static func text(at path: String) -> String? { (try? bytes(at: path)).map { String(decoding: $0, as: UTF8.self) } }

    /// Replaces a file atomically and durably.
    static func write(_ bytes: [UInt8], to path: String) throws(StoreError) {
        let (files, temporary) = (FileOperations.system, path + ".new")
        let file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw fileError(errno, "cannot create \(temporary)") }
        defer { close(file) }
        var code = bytes.withUnsafeBytes { files.write(file, $0, 0) }
        if code == 0 { code = files.synchronise(file) }
        if code == 0 { code = rename(temporary, path) == 0 ? files.synchroniseName(of: path) : errno }
        guard code == 0 else { throw fileError(code, "cannot write \(path)") }
    }
}
