import CRocksDB
import CStore
import StorePorts

/// The functions of RocksDB that find and free disk space. They may be called by one thread while another one reads and
/// writes rows.
///
/// It does not keep the database open: it may be used only until the ``RocksDatabase`` is released.
struct RocksSpace {
    private let database: OpaquePointer
    private let handles: [OpaquePointer]
    private let path: String
    /// The families that are not compacted, because a compaction would meet a corrupt table.
    private let suspended: Monitor<Set<RowFamily>> = Monitor([])
    /// Held during a checkpoint, and during calls that look for obsolete files on the caller's thread. If such a call finds none,
    /// RocksDB 9.10 does not wake the checkpoint that waits for it (RocksDB's pull request 14069). Its own threads do.
    let fileSearch: Monitor<Void> = Monitor(())
    /// Whether RocksDB writes each change to a log of its own.
    let hasLog: Bool

    init(database: OpaquePointer, handles: [OpaquePointer], path: String, hasLog: Bool) {
        self.database = database
        self.handles = handles
        self.path = path
        self.hasLog = hasLog
    }

    /// Every file with rows.
    func files() -> [RowFile] {
        guard let list = rocksdb_livefiles(database) else { return [] }
        defer { rocksdb_livefiles_destroy(list) }
        let families = Dictionary(uniqueKeysWithValues: RowFamily.allCases.map { ($0.name, $0) })
        var files: [RowFile] = (0..<rocksdb_livefiles_count(list)).compactMap { index in
            guard let name = rocksdb_livefiles_column_family_name(list, index),
                let family = families[String(cString: name)]
            else { return nil }
            var firstCount = 0
            let first = rocksdb_livefiles_smallestkey(list, index, &firstCount)
            var lastCount = 0
            let last = rocksdb_livefiles_largestkey(list, index, &lastCount)
            let entries = rocksdb_livefiles_entries(list, index)
            let marks = rocksdb_livefiles_deletions(list, index)
            return RowFile(
                family: family,
                level: Int(rocksdb_livefiles_level(list, index)),
                first: RowKey(UnsafeRawBufferPointer(start: first, count: firstCount)),
                last: RowKey(UnsafeRawBufferPointer(start: last, count: lastCount)),
                byteCount: UInt64(rocksdb_livefiles_size(list, index)),
                rows: entries - min(entries, marks),
                marks: marks,
                number: TableFile.number(of: String(cString: rocksdb_livefiles_name(list, index))) ?? 0,
                lastKey: Array(UnsafeRawBufferPointer(start: last, count: lastCount))
            )
        }
        RowFile.estimateRows(&files)
        return files
    }

    /// The size of the log. RocksDB keeps a part of it until no family needs it any more, and a family that is seldom
    /// written needs it for long.
    var logBytes: UInt64 { RocksLog.all(in: path).reduce(0) { $0 + $1.byteCount } }

    /// About the size of the rows that are not in table files yet.
    var unflushedBytes: UInt64 {
        guard !hasLog else { return logBytes }
        return handles.reduce(0) { sum, handle in
            var count: UInt64 = 0
            let code = rocksdb_property_int_cf(database, handle, "rocksdb.cur-size-all-mem-tables", &count)
            return code == 0 ? sum + count : sum
        }
    }

    /// Writes the rows in memory to files on disk, so that the log becomes free. An urgent flush waits for no compaction.
    func flush(isUrgent: Bool = false) throws(StoreError) {
        let message = busbar_rocksdb_flush(database, handles.map { $0 }, handles.count, isUrgent || !hasLog)
        if let error = RocksDatabase.takeError(message, "cannot write rows to a file") { throw error }
    }

    /// Waits until everything written is on disk.
    func synchronise() throws(StoreError) {
        guard hasLog else { return try flush() }
        var message: UnsafeMutablePointer<CChar>?
        rocksdb_flush_wal(database, 1, &message)
        if let error = RocksDatabase.takeError(message, "cannot fsync the log") { throw error }
    }

