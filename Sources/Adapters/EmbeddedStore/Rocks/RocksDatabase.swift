import CRocksDB
import CStore
import Glibc
import StorePorts

/// The kinds of rows. Each has its own column family, so that small rows, which are scanned, are separate from big ones.
///
/// The logs of cells contain the numbers of the families, so a new one comes last.
enum RowFamily: Int, CaseIterable {
    /// (kind, target or queue) → the number of its rows, ``ArchiveDayRow``, and the last turns of ``QueueGroups``. RocksDB requires a family with this name.
    case count
    /// (target, due, event) → nothing.
    case due
    /// (target, event) → due, attempts, accepted at, state.
    case parked
    /// (target, event) → the event's bytes.
    case payload
    /// (queue, major, minor, sent at) → content. Messages that came in order. An unreceived message has only this row;
    /// after that, the row still gives its age. Every other message has a row in each of the next four families.
    case line
    /// (queue, visible at, major, minor) → whether it was received. All visible messages have the time `ready`.
    case visible
    /// (queue, sent at, major, minor) → nothing.
    case age
    /// (queue, major, minor) → visible at, receive count, first received, sent at.
    case message
    /// (queue, major, minor) → content.
    case content
    /// key → revision, value.
    case configuration
    /// (archive, day, minute, sequence) → ``PackedBlock``.
    case archive

    var name: String {
        switch self {
        case .count: "default"
        case .due: "due"
        case .parked: "parked"
        case .payload: "payload"
        case .line: "line"
        case .visible: "visible"
        case .age: "age"
        case .message: "message"
        case .content: "content"
        case .configuration: "configuration"
        case .archive: "archive"
        }
    }

    init?(name: String) {
        guard let family = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = family
    }

    /// Families of big values. They need no filter, because only existing rows are read.
    var holdsBodies: Bool { self == .payload || self == .content || self == .line || self == .archive }

    /// Whether the rows belong to queues.
    var isOfQueues: Bool {
        switch self {
        case .line, .visible, .age, .message, .content: true
        default: false
        }
    }

    /// Whether RocksDB compresses the values. Those of archives are compressed already.
    var isCompressed: Bool { holdsBodies && self != .archive }

    /// Families that earlier releases did not have, in the order in which they came. They are added when a directory of such a
    /// release is opened.
    static let added = StoreDescription.Addition.allCases.map(\.rawValue)
}

/// A safe interface to RocksDB. Confined to one thread at a time, except ``synchronise()``.
///
/// Column-family handles are destroyed before the database is closed, or RocksDB aborts.
final class RocksDatabase {
    let database: OpaquePointer
    private let handles: [OpaquePointer]
    /// What another thread may use as long as this object exists.
    let space: RocksSpace
    private let writeOptions: OpaquePointer
    private let readOptions: OpaquePointer
    private let files: RocksFiles
    /// The corrupt tables, which scans of other key ranges must not read.
    private var quarantined: [RowFile] = []

    private init(
        database: OpaquePointer,
        handles: [OpaquePointer],
        path: String,
        hasLog: Bool,
        files: RocksFiles
    ) {
        self.files = files
        self.database = database
        space = RocksSpace(
            database: database,
            handles: handles,
            path: path,
            hasLog: hasLog
        )
        self.handles = handles
        writeOptions = rocksdb_writeoptions_create()
        rocksdb_writeoptions_disable_WAL(writeOptions, hasLog ? 0 : 1)
        readOptions = rocksdb_readoptions_create()
    }

    deinit {
        rocksdb_readoptions_destroy(readOptions)
        rocksdb_writeoptions_destroy(writeOptions)
        for handle in handles { rocksdb_column_family_handle_destroy(handle) }
        withExtendedLifetime(files) { rocksdb_close(database) }
    }

