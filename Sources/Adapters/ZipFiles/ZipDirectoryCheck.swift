/// Bounds what libzip does before it returns the first entry.
///
/// libzip loads the directory of every end record near the end of a zip, and allocates each extra field. If it finds several
/// directories, it also loads the local headers. The check follows the same offsets, and leaves corrupt data for libzip to report.
struct ZipDirectoryCheck {
    private typealias Directory = (offset: Int, size: Int, entries: Int)

    /// An uncompressed zip inside the zip adds an end record, which seldom leads to a directory.
    private static let maximumDirectories: Int = 4
    private static let maximumFieldsPerHeader: Int = 64
    private static let maximumFields: Int = 5 * ZipLayout.maximumEntries
    /// The longest comment, the end record and the locator of Zip64.
    private static let tailBytes: Int = 65_536 + 22 + 20
    private static let (localHeader, centralHeader): (Int, Int) = (0x0403_4B50, 0x0201_4B50)
    private static let (endRecord, endRecord64, locator64): (Int, Int, Int) = (0x0605_4B50, 0x0606_4B50, 0x0706_4B50)

    private let bytes: [UInt8]
    private var entries: Int = 0
    private var fields: Int = 0
    private var headerBytes: Int = 0

    static func check(_ bytes: [UInt8]) throws(ZipError) {
        var check = ZipDirectoryCheck(bytes: bytes)
        let directories = try check.directories()
        for directory in directories { try check.walk(directory, readsLocalHeaders: directories.count > 1) }
    }

    private func directories() throws(ZipError) -> [Directory] {
        var (found, claimed): ([Directory], Int) = ([], 0)
        for end in bytes.indices.suffix(Self.tailBytes) where number(4, at: end) == Self.endRecord {
            var directory: Directory = (number(4, at: end + 16), number(4, at: end + 12), number(2, at: end + 10))
            if number(4, at: end - 20) == Self.locator64, case let record = number(8, at: end - 12),
                number(4, at: record) == Self.endRecord64
            {
                directory = (number(8, at: record + 48), number(8, at: record + 40), number(8, at: record + 32))
            }
            // libzip allocates the stated number of entries before it reads one.
            claimed += directory.entries
            if directory.size == 0 || number(4, at: directory.offset) == Self.centralHeader { found.append(directory) }
            guard found.count <= Self.maximumDirectories else {
                throw ZipError("it has more than \(Self.maximumDirectories) end records")
            }
            guard claimed <= 4 * ZipLayout.maximumEntries else { throw ZipLayout.tooManyEntries }
        }
        return found
    }

    private mutating func walk(_ directory: Directory, readsLocalHeaders: Bool) throws(ZipError) {
        var header = directory.offset
        while header < directory.offset + directory.size, number(4, at: header) == Self.centralHeader {
            entries += 1
            guard entries <= ZipLayout.maximumEntries else { throw ZipLayout.tooManyEntries }
            let (name, extra) = (number(2, at: header + 28), number(2, at: header + 30))
            let size = 46 + name + extra + number(2, at: header + 32)
            try count(size, extraAt: header + 46 + name, extra)
            if readsLocalHeaders, case let local = localOffset(of: header, extraAt: header + 46 + name, extra),
                number(4, at: local) == Self.localHeader
            {
                let (name, extra) = (number(2, at: local + 26), number(2, at: local + 28))
                try count(30 + name + extra, extraAt: local + 30 + name, extra)
            }
            header += size
        }
    }

    private mutating func count(_ size: Int, extraAt start: Int, _ length: Int) throws(ZipError) {
        headerBytes += size
        guard headerBytes <= bytes.count else { throw ZipError("it is corrupt (its headers overlap)") }
        let own = extraFields(at: start, length).count
        fields += own
        guard own <= Self.maximumFieldsPerHeader, fields <= Self.maximumFields else {
            throw ZipError(
                "it has more than \(Self.maximumFieldsPerHeader) extra fields in a header, or \(Self.maximumFields) in all"
            )
        }
    }

    /// Where the extra fields of a header begin.
    private func extraFields(at start: Int, _ length: Int) -> [Int] {
        Array(sequence(first: start) { $0 + 4 + number(2, at: $0 + 2) }.prefix { $0 + 4 <= start + length })
    }

    /// A value that does not fit into the header is in the extra field of Zip64, after the sizes that do not fit either.
    private func localOffset(of header: Int, extraAt start: Int, _ length: Int) -> Int {
        let (offset, overflow) = (number(4, at: header + 42), Int(UInt32.max))
        guard offset == overflow, let field = extraFields(at: start, length).first(where: { number(2, at: $0) == 1 })
        else { return offset }
        return number(8, at: field + 4 + 8 * [20, 24].count { number(4, at: header + $0) == overflow })
    }

    /// A little-endian number, reduced to a size whose sums cannot overflow; zero outside the zip.
    private func number(_ size: Int, at offset: Int) -> Int {
        guard offset >= 0, offset + size <= bytes.count else { return 0 }
        var value: UInt64 = 0
        for index in 0..<size { value |= UInt64(bytes[offset + index]) << (8 * index) }
        return Int(min(value, 1 << 48))
    }
}
