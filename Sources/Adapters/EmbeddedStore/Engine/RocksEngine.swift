import DequeModule
import StorePorts

/// The RocksDB thread: runs operations in order, writes many in one batch, and synchronises the log once for all that wait
/// for it. If no operation waits for it, another thread synchronises the log. Confined to the RocksDB thread once it runs.
///
/// Operations see what earlier ones wrote, even before the batch is written: an overlay contains the changed rows that are
/// looked up by key, and code that walks rows calls ``flush()`` first.
final class RocksEngine {
    /// What the journal may hear only when the rows are on disk.
    private struct JournalNews {
        /// Deliveries that are done.
        var settled: [DeliveryRef] = []
        /// The segments before this one are free.
        var releaseBefore: UInt64?
        /// These and earlier notes cover the rows of the ``ResidentLog`` before this one.
        var residentFloor: UInt64 = 0

        mutating func release(before oldest: UInt64) { releaseBefore = max(oldest, releaseBefore ?? 0) }
    }

    private let path: String
    let configuration: EmbeddedStoreConfiguration
    private let files: FileOperations
    let journal: Journal
    /// The way into the log of a cell; nil for a lone node.
    let changes: CommittedChanges?
    private let gate: ShardGate
    private let space: SpaceGuard
    let floor: RocksFloor
    private let janitor: Janitor
    private let scrubber: Scrubber
    var integrity: StoreIntegrity { scrubber.integrity }
    let precedence = DiskPrecedence()

    /// Nil only between a failed reopening and the next try. No operation runs during this time.
    private var opened: RocksDatabase?
    private(set) var batch: RocksBatch
    var overlay = RowOverlay()
    var recentlyRead = RecentParkedRows()
    var backlogs: Backlogs
    var queues: QueueStates
    var groups: QueueGroups
    var spilled: SpilledIntake
    var archived: ArchivedDeliveries
    let residents: ResidentMessages
    /// Counts the unencrypted messages that moved to a dead-letter queue, which a conversion could miss.
    var plaintextRedrives: UInt64 = 0

    /// Why RocksDB must be reopened before it is used, or nil.
    private var breakage: StoreError?
    private var nextReopen: UInt64 = 0
    private var reopenDelay = RocksEngine.reopenDelays.lowerBound
    /// How many bytes must be free before RocksDB is opened again; nil if there was room when it failed.
    private var neededRoom: UInt64?
    /// The number of written changes. Callers know that they are written, but they may not be on disk yet.
    private var written: UInt64 = 0
    private var uncommitted: [RocksOperation] = []
    /// The number of batches written.
    private var flushes: UInt64 = 0
    /// Failed operations without a completion. They are repeated from `nextRepeat` on.
    private var postponed: [RocksOperation] = []
    private var nextRepeat: UInt64 = 0
    private var finished: [UInt64] = []
    private var posted: (parked: UInt64, spilled: UInt64)
    private var unsynchronised: [RocksOperation] = []
    private var unsynchronisedSince: UInt64?
    private var settledInBatch: [DeliveryRef] = []
    private var untold = JournalNews()
    /// The number of the latest note that the journal has taken.
    private var lastNote: UInt64 = 0
    /// The synchronisation that is under way on another thread, which has ``floor`` meanwhile, and what the journal hears after it.
    private var background: (work: BackgroundSynchronisation, news: JournalNews)?
    /// The same for the active member of a cell, which has no log of RocksDB.
    var persistence: RowPersistence?
    private var isClosing = false

    static let batchBytes = 1 << 20
    private static let reopenDelays: ClosedRange<UInt64> = 20_000_000...1_000_000_000
    private static let repeatDelay: UInt64 = 1_000_000_000
    /// The maximum of postponed operations. If more are lost, deliveries only repeat after a restart.
    private static let postponedLimit = 1 << 16

    /// Opens the database.
    ///
    /// - Throws: the error of RocksDB; `corrupt` when rows that were on disk are missing.
    init(
        path: String,
        configuration: EmbeddedStoreConfiguration,
        files: FileOperations,
        journal: Journal,
        gate: ShardGate,
        space: SpaceGuard,
        floor: RocksFloor,
        janitor: Janitor,
        scrubber: Scrubber
    ) throws(StoreError) {
        self.path = path
        self.configuration = configuration
        self.files = files
        self.journal = journal
        changes = journal.changes
        self.gate = gate
        self.space = space
        self.floor = floor
        self.janitor = janitor
        self.scrubber = scrubber
        let database = try floor.open(
            path,
            configuration,
            integrity: scrubber.integrity,
            hasLog: changes == nil,
            precedence: precedence
        )
        opened = database
        batch = database.makeBatch(isRecorded: changes != nil)
        backlogs = try Backlogs(database)
        queues = try QueueStates(database)
        groups = try QueueGroups(database)
        spilled = try SpilledIntake(database)
        archived = try ArchivedDeliveries(database)
        residents = ResidentMessages(journal)
        posted = (backlogs.total, UInt64(spilled.count))
        janitor.attach(database.space)
        scrubber.attach(database.space)
    }

