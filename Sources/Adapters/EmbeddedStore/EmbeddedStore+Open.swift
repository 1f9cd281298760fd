import Glibc
import StorePorts

/// The parts of an opened store, before its threads run.
struct StoreParts {
    var configuration: EmbeddedStoreConfiguration
    var directory: DataDirectory
    var journal: Journal
    var queue: RocksQueue
    var janitor: Janitor
    var scrubber: Scrubber
    var gate: ShardGate
    var space: SpaceGuard
    var precedence: DiskPrecedence
    var table: IntakeTable
    var reports: [String]
    var start: Journal.Start
    var parked: UInt64
    var spilled: UInt64
    var latestSpilled: UInt64
}

extension EmbeddedStore {
    /// Opens the store in a directory, creating it when it is missing.
    ///
    /// Reads the whole journal. After a crash, this can block the calling thread for some seconds.
    ///
    /// - Parameters:
    ///   - configuration: where the data is, and how much.
    ///   - gap: how many sequences to skip. It must differ each time. Otherwise, a data directory that was restored from a
    ///     copy would use the same sequences again as after the copy was made, and other cells would take new events for
    ///     duplicates.
    ///   - changes: where changes become durable for a cell of several nodes; nil for a lone node. End it before the store is
    ///     released, because the store's threads may wait in it.
    ///   - integrity: records the corruption of this directory; nil if nobody else needs it.
    ///   - executor: runs closures on the shard, on a later turn and in order. Other threads call it too.
    /// - Returns: the store, which belongs to the shard. Call ``recover(visit:completion:)`` first.
    /// - Throws: `failed` when another process uses the directory or the disk fails, `corrupt` when the format of the data
    ///   is unknown or RocksDB's files are damaged, `full` when the disk has too little room to start.
    public static func open(
        configuration: EmbeddedStoreConfiguration,
        leavingOut gap: UInt64 = .random(in: 0..<1 << 40),
        changes: (any ChangeLog)? = nil,
        integrity: StoreIntegrity? = nil,
        executor: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void
    ) throws(StoreError) -> EmbeddedStore {
        try open(
            configuration: configuration,
            leavingOut: gap,
            changes: changes,
            integrity: integrity,
            files: .system,
            executor: executor
        )
    }

    static func open(
        configuration: EmbeddedStoreConfiguration,
        leavingOut gap: UInt64 = 0,
        changes log: (any ChangeLog)? = nil,
        integrity: StoreIntegrity? = nil,
        files: FileOperations,
        executor: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void
    ) throws(StoreError) -> EmbeddedStore {
        let directory = try DataDirectory(configuration.directory, files: files)
        directory.note(writer: configuration.program)
        BackupStaging(of: directory.path).removeLeftovers()
        try RocksFloor.requireRoom(for: directory.path, rocks: directory.rocks, files: files)
        let space = SpaceGuard(
            path: configuration.directory,
            minimum: configuration.minimumFreeBytes,
            files: files,
            changes: log
        )
        let gate = ShardGate(executor: executor)
        let changes = log.map { CommittedChanges($0, gate: gate) }
        let scan = try JournalScan(directory: directory.journal)
        let wasUsed = scan.hasFiles || access(directory.rocks + "/CURRENT", F_OK) == 0
        let sequences = try SequenceFile(path: directory.sequences, files: files, isExpected: wasUsed)
        let floor = try RocksFloor(path: directory.floor, files: files, isExpected: scan.hasFiles)
        let integrity = integrity ?? StoreIntegrity(directory: directory.path)
        let (watermark, reports) = try check(scan, in: directory, integrity, isMember: changes != nil)
        let start = try makeStart(scan, sequences, changes, gap: gap)
        let journal = Journal(
            configuration: configuration,
            directory: directory.journal,
            start: start,
            files: files,
            space: space,
            sequences: sequences,
            watermark: watermark,
            changes: changes
        )
        do throws(StoreError) {
            return try open(journal, start, (scan.table, reports), directory, floor, gate, integrity)
        } catch {
            if TableFile.corruptTable(in: error) != nil { integrity.note(error) }
            throw error
        }
    }

    /// Opens RocksDB behind a recovered journal, and starts the threads.
    private static func open(
        _ journal: Journal,
        _ start: Journal.Start,
        _ scan: (table: IntakeTable, reports: [String]),
        _ directory: DataDirectory,
        _ floor: RocksFloor,
        _ gate: ShardGate,
        _ integrity: StoreIntegrity
    ) throws(StoreError) -> EmbeddedStore {
        let (configuration, files, space) = (journal.configuration, journal.files, journal.space)
        let scrubber = Scrubber(configuration, integrity, journal.watermark)
        let queue = RocksQueue()
        let janitor = Janitor(
            configuration: configuration,
            queue: queue,
            journal: journal,
            space: space,
            purge: integrity.purge
        )
        let engine = try RocksEngine(
            path: directory.rocks,
            configuration: configuration,
            files: files,
            journal: journal,
            gate: gate,
            space: space,
            floor: floor,
            janitor: janitor,
            scrubber: scrubber
        )
        var table = scan.table
        try removeMoved(from: &table, engine)
        try engine.recoverResidents(settling: &table)
        let parts = StoreParts(
            configuration: configuration,
            directory: directory,
            journal: journal,
            queue: queue,
            janitor: janitor,
            scrubber: scrubber,
            gate: gate,
            space: space,
            precedence: engine.precedence,
            table: table,
            reports: scan.reports,
            start: start,
            parked: engine.backlogs.total,
            spilled: UInt64(engine.spilled.count),
            latestSpilled: engine.spilled.latest
        )
        let store = EmbeddedStore(parts)
        store.start(try startThreads(parts, engine))
        return store
    }

