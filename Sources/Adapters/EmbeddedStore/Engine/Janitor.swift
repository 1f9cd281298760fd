import StorePorts

/// The janitor's thread: gives the disk space of removed rows back.
///
/// RocksDB only marks a row as removed. The row stays in its file until a compaction happens to rewrite the file, which may
/// take for ever if little is written. So the janitor looks at the files some seconds after rows were removed, deletes those
/// that are needed no more, and has RocksDB rewrite the others that contain mostly removed rows. While the disk is full, it
/// does so at once and for less.
///
/// The janitor never changes what a read finds. It pauses after its work, and RocksDB's compactions have a low priority,
/// so that the thread that reads and writes rows is not disturbed.
final class Janitor: Sendable {
    private struct Shared {
        var removed = RemovedRows()
        /// When the first of these rows was removed; nil if none was since the last look.
        var removedSince: UInt64?
        var lastRemoval: UInt64 = 0
        /// Nil while RocksDB is closed.
        var rocks: RocksSpace?
        var isWorking = false
        var isEnding = false
        /// When the removed rows are determined from the files, because nobody counted them: after the start, and now and then.
        var nextStock: UInt64 = 0
        var hasStock = false
        /// Whether the last look was a busy one. It forgets removed rows that have not reached a file yet.
        var wasBusy = false
        var figures = Figures()
    }

    /// What a look at the files begins with.
    private struct Look {
        var rocks: RocksSpace
        var removed: RemovedRows
        var takesStock: Bool
        /// Whether nothing was removed for a while, so that this look may be the last one for long.
        var isQuiet: Bool
    }

    struct Figures {
        /// An estimate of the bytes of removed rows that were left in files at the last look.
        var deadBytes: UInt64 = 0
        /// Bytes of files given back since the store was opened.
        var reclaimedBytes: UInt64 = 0
    }

    private let shared = Monitor(Shared())
    private let queue: RocksQueue?
    private let journal: Journal?
    private let space: SpaceGuard
    private let purge: FilePurge
    private let delay: UInt64
    private let memtableBytes: UInt64

    private static let stockInterval: UInt64 = 3_600_000_000_000
    /// How long the RocksDB thread may take to answer.
    private static let patience: UInt64 = 10_000_000_000
    private static let pauses: ClosedRange<UInt64> = 10_000_000...1_000_000_000
    private static let longestPause: UInt64 = 20_000_000_000

    /// Creates the janitor of a store. A standby has neither a queue of operations nor a journal that writes.
    init(
        configuration: EmbeddedStoreConfiguration,
        queue: RocksQueue? = nil,
        journal: Journal? = nil,
        space: SpaceGuard,
        purge: PurgeProgress
    ) {
        self.purge = FilePurge(directory: configuration.directory, progress: purge)
        self.queue = queue
        self.journal = journal
        self.space = space
        delay = configuration.spaceDelayMilliseconds * 1_000_000
        memtableBytes = UInt64(configuration.rocksMemtableBytes)
    }

    var figures: Figures { shared.withLock { $0.figures } }

    /// Counts rows that a written batch removed. Called on the RocksDB thread.
    func note(_ removed: RemovedRows) {
        guard !removed.isEmpty else { return }
        let now = monotonicNanoseconds()
        shared.withLock { state in
            state.removed.add(removed)
            if state.removedSince == nil { state.removedSince = now }
            state.lastRemoval = now
        }
    }

    /// Allows the janitor to use the database until ``detach()``. Called on the RocksDB thread.
    func attach(_ rocks: RocksSpace) {
        let now = monotonicNanoseconds()
        shared.withLock { state in
            state.rocks = rocks
            state.nextStock = now + delay
            state.hasStock = false
        }
    }

    /// Waits until the janitor has let go of the database, which then may be closed. Called on the RocksDB thread.
    func detach() {
        let rocks = shared.withLock { state in
            let rocks = state.isWorking ? state.rocks : nil
            state.rocks = nil
            shared.signal()
            return rocks
        }
        rocks?.cancel()
        shared.lock()
        while shared.guarded.pointee.isWorking { shared.wait(until: nil) }
        shared.unlock()
    }

