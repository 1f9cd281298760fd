import Consensus
import EmbeddedStore
import NIOCore
import NIOPosix
import SansIO
import StorePorts

/// The store of a standby on a thread of its own.
final class StandbyThread: @unchecked Sendable {
    // Unchecked because only work on the one thread of the pool uses the store.
    private var store: StandbyStore?
    private let configuration: EmbeddedStoreConfiguration
    private let integrity: StoreIntegrity?
    private let threads = NIOThreadPool(numberOfThreads: 1)
    private let eventLoop: any EventLoop

    /// Completions run on the event loop.
    init(_ configuration: EmbeddedStoreConfiguration, integrity: StoreIntegrity? = nil, eventLoop: any EventLoop) {
        self.integrity = integrity
        self.configuration = configuration
        self.eventLoop = eventLoop
        threads.start()
    }

    /// Uses the store, which is opened for the first use. Uses run one after the other. Only if the files of the store are damaged, they
    /// fail with `corrupt`.
    func use(
        _ work: @escaping @Sendable (StandbyStore) throws(StoreError) -> Void,
        then completion: @escaping (StoreError?) -> Void
    ) {
        run(
            { [self] () throws(StoreError) in
                let opened: StandbyStore
                if let store { opened = store } else { opened = try open() }
                store = opened
                do throws(StoreError) { try work(opened) } catch {
                    // The log may have an entry that this version of the program cannot read.
                    throw Self.told(error, isDamage: opened.isDamaged)
                }
            },
            then: completion
        )
    }

    private func open() throws(StoreError) -> StandbyStore {
        do throws(StoreError) { return try StandbyStore.open(configuration: configuration, integrity: integrity) } catch
        {
            // A later version may have written the store.
            let isLater = (try? StoreDescription(of: configuration.directory))?.isFromLaterVersion ?? false
            throw Self.told(error, isDamage: !isLater)
        }
    }

    private static func told(_ error: StoreError, isDamage: Bool) -> StoreError {
        error.code == .corrupt && !isDamage ? StoreError(.failed, error.message) : error
    }

    /// Closes the store, and then works on its directory.
    func close(
        _ work: @escaping @Sendable () throws(StoreError) -> Void = {},
        then completion: @escaping (StoreError?) -> Void
    ) {
        run(
            { [self] () throws(StoreError) in
                store?.close()
                store = nil
                try work()
            },
            then: completion
        )
    }

    private func run(
        _ work: @escaping @Sendable () throws(StoreError) -> Void,
        then completion: @escaping (StoreError?) -> Void
    ) {
        let completion = NIOLoopBound(completion, eventLoop: eventLoop)
        threads.runIfActive(eventLoop: eventLoop) { () -> StoreError? in
            do throws(StoreError) {
                try work()
                return nil
            } catch {
                return error
            }
        }.whenComplete { result in
            if case .success(let error) = result { completion.value(error) }
        }
    }
}

/// Repeats the committed changes of the active member in the store of a standby. Belongs to the event loop of the cell.
final class CellApplier {
    /// The last entry whose changes the store contains.
    private(set) var appliedIndex: UInt64
    /// The last entry whose changes the store has on disk.
    private(set) var persistedIndex: UInt64

    /// The last entry that a restart does not need any more once the present state of the store is on disk.
    private var restartIndex: UInt64
    /// The latest mark that the thread has got.
    private var mark: (index: UInt64, format: UInt8)

    /// Hears of the last entry that a restart does not need any more, because the store is on disk.
    var onPersisted: ((UInt64) -> Void)?
    /// Hears of each mark in the log.
    var onMark: ((StoreMark) -> Void)?
    /// Hears that the store cannot go on. The error is `corrupt` only if the files of the store are damaged.
    var onFailure: ((StoreError) -> Void)?

    private let log: CellLog
    private let thread: StandbyThread
    private let clock: any ClockPort
    private var committed: UInt64
    /// The last entry that the thread has got.
    private var given: UInt64
    private var bytesUnderWay = 0
    private var bytesSincePersisted = 0
    private var isPersisting = false
    private var hasPump = false
    private var timer: TimerToken?
    private var onEnd: ((UInt64) -> Void)?
    private var lastWork: Work?
    private var isAtLastWork = false
    private var isOver = false

    typealias Work = @Sendable (StandbyStore) throws(StoreError) -> Void

    /// How long committed changes wait for more, so that the thread takes many at a time. Nobody waits for them on a standby.
    private static let pause = Duration.milliseconds(20)

    /// How long a member that stops goes on to apply changes. It must close in ``RunningNode/closingTimeout``.
    static let longestSaving = Duration.seconds(5)

    private static let batchBytes = 4 << 20
    private static let maximumBytesUnderWay = 16 << 20
    /// The store is put on disk after this many bytes of changes or this time.
    var persistBytes = CellApplier.persistBytesRange.lowerBound
    static let persistBytesRange = 64 << 20...512 << 20
    static let persistInterval = Duration.seconds(30)

