import Glibc

/// Creates the entries of a zip below a folder. It never replaces or reuses anything, and everyone may read the result.
struct ZipOutput {
    final class File {
        private let descriptor: Int32
        private let path: [UInt8]

        fileprivate init(_ descriptor: Int32, _ path: [UInt8]) { (self.descriptor, self.path) = (descriptor, path) }

        deinit { close(descriptor) }

        func append(_ bytes: ArraySlice<UInt8>) throws(ZipError) {
            var rest = bytes
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
                try require(count > 0 || errno == EINTR, path)
                rest = rest.dropFirst(max(0, count))
            }
        }
    }

    let root: [UInt8]

    func makeFolder(_ path: [UInt8]) throws(ZipError) {
        let place = place(of: path)
        try Self.require(mkdir(place, 0o755) == 0 && chmod(place, 0o755) == 0, path)
    }

    func makeLink(_ path: [UInt8], to target: [UInt8]) throws(ZipError) {
        try Self.require(symlink(Self.terminated(target), place(of: path)) == 0, path)
    }

    func makeFile(_ path: [UInt8], isExecutable: Bool) throws(ZipError) -> File {
        let descriptor = open(place(of: path), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        try Self.require(descriptor >= 0, path)
        let file = File(descriptor, path)
        try Self.require(fchmod(descriptor, isExecutable ? 0o555 : 0o444) == 0, path)
        return file
    }

    private func place(of path: [UInt8]) -> [CChar] { Self.terminated(root + [UInt8(ascii: "/")] + path) }

    private static func terminated(_ bytes: [UInt8]) -> [CChar] { bytes.map { CChar(truncatingIfNeeded: $0) } + [0] }

    private static func require(_ succeeded: Bool, _ path: [UInt8]) throws(ZipError) {
        guard succeeded else { throw ZipError(path, "cannot be written (\(String(cString: strerror(errno))))") }
    }
}
