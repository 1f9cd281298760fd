import CRocksDB
import Glibc
import StorePorts

/// Reads from a closed store or a backup. It takes no lock, and changes no file.
package enum ReadOnlyRows {
    /// A configuration entry; nil if the store does not have it.
    package static func configuration(_ key: String, in directory: String) throws(StoreError) -> ConfigurationEntry? {
        try configuration(prefixes: [key], in: directory).first { $0.key == key }
    }

    /// The changes of the configuration in a change of a cell's log, in order. A removal has no entry.
    package static func configuration(changedBy change: [UInt8]) throws(StoreError) -> [(
        key: String, entry: ConfigurationEntry?
    )] {
        try ChangePacker.expand(change).read { bytes throws(StoreError) in
            guard case .rows(let rows) = try StoreChange(bytes) else { return [] }
            return try RowChanges.configuration(in: rows)
        }
    }

    /// The configuration entries whose keys begin with one of the prefixes, all as of one moment.
    package static func configuration(prefixes: [String], in directory: String) throws(StoreError)
        -> [ConfigurationEntry]
    {
        let rocks = directory + "/rocksdb"
        let (options, reading) = (rocksdb_options_create(), rocksdb_readoptions_create())
        let names = [RowFamily.count, .configuration].map { strdup($0.name) }
        defer {
            for name in names { free(name) }
            rocksdb_readoptions_destroy(reading)
            rocksdb_options_destroy(options)
        }
        rocksdb_options_set_max_open_files(options, 64)
        var handles: [OpaquePointer?] = [nil, nil]
        var message: UnsafeMutablePointer<CChar>?
        let database = rocksdb_open_for_read_only_column_families(
            options,
            rocks,
            2,
            names.map { UnsafePointer($0) },
            [options, options],
            &handles,
            0,
            &message
        )
        if let error = RocksDatabase.takeError(message, "cannot read \(rocks)") { throw error }
        defer {
            for handle in handles { rocksdb_column_family_handle_destroy(handle) }
            rocksdb_close(database)
        }
        let iterator: OpaquePointer? = rocksdb_create_iterator_cf(database, reading, handles[1])
        defer { rocksdb_iter_destroy(iterator) }
        var entries: [ConfigurationEntry] = []
        for prefix in prefixes {
            rocksdb_iter_seek(iterator, prefix, prefix.utf8.count)
            while rocksdb_iter_valid(iterator) != 0 {
                var count: Int = 0
                let start: UnsafePointer<CChar>? = rocksdb_iter_key(iterator, &count)
                let bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: start, count: count)
                guard bytes.starts(with: prefix.utf8) else { break }
                let key: String = String(decoding: bytes, as: UTF8.self)
                let value: UnsafePointer<CChar>? = rocksdb_iter_value(iterator, &count)
                entries.append(try RocksDatabase.entry(key, UnsafeRawBufferPointer(start: value, count: count)))
                rocksdb_iter_next(iterator)
            }
            rocksdb_iter_get_error(iterator, &message)
            if let error = RocksDatabase.takeError(message, "cannot read \(rocks)") { throw error }
        }
        return entries
    }
}