    /// Rewrites the files with the keys of a part without removed rows. RocksDB's own thread does the work, a few
    /// files at a time, and other compactions get their turn in between. Only ``failures`` shows whether it failed.
    func compact(_ part: SpacePlan.Part) {
        guard !suspended.withLock({ $0.contains(part.family) }) else { return }
        let options = rocksdb_compactoptions_create()
        defer { rocksdb_compactoptions_destroy(options) }
        rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0)
        if part.isMostlyDead {
            // `BottommostLevelCompaction::kForceOptimized`, for which the C header has no name.
            rocksdb_compactoptions_set_bottommost_level_compaction(options, 3)
        }
        let handle = handles[part.family.rawValue]
        Self.withBytes(part.first, part.last) { start, startCount, end, endCount in
            rocksdb_compact_range_cf_opt(database, handle, options, start, startCount, end, endCount)
        }
    }

    /// Replaces every table of a family, which drops all overwritten and deleted values.
    func rewrite(_ family: RowFamily) throws(StoreError) {
        guard !suspended.withLock({ $0.contains(family) }) else {
            throw StoreError(.corrupt, "a table of \(family.name) is corrupt; repair the store")
        }
        let former = Set(files().filter { $0.family == family }.map(\.number))
        let options = rocksdb_compactoptions_create()
        defer { rocksdb_compactoptions_destroy(options) }
        rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0)
        // `BottommostLevelCompaction::kForceOptimized`
        rocksdb_compactoptions_set_bottommost_level_compaction(options, 3)
        rocksdb_compact_range_cf_opt(database, handles[family.rawValue], options, nil, 0, nil, 0)
        guard former.isDisjoint(with: files().map(\.number)) else {
            throw StoreError(.failed, "the compaction of \(family.name) did not finish")
        }
    }

    /// The value of a configuration row, without its revision.
    func configurationValue(_ key: String) throws(StoreError) -> [UInt8]? {
        let options = rocksdb_readoptions_create()
        defer { rocksdb_readoptions_destroy(options) }
        var message: UnsafeMutablePointer<CChar>?
        var count = 0
        let row = rocksdb_get_cf(
            database,
            options,
            handles[RowFamily.configuration.rawValue],
            key,
            key.utf8.count,
            &count,
            &message
        )
        defer { rocksdb_free(row) }
        if let error = RocksDatabase.takeError(message, "cannot read \(key)") { throw error }
        return row.map { Array(UnsafeRawBufferPointer(start: $0, count: count).dropFirst(MemoryLayout<UInt64>.size)) }
    }

    /// The number of flushes and compactions that failed.
    var failures: UInt64 {
        var count: UInt64 = 0
        return rocksdb_property_int(database, "rocksdb.background-errors", &count) == 0 ? count : 0
    }

    /// Ends what this thread may be waiting for. After this, the database can only be closed.
    func cancel() {
        rocksdb_cancel_all_background_work(database, 0)
        rocksdb_disable_manual_compaction(database)
    }

    /// Whether RocksDB compacts a family by itself.
    func setCompaction(of family: RowFamily, isAutomatic: Bool) throws(StoreError) {
        try suspended.withLock { suspended throws(StoreError) in
            if !suspended.contains(family) { try setOption(of: family, isAutomatic: isAutomatic) }
        }
    }

    /// Stops the compactions of a family until the database is opened again.
    func suspendCompaction(of family: RowFamily) throws(StoreError) {
        try suspended.withLock { suspended throws(StoreError) in
            guard !suspended.contains(family) else { return }
            try setOption(of: family, isAutomatic: false)
            suspended.insert(family)
        }
    }

    /// Merges the newest small tables of a suspended family once there are several, so that reads stay fast and deleted rows still
    /// leave the disk.
    func mergeNewTables(of family: RowFamily, avoiding corrupt: Set<UInt64>) throws(StoreError) {
        // RocksDB lists the newest table first.
        let tables = files().filter { $0.family == family && $0.level == 0 }
            .prefix { !corrupt.contains($0.number) && $0.byteCount < 64 << 20 }.suffix(16).map(\.number)
        guard tables.count >= 8 else { return }
        fileSearch.lock()
        defer { fileSearch.unlock() }
        let message = busbar_rocksdb_merge_tables(database, handles[family.rawValue], tables, tables.count)
        if let error = RocksDatabase.takeError(message, "cannot merge tables of \(family.name)") { throw error }
    }

    /// Runs `body` while RocksDB deletes no files.
    func keepingFiles<Value>(_ body: () throws(StoreError) -> Value) throws(StoreError) -> Value {
        var message: UnsafeMutablePointer<CChar>?
        rocksdb_disable_file_deletions(database, &message)
        if let error = RocksDatabase.takeError(message, "cannot pause file deletions") { throw error }
        let result = Result(catching: body)
        rocksdb_enable_file_deletions(database, &message)
        if let error = RocksDatabase.takeError(message, "cannot resume file deletions") { throw error }
        return try result.get()
    }

    private func setOption(of family: RowFamily, isAutomatic: Bool) throws(StoreError) {
        let name = "disable_auto_compactions"
        let value = isAutomatic ? "false" : "true"
        var message: UnsafeMutablePointer<CChar>?
        name.withCString { name in
            value.withCString { value in
                var names: UnsafePointer<CChar>? = name
                var values: UnsafePointer<CChar>? = value
                rocksdb_set_options_cf(database, handles[family.rawValue], 1, &names, &values, &message)
            }
        }
        if let error = RocksDatabase.takeError(message, "cannot change options of \(family.name)") { throw error }
    }

    /// Deletes the files that have only keys from `first` to `last`, except those of level 0.
    ///
    /// A file may contain marks that hide rows in other files, and these rows would return. So call it only while marks of
    /// level 0 hide every row of the range; see ``Janitor``.
    func deleteFiles(_ family: RowFamily, from first: RowKey, to last: RowKey) throws(StoreError) {
        fileSearch.lock()
        defer { fileSearch.unlock() }
        var message: UnsafeMutablePointer<CChar>?
        Self.withBytes(first, last) { start, startCount, end, endCount in
            let handle = handles[family.rawValue]
            rocksdb_delete_file_in_range_cf(database, handle, start, startCount, end, endCount, &message)
        }
        if let error = RocksDatabase.takeError(message, "cannot delete files of \(family.name)") { throw error }
    }

    private static func withBytes(
        _ first: RowKey,
        _ last: RowKey,
        _ body: (UnsafePointer<CChar>?, Int, UnsafePointer<CChar>?, Int) -> Void
    ) {
        first.withBytes { start in
            last.withBytes { end in
                body(
                    start.baseAddress?.assumingMemoryBound(to: CChar.self),
                    start.count,
                    end.baseAddress?.assumingMemoryBound(to: CChar.self),
                    end.count
                )
            }
        }
    }
}
