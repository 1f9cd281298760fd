import Consensus
import SansIO
import StorePorts

/// Repeats the committed changes of the active member in the store of a standby. Belongs to the event loop of the cell.
package final class CellApplier {
    /// The last entry whose changes the store contains.
    private(set) var appliedIndex: UInt64
    /// The last entry whose changes the store has on disk.
    private(set) var persistedIndex: UInt64

    /// The last entry that a restart does not need any more once the present state of the store is on disk.
    private var restartIndex: UInt64
    /// The latest mark that the store has got.
    private var mark: (index: UInt64, format: UInt8)

    /// Hears of the last entry that a restart does not need any more, because the store is on disk.
    var onPersisted: ((UInt64) -> Void)?
    /// Hears of each mark in the log.
    var onMark: ((StoreMark) -> Void)?
    /// Hears that the store cannot go on. The error is `corrupt` only if the files of the store are damaged.
    package var onFailure: ((StoreError) -> Void)?

    private let log: CellLog
    private let store: any StandbyPort
    private let clock: any ClockPort
    private var committed: UInt64
    /// The last entry that the store has got.
    private var given: UInt64
    private var bytesUnderWay = 0
    private var bytesSincePersisted = 0
    private var isPersisting = false
    private var hasPump = false
    private var timer: TimerToken?
    private var onEnd: ((UInt64) -> Void)?
    private var lastWork: StandbyOperation?
    private var isAtLastWork = false
    private var isOver = false

    /// How long committed changes wait for more, so that the store takes many at a time. Nobody waits for them on a standby.
    private static let pause = Duration.milliseconds(20)

    /// How long a member that stops goes on to apply changes. It must close within the node's closing timeout.
    static let longestSaving = Duration.seconds(5)

    private static let batchBytes = 4 << 20
    private static let maximumBytesUnderWay = 16 << 20
    /// The store is put on disk after this many bytes of changes or this time.
    var persistBytes = CellApplier.persistBytesRange.lowerBound
    static let persistBytesRange = 64 << 20...512 << 20
    private let persistInterval: Duration

    package init(
        _ log: CellLog,
        on store: any StandbyPort,
        clock: any ClockPort,
        persistInterval: Duration = MemberSetup.defaultPersistInterval
    ) {
        self.persistInterval = persistInterval
        self.log = log
        self.store = store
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
        store.perform(.open) { [weak self] error in
            if let error { self?.fail(error) }
        }
    }

    /// Takes a new commit index. Applies a little later.
    package func commit(upTo index: UInt64) {
        committed = max(committed, index)
        guard !hasPump, !isOver else { return }
        hasPump = true
        _ = clock.schedule(after: Self.pause, for: .node) { [weak self] in
            self?.hasPump = false
            self?.giveMore()
        }
    }

    /// Applies what is committed, does the last work with the store, closes it, and completes with the last entry in it.
    package func finish(with lastWork: StandbyOperation, completion: @escaping (UInt64) -> Void) {
        onEnd = completion
        self.lastWork = lastWork
        endIfDone()
    }

    /// Makes a checkpoint of the store. Completes with the entry after which its receiver replays the log.
    func makeCheckpoint(at directory: String, completion: @escaping (Result<UInt64, StoreError>) -> Void) {
        guard !isOver, onEnd == nil else { return completion(.failure(StoreError(.closed, "the store is closing"))) }
        let index: UInt64 = restartIndex
        store.makeCheckpoint(at: directory) { error in completion(error.map { .failure($0) } ?? .success(index)) }
    }

    /// Applies nothing more. The completion runs when nobody uses the store's directory.
    func stop(completion: @escaping () -> Void) {
        guard !isOver else { return completion() }
        end()
        store.close { _ in completion() }
    }

    /// Applies what is committed, puts the store on disk and closes it, so that its files can be used without the log when the other
    /// members are lost. Completes with the last entry in the files, or with why they may lack something; with nil if the store was not
    /// in use.
    func save(completion: @escaping (Result<UInt64, StoreError>?) -> Void) {
        // A member that waits for its data has no store yet.
        guard !isOver, committed > 0 else { return stop { completion(nil) } }
        let goal = committed
        let limit = clock.schedule(after: Self.longestSaving, for: .node) { [self] in
            committed = given
            endIfDone()
        }
        onFailure = { [clock, store] error in
            clock.cancel(limit)
            store.close { _ in completion(.failure(error)) }
        }
        // What is committed does not wait for more any longer.
        hasPump = false
        giveMore()
        finish(with: .persist) { [clock] last in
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
            log.releaseMemory(upTo: given)
        }
    }

    private func give(_ entries: [LogEntry]) {
        for entry in entries {
            given += 1
            guard entry.kind == .change, let found = StoreMark(entry.data) else { continue }
            mark = (given, found.format)
            onMark?(found)
        }
        let bytes = entries.reduce(0) { $0 + ($1.kind == .change ? $1.data.count : 0) }
        bytesUnderWay += bytes
        let last = given
        let restart = mark.format < StoreMark.formatWithReferences ? last : mark.index
        store.perform(.apply(entries)) { [weak self] error in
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
            return store.close { _ in onEnd(last) }
        }
        (lastWork, isAtLastWork) = (nil, true)
        store.perform(work) { [self] error in
            isAtLastWork = false
            if let error { fail(error) } else { endIfDone() }
        }
    }

    private func tick() {
        timer = clock.schedule(after: persistInterval, for: .node) { [weak self] in
            self?.persist()
            self?.tick()
        }
    }

    func persist() {
        guard !isPersisting, !isOver, appliedIndex > persistedIndex else { return }
        isPersisting = true
        bytesSincePersisted = 0
        let (last, restart) = (appliedIndex, restartIndex)
        store.perform(.persist) { [weak self] error in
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
