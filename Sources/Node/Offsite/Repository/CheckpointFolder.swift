import Foundation

extension CheckpointContent {
    /// All files below a folder. None is kept open, so deleting the folder frees its space at once, and fails the upload.
    package static func all(in path: String) throws -> [CheckpointContent] {
        let folder = CheckpointFolder(path: path)
        return try folder.files().map { name, size in
            CheckpointContent(path: name, byteCount: size) { try folder.read(name, $0) }
        }
    }
}

/// The files of a checkpoint on the local disk.
struct CheckpointFolder: CheckpointDestination {
    let path: String

    /// Everything but folders, with the sizes. Links are not followed.
    func files() throws -> [(name: String, size: Int)] {
        guard let names = try? FileManager.default.subpathsOfDirectory(atPath: path) else { throw failure("list", "") }
        return try names.sorted().compactMap { name in
            var facts = stat()
            guard lstat("\(path)/\(name)", &facts) == 0 else { throw failure("read", name) }
            return facts.st_mode & S_IFMT == S_IFDIR ? nil : (name, Int(facts.st_size))
        }
    }

    /// Fewer bytes if the file ends early.
    func read(_ name: String, _ range: Range<Int>) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        let count = try with(name, O_RDONLY, "read") { file in
            bytes.withUnsafeMutableBytes { buffer in
                Self.transfer(buffer.count) { done in
                    pread(file, buffer.baseAddress?.advanced(by: done), buffer.count - done, range.lowerBound + done)
                }
            }
        }
        bytes.removeLast(range.count - count)
        return bytes
    }

    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws {
        try with(name, O_WRONLY, "write") { file in
            let count = bytes.withUnsafeBytes { buffer in
                Self.transfer(buffer.count) { done in
                    pwrite(file, buffer.baseAddress?.advanced(by: done), buffer.count - done, offset + done)
                }
            }
            return count == bytes.count ? count : -1
        }
    }

    func prepare(sizes: [String: Int]) throws -> [String: Int] {
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw failure("create", "") }
        let present = Dictionary(try files().map { ($0.name, $0.size) }) { first, _ in first }
        for name in Set(present.keys).subtracting(sizes.keys) {
            guard unlink("\(path)/\(name)") == 0 else { throw failure("remove", name) }
        }
        for (file, byteCount) in sizes.sorted(by: { $0.key < $1.key }) {
            for slash in file.indices where file[slash] == "/" {
                let name = String(file[..<slash])
                guard mkdir("\(path)/\(name)", 0o700) == 0 || errno == EEXIST else { throw failure("create", name) }
            }
            try with(file, O_WRONLY | O_CREAT, "create") { Int(ftruncate($0, byteCount)) }
        }
        return present
    }

    @discardableResult
    private func with(_ name: String, _ flags: Int32, _ verb: String, _ body: (Int32) -> Int) throws -> Int {
        let file = open("\(path)/\(name)", flags | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard file >= 0 else { throw failure(verb, name) }
        defer { close(file) }
        let result = body(file)
        guard result >= 0 else { throw failure(verb, name) }
        return result
    }

    /// Repeats a system call until all bytes are done or the file ends. Negative after an error.
    private static func transfer(_ count: Int, _ call: (_ done: Int) -> Int) -> Int {
        var done = 0
        while done < count {
            let step = call(done)
            if step < 0, errno == EINTR { continue }
            guard step > 0 else { return step < 0 ? step : done }
            done += step
        }
        return done
    }

    private func failure(_ verb: String, _ name: String) -> RepositoryFailure {
        let reason = String(cString: strerror(errno))
        return RepositoryFailure("cannot \(verb) \(path)/\(name): \(reason)")
    }
}