    /// Ends the thread.
    func end() {
        detach()
        shared.withLock { state in
            state.isEnding = true
            shared.signal()
        }
    }

    func run() {
        let pause = min(max(delay, Self.pauses.lowerBound), Self.pauses.upperBound)
        var next = monotonicNanoseconds() + pause
        while waits(until: next) {
            purgeIfRequested()
            let begun = monotonicNanoseconds()
            work(now: begun)
            let end = monotonicNanoseconds()
            next = end + min(max(pause, (end - begun) * 4), Self.longestPause)
        }
    }

    private func waits(until time: UInt64) -> Bool {
        shared.lock()
        defer { shared.unlock() }
        while !shared.guarded.pointee.isEnding, monotonicNanoseconds() < time { shared.wait(until: time) }
        return !shared.guarded.pointee.isEnding
    }

    private func purgeIfRequested() {
        let rocks = shared.withLock { state in
            state.isWorking = state.rocks != nil
            return state.rocks
        }
        if let rocks { purge.runIfRequested(on: rocks) }
        shared.withLock { state in
            state.isWorking = false
            shared.signal()
        }
    }

    private func work(now: UInt64) {
        let isFull = space.isFull(now: now)
        if isFull { journal?.removeSpares() }
        guard let look = begin(now: now, isFull: isFull) else { return }
        let urgency: JanitorRound.Urgency = isFull ? .full : look.isQuiet ? .quiet : .busy
        var round = JanitorRound(rocks: look.rocks, janitor: self, urgency: urgency, memtableBytes: memtableBytes)
        let rest = round.run(look.removed, takesStock: look.takesStock, freeBytes: space.free)
        shared.withLock { state in
            state.removed.add(rest)
            // Another look follows until a quiet one has done everything.
            if urgency != .quiet || !round.isDone, state.removedSince == nil { state.removedSince = now }
            state.figures.deadBytes = round.deadBytes
            state.figures.reclaimedBytes += round.reclaimedBytes
            state.isWorking = false
            shared.signal()
        }
    }

    private func begin(now: UInt64, isFull: Bool) -> Look? {
        shared.withLock { state in
            let isDue = state.removedSince.map { $0 + delay <= now } ?? false
            let isQuiet = state.lastRemoval + min(delay, Self.pauses.upperBound) <= now
            let isStockDue = state.nextStock <= now || (isFull && !state.hasStock)
            guard let rocks = state.rocks, isDue || isFull || isStockDue else { return nil }
            let takesStock = isStockDue || (isQuiet && state.wasBusy)
            state.wasBusy = !isQuiet
            if takesStock {
                state.nextStock = now + max(delay, Self.stockInterval)
                state.hasStock = true
            }
            let look = Look(rocks: rocks, removed: state.removed, takesStock: takesStock, isQuiet: isQuiet)
            state.removed.removeAll()
            state.removedSince = nil
            state.isWorking = true
            return look
        }
    }

    /// Whether the janitor may go on with its work.
    var isAttached: Bool { shared.withLock { $0.rocks != nil } }

    /// Has the RocksDB thread answer a question. Nil if that fails, or if RocksDB is to be closed.
    func ask<Value: Sendable>(_ question: @escaping @Sendable (RocksEngine) throws(StoreError) -> Value) -> Value? {
        guard let queue else { return nil }
        let answer = Monitor<Result<Value, StoreError>?>(nil)
        let hear = { @Sendable [shared] (result: Result<Value, StoreError>) in
            answer.withLock { $0 = result }
            shared.withLock { _ in shared.signal() }
        }
        let operation = RocksOperation(
            // The shard knows no such operation. Zero would have a failed one repeated.
            number: .max,
            completion: .whenWritten,
            work: { engine throws(StoreError) in hear(.success(try question(engine))) },
            fail: { hear(.failure($0)) }
        )
        queue.add(operation, isUrgent: true)
        queue.kick()
        let deadline = monotonicNanoseconds() + Self.patience
        shared.lock()
        defer { shared.unlock() }
        while shared.guarded.pointee.rocks != nil, monotonicNanoseconds() < deadline {
            if let result = answer.withLock({ $0 }) { return try? result.get() }
            shared.wait(until: deadline)
        }
        return nil
    }
}