    init(_ log: CellLog, on thread: StandbyThread, clock: any ClockPort) {
        self.log = log
        self.thread = thread
        self.clock = clock
        appliedIndex = log.base.index
        persistedIndex = log.base.index
        restartIndex = log.base.index
        mark = (log.base.index, log.base.format)
        given = log.base.index
        committed = log.base.index
        tick()
    }

    /// Opens the store without waiting for a change, so that it is also verified while the cell is idle.
    func open() {
        // Before that, the member has no store of the cell.
        guard !isOver, log.base.index > 1 else { return }
        thread.use { _ in
        } then: { [weak self] error in
            if let error { self?.fail(error) }
        }
    }

    /// Takes a new commit index. Applies a little later.
    func commit(upTo index: UInt64) {
        committed = max(committed, index)
        guard !hasPump, !isOver else { return }
        hasPump = true
        _ = clock.schedule(after: Self.pause) { [weak self] in
            self?.hasPump = false
            self?.giveMore()
        }
    }

    /// Applies what is committed, does the last work with the store, closes it, and completes with the last entry in it.
    func finish(with lastWork: @escaping Work, completion: @escaping (UInt64) -> Void) {
        onEnd = completion
        self.lastWork = lastWork
        endIfDone()
    }

    /// Applies nothing more. The completion runs when nobody uses the store's directory.
    func stop(completion: @escaping () -> Void) {
        guard !isOver else { return completion() }
        end()
        thread.close { _ in completion() }
    }

    /// Applies what is committed, puts the store on disk and closes it, so that its files can be used without the log when the other
    /// members are lost. Completes with the last entry in the files, or with why they may lack something; with nil if the store was not
    /// in use.
    func save(completion: @escaping (Result<UInt64, StoreError>?) -> Void) {
        // A member that waits for its data has no store yet.
        guard !isOver, committed > 0 else { return stop { completion(nil) } }
        let goal = committed
        let limit = clock.schedule(after: Self.longestSaving) { [self] in
            committed = given
            endIfDone()
        }
        onFailure = { [clock, thread] error in
            clock.cancel(limit)
            thread.close { _ in completion(.failure(error)) }
        }
        // What is committed does not wait for more any longer.
        hasPump = false
        giveMore()
        finish { store throws(StoreError) in
            try store.persist()
        } completion: { [clock] last in
            clock.cancel(limit)
            let late = StoreError(.failed, "the time was up at entry \(last) of \(goal)")
            completion(last == goal ? .success(last) : .failure(late))
        }
    }

    private func end() {
        isOver = true
        if let timer { clock.cancel(timer) }
    }

    private func giveMore() {
        while !isOver, !hasPump, given < committed, bytesUnderWay < Self.maximumBytesUnderWay {
            let entries: [LogEntry]
            do throws(LogError) {
                let found = try log.entries(from: given + 1, bytes: Self.batchBytes)
                entries = Array(found.prefix(Int(clamping: committed - given)))
            } catch {
                return fail(StoreError(error.code == .full ? .full : .failed, error.message))
            }
            guard !entries.isEmpty else {
                return fail(StoreError(.failed, "entry \(given + 1) of the log is missing"))
            }
            give(entries)
        }
    }

    private func give(_ entries: [LogEntry]) {
        for entry in entries {
            given += 1
            guard entry.kind == .change, let found = StoreMark(entry.data) else { continue }
            mark = (given, found.format)
            onMark?(found)
        }
        let changes = entries.filter { $0.kind == .change }.map(\.data)
        let bytes = changes.reduce(0) { $0 + $1.count }
        bytesUnderWay += bytes
        let last = given
        let restart = mark.format < StoreMark.formatWithReferences ? last : mark.index
        thread.use { store throws(StoreError) in
            for change in changes { try store.apply(change) }
        } then: { [weak self] error in
            guard let self, !isOver else { return }
            if let error { return fail(error) }
            (appliedIndex, restartIndex) = (last, restart)
            bytesUnderWay -= bytes
            bytesSincePersisted += bytes
            if bytesSincePersisted >= persistBytes { persist() }
            giveMore()
            endIfDone()
        }
    }

    private func endIfDone() {
        guard let onEnd, !isOver, !isAtLastWork, appliedIndex == committed else { return }
        let last = appliedIndex
        guard let work = lastWork else {
            end()
            return thread.close { _ in onEnd(last) }
        }
        (lastWork, isAtLastWork) = (nil, true)
        thread.use(work) { [self] error in
            isAtLastWork = false
            if let error { fail(error) } else { endIfDone() }
        }
    }

    private func tick() {
        timer = clock.schedule(after: Self.persistInterval) { [weak self] in
            self?.persist()
            self?.tick()
        }
    }

    private func persist() {
        guard !isPersisting, !isOver, appliedIndex > persistedIndex else { return }
        isPersisting = true
        bytesSincePersisted = 0
        let (last, restart) = (appliedIndex, restartIndex)
        thread.use { store throws(StoreError) in
            try store.persist()
        } then: { [weak self] error in
            guard let self else { return }
            isPersisting = false
            if let error { return fail(error) }
            persistedIndex = last
            onPersisted?(restart)
        }
    }

    private func fail(_ error: StoreError) {
        guard !isOver else { return }
        end()
        onFailure?(error)
    }
}
