import CStore
import StorePorts

/// The system's files for RocksDB, with callbacks that run on RocksDB's threads. A database needs this object until the database is
/// closed.
final class RocksFiles {
    typealias Listener = @Sendable (DiskPrecedence.Work) -> Void

    /// What the store observes to detect corruption.
    struct Observer: Sendable {
        /// Gets the number and the size of a MANIFEST after each fsync.
        var manifestSynced: @Sendable (RocksLog) -> Void = { _ in }
        /// Gets the error of a compaction that could not read a table. The database stays writable.
        var compactionFailed: @Sendable (RowFamily, StoreError) -> Void = { _, _ in }
    }

    private final class Context: Sendable {
        let listener: Listener?
        let observer: Observer

        init(_ listener: Listener?, _ observer: Observer) { (self.listener, self.observer) = (listener, observer) }

        static func at(_ pointer: UnsafeMutableRawPointer?) -> Context? {
            pointer.map { Unmanaged<Context>.fromOpaque($0).takeUnretainedValue() }
        }
    }

    private let context: Context
    private let files: OpaquePointer

    /// Creates the files. `listener` runs before RocksDB keeps the disk busy.
    init(_ listener: Listener?, _ observer: Observer) {
        context = Context(listener, observer)
        let callbacks = busbar_rocksdb_callbacks(
            context: Unmanaged.passUnretained(context).toOpaque(),
            before_disk_work: { context, isLog in Context.at(context)?.listener?(isLog ? .log : .tables) },
            manifest_synced: { context, number, byteCount in
                Context.at(context)?.observer.manifestSynced(RocksLog(number: number, byteCount: byteCount))
            },
            is_corrupt_table: { text in
                text.flatMap { TableFile.corruptTable(in: RocksDatabase.error(String(cString: $0), "")) } != nil
            },
            compaction_failed: { context, name, text in
                guard let name, let text, let family = RowFamily(name: String(cString: name)) else { return }
                let error = RocksDatabase.error(String(cString: text), "cannot compact \(family.name)")
                Context.at(context)?.observer.compactionFailed(family, error)
            }
        )
        files = busbar_rocksdb_files_create(callbacks)
    }

    deinit {
        busbar_rocksdb_files_destroy(files)
    }

    /// Lets a database that is opened with these options use the files.
    func use(in tuning: RocksTuning) {
        busbar_rocksdb_files_use(files, tuning.database)
    }
}
