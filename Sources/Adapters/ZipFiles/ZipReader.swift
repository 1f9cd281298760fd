import CZip
import Glibc

/// Reads a zip in memory with libzip. Checking and unpacking take the same steps, so a zip that passes can be unpacked.
package struct ZipReader {
    /// Lambda's limit.
    package static let maximumUnpackedBytes: Int = 250 << 20

    private let archive: OpaquePointer
    /// Nil to write nothing.
    private let output: ZipOutput?
    private let limit: Int
    private var layout: ZipLayout = ZipLayout()
    private var unpackedBytes: Int = 0
    /// The bytes of the zip that no entry has claimed. Entries that share their data could keep a thread busy for hours.
    private var unclaimedBytes: UInt64
    private var buffer: [UInt8] = [UInt8](repeating: 0, count: 64 << 10)

    /// Why a zip is refused; nil if it is sound. It decompresses everything, because the stated sizes prove nothing.
    package static func fault(in bytes: [UInt8], limit: Int = maximumUnpackedBytes) -> String? {
        do { try read(bytes, output: nil, limit: limit) } catch { return error.description }
        return nil
    }

    /// Unpacks a zip into a folder, which it creates. After a failure, the caller removes the folder.
    package static func unpack(_ bytes: [UInt8], into folder: String) throws(ZipError) {
        let output = ZipOutput(root: Array(folder.utf8))
        try output.makeFolder([])
        try read(bytes, output: output, limit: maximumUnpackedBytes)
    }

    private static func read(_ bytes: [UInt8], output: ZipOutput?, limit: Int) throws(ZipError) {
        try ZipDirectoryCheck.check(bytes)
        try bytes.withUnsafeBufferPointer { bytes throws(ZipError) in
            var error = zip_error_t()
            zip_error_init(&error)
            defer { zip_error_fini(&error) }
            let source = zip_source_buffer_create(bytes.baseAddress, UInt64(bytes.count), 0, &error)
            guard let source, let archive = zip_open_from_source(source, ZIP_RDONLY, &error) else {
                zip_source_free(source)
                throw ZipError("it is corrupt or not a zip (\(String(cString: zip_error_strerror(&error))))")
            }
            defer { zip_discard(archive) }
            let count = zip_get_num_entries(archive, 0)
            guard count > 0 else { throw ZipError("it is empty") }
            var reader = ZipReader(archive, output, limit: limit, zipBytes: bytes.count)
            for index in 0..<UInt64(count) { try reader.read(entry: index) }
        }
    }

    private init(_ archive: OpaquePointer, _ output: ZipOutput?, limit: Int, zipBytes: Int) {
        (self.archive, self.output, self.limit, unclaimedBytes) = (archive, output, limit, UInt64(zipBytes))
    }

    private mutating func read(entry index: UInt64) throws(ZipError) {
        var facts = zip_stat_t()
        var (system, attributes): (UInt8, UInt32) = (0, 0)
        guard zip_stat_index(archive, index, 0, &facts) == 0, let text = facts.name,
            zip_file_get_external_attributes(archive, index, 0, &system, &attributes) == 0
        else { throw ZipError("it is corrupt (\(String(cString: zip_strerror(archive))))") }
        let (folders, path) = try layout.add(Array(UnsafeRawBufferPointer(start: text, count: strlen(text))))
        for folder in folders { try output?.makeFolder(folder) }
        guard let path else { return }
        guard facts.encryption_method == ZIP_EM_NONE else { throw ZipError(path, "is encrypted") }
        guard facts.comp_method == ZIP_CM_STORE || facts.comp_method == ZIP_CM_DEFLATE else {
            throw ZipError(path, "is compressed with a method other than Deflate")
        }
        guard facts.comp_size <= unclaimedBytes else { throw ZipError(path, "is corrupt (it overlaps other files)") }
        unclaimedBytes -= facts.comp_size
        let mode: mode_t = system == ZIP_OPSYS_UNIX ? attributes >> 16 : 0
        switch mode & S_IFMT {
        case S_IFLNK:
            var target: [UInt8] = []
            try decompress(index, path) { part throws(ZipError) in
                target += part
                guard target.count <= ZipLayout.maximumPathBytes else {
                    throw ZipError(path, "is a link with too long a target")
                }
            }
            // Zips often have unused links to the builder's machine, such as those of a Python environment.
            if try ZipLayout.staysInside(link: path, to: target) { try output?.makeLink(path, to: target) }
        case S_IFREG, 0:
            // A zip from Windows cannot mark its programs.
            let file = try output?.makeFile(path, isExecutable: mode == 0 || mode & 0o111 != 0)
            try decompress(index, path) { part throws(ZipError) in try file?.append(part) }
        default: throw ZipError(path, "is neither a file, a folder nor a link")
        }
    }

    /// libzip verifies the size and the checksum at the end of the entry.
    private mutating func decompress(
        _ index: UInt64,
        _ path: [UInt8],
        take: (ArraySlice<UInt8>) throws(ZipError) -> Void
    ) throws(ZipError) {
        guard let file = zip_fopen_index(archive, index, 0) else {
            throw ZipError(path, "is corrupt (\(String(cString: zip_strerror(archive))))")
        }
        defer { zip_fclose(file) }
        let capacity = UInt64(buffer.count)
        while true {
            let count = Int(zip_fread(file, &buffer, capacity))
            guard count >= 0 else { throw ZipError(path, "is corrupt (\(String(cString: zip_file_strerror(file))))") }
            guard count > 0 else { return }
            unpackedBytes += count
            guard unpackedBytes <= limit else {
                throw ZipError("its unzipped size exceeds the limit of \(limit) bytes")
            }
            try take(buffer[..<count])
        }
    }
}
