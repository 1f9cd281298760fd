import StorePorts
import Synchronization

/// One synchronisation of RocksDB's log on a thread of its own. The RocksDB thread goes on meanwhile, so no operation waits for a disk that
/// it does not need. Used by the RocksDB thread.
struct BackgroundSynchronisation {
    private final class Outcome: Sendable {
        let result = Mutex<Result<Void, StoreError>?>(nil)
    }

    private let outcome: Outcome
    private let thread: WorkerThread

    /// Starts `work`, and wakes the reader of `queue` after it. The caller must not use what `work` uses until ``finish()`` has returned.
    ///
    /// - Throws: `failed` when the system cannot create a thread.
    init(waking queue: RocksQueue, _ work: @escaping () throws(StoreError) -> Void) throws(StoreError) {
        let (outcome, work) = (Outcome(), ThreadOwned(work))
        self.outcome = outcome
        thread = try WorkerThread(name: "busbar-rows-log") {
            let result = Result<Void, StoreError>(catching: work.value)
            outcome.result.withLock { $0 = result }
            queue.wake()
        }
    }

    /// Whether ``finish()`` would not wait for the disk.
    var isOver: Bool { outcome.result.withLock { $0 != nil } }

    /// Waits for the end. Call it exactly once.
    ///
    /// - Throws: the error of the work.
    func finish() throws(StoreError) {
        thread.join()
        try outcome.result.withLock { $0 }?.get()
    }
}
