import Checksums
import Glibc
import StorePorts

/// Copies files and computes their sums, in small pieces.
struct FileCopier: Sendable {
    let files: FileOperations
    /// Whether to stop.
    var isCancelled: @Sendable () -> Bool = { false }
    /// Encrypts what is written. Sizes and sums stay those of the plaintext.
    var sealing: BackupSeal?
    /// Decrypts what is read.
    var opening: BackupSeal?

    private static let pieceBytes = BackupSeal.pieceBytes
    /// The copy is synchronised in small parts, because the synchronisations of a running store wait behind each of them.
    private static let unsynchronisedBytes = 8 << 20

    /// Copies a file below `source` to the same path below `target`, where it must not exist.
    ///
    /// - Returns: the file as it was copied.
    /// - Throws: the error of the disk; `closed` when the copy is cancelled.
    func copy(_ path: String, from source: String, to target: String) throws(StoreError) -> BackupManifest.File {
        let file = try OpenFile("\(source)/\(path)")
        return try copy(file.descriptor, path, byteCount: contentBytes(of: file), to: target)
    }

    /// Copies the first bytes of an open file.
    ///
    /// - Parameters:
    ///   - source: the open file.
    ///   - path: the new file, relative to `target`. Its directory is created if it is missing.
    ///   - byteCount: how many bytes to copy.
    ///   - size: the size of the new file; it ends with zeros if that is more than `byteCount`.
    ///   - target: the directory of the copy.
    /// - Returns: the file as it was copied.
    /// - Throws: the error of the disk; `closed` when the copy is cancelled.
    func copy(
        _ source: Int32,
        _ path: String,
        byteCount: Int,
        size: Int? = nil,
        to target: String
    ) throws(StoreError) -> BackupManifest.File {
        try makeFolders(of: path, in: target)
        let copy = try OpenFile(creating: "\(target)/\(path)")
        var fresh = 0
        let file = try read(source, path, byteCount: byteCount, size: size ?? byteCount) {
            bytes,
            offset throws(StoreError) in
            var code: Int32
            if let sealed: [UInt8] = try sealing?.seal(bytes, of: path, at: offset) {
                code = sealed.withUnsafeBytes { files.write(copy.descriptor, $0, BackupSeal.storedOffset(of: offset)) }
            } else {
                code = files.write(copy.descriptor, bytes, offset)
            }
            fresh += bytes.count
            if code == 0, fresh >= Self.unsynchronisedBytes {
                code = files.synchronise(copy.descriptor)
                fresh = 0
            }
            guard code == 0 else { throw fileError(code, "cannot write \(copy.path)") }
        }
        let code = files.synchronise(copy.descriptor)
        guard code == 0 else { throw fileError(code, "cannot write \(copy.path)") }
        return file
    }

    /// Reads a file below `source` and computes its sum.
    func examine(_ path: String, in source: String) throws(StoreError) -> BackupManifest.File {
        let file = try OpenFile("\(source)/\(path)")
        let size: Int = contentBytes(of: file)
        return try read(file.descriptor, path, byteCount: size, size: size) { _, _ in }
    }

    /// The whole content of a file below `source`.
    func content(of path: String, in source: String) throws(StoreError) -> [UInt8] {
        let file: OpenFile = try OpenFile("\(source)/\(path)")
        let size: Int = contentBytes(of: file)
        var content: [UInt8] = []
        _ = try read(file.descriptor, path, byteCount: size, size: size) { bytes, _ in content += bytes }
        return content
    }

    private func contentBytes(of file: OpenFile) -> Int {
        opening == nil ? file.byteCount : BackupSeal.contentBytes(stored: file.byteCount)
    }

    /// Compares a file of RocksDB with the checksums in it. The sum of a copy only shows that it equals its source.
    func verifyChecksums(_ path: String) throws(StoreError) {
        if TableFile.number(of: path) != nil { return try TableFile.verify(path) { _ in !isCancelled() } }
        guard path.hasSuffix(".log") || path.split(separator: "/").last?.hasPrefix("MANIFEST-") == true else { return }
        let log = RocksLog(number: 0, byteCount: UInt64(try OpenFile(path).byteCount))
        // RocksDB may keep a log whose only record a crash left incomplete.
        guard let offset = try log.firstDamage(at: path, mayBeTorn: path.hasSuffix(".log")) else { return }
        throw StoreError(.corrupt, "\(path) is corrupt at byte \(offset)")
    }