    /// Compares the journal with its watermark. A single node goes on with the readable events, and records the loss.
    ///
    /// - Throws: `corrupt` for a member of a cell, which would make the loss permanent on all members.
    private static func check(
        _ scan: JournalScan,
        in directory: DataDirectory,
        _ integrity: StoreIntegrity,
        isMember: Bool
    ) throws(StoreError) -> (watermark: JournalWatermark, reports: [String]) {
        let (findings, extent) = try scan.compare(withRecordIn: directory.path)
        if isMember, let first = findings.first, !integrity.acceptsLoss {
            for finding in findings { integrity.add(finding) }
            throw StoreError(.corrupt, "\(first.file): \(first.detail)")
        }
        let losses = scan.losses(findings)
        for loss in losses { integrity.add(Corruption(file: Corruption.lostEvents, detail: loss)) }
        integrity.clear(Set(findings.map(\.file)))
        return (try JournalWatermark(extent, in: directory.floor), scan.reports.isEmpty ? losses : scan.reports)
    }

    /// Sequences start above all that may have been used. The first block is reserved before anything takes a sequence.
    private static func makeStart(
        _ scan: JournalScan,
        _ sequences: SequenceFile,
        _ changes: CommittedChanges?,
        gap: UInt64
    ) throws(StoreError) -> Journal.Start {
        let used = max(sequences.found, scan.highestSequence + 1, 1)
        // This limit is reached only after millions of starts. Then starts skip nothing more, and events use the rest.
        let next = used < 1 << 62 ? used + min(gap, 1 << 62) : used
        let limit = next + sequenceBlock
        try sequences.reserve(below: limit, turn: sequences.foundTurn + 1, through: changes)
        return Journal.Start(
            live: scan.live,
            free: scan.free,
            nextSegment: scan.nextSegment,
            nextFrame: scan.nextFrame,
            lastEnd: scan.lastEnd,
            nextFileIndex: scan.nextFileIndex,
            nextSequence: next,
            sequenceLimit: limit
        )
    }

    private static var sequenceBlock: UInt64 { Journal.sequenceBlock }

    /// Removes deliveries that were parked, spilled or archived, but whose note in the journal was lost. They belong to
    /// RocksDB's rows now. The note is written again, otherwise the deliveries would return at the next opening if their rows were
    /// removed before their segment.
    private static func removeMoved(from table: inout IntakeTable, _ engine: RocksEngine) throws(StoreError) {
        let moved = Array(engine.spilled.deliveries) + engine.archived.deliveries + (try parked(in: table, engine))
        engine.noteFromStart(moved.filter { table.settle($0, moved: true) != .unknown })
    }

    private static func parked(in table: IntakeTable, _ engine: RocksEngine) throws(StoreError) -> [DeliveryRef] {
        guard engine.backlogs.total > 0, table.unresolved > 0 else { return [] }
        var parked: [DeliveryRef] = []
        var cursor = IntakeTable.Cursor()
        while let part = table.walk(cursor, limit: 4096) {
            for record in part.records {
                for target in record.targets where engine.backlogs[target].count > 0 {
                    let ref = DeliveryRef(event: record.sequence, target: target)
                    if try engine.parkedRow(ref) != nil { parked.append(ref) }
                }
            }
            cursor = part.next
        }
        return parked
    }

    private static func startThreads(_ parts: StoreParts, _ engine: RocksEngine) throws(StoreError) -> [WorkerThread] {
        let writer = ThreadOwned(
            JournalWriter(journal: parts.journal, start: parts.start, gate: parts.gate, precedence: parts.precedence)
        )
        let owned = ThreadOwned(engine)
        let queue = parts.queue
        let (janitor, scrubber) = (parts.janitor, parts.scrubber)
        var threads: [WorkerThread] = []
        do {
            threads.append(try WorkerThread(name: "busbar-journal") { writer.value.run() })
            threads.append(try WorkerThread(name: "busbar-janitor") { janitor.run() })
            threads.append(try WorkerThread(name: "busbar-scrub") { scrubber.run() })
            threads.append(
                try WorkerThread(name: "busbar-rocksdb") {
                    owned.value.run(queue) { engine throws(StoreError) in try engine.spillOldResidents() }
                    owned.value.shutDown()
                }
            )
            return threads
        } catch {
            parts.journal.end(.abandon)
            janitor.end()
            scrubber.end()
            for thread in threads { thread.join() }
            throw error
        }
    }
}
