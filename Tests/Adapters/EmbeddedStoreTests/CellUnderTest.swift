import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// The log of a cell for tests: it keeps every change, and commits at once, later or never.
final class RecordedLog: Sendable {
    private struct State {
        var entries: [[UInt8]] = []
        var isHeld = false
        /// What the next submissions are refused with.
        var refusals: [StoreError] = []
        var submissions = 0
        var queue: CommitQueue?
    }

    private let state = Monitor(State())

    /// Every change so far; the first one has the index 1.
    var entries: [[UInt8]] { state.withLock { $0.entries } }
    /// How often a store asked for a commit.
    var submissions: Int { state.withLock { $0.submissions } }

    /// The way into the log for the next active store, whose files contain everything.
    func makeQueue() -> CommitQueue {
        let read: CommitQueue.Reader = { [unowned self] index, _ in
            let all = entries
            guard index <= all.count else { return nil }
            let changes = Array(all.dropFirst(Int(index)).prefix(7))
            return ChangeRun(first: index + 1, changes: changes, isComplete: Int(index) + changes.count == all.count)
        }
        let queue = CommitQueue(appliedIndex: UInt64(entries.count), read: read) { [unowned self] in take($0, $1) }
        state.withLock { $0.queue = queue }
        return queue
    }

    private func take(_ changes: [[UInt8]], _ number: UInt64) {
        state.withLock { state in
            state.submissions += 1
            if !state.refusals.isEmpty {
                state.queue?.refused(number, state.refusals.removeFirst())
                return
            }
            let end = UInt64(state.entries.count + changes.count)
            guard state.queue?.refuseOld(number, at: end, isMarked: false) != true else { return }
            state.entries += changes
            state.queue?.accepted(number, index: UInt64(state.entries.count))
            if !state.isHeld { state.queue?.committed(upTo: UInt64(state.entries.count)) }
        }
        state.signal()
    }

    /// Puts a mark into the log.
    func mark(at time: Timestamp, format: UInt8 = 1) {
        let mark = StoreMark(time: time, format: format)
        state.withLock { state in
            state.entries.append(mark.entry)
            state.queue?.marked(mark, at: UInt64(state.entries.count))
        }
    }

    /// Where a member begins anew whose files have the first `count` changes: at the latest mark, because changes refer to earlier ones.
    func restart(with count: Int) -> Int {
        entries.prefix(count + 1).lastIndex { StoreMark($0) != nil } ?? 0
    }

    /// Refuses the next submissions.
    func refuse(_ errors: StoreError...) { state.withLock { $0.refusals += errors } }

    /// Takes changes, but commits nothing until ``release()``.
    func hold() { state.withLock { $0.isHeld = true } }

    func release() {
        state.withLock { state in
            state.isHeld = false
            state.queue?.committed(upTo: UInt64(state.entries.count))
        }
    }

    /// Waits until there are so many submissions.
    func wait(submissions count: Int) {
        let deadline = hangDeadline()
        state.lock()
        defer { state.unlock() }
        while state.guarded.pointee.submissions < count, monotonicNanoseconds() < deadline {
            state.wait(until: deadline)
        }
    }
}

/// Hears when changes count as written, before anybody else does.
final class WatchedLog: ChangeLog {
    private let log: any ChangeLog
    private let onWrote = Monitor<(@Sendable () -> Void)?>(nil)

    init(_ log: any ChangeLog) { self.log = log }

    var appliedIndex: UInt64 { log.appliedIndex }
    var latestIndex: UInt64 { log.latestIndex }
    var latestMark: PlacedMark? { log.latestMark }
    var format: UInt8 { log.format }
    var isFull: Bool { log.isFull }
    var roomBytes: UInt64 { log.roomBytes }

    func watch(_ action: @escaping @Sendable () -> Void) { onWrote.withLock { $0 = action } }

    func commit(_ changes: [[UInt8]], referringTo earliest: UInt64?) throws(StoreError) -> UInt64 {
        try log.commit(changes, referringTo: earliest)
    }

    func wrote(upTo index: UInt64) {
        onWrote.withLock { $0 }?()
        log.wrote(upTo: index)
    }
}

/// A standby that follows a log, and that may be opened again.
final class StandbyUnderTest {
    let directory: TestDirectory
    private let log: RecordedLog
    private let change: (inout EmbeddedStoreConfiguration) -> Void
    private(set) var store: StandbyStore
    /// The number of changes that were applied.
    private(set) var applied: Int

    init(
        _ log: RecordedLog,
        from applied: Int = 0,
        directory: TestDirectory = TestDirectory(),
        change: @escaping (inout EmbeddedStoreConfiguration) -> Void = { _ in }
    ) throws {
        self.log = log
        self.applied = applied
        self.directory = directory
        self.change = change
        store = try Self.open(directory, change)
    }

    /// The store ends before its directory goes.
    deinit { store.close() }

    private static func open(
        _ directory: TestDirectory,
        _ change: (inout EmbeddedStoreConfiguration) -> Void
    ) throws -> StandbyStore {
        var configuration = EmbeddedStoreConfiguration.small(directory.path)
        change(&configuration)
        return try StandbyStore.open(configuration: configuration)
    }

    /// Applies the changes up to one, or all.
    func follow(to end: Int = .max) throws {
        let entries = log.entries
        while applied < min(end, entries.count) {
            try store.apply(entries[applied])
            applied += 1
        }
    }

    /// Opens the store again, and goes back to an earlier change.
    func restart(from applied: Int) throws {
        store.close()
        store = try Self.open(directory, change)
        self.applied = applied
    }
}

/// Everything that a store returns after its start.
struct StoreContents: Equatable {
    var records: [RecoveredRecord] = []
    var reports: [String] = []
    var backlogs: [TargetBacklog] = []
    var parked: [[ParkedDelivery]] = []
    var messages: [[QueueMessage]] = []
    var counts: [QueueCounts] = []
    var configuration: [ConfigurationEntry] = []
    var archives: [ArchivePage] = []
    var archiveDays: [[ArchiveDay]] = []

    /// Reads a copy of a directory, as a node opens it after a crash.
    init(
        copying directory: TestDirectory,
        _ change: @escaping (inout EmbeddedStoreConfiguration) -> Void = { _ in }
    ) throws {
        let test = try StoreUnderTest(directory: try directory.copy(), change: change)
        (records, reports) = try test.recover()
        backlogs = try test.backlogs()
        for target: UInt64 in 1...3 { parked.append(try test.due(target, now: .max, limit: 10_000)) }
        for queue: UInt64 in 1...2 {
            messages.append(try test.messages(queue, limit: 10_000))
            counts.append(try test.counts(queue, now: 200))
        }
        configuration = try test.configuration("")
        for archive: UInt64 in 1...2 {
            archives.append(try test.archived(.all(archive)))
            archiveDays.append(try test.archiveDays(archive))
        }
        test.close()
    }
}

extension StoreUnderTest {
    /// Puts the store's files on disk.
    @discardableResult
    func persist() throws -> UInt64 {
        try shard.wait { embedded?.persist(completion: $0) }
    }

    /// RocksDB's files, for use while the RocksDB thread waits.
    func rocks() throws -> RocksSpace {
        let work = { @Sendable (engine: RocksEngine) throws(StoreError) in ThreadOwned(try engine.database.space) }
        return try shard.wait { embedded?.submit(.whenWritten, work, completion: $0) }.value
    }
}
