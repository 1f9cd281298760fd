import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// Reads a store's stream as an uploader does, and keeps everything.
final class SourceUnderTest {
    let source: StoreSource
    private(set) var stream: UInt64 = 0
    private(set) var read = ChangeRun(first: 1, changes: [], isComplete: false)

    /// The clock advances by `step` milliseconds whenever it is read.
    init(_ test: StoreUnderTest, bufferBytes: Int = 64 << 20, step: Int64 = 100) throws {
        let time = Monitor<Int64>(0)
        let feed = StoreFeed(of: try #require(test.embedded), bufferBytes: bufferBytes) {
            time.withLock { time in
                time += step
                return .at(time)
            }
        }
        source = StoreSource(feed, origin: .sample)
    }

    func begin(_ checkpoint: SourceCheckpoint) {
        stream = checkpoint.stream
        read = ChangeRun(first: checkpoint.start + 1, changes: [], isComplete: false)
    }

    /// Makes a checkpoint, and follows its stream if that is new.
    func checkpoint() throws -> SourceCheckpoint {
        let checkpoint = try source.checkpoint()
        if checkpoint.stream != stream { begin(checkpoint) }
        return checkpoint
    }

    /// Reads all changes. Returns false at a gap.
    func follow() throws -> Bool {
        while let run = try source.changes(of: stream, after: read.last, bytes: 20_000) {
            try #require(run.first == read.last + 1 && (run.isComplete || !run.changes.isEmpty))
            read.changes += run.changes
            if run.isComplete { return true }
        }
        return false
    }

    /// Restores a checkpoint, and repeats the changes that were read, or the first ones of them.
    func restore(_ copy: TestDirectory, limit: Int = .max) throws -> TestDirectory {
        let (backup, restored) = (try Backup(at: copy.path), TestDirectory())
        try backup.verify()
        let mark = try #require(backup.manifest.log?.mark)
        let changes = read.changes.dropFirst(Int(mark.index - read.first))
        #expect(changes.first.flatMap { StoreMark($0) }?.time == mark.time)
        try backup.restore(to: restored.path)
        // With small segments, because the tests copy the directory.
        let store = try StandbyStore.open(configuration: .small(restored.path))
        defer { store.close() }
        for change in changes.prefix(limit) { try store.apply(change) }
        try store.persist()
        return restored
    }

    /// Expects that a checkpoint and the stream give the store, which is closed for that.
    func expectEqual(_ copies: [TestDirectory], to test: StoreUnderTest, _ comment: Comment? = nil) throws {
        test.close()
        try #require(try follow(), comment)
        let (rows, contents) = (try test.directory.rows(), try StoreContents(copying: test.directory))
        for copy in copies {
            let restored = try restore(copy)
            let found = try restored.rows()
            #expect(RowFamily.allCases.filter { found[$0] != rows[$0] } == [], comment)
            let isEqual = try StoreContents(copying: restored) == contents
            #expect(isEqual, comment)
        }
    }
}

extension SourceCheckpoint {
    /// Copies the folder as an upload does, and releases it.
    func upload() throws -> TestDirectory {
        let copy = TestDirectory()
        let copier = FileCopier(files: .system)
        for path in files.manifest.files.map(\.path) + [BackupManifest.name] {
            _ = try copier.copy(path, from: files.folder, to: copy.path)
        }
        try files.check()
        files.release()
        return copy
    }
}

extension TestDirectory {
    /// The keys and values of a closed store.
    func rows() throws -> [RowFamily: [[UInt8]]] {
        let copy = try copy()
        return try withExtendedLifetime(copy) {
            let database = try RocksDatabase.open(
                path: copy.path + "/rocksdb",
                memtableBytes: 1 << 20,
                cacheBytes: 1 << 20,
                mayCreate: false
            )
            defer { withExtendedLifetime(database) {} }
            var all: [RowFamily: [[UInt8]]] = [:]
            for family in RowFamily.allCases {
                let rows = database.rows(family, from: [0], before: nil)
                while rows.isValid {
                    all[family, default: []] += [Array(rows.key), Array(rows.value)]
                    rows.next()
                }
                try rows.check()
            }
            return all
        }
    }
}