    /// Opens the database at `path`, creating what is missing if it may.
    ///
    /// - Parameters:
    ///   - path: where it is.
    ///   - memtableBytes: bytes of its memory tables.
    ///   - cacheBytes: bytes of its block cache.
    ///   - mayCreate: whether it may be missing.
    ///   - families: all families. A new database numbers them in this order.
    ///   - isSalvage: true to open despite corrupt tables and log records, without automatic compactions.
    ///   - hasLog: false for a member of a cell, whose log has every change. The latest rows are then only in memory, and are lost
    ///     unless ``completeFiles()`` comes before the database closes.
    ///   - compressesBodies: whether new tables with bodies are compressed.
    ///   - observer: detects corruption.
    ///   - beforeDiskWork: runs before RocksDB keeps the disk busy.
    /// - Returns: the open database.
    /// - Throws: `corrupt` when its log or its other files are damaged or missing, `full` or `failed` for the disk.
    static func open(
        path: String,
        memtableBytes: Int,
        cacheBytes: Int,
        mayCreate: Bool,
        families: [RowFamily] = RowFamily.allCases,
        isSalvage: Bool = false,
        hasLog: Bool = true,
        compressesBodies: Bool = true,
        observer: RocksFiles.Observer = RocksFiles.Observer(),
        beforeDiskWork: RocksFiles.Listener? = nil
    ) throws(StoreError) -> RocksDatabase {
        let tuning = RocksTuning(
            memtableBytes: memtableBytes,
            cacheBytes: cacheBytes,
            mayCreate: mayCreate,
            hasLog: hasLog,
            compressesBodies: compressesBodies
        )
        let files = RocksFiles(beforeDiskWork, observer)
        defer { withExtendedLifetime(files) {} }
        files.use(in: tuning)
        if !mayCreate, isOfEarlierRelease(path, tuning) {
            rocksdb_options_set_create_missing_column_families(tuning.database, 1)
        }
        let names = families.map { strdup($0.name) }
        defer { for name in names { free(name) } }
        var namePointers = names.map { name in name.map { UnsafePointer($0) } }
        var options = families.map { OpaquePointer?(tuning.family($0)) }
        if isSalvage { tuning.tolerateCorruption() }
        var handles = [OpaquePointer?](repeating: nil, count: families.count)
        var message: UnsafeMutablePointer<CChar>?
        let opened = rocksdb_open_column_families(
            tuning.database,
            path,
            Int32(families.count),
            &namePointers,
            &options,
            &handles,
            &message
        )
        if let error = takeError(message, "cannot open \(path)") { throw error }
        guard let opened else { throw StoreError(.failed, "cannot open \(path)") }
        return RocksDatabase(
            database: opened,
            handles: zip(families, handles).sorted { $0.0.rawValue < $1.0.rawValue }.compactMap(\.1),
            path: path,
            hasLog: hasLog,
            files: files
        )
    }

    /// Whether the database has every family except those of later releases. If another one is missing, the database is damaged.
    private static func isOfEarlierRelease(_ path: String, _ tuning: RocksTuning) -> Bool {
        var count = 0
        var message: UnsafeMutablePointer<CChar>?
        let list = rocksdb_list_column_families(tuning.database, path, &count, &message)
        // If the list cannot be read, opening the database reports the cause.
        guard takeError(message, "cannot list the families of \(path)") == nil, let list else { return false }
        defer { rocksdb_list_column_families_destroy(list, count) }
        let found = Set((0..<count).compactMap { list[$0].map { String(cString: $0) } })
        let all = Set(RowFamily.allCases.map(\.name))
        return RowFamily.added.indices.contains { found == all.subtracting(RowFamily.added[$0...]) }
    }

    /// The number of changes since the database was created. After reopening, it includes all synchronised changes.
    var latestSequence: UInt64 {
        rocksdb_get_latest_sequence_number(database)
    }

    /// The value of a row, read by `body`, or nil when there is no row.
    func read<Value>(
        _ family: RowFamily,
        _ key: RowKey,
        _ body: (UnsafeRawBufferPointer) -> Value
    ) throws(StoreError) -> Value? {
        try read(family, key.withBytes { [UInt8]($0) }, body)
    }

    /// The same for a key of any length.
    func read<Value>(
        _ family: RowFamily,
        _ key: [UInt8],
        _ body: (UnsafeRawBufferPointer) -> Value
    ) throws(StoreError) -> Value? {
        var message: UnsafeMutablePointer<CChar>?
        let pinned = key.withUnsafeBytes { bytes in
            rocksdb_get_pinned_cf(
                database,
                readOptions,
                handles[family.rawValue],
                bytes.baseAddress?.assumingMemoryBound(to: CChar.self),
                bytes.count,
                &message
            )
        }
        if let error = Self.takeError(message, "cannot read a row of \(family.name)") { throw error }
        guard let pinned else { return nil }
        defer { rocksdb_pinnableslice_destroy(pinned) }
        var count = 0
        let start = rocksdb_pinnableslice_value(pinned, &count)
        return body(UnsafeRawBufferPointer(start: start, count: count))
    }

    /// An iterator over the rows of `family` from `lower` to before `upper`.
    func rows(_ family: RowFamily, from lower: RowKey, before upper: RowKey?) -> RocksRows {
        RocksRows(from: lower.bytes, before: upper?.bytes) { options in
            skipQuarantined(family, outside: lower, upper, options)
            return rocksdb_create_iterator_cf(database, options, handles[family.rawValue])
        }
    }

    /// The same for keys of any length.
    func rows(_ family: RowFamily, from lower: [UInt8], before upper: [UInt8]?) -> RocksRows {
        RocksRows(from: lower, before: upper) { rocksdb_create_iterator_cf(database, $0, handles[family.rawValue]) }
    }

    /// Confines the errors of a corrupt table to scans that overlap its keys. Returns false if that was done before.
    func quarantine(table number: UInt64) -> Bool {
        guard !isQuarantined(table: number), let file = space.files().first(where: { $0.number == number }) else {
            return false
        }
        quarantined.append(file)
        return true
    }

    func isQuarantined(table number: UInt64) -> Bool { quarantined.contains { $0.number == number } }