    /// Runs operations until the last, which closes the store. `spill` runs whenever resident messages are due.
    func run(_ queue: RocksQueue, spill: @escaping @Sendable (RocksEngine) throws(StoreError) -> Void) {
        let lag = configuration.lazySynchronisationMilliseconds * 1_000_000
        while !isClosing, let operations = queue.take(until: earlier(deadline(lag), spillDeadline)) {
            repeatWhenDue()
            for operation in operations { perform(operation) }
            if !isClosing, let due = spillDeadline, due <= monotonicNanoseconds() { performSpill(spill) }
            try? flush()
            if breakage == nil {
                residents.log.advanceFloor()
                if let oldest = residents.takeRelease() { untold.release(before: oldest) }
            }
            postFinished()
            if background?.work.isOver == true { finishBackground() }
            let isOverdue = unsynchronisedSince.map { $0 + lag <= monotonicNanoseconds() } ?? false
            if !unsynchronised.isEmpty || isClosing {
                synchronise()
            } else if background == nil, untold.releaseBefore != nil || isOverdue {
                if !beginBackground(waking: queue) { synchronise() }
            }
            postFinished()
        }
    }

    private func earlier(_ first: UInt64?, _ second: UInt64?) -> UInt64? {
        first.map { min($0, second ?? $0) } ?? second
    }

    /// A spill also reopens RocksDB, which a pending release of segments must wait for.
    private var spillDeadline: UInt64? {
        if breakage != nil, residents.isReleasePending { return residents.nextSpill }
        return residents.log.live.first.map { max(deadline(of: $0), residents.nextSpill) }
    }

    private func performSpill(_ spill: @escaping @Sendable (RocksEngine) throws(StoreError) -> Void) {
        residents.nextSpill = monotonicNanoseconds() + Self.repeatDelay
        let work: @Sendable (RocksEngine) throws(StoreError) -> Void = { engine throws(StoreError) in
            try spill(engine)
            engine.residents.nextSpill = 0
        }
        // The shard ignores this number. With zero, failed attempts would pile up.
        perform(RocksOperation(number: .max, completion: .whenWritten, work: work, fail: { _ in }))
    }

    private func deadline(_ lag: UInt64) -> UInt64? {
        let synchronisation = background == nil ? unsynchronisedSince.map { $0 + lag } : nil
        guard !postponed.isEmpty else { return synchronisation }
        // Whether there is room again is asked now and then.
        let reopening = neededRoom == nil ? nextReopen : monotonicNanoseconds() + Self.reopenDelays.lowerBound
        let repetition = breakage == nil ? nextRepeat : reopening
        return min(synchronisation ?? repetition, repetition)
    }

    private func perform(_ operation: RocksOperation) {
        if operation.isLast { beginClosing() }
        if breakage == nil, let failure = changes?.failure { breakDown(failure) }
        var before = (flushes: flushes, byteCount: batch.byteCount)
        do throws(StoreError) {
            if breakage != nil {
                try reopen()
                before = (flushes, batch.byteCount)
            }
            if let breakage { throw breakage }
            try operation.work(self)
        } catch {
            let isQuarantined = noteCorruption(error)
            // Half of an operation must not be written with the rest of the batch. The earlier part of the batch may have
            // been written.
            let earlier = flushes == before.flushes ? before.byteCount : 0
            if batch.byteCount > earlier { abandonBatch(error) }
            // The operation may only have touched the table on its way to other keys.
            if isQuarantined, breakage == nil { return perform(operation) }
            operation.fail(error)
            end(operation, with: error)
            return
        }
        if batch.isEmpty, uncommitted.isEmpty {
            finish(operation)
        } else {
            uncommitted.append(operation)
            if batch.byteCount >= Self.batchBytes { try? flush() }
        }
        if finished.count >= 64 { postFinished() }
    }

    /// Whether operations go on without unreadable rows. A cell fails over instead, as long as another member has them.
    var acceptsLoss: Bool { changes == nil || integrity.acceptsLoss }

