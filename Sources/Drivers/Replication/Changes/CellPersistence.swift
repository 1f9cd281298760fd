import SansIO
import StorePorts

/// Has the store of the active member put its files on disk from time to time, so that the log can become shorter. Belongs to the
/// event loop of the cell.
package final class CellPersistence {
    /// Puts the store's files on disk, and completes with the last entry that a restart does not need any more.
    package typealias Persist = (@escaping (Result<UInt64, StoreError>) -> Void) -> Void

    /// Hears of the last entry that a restart does not need any more, because the store is on disk.
    var onPersisted: ((UInt64) -> Void)?
    /// Hears that the store cannot go on.
    var onFailure: ((StoreError) -> Void)?

    private let queue: any CommitQueuePort
    private let clock: any ClockPort
    private let interval: Duration
    private let persist: Persist
    private var persistedIndex: UInt64
    private var bytes = 0
    private var last: Int64
    private var isUnderWay = false

    init(
        _ queue: any CommitQueuePort,
        clock: any ClockPort,
        interval: Duration,
        from persistedIndex: UInt64,
        persist: @escaping Persist
    ) {
        self.queue = queue
        self.clock = clock
        self.interval = interval
        self.persistedIndex = persistedIndex
        self.persist = persist
        last = clock.uptime.milliseconds
    }

    /// Counts changes.
    func add(_ bytes: Int) { self.bytes += bytes }

    /// Begins if it is time, or if there are so many bytes of changes. Called about once in a second.
    func look(after limit: Int) {
        let now = clock.uptime.milliseconds
        let isDue = bytes >= limit || now - last >= interval.milliseconds
        let applied = queue.appliedIndex
        guard isDue, !isUnderWay, applied > persistedIndex else { return }
        (isUnderWay, bytes, last) = (true, 0, now)
        persist { [weak self] result in
            guard let self else { return }
            isUnderWay = false
            switch result {
            case .success(let index):
                persistedIndex = applied
                onPersisted?(index)
            case .failure(let error) where error.code == .closed: break
            case .failure(let error): onFailure?(error)
            }
        }
    }
}
