import StorePorts

/// The store of a standby: it repeats the changes of the active member, so that ``EmbeddedStore`` can open its directory as
/// after a crash, once the store is closed. Confined to one thread.
///
/// After an error, the store takes nothing more. Close it, open it again, and repeat the changes from the last point that was put on
/// disk.
public final class StandbyStore {
    let directory: DataDirectory
    private let floor: RocksFloor
    private let sequences: SequenceFile
    private var turn: UInt64
    private(set) var sequenceLimit: UInt64
    private(set) var journal: StandbyJournal
    private let janitor: Janitor
    let watermark: JournalWatermark
    let scrubber: Scrubber
    private var threads: [WorkerThread] = []
    /// Nil once the store is closed.
    private var database: RocksDatabase?
    private let batch: RocksBatch
    private var frames = RecentFrames()
    let files: FileOperations
    private var failure: StoreError?
    /// Whether RocksDB has found damage in its files. A change that cannot be read is no such damage.
    public private(set) var isDamaged = false
    /// The newest format of changes that this store reads.
    private let newestFormat: UInt8

    /// Opens the store in a directory, creating it when it is missing.
    ///
    /// - Throws: `failed` when another process uses the directory or the disk fails, `corrupt` when the files are damaged, `full` when
    ///   the disk has too little room to start.
    public static func open(configuration: EmbeddedStoreConfiguration, integrity: StoreIntegrity? = nil)
        throws(StoreError) -> StandbyStore
    {
        try StandbyStore(configuration, files: .system, integrity: integrity)
    }

    init(
        _ configuration: EmbeddedStoreConfiguration,
        files: FileOperations,
        integrity: StoreIntegrity? = nil,
        newestFormat: UInt8 = StoreMark.newestFormat
    ) throws(StoreError) {
        self.files = files
        self.newestFormat = newestFormat
        directory = try DataDirectory(configuration.directory, files: files)
        directory.note(writer: configuration.program)
        BackupStaging(of: directory.path).removeLeftovers()
        try RocksFloor.requireRoom(for: directory.path, rocks: directory.rocks, files: files)
        journal = try StandbyJournal(
            directory: directory.journal,
            segmentBytes: Journal.segmentBytes(configuration),
            files: files
        )
        sequences = try SequenceFile(path: directory.sequences, files: files, isExpected: journal.isUsed)
        if sequences.foundTurn == 0 {
            // The active member's store takes a file without a number for a damaged one.
            let code = sequences.reserve(below: 1, turn: 1)
            guard code == 0 else { throw fileError(code, "cannot write \(directory.sequences)") }
        }
        turn = max(sequences.foundTurn, 1)
        sequenceLimit = sequences.found
        floor = try RocksFloor(path: directory.floor, files: files, isExpected: journal.isUsed)
        let extent = try JournalExtent.recorded(in: directory.path) ?? journal.extent
        watermark = try JournalWatermark(extent, in: directory.floor)
        let integrity = integrity ?? StoreIntegrity(directory: directory.path)
        let database = try floor.open(directory.rocks, configuration, integrity: integrity, hasLog: false)
        batch = database.makeBatch()
        let space = SpaceGuard(path: directory.path, minimum: configuration.minimumFreeBytes, files: files)
        janitor = Janitor(configuration: configuration, space: space, purge: integrity.purge)
        scrubber = Scrubber(configuration, integrity, watermark)
        self.database = database
        janitor.attach(database.space)
        scrubber.attach(database.space)
        threads.append(try WorkerThread(name: "busbar-janitor") { [janitor] in janitor.run() })
        threads.append(try WorkerThread(name: "busbar-scrub") { [scrubber] in scrubber.run() })
    }

    deinit {
        close()
    }

    /// Repeats a change. Repeating changes again, in order, from any earlier ``StoreMark`` on does no harm.
    ///
    /// - Throws: `corrupt` when the change cannot be read, as when a later version of the program has written it.
    public func apply(_ change: [UInt8]) throws(StoreError) {
        let database = try usable
        do throws(StoreError) {
            let change = try ChangePacker.expand(change)
            try change.read { bytes throws(StoreError) in try apply(try StoreChange(bytes), to: database) }
            frames.note(change)
        } catch {
            failure = error
            throw error
        }
    }