    private func read(
        _ source: Int32,
        _ path: String,
        byteCount: Int,
        size: Int,
        _ take: (UnsafeRawBufferPointer, Int) throws(StoreError) -> Void
    ) throws(StoreError) -> BackupManifest.File {
        let buffer = UnsafeMutableRawBufferPointer.allocate(
            byteCount: Self.pieceBytes + BackupSeal.overhead,
            alignment: 4096
        )
        defer { buffer.deallocate() }
        var checksum: UInt32 = 0
        var offset = 0
        while offset < size {
            guard !isCancelled() else { throw StoreError(.closed, "the node is stopping") }
            let piece = UnsafeMutableRawBufferPointer(rebasing: buffer[..<min(Self.pieceBytes, size - offset)])
            let wanted = max(0, min(piece.count, byteCount - offset))
            if let opening {
                let stored = UnsafeMutableRawBufferPointer(rebasing: buffer[..<(wanted + BackupSeal.overhead)])
                try fill(stored, from: source, path, at: BackupSeal.storedOffset(of: offset))
                piece.copyBytes(from: try opening.open(Array(stored), of: path, at: offset))
            } else {
                try fill(UnsafeMutableRawBufferPointer(rebasing: piece[..<wanted]), from: source, path, at: offset)
            }
            for index in wanted..<piece.count { piece[index] = 0 }
            checksum = Checksum.crc32c(UnsafeRawBufferPointer(piece), after: checksum)
            try take(UnsafeRawBufferPointer(piece), offset)
            offset += piece.count
        }
        return BackupManifest.File(path: path, byteCount: size, checksum: checksum)
    }

    private func fill(_ buffer: UnsafeMutableRawBufferPointer, from source: Int32, _ path: String, at offset: Int)
        throws(StoreError)
    {
        var done: Int = 0
        while done < buffer.count {
            let count: Int = pread(
                source,
                buffer.baseAddress.map { $0 + done },
                buffer.count - done,
                off_t(offset + done)
            )
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw fileError(errno, "cannot read \(path)") }
            guard count > 0 else { throw StoreError(.corrupt, "\(path) ends early") }
            done += count
        }
    }

    private func makeFolders(of path: String, in target: String) throws(StoreError) {
        var folder = target
        for part in path.split(separator: "/").dropLast() {
            folder += "/\(part)"
            guard mkdir(folder, 0o700) == 0 || errno == EEXIST else {
                throw fileError(errno, "cannot create \(folder)")
            }
        }
    }

    /// Puts the names of all copied files on disk.
    func synchroniseNames(of copied: [BackupManifest.File], in target: String) throws(StoreError) {
        var folders: Set<String> = [target]
        for file in copied {
            var parts = file.path.split(separator: "/").dropLast()
            while !parts.isEmpty {
                folders.insert("\(target)/\(parts.joined(separator: "/"))")
                parts.removeLast()
            }
        }
        for folder in folders.sorted() {
            let code = files.synchroniseDirectory(folder)
            guard code == 0 else { throw fileError(code, "cannot fsync \(folder)") }
        }
    }

    /// Checks that there is room for a copy.
    ///
    /// - Parameters:
    ///   - byteCount: the size of the copy.
    ///   - reserve: what must stay free in addition.
    ///   - directory: where the copy is to be.
    /// - Throws: `full` when there is too little room.
    func requireRoom(for byteCount: Int, beside reserve: UInt64 = 0, in directory: String) throws(StoreError) {
        guard let free = files.freeBytes(directory), free < UInt64(byteCount) + reserve else { return }
        throw StoreError(.full, "\(directory) needs \(UInt64(byteCount) + reserve) free bytes; \(free) are free")
    }

    static func makeDirectory(_ path: String) throws(StoreError) {
        guard mkdir(path, 0o700) == 0 else { throw fileError(errno, "cannot create \(path)") }
    }

}

/// A file that is closed with the last reference to it.
private final class OpenFile {
    let path: String
    let descriptor: Int32
    let byteCount: Int

    private init(_ path: String, flags: Int32, _ what: String) throws(StoreError) {
        let opened = Glibc.open(path, flags | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw fileError(errno, "cannot \(what) \(path)") }
        var facts = stat()
        guard fstat(opened, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else {
            Glibc.close(opened)
            throw StoreError(.failed, "\(path) is no file")
        }
        self.path = path
        descriptor = opened
        byteCount = Int(facts.st_size)
    }

    convenience init(_ path: String) throws(StoreError) { try self.init(path, flags: O_RDONLY, "open") }

    /// Creates a file that does not exist.
    convenience init(creating path: String) throws(StoreError) {
        try self.init(path, flags: O_WRONLY | O_CREAT | O_EXCL, "create")
    }

    deinit {
        Glibc.close(descriptor)
    }
}
