import StorePorts

/// Brings results back to the shard, many of them in one wake-up.
///
/// Sendable: the mail is guarded by its monitor, which is not held while the executor is called.
final class ShardGate: Sendable {
    struct Mail {
        var journal: [JournalOutcome] = []
        var operations: [UInt64] = []
        var parked: UInt64?
        var spilled: UInt64?
        var residentBytes: Int?
        /// The sizes of queues that changed, in order.
        var sizes: [(queue: UInt64, size: QueueSize)] = []
        var journalEnded = false
        /// Why the store serves no longer, though it was not closed.
        var failure: StoreError?
        var isScheduled = false
    }

    private let mail = Monitor(Mail())
    private let executor: @Sendable (@escaping @Sendable () -> Void) -> Void
    private let store = ShardReference()

    init(executor: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void) {
        self.executor = executor
    }

    /// Sets the store that receives the results. Called once, before anything is posted.
    func attach(_ store: any ShardGateReceiver) {
        self.store.value = store
    }

    func post(_ outcome: JournalOutcome) {
        post { $0.journal.append(outcome) }
    }

    func post(
        operations: [UInt64],
        parked: UInt64,
        spilled: UInt64,
        residentBytes: Int,
        sizes: [(queue: UInt64, size: QueueSize)]
    ) {
        post { mail in
            mail.operations.append(contentsOf: operations)
            mail.parked = parked
            mail.spilled = spilled
            mail.residentBytes = residentBytes
            mail.sizes.append(contentsOf: sizes)
        }
    }

    /// Reports the end of an operation that neither the journal's nor the RocksDB thread ran.
    func post(operation: UInt64) {
        post { $0.operations.append(operation) }
    }

    func postJournalEnded() {
        post { $0.journalEnded = true }
    }

    func post(failure: StoreError) {
        post { $0.failure = failure }
    }

    /// Wakes the store on a later turn, so that it does its deferred work.
    func poke() {
        post { _ in }
    }

    /// Empties the mail. Called on the shard.
    func collect() -> Mail {
        mail.withLock { mail in
            let taken = mail
            mail = Mail()
            return taken
        }
    }

    private func post(_ change: (inout Mail) -> Void) {
        let wake = mail.withLock { mail in
            change(&mail)
            defer { mail.isScheduled = true }
            return !mail.isScheduled
        }
        guard wake else { return }
        let store = store
        executor { store.value?.drain() }
    }
}

/// Passes a reference to the shard's store through threads that never use it.
///
/// Unchecked because the value is written once before other threads exist, and read only in closures that the executor runs
/// on the shard.
private final class ShardReference: @unchecked Sendable {
    weak var value: (any ShardGateReceiver)?
}

/// The outcome of some appends, in the order of the calls.
struct JournalOutcome: Sendable {
    /// How many appends it completes.
    var frames: Int
    /// The segment that holds them.
    var segment: UInt64
    /// The offset of the first append's frame in the segment.
    var offset: Int
    /// Why they failed, or nil.
    var error: StoreError?
    /// Whether they failed because the journal is at its limit. Moving deliveries out of the journal makes room.
    var isCrowded = false
}

/// Collects the mail of a ``ShardGate`` on the shard.
protocol ShardGateReceiver: AnyObject {
    func drain()
}