    /// Lets an operation go on without the rows of a quarantined table, and throws any other error.
    func tolerate(_ error: StoreError) throws(StoreError) {
        guard acceptsLoss, let table = TableFile.corruptTable(in: error), try database.isQuarantined(table: table)
        else { throw error }
    }

    /// Records an error if it means corruption. Returns true if it names a table that was not quarantined before.
    @discardableResult
    func noteCorruption(_ error: StoreError) -> Bool {
        integrity.note(error)
        return TableFile.corruptTable(in: error).flatMap { opened?.quarantine(table: $0) } ?? false
    }

    /// Discards the batch after an operation met a corrupt row halfway, and runs the other operations of the batch again. RocksDB
    /// itself is in order, so they need not fail.
    private func rollBack() {
        do throws(StoreError) { try loadState(from: try database) } catch { return breakDown(error) }
        let others = uncommitted
        discardBatch()
        for operation in others { perform(operation) }
    }

    /// Tries postponed operations a last time.
    private func beginClosing() {
        isClosing = true
        if nextReopen != .max { nextReopen = 0 }
        nextRepeat = 0
        repeatWhenDue()
    }

    /// Ends a failed operation that has a completion. Postpones others, because no caller would repeat them.
    private func end(_ operation: RocksOperation, with error: StoreError) {
        guard operation.number == 0 else { return finish(operation) }
        if breakage == nil {
            guard error.code != .corrupt else { return }
            nextRepeat = monotonicNanoseconds() + Self.repeatDelay
        }
        if postponed.count < Self.postponedLimit { postponed.append(operation) }
    }

    private func repeatWhenDue() {
        guard !postponed.isEmpty else { return }
        if breakage != nil { try? reopen() } else if monotonicNanoseconds() >= nextRepeat { repeatPostponed() }
    }

    private func repeatPostponed() {
        let again = postponed
        postponed = []
        for operation in again { perform(operation) }
    }

    /// Writes the batch before a walk over the rows of a queue, of a target, or of the configuration.
    ///
    /// A cell needs some time for each batch. So its store writes only one that contains such rows.
    func flush(before place: StorePlace) throws(StoreError) {
        if changes != nil, batch.changes?.contains(place) == false { return }
        try flush()
    }

    /// Writes what earlier operations put into the batch, so that walks see it.
    ///
    /// - Throws: the error of RocksDB. In this case, the operations in the batch have failed.
    func flush() throws(StoreError) {
        if !batch.isEmpty {
            residents.log.write(to: batch, journal)
            residents.reportSizes(to: &queues)
            backlogs.writeCounts(to: batch)
            queues.writeCounts(to: batch)
            groups.write(to: batch)
            do throws(StoreError) {
                if let changes, let rows = batch.changes {
                    guard rows.bytes.count <= StoreChange.largestBytes else {
                        throw StoreError(.tooLarge, "a change of \(rows.bytes.count) bytes is too large for a cell")
                    }
                    try changes.commit(rows) { () throws(StoreError) in try writeBatch() }
                } else {
                    try writeBatch()
                    if let rows = batch.changes { journal.tap.add([rows.bytes]) }
                    if batch.changes != nil, !journal.tap.isRecording { batch.changes = nil }
                }
                flushes += 1
                reopenDelay = Self.reopenDelays.lowerBound
                written = try database.latestSequence
                janitor.note(batch.removed)
            } catch {
                breakDown(error)
                throw error
            }
        }
        if !batch.isEmpty || !settledInBatch.isEmpty, unsynchronisedSince == nil {
            unsynchronisedSince = monotonicNanoseconds()
        }
        batch.clear()
        overlay.removeAll()
        untold.settled.append(contentsOf: settledInBatch)
        settledInBatch.removeAll(keepingCapacity: true)
        for operation in uncommitted { finish(operation) }
        uncommitted.removeAll(keepingCapacity: true)
    }

    /// Writes the batch, and has the tap of a lone node record from a new mark on.
    func markTap(_ settings: ChangeTap.Settings) throws(StoreError) -> PlacedMark {
        try flush()
        written = try database.latestSequence
        batch.changes = RowChanges()
        return journal.tap.mark(settings)
    }

    private func writeBatch() throws(StoreError) {
        if let fault = files.engineFault() { throw fault }
        try database.write(batch)
    }

    private func finish(_ operation: RocksOperation) {
        guard operation.number != 0 else { return }
        switch operation.completion {
        case .whenWritten: finished.append(operation.number)
        case .whenSynchronised: unsynchronised.append(operation)
        case .inSendOrder:
            if unsynchronised.isEmpty { finished.append(operation.number) } else { unsynchronised.append(operation) }
        }
    }