    var usable: RocksDatabase {
        get throws(StoreError) {
            if let failure { throw failure }
            guard let database else { throw StoreError(.closed, "the store is closed") }
            return database
        }
    }

    private func apply(_ change: StoreChange, to database: RocksDatabase) throws(StoreError) {
        switch change {
        case .segment(let header):
            try watermark.release(before: header.oldestLive)
            try journal.begin(header)
            watermark.advance(segment: header.number, end: JournalFormat.pageBytes)
        case .frames(let segment, let offset, let bytes):
            try journal.write(bytes, segment: segment, at: offset)
            watermark.advance(segment: segment, end: offset + bytes.count)
        case .sequences(let limit):
            // Repeated reservations are lower.
            if limit > sequenceLimit { try reserveSequences(below: limit) }
        case .rows(let rows):
            defer { batch.clear() }
            try RowChanges.read(rows, into: batch, frames)
            try notingDamage { () throws(StoreError) -> Void in
                if let fault = files.engineFault() { throw fault }
                try database.write(batch)
            }
            janitor.note(batch.removed)
        case .mark(let mark):
            if let obstacle = StoreMark.obstacle(to: mark.format, reading: newestFormat) {
                throw StoreError(.corrupt, obstacle)
            }
            try StoreFormat.raise(in: directory.path, for: mark.format)
        }
    }

    private func reserveSequences(below limit: UInt64) throws(StoreError) {
        let code: Int32 = sequences.reserve(below: limit, turn: turn + 1)
        guard code == 0 else { throw fileError(code, "cannot write \(directory.sequences)") }
        turn += 1
        sequenceLimit = limit
    }

    /// Durably leaves out sequences, and returns the lowest one that the store can still use. As at a start, a store that has
    /// reached 2^62 leaves out no more.
    package func skipSequences(_ count: UInt64) throws(StoreError) -> UInt64 {
        _ = try usable
        if sequenceLimit < 1 << 62 { try reserveSequences(below: sequenceLimit + min(count, 1 << 62)) }
        return sequenceLimit
    }

    private func notingDamage<Value>(_ work: () throws(StoreError) -> Value) throws(StoreError) -> Value {
        do throws(StoreError) { return try work() } catch {
            if error.code == .corrupt { isDamaged = true }
            throw error
        }
    }

    /// Reads every configuration entry whose key begins with `prefix`, by key.
    public func configuration(prefix: String) throws(StoreError) -> [ConfigurationEntry] {
        let database = try usable
        return try notingDamage { () throws(StoreError) -> [ConfigurationEntry] in
            try database.configuration(prefix: prefix)
        }
    }

    /// The lowest key of a configuration entry that is not below this one.
    package func firstConfigurationKey(from key: String) throws(StoreError) -> String? {
        let database: RocksDatabase = try usable
        return try notingDamage { () throws(StoreError) -> String? in try database.firstConfigurationKey(from: key) }
    }

    /// Puts everything that was applied on disk.
    public func persist() throws(StoreError) {
        _ = try usable
        do throws(StoreError) {
            try journal.synchronise()
            let code = sequences.synchronise()
            guard code == 0 else { throw fileError(code, "cannot fsync \(directory.sequences)") }
        } catch {
            // The system may have dropped what it could not put on disk.
            failure = error
            throw error
        }
        try persistRows()
    }

    /// Puts the rows on disk, of which the latest are only in memory. Call it before ``close()`` if this member takes over.
    public func persistRows() throws(StoreError) {
        let database = try usable
        do throws(StoreError) {
            try notingDamage { () throws(StoreError) -> Void in
                if let fault = files.engineFault() { throw fault }
                try floor.synchronise(database)
            }
        } catch {
            failure = error
            throw error
        }
    }

    /// Closes the store, so that an ``EmbeddedStore`` can open its directory. Only ``persistRows()`` tells whether all rows are there.
    public func close() {
        guard database != nil else { return }
        try? database?.completeFiles()
        janitor.end()
        scrubber.end()
        for thread in threads { thread.join() }
        database = nil
        directory.unlock()
    }
}
