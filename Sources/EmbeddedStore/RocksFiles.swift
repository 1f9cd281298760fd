import CStore

/// The system's files for RocksDB, with a listener that runs before RocksDB keeps the disk busy. A database needs this object until the
/// database is closed.
final class RocksFiles {
    typealias Listener = @Sendable (DiskPrecedence.Work) -> Void

    private final class Context: Sendable {
        let listener: Listener

        init(_ listener: @escaping Listener) { self.listener = listener }
    }

    private let context: Context
    private let files: OpaquePointer

    init(_ listener: @escaping Listener) {
        context = Context(listener)
        files = busbar_rocksdb_files_create(
            { context, isLog in
                guard let context else { return }
                Unmanaged<Context>.fromOpaque(context).takeUnretainedValue().listener(isLog ? .log : .tables)
            },
            Unmanaged.passUnretained(context).toOpaque()
        )
    }

    deinit {
        busbar_rocksdb_files_destroy(files)
    }

    /// Lets a database that is opened with these options use the files.
    func use(in tuning: RocksTuning) {
        busbar_rocksdb_files_use(files, tuning.database)
    }
}