    private func postFinished() {
        let counts = (parked: backlogs.total, spilled: UInt64(spilled.count))
        // The shard counts what a durable send adds until the send completes, so the sizes come with its completion.
        let sizes = unsynchronised.isEmpty ? queues.takeChanges() : []
        guard !finished.isEmpty || !sizes.isEmpty || counts != posted else { return }
        gate.post(
            operations: finished,
            parked: counts.parked,
            spilled: counts.spilled,
            residentBytes: residents.memoryBytes,
            sizes: sizes
        )
        posted = counts
        finished.removeAll(keepingCapacity: true)
    }

    /// Begins to synchronise the log on another thread. Returns false if this thread must do it, or if the disk has nothing to do.
    private func beginBackground(waking queue: RocksQueue) -> Bool {
        guard unsynchronisedSince != nil, changes == nil, breakage == nil, let opened else { return false }
        let synchronise = floor.prepareSynchronisation(of: opened)
        let work = try? BackgroundSynchronisation(waking: queue) { [files] () throws(StoreError) in
            if let fault = files.engineFault() { throw fault }
            try synchronise()
        }
        guard let work else { return false }
        background = (work, takeNews())
        return true
    }

    /// Waits for the synchronisation on the other thread, if there is one. After a failure, the next synchronisation does its work too.
    private func finishBackground() {
        guard let (work, news) = background else { return }
        background = nil
        do throws(StoreError) {
            try precedence.synchronising(work.finish)
            tell(news)
        } catch {
            untold.settled += news.settled
            if let oldest = news.releaseBefore { untold.release(before: oldest) }
            unsynchronisedSince = monotonicNanoseconds()
            if breakage == nil { breakDown(error) }
        }
    }

    private func synchronise() {
        finishBackground()
        // Members of a cell repeat what their disks may lack.
        if unsynchronisedSince != nil, changes == nil {
            do throws(StoreError) {
                if breakage != nil {
                    try reopen()
                    try flush()
                }
                if let fault = files.engineFault() { throw fault }
                try precedence.synchronising { () throws(StoreError) in try floor.synchronise(try database) }
            } catch {
                let outcome = StoreError(error.code == .full ? .full : .failed, error.message)
                // The other operations only wait for their turn. Their rows are written, and the deliveries that these
                // replace stay in the journal until the rows are on disk.
                for operation in unsynchronised where operation.completion == .whenSynchronised {
                    operation.fail(outcome)
                }
                if breakage == nil { breakDown(error) }
                unsynchronisedSince = monotonicNanoseconds()
                finished.append(contentsOf: unsynchronised.map(\.number))
                unsynchronised.removeAll(keepingCapacity: true)
                return
            }
        }
        finished.append(contentsOf: unsynchronised.map(\.number))
        unsynchronised.removeAll(keepingCapacity: true)
        tell(takeNews())
    }

    /// What the journal may hear once everything is on disk that is written now.
    private func takeNews() -> JournalNews {
        defer { untold = JournalNews() }
        unsynchronisedSince = nil
        archived.prepareNote()
        untold.residentFloor = residents.log.floor
        return untold
    }

    private func tell(_ news: JournalNews) {
        if !news.settled.isEmpty {
            let note = journal.note(deliveries: news.settled, events: [])
            archived.noted(note)
            if note != .max { lastNote = note }
        }
        residents.log.noted(before: news.residentFloor, by: lastNote)
        if let oldest = news.releaseBefore, changes?.failure == nil {
            do throws(StoreError) { try journal.release(before: oldest) } catch { integrity.reportFailure(error) }
        }
    }

    /// Discards the changes of the batch, also in memory, and has RocksDB reopened. After a failed write, RocksDB may
    /// refuse everything that follows. Reopening reads back the contents of its log.
    private func breakDown(_ error: StoreError) {
        breakage = error
        nextReopen = changes?.failure == nil ? monotonicNanoseconds() + reopenDelay : .max
        neededRoom = error.code == .full && nextReopen != .max ? missingRoom : nil
        for operation in uncommitted {
            operation.fail(error)
            end(operation, with: error)
        }
        discardBatch()
    }

    private func discardBatch() {
        uncommitted.removeAll(keepingCapacity: true)
        settledInBatch.removeAll(keepingCapacity: true)
        batch.clear()
        overlay.removeAll()
        recentlyRead.removeAll()
    }

    /// Discards what an operation wrote since its last ``flush()``. For operations that stop early and return a partial
    /// result.
    func abandonBatch(_ error: StoreError) {
        guard breakage == nil, !batch.isEmpty else { return }
        if error.code == .corrupt { rollBack() } else { breakDown(error) }
    }

