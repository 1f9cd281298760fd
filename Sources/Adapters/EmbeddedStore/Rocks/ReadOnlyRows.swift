import CRocksDB
import Glibc
import StorePorts

/// Reads from a closed store or a backup. It takes no lock, and changes no file.
package enum ReadOnlyRows {
    /// A configuration entry; nil if the store does not have it.
    package static func configuration(_ key: String, in directory: String) throws(StoreError) -> ConfigurationEntry? {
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
        var count = 0
        let value = rocksdb_get_cf(database, reading, handles[1], key, key.utf8.count, &count, &message)
        if let error = RocksDatabase.takeError(message, "cannot read \(rocks)") { throw error }
        guard let value else { return nil }
        defer { rocksdb_free(value) }
        return try RocksDatabase.entry(key, UnsafeRawBufferPointer(start: value, count: count))
    }
}