    /// A seek reads the nearest block of a table even if the whole table is outside the bounds.
    private func skipQuarantined(
        _ family: RowFamily,
        outside lower: RowKey,
        _ upper: RowKey?,
        _ options: OpaquePointer?
    ) {
        guard !quarantined.isEmpty else { return }
        let skipped = quarantined.filter { file in
            file.family == family && (file.last < lower || upper.map { $0 < file.first } ?? false)
        }
        busbar_rocksdb_skip_tables(options, skipped.map(\.number), skipped.count)
    }

    /// The number by which the MANIFEST names a family.
    func identifier(of family: RowFamily) -> UInt32 { rocksdb_column_family_handle_get_id(handles[family.rawValue]) }

    /// The last key of `family` from `lower` to `upper`; nil when there is none.
    func lastKey(_ family: RowFamily, from lower: RowKey, before upper: RowKey) throws(StoreError) -> [UInt8]? {
        var last: [UInt8]?
        try eachKeyBackwards(family, from: lower, before: upper) { key in
            last = Array(key)
            return false
        }
        return last
    }

    /// Walks the keys of `family` from `upper` back to `lower` while `body` returns true.
    func eachKeyBackwards(
        _ family: RowFamily,
        from lower: RowKey,
        before upper: RowKey,
        _ body: (UnsafeRawBufferPointer) -> Bool
    ) throws(StoreError) {
        // Without this bound, RocksDB would continue through the marks of removed rows before `lower`.
        var bound = lower.withBytes { $0.map { CChar(truncatingIfNeeded: $0) } }
        let boundBytes = bound.count
        try bound.withUnsafeMutableBufferPointer { bytes throws(StoreError) in
            let options = rocksdb_readoptions_create()
            defer { rocksdb_readoptions_destroy(options) }
            rocksdb_readoptions_set_iterate_lower_bound(options, bytes.baseAddress, boundBytes)
            skipQuarantined(family, outside: lower, upper, options)
            try eachKeyBackwards(family, options, before: upper, body)
        }
    }

    private func eachKeyBackwards(
        _ family: RowFamily,
        _ options: OpaquePointer?,
        before upper: RowKey,
        _ body: (UnsafeRawBufferPointer) -> Bool
    ) throws(StoreError) {
        let iterator = rocksdb_create_iterator_cf(database, options, handles[family.rawValue])
        defer { rocksdb_iter_destroy(iterator) }
        upper.withBytes { bytes in
            rocksdb_iter_seek_for_prev(iterator, bytes.baseAddress?.assumingMemoryBound(to: CChar.self), bytes.count)
        }
        var goesOn = true
        while goesOn, rocksdb_iter_valid(iterator) != 0 {
            var count = 0
            let start = rocksdb_iter_key(iterator, &count)
            let key = UnsafeRawBufferPointer(start: start, count: count)
            goesOn = body(key)
            if goesOn { rocksdb_iter_prev(iterator) }
        }
        var message: UnsafeMutablePointer<CChar>?
        rocksdb_iter_get_error(iterator, &message)
        if let error = Self.takeError(message, "cannot find the last rows") { throw error }
    }

    /// Writes a batch to RocksDB's memory, and to its log if it has one, without waiting for the disk.
    func write(_ batch: RocksBatch) throws(StoreError) {
        var message: UnsafeMutablePointer<CChar>?
        rocksdb_write(database, writeOptions, batch.batch, &message)
        if let error = Self.takeError(message, "cannot write rows") { throw error }
    }

    /// Waits until everything written is on disk.
    func synchronise() throws(StoreError) { try space.synchronise() }

    /// Waits until the files have everything written, so that they can be copied or opened again.
    func completeFiles() throws(StoreError) {
        if !space.hasLog { try space.flush() }
    }

    /// A batch for this database. If `isRecorded` is true, it also keeps its changes for the log of a cell.
    func makeBatch(isRecorded: Bool = false) -> RocksBatch {
        RocksBatch(handles: handles, changes: isRecorded ? RowChanges() : nil)
    }

    static func takeError(_ message: UnsafeMutablePointer<CChar>?, _ what: String) -> StoreError? {
        guard let message else { return nil }
        defer { rocksdb_free(message) }
        return error(String(cString: message), what)
    }

    static func error(_ text: String, _ what: String) -> StoreError {
        let isBadSector = text.contains("While pread") && text.contains("Input/output error")
        let isMissing = text.contains("No such file") && (text.contains("for random read") || text.contains("for size"))
        let isLostTable = text.contains(".sst") && (isBadSector || isMissing)
        // RocksDB has no status for EDQUOT, and reports it as any other I/O error.
        let code: StoreError.Code =
            if text.contains("No space left") || text.contains("NoSpace") || text.contains("Disk quota exceeded") {
                .full
            } else if text.utf8.starts(with: "Corruption".utf8) || isLostTable {
                .corrupt
            } else {
                .failed
            }
        return StoreError(code, "\(what): \(text)")
    }
}