    /// The free bytes that opening RocksDB needs, if there are fewer.
    private var missingRoom: UInt64? {
        let inMemory = changes == nil ? 0 : opened?.space.unflushedBytes ?? 0
        let needed = RocksFloor.neededRoom(path) + inMemory
        return (files.freeBytes(configuration.directory) ?? .max) < needed ? needed : nil
    }

    /// On a full disk, RocksDB is opened again as soon as there is room. After any other failure, only time can tell.
    private var mayReopen: Bool {
        guard let neededRoom else { return monotonicNanoseconds() >= nextReopen }
        return (files.freeBytes(configuration.directory) ?? .max) >= neededRoom
    }

    private func reopen() throws(StoreError) {
        guard let breakage else { return }
        guard mayReopen else { throw breakage }
        finishBackground()
        // RocksDB terminates the process if there is no room for the contents of its logs.
        neededRoom = missingRoom
        try RocksFloor.requireRoom(for: configuration.directory, rocks: path, files: files)
        try keepRowsOfMember()
        reopenDelay = min(reopenDelay * 2, Self.reopenDelays.upperBound)
        nextReopen = monotonicNanoseconds() + reopenDelay
        if let fault = files.engineFault() { throw fault }
        janitor.detach()
        scrubber.detach()
        opened = nil
        let database = try floor.open(
            path,
            configuration,
            integrity: integrity,
            hasLog: changes == nil,
            precedence: precedence
        )
        let found = database.latestSequence
        guard found >= written else {
            // The lost changes were not on disk, so the journal still contains them. Only a restart reads them from there.
            let what = "\(path) lost the changes \(found + 1) to \(written); start again to repeat them"
            let loss = StoreError(.failed, what)
            self.breakage = loss
            nextReopen = .max
            throw loss
        }
        // A write that has failed has taken effect, and the tap lacks it.
        if found > written { journal.tap.interrupt() }
        batch = database.makeBatch(isRecorded: changes != nil || journal.tap.isRecording)
        try loadState(from: database)
        opened = database
        janitor.attach(database.space)
        scrubber.attach(database.space)
        self.breakage = nil
        repeatPostponed()
    }

    /// Replaces the state in memory by what the database has.
    private func loadState(from database: RocksDatabase) throws(StoreError) {
        backlogs = try Backlogs(database)
        queues = try QueueStates(database, former: queues)
        groups = try QueueGroups(database)
        spilled = try SpilledIntake(database)
        archived = try ArchivedDeliveries(database)
        // A write that has failed may have taken effect.
        noteFromStart(archived.deliveries)
        try reloadResidents(from: database)
    }

    /// Writes the rows that the active member of a cell has only in memory, before the database closes. If that fails, the store ends,
    /// and the next process repeats the log of the cell.
    private func keepRowsOfMember() throws(StoreError) {
        guard let changes else { return }
        if neededRoom != nil, let breakage { throw breakage }
        do throws(StoreError) {
            try persistence?.finish()
            try opened?.completeFiles()
        } catch {
            nextReopen = .max
            throw changes.end(error)
        }
    }

    /// The open database.
    var database: RocksDatabase {
        get throws(StoreError) {
            guard let opened else { throw breakage ?? StoreError(.closed, "the store is closed") }
            return opened
        }
    }

    /// Marks deliveries as done in the journal, once the current writes are on disk.
    func noteWhenSynchronised(_ refs: some Sequence<DeliveryRef>) {
        settledInBatch.append(contentsOf: refs)
    }

    /// The same for deliveries whose rows existed when the database was opened.
    func noteFromStart(_ refs: [DeliveryRef]) {
        guard !refs.isEmpty else { return }
        untold.settled.append(contentsOf: refs)
        unsynchronisedSince = monotonicNanoseconds()
    }

    /// Releases journal segments once no resident message needs them and the current writes are on disk.
    func releaseSegments(before oldest: UInt64) {
        residents.requestRelease(before: oldest)
    }

    /// Throws when the disk has too little room for a durable write.
    func requireSpace() throws(StoreError) {
        if space.isFull(now: monotonicNanoseconds()) { throw space.error }
    }

    /// Closes the database. Called when ``run(_:)`` has returned.
    func shutDown() {
        // After a failure, the log of the cell still has the rows.
        try? persistence?.finish()
        try? opened?.completeFiles()
        janitor.end()
        scrubber.end()
        // After a crash, the journal would hear nothing more.
        try? background?.work.finish()
        background = nil
        opened = nil
    }
}
