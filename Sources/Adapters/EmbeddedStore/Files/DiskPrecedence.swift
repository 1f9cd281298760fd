import Glibc
import Synchronization

/// Lets RocksDB and the making of journal files leave the disk alone while a write of a quiet account is under way (decision 25).
///
/// A disk can take tens of milliseconds to synchronise or to remove a large file, and does nothing else meanwhile. A write has several
/// steps, and each step would wait for another file.
///
/// The shard only counts, and the threads that wait look at the counts again and again. Most of these threads have a low priority, so
/// the shard must share no lock and no condition with them.
final class DiskPrecedence: Sendable {
    /// Where a write goes.
    enum Write: Sendable {
        case journal
        case rows
    }

    /// What RocksDB is about to do.
    enum Work: Sendable {
        /// Work on its log, which a write of rows may need.
        case log
        /// Everything else: tables, the removal of files, and new files of the journal.
        case tables
    }

    /// The writes of quiet accounts at one moment.
    struct Writes {
        var appendsBegun: UInt64 = 0
        var appendsEnded: UInt64 = 0
        /// Writes of rows that are under way.
        var rows = 0
        /// Whether the RocksDB thread synchronises its log. At other times it may need tables itself, such as for room in memory.
        var isSynchronising = false

        /// Whether some work must wait. Appends that began after the first `appends` do not count.
        func holdUp(_ work: Work, after appends: UInt64) -> Bool {
            switch work {
            case .log: appendsEnded < appends && rows == 0
            case .tables: appendsEnded < appends || (rows > 0 && isSynchronising)
            }
        }
    }

    /// Lets waits take a quarter of the time at most, so that RocksDB keeps up however many accounts write. Times are in nanoseconds.
    struct Budget {
        private static let period: UInt64 = 4
        /// No wait begins while more time than this is not made up for.
        private static let credit: UInt64 = 200_000_000

        /// When RocksDB has worked long enough to make up for all waits.
        private var repaidAt: UInt64 = 0
        /// When the latest wait ended. Time in which several threads wait counts once.
        private var countedUntil: UInt64 = 0

        func allowsWait(at now: UInt64) -> Bool { repaidAt < now + Self.credit }

        mutating func noteWait(from began: UInt64, to end: UInt64) {
            let start = max(began, countedUntil)
            guard end > start else { return }
            repaidAt = max(repaidAt, start) + Self.period * (end - start)
            countedUntil = end
        }
    }

    static let longestWait: UInt64 = 25_000_000
    static let microsecondsBetweenLooks: UInt32 = 250
    /// A disk can take 5 ms for a megabyte in blocks that were never written.
    static let pieceBytes = 256 << 10

    private let appendsBegun = Atomic<UInt64>(0)
    private let appendsEnded = Atomic<UInt64>(0)
    private let rows = Atomic(0)
    private let isSynchronising = Atomic(false)
    private let hasQuietWriters = Atomic(false)
    private let budget = Mutex(Budget())

    var writes: Writes {
        Writes(
            appendsBegun: appendsBegun.load(ordering: .relaxed),
            appendsEnded: appendsEnded.load(ordering: .relaxed),
            rows: rows.load(ordering: .relaxed),
            isSynchronising: isSynchronising.load(ordering: .relaxed)
        )
    }

    /// Notes that a write begins. Called on the shard.
    func begin(_ write: Write) {
        hasQuietWriters.store(true, ordering: .relaxed)
        if write == .journal { appendsBegun.add(1, ordering: .relaxed) } else { rows.add(1, ordering: .relaxed) }
    }

    /// Notes that a write has succeeded or failed. Called on the shard.
    func end(_ write: Write) {
        if write == .journal { appendsEnded.add(1, ordering: .relaxed) } else { rows.subtract(1, ordering: .relaxed) }
    }

    /// Runs the synchronisation of RocksDB's log. Called on the RocksDB thread.
    func synchronising<Failure: Error>(_ body: () throws(Failure) -> Void) throws(Failure) {
        isSynchronising.store(true, ordering: .relaxed)
        defer { isSynchronising.store(false, ordering: .relaxed) }
        try body()
    }

    /// The same calls, but once a quiet account has written, they write in pieces, and each piece gives way unless `isUrgent`.
    func givingWay(_ files: FileOperations, unless isUrgent: @escaping @Sendable () -> Bool) -> FileOperations {
        var patient = files
        patient.write = { [self] file, bytes, offset in
            guard hasQuietWriters.load(ordering: .relaxed) else { return files.write(file, bytes, offset) }
            for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) {
                giveWay(before: .tables, unless: isUrgent)
                let piece = UnsafeRawBufferPointer(rebasing: bytes[start...].prefix(Self.pieceBytes))
                let code = files.write(file, piece, offset + start)
                guard code == 0 else { return code }
            }
            return 0
        }
        return patient
    }

    /// Returns when some work may begin, or has become urgent. Called on the thread that does the work.
    func giveWay(
        before work: Work,
        unless isUrgent: () -> Bool = { false },
        now: () -> UInt64 = monotonicNanoseconds,
        pause: () -> Void = { usleep(DiskPrecedence.microsecondsBetweenLooks) }
    ) {
        let first = writes
        guard first.holdUp(work, after: first.appendsBegun), !isUrgent() else { return }
        let began = now()
        guard budget.withLock({ $0.allowsWait(at: began) }) else { return }
        let deadline = began + Self.longestWait
        repeat { pause() } while now() < deadline && writes.holdUp(work, after: first.appendsBegun) && !isUrgent()
        // A thread with a low priority may run long after its wait is over.
        let end = min(now(), deadline)
        budget.withLock { $0.noteWait(from: began, to: end) }
    }
}
