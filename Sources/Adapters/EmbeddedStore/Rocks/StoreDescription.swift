import CRocksDB
import Glibc
import StorePorts

/// What a data directory contains, as far as its files tell it. Nothing is opened, locked or changed, so a node may use the directory
/// meanwhile.
public struct StoreDescription: Sendable, Equatable {
    /// Parts of the store that came after its first release, in the order in which they came. The first start of a version that knows
    /// them adds them.
    public enum Addition: String, Sendable, CaseIterable {
        case line, archive

        /// What it is for.
        public var text: String {
            switch self {
            case .line: "messages that came in order"
            case .archive: "archives"
            }
        }
    }

    /// The number of the format; nil if the file `format` has another text.
    public let format: Int?
    /// The text of the file `format`.
    public let formatText: String
    /// The version of the program that last opened the store; nil for versions that did not note it, and after a restoration.
    public let writer: String?
    /// What the next start of this version adds. Earlier versions cannot open the store after that.
    public let additions: [Addition]
    /// Tables that only later versions know.
    public let unknownTables: [String]

    /// Whether this version can open the store.
    public var canBeOpened: Bool { StoreFormat.isReadable(formatText) && unknownTables.isEmpty }

    /// Whether a later version wrote the store. Any other store that cannot be opened is corrupt.
    public var isFromLaterVersion: Bool { format ?? 0 > StoreFormat.current || !unknownTables.isEmpty }

    /// Reads the files.
    ///
    /// - Throws: `failed` when the directory has no store or cannot be read, `corrupt` when its tables cannot be listed.
    public init(of directory: String) throws(StoreError) {
        let name = directory + "/format"
        guard let text = DataDirectory.text(of: name), !text.isEmpty else {
            guard access(name, R_OK) == 0 || errno == ENOENT else { throw fileError(errno, "cannot read \(name)") }
            throw StoreError(.failed, "\(directory) has no store")
        }
        formatText = text
        format = StoreFormat.number(in: text)
        let noted = DataDirectory.text(of: directory + "/" + DataDirectory.writerName)
        writer = noted.map { String($0.prefix { $0 != "\n" }) }
        // A store that was never used has no tables yet.
        let rocks = directory + "/rocksdb"
        let known = RowFamily.allCases.map(\.name)
        let isUsed = access(rocks + "/CURRENT", F_OK) == 0
        let tables = try isUsed ? Self.tables(rocks) : Set(known)
        additions = Addition.allCases.filter { !tables.contains($0.rawValue) }
        unknownTables = tables.subtracting(known).sorted()
    }

    private static func tables(_ rocks: String) throws(StoreError) -> Set<String> {
        let options = rocksdb_options_create()
        defer { rocksdb_options_destroy(options) }
        var count = 0
        var message: UnsafeMutablePointer<CChar>?
        let list = rocksdb_list_column_families(options, rocks, &count, &message)
        if let error = RocksDatabase.takeError(message, "cannot list the tables of \(rocks)") { throw error }
        guard let list else { return [] }
        defer { rocksdb_list_column_families_destroy(list, count) }
        return Set((0..<count).compactMap { list[$0].map { String(cString: $0) } })
    }
}
