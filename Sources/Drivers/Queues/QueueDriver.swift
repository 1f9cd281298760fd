import Accounting
import EventModel
import Metrics
import SansIO
import StorePorts

/// The queues of a node: their catalog and their messages (spec: control §13).
///
/// A driver belongs to one shard. Every operation returns at once. Its completion runs on the shard: inside the call when the
/// answer is known, otherwise later. The catalog is in the store's configuration and in memory, messages are only in the store.
public final class QueueDriver {
    let store: any StorePort
    let clock: any ClockPort
    let quotas: Quotas
    let limits: QueueLimits
    let accounts: AccountLedger
    var generator: SeededGenerator

    var queues: [QueueKey: QueueState] = [:]
    /// The kept queues, which of the other indexes only ``queuesByNumber`` has.
    var kept: [AccountID: [QueueKey: QueueState]] = [:]
    /// The accounts that have a partition of each kept queue.
    var keptReceivers: [QueueKey: [AccountID: QueueState]] = [:]
    var queuesByNumber: [UInt64: QueueState] = [:]
    /// The numbers of all queues; in order once the catalog is loaded.
    var numbers: [UInt64] = []
    /// The names of each tenant's queues, in byte order.
    var names: [QueueTenant: [String]] = [:]
    /// The names of the queues that have a queue as their dead-letter queue, in byte order.
    private var sources: [QueueKey: [String]] = [:]

    /// The sizes of queues that are not in the catalog yet; nil once the catalog is loaded.
    var unclaimedSizes: [UInt64: QueueSize]? = [:]
    /// What all queues hold together.
    var total = BacklogSize.zero
    var largest = LargestQueues()

    /// Catalog changes run one after the other, so that each one sees the result of the one before. Accounts take turns.
    let changes: SerialChanges

    var waiting: [UInt64: QueueWaiter] = [:]
    var lastWaiter: UInt64 = 0
    var receiveBudgets: [AccountID: ReceiveBudget] = [:]
    /// When the waits of receives end, and the timer for the next ones.
    var ends = WaitEnds()
    var endTimer: (token: TimerToken, time: Timestamp)?

    var sweepTimer: TimerToken?
    /// Message move tasks by the number of their source queue, oldest first.
    var moves: [UInt64: [QueueMove]] = [:]
    var isShutDown = false
    /// Whether new messages of senders are refused. Event deliveries and moves between queues go on.
    public var isDraining = false
    /// The accounts whose messages nobody may touch, because the accounts are moving or suspended.
    public internal(set) var paused: Set<AccountID> = []

    /// Hears what happened to messages after they came to their queue.
    public var onConsumption: ((QueueConsumption) -> Void)?
    /// Is told the size of each queue's record, with its key in the store; 0 when the queue is deleted.
    public var onRecord: (_ key: String, _ bytes: Int, AccountID) -> Void = { _, _, _ in }
    /// Why a queue's record may not have a size; nil if it may.
    public var refuseRecord: (_ key: String, _ bytes: Int, AccountID) -> String? = { _, _, _ in nil }

    /// Why nobody can read or move the messages of a queue now. Whoever sends checks the key for its own principal.
    package var keyFault: (QueueKey) -> KeyFault? = { _ in nil }
    /// The age at which a message of an account has reached a retention period. A suspension does not count.
    package var lifetime: (_ retention: Duration, AccountID) -> Duration = { retention, _ in retention }
    package private(set) lazy var expiry: MessageExpiry = MessageExpiry(self)
    /// Counters for metrics.
    public internal(set) var statistics = QueueStatistics()
    /// What is counted for CloudWatch, here for each queue.
    public let tallies = Tallies()
    /// The queues whose sizes CloudWatch gets next; nil until they were looked for.
    var measured: [QueueState]?
    var congestion: Congestion = Congestion()
    /// The answers to producers that wait for the consumers of a queue, by its number.
    private(set) lazy var heldAnswers: HeldAnswers = HeldAnswers(clock: clock) { [weak self] in
        self?.queuesByNumber[$0]?.hasBacklog == true
    }
    /// Gives a pull queue the view of its subscriber, if it has one. Nil in a node without subscribers.
    package var makeView: ((PullQueue) -> (any QueueView)?)?

    /// Creates a driver; call ``load(completion:)`` before anything else.
    ///
    /// - Parameters:
    ///   - store: the store of messages and catalog.
    ///   - clock: time and timers of the shard.
    ///   - seed: seeds the generator of message ids.
    ///   - quotas: limits of the service.
    ///   - limits: limits of the driver.
    ///   - accounts: what each account uses, and its quotas.
    public init(
        store: any StorePort,
        clock: any ClockPort,
        seed: UInt64,
        quotas: Quotas = Quotas(),
        limits: QueueLimits = QueueLimits(),
        accounts: AccountLedger? = nil
    ) {
        self.store = store
        self.clock = clock
        changes = SerialChanges(charging: clock)
        self.quotas = quotas
        self.limits = limits
        self.accounts = accounts ?? AccountLedger(clock: clock)
        generator = SeededGenerator(seed: seed)
        store.onQueueSize = { [weak self] in self?.note($1, of: $0) }
    }

    /// Reads the catalog, finishes removals that a crash interrupted, and starts the retention sweep.
    ///
    /// Completes with a line for each catalog entry that could not be read; such an entry stays in the store.
    public func load(completion: @escaping StoreCompletion<[String]>) {
        readCatalog { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let entries):
                var faults: [String] = []
                clock.inPieces(entries[...], for: .node) { [self] entry in
                    if let queue = Queue(entry) {
                        // The number of messages in flight is unknown after a restart, until the first receive counts them.
                        install(queue, inFlight: limits.inFlightPerQueue)
                    } else {
                        faults.append("queue catalog entry \(entry.key) cannot be read")
                    }
                } then: { [self] in
                    numbers.sort()
                    unclaimedSizes = nil
                    finishRemovals(faults, completion)
                }
            }
        }
    }

    private func readCatalog(completion: @escaping StoreCompletion<[ConfigurationEntry]>) {
        store.configuration(prefix: QueueKey.configurationPrefix, within: .nodeWithoutLimit) { [store] result in
            guard case .success(let entries) = result else { return completion(result) }
            store.configuration(prefix: QueueKey.keptPrefix, within: .nodeWithoutLimit) {
                completion($0.map { entries + $0 })
            }
        }
    }

    private func finishRemovals(_ faults: [String], _ completion: @escaping StoreCompletion<[String]>) {
        store.configuration(prefix: Self.removalPrefix, within: .nodeWithoutLimit) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let entries):
                for entry in entries {
                    if let number = UInt64(entry.key.dropFirst(Self.removalPrefix.utf8.count)) {
                        purgeRemoved(number)
                    }
                }
                scheduleSweep()
                completion(.success(faults))
            }
        }
    }

    /// Stops timers and move tasks, and answers every waiting receive without messages.
    public func shutDown() {
        isShutDown = true
        if let sweepTimer { clock.cancel(sweepTimer) }
        sweepTimer = nil
        for number in waiting.keys.sorted() {
            if let waiter = waiting[number] { finish(waiter, .success([])) }
        }
        for (_, budget) in receiveBudgets.sorted(by: { $0.key.number < $1.key.number }) { budget.shutDown() }
        heldAnswers.releaseAll()
        cancelEndTimer()
        for state in queuesByNumber.values {
            if let timer = state.wakeTimer { clock.cancel(timer) }
            state.wakeTimer = nil
        }
        stopMoveTasks()
    }

    /// The time by which messages wait; nobody can set it if the driver has a ``SteadyClock``.
    public var now: Timestamp { clock.now }

    /// The account that owns the queue with that number in the store; nil when there is no such queue.
    public func owner(of number: UInt64) -> AccountID? { queuesByNumber[number]?.queue.key.account }

    package var hasFIFOQueue: Bool { queuesByNumber.values.contains { $0.queue.attributes.isFIFO } }

    package func key(of number: UInt64) -> QueueKey? { queuesByNumber[number]?.queue.key }

    /// The queue with that key, or nil.
    public func queue(_ key: QueueKey) -> Queue? {
        queues[key]?.queue
    }

    /// The keys of an account's queues in a region, sorted by name, beginning after the name `after`.
    public func list(
        region: String,
        account: AccountID,
        prefix: String = "",
        after: String? = nil,
        limit: Int
    ) -> [QueueKey] {
        let all = names[QueueTenant(region: region, account: account)] ?? []
        var start = all.orderedIndex { $0.utf8.lexicographicallyPrecedes(prefix.utf8) }
        if let after { start = max(start, all.orderedIndex { !after.utf8.lexicographicallyPrecedes($0.utf8) }) }
        return all[start...].prefix(max(0, limit)).prefix { $0.utf8.starts(with: prefix.utf8) }.map {
            QueueKey(region: region, account: account, name: $0)
        }
    }

    /// The queues whose owners have set an attribute that asks for encryption, in no order.
    package var askingForEncryption: [QueueKey] {
        queues.values.map(\.queue).filter {
            $0.attributes["KmsMasterKeyId"] != nil || $0.attributes["SqsManagedSseEnabled"] == "true"
        }.map(\.key)
    }

    /// The number of an account's queues in all regions.
    public func count(of account: AccountID) -> Int {
        names.reduce(0) { $1.key.account == account ? $0 + $1.value.count : $0 }
    }

    /// The queues of the same account and region that have `key` as their dead-letter queue, sorted by name.
    public func sources(ofDeadLetterQueue key: QueueKey) -> [QueueKey] {
        (sources[key] ?? []).map { QueueKey(region: key.region, account: key.account, name: $0) }
    }

    /// Updates ``sources`` for a queue that is new, changed or gone; nil stands for no queue.
    func noteSource(_ former: Queue?, _ present: Queue?) {
        let (old, new) = (deadLetterQueue(of: former), deadLetterQueue(of: present))
        guard old != new else { return }
        if let old, let name = former?.key.name {
            sources[old]?.removeAll { $0.utf8.elementsEqual(name.utf8) }
            if sources[old]?.isEmpty == true { sources[old] = nil }
        }
        guard let new, let name = present?.key.name else { return }
        let place = (sources[new] ?? []).orderedIndex { $0.utf8.lexicographicallyPrecedes(name.utf8) }
        sources[new, default: []].insert(name, at: place)
    }

    /// The dead-letter queue of a queue, if it is of the same account and region.
    private func deadLetterQueue(of queue: Queue?) -> QueueKey? {
        guard let queue, let key = queue.attributes.redrive.flatMap({ QueueKey($0.deadLetterTarget) }),
            key.account == queue.key.account, key.region == queue.key.region
        else { return nil }
        return key
    }

    func state(of arn: ARN) -> QueueState? {
        QueueKey(arn).flatMap { queues[$0] }
    }
}

final class QueueState {
    var queue: Queue
    let arn: String
    let isKept: Bool
    /// Whether a write of ``Queue/exemptBytes`` waits for its turn.
    var isSavingExemption: Bool = false
    /// Increases whenever a message may have become available; a receive that saw an older value must look again.
    var version: UInt64 = 0
    /// Waiting receives, longest wait first.
    var waiters: [QueueWaiter] = []
    /// How many of them are being served.
    var pumping: Int = 0
    /// Whether another one must look when those are done.
    var needsPump: Bool = false
    var pace: ConsumerPace = ConsumerPace()
    var drained: DrainedQueue?
    var watchers: [any QueueWatcher] = []
    /// Receives for which the store is looking, and expiries. Each may move messages to another queue.
    var receiving = 0
    var wakeTimer: TimerToken?
    /// When `wakeTimer` fires.
    var wakeTime: Timestamp = .distantFuture
    /// An upper bound of the messages in flight: expired timeouts are not seen, so the messages are counted again at the limit.
    var inFlight: Int
    var purgedAt: Timestamp?
    /// For the parts of a kept queue.
    var gaps: KeyGaps = KeyGaps()
    /// The keys of received messages, by their keys in the cell from which the queue has moved.
    var movedKeys: [MessageKey: MessageKey] = [:]
    /// The receives of a FIFO queue that clients may repeat.
    var attempts = ReceiveAttempts()
    /// How fast messages come to a FIFO queue.
    var rates = GroupRates()
    var isRemoved = false
    /// The writes that wait while the queue is held empty; nil while it is not.
    var deferred: [() -> Void]?
    /// Whether it has expired messages that cannot be kept now. Consumers get them meanwhile.
    var isOverdue: Bool = false
    /// Receives and expiries of other queues that may be moving messages into this one.
    var redriving: Int = 0
    /// What the owner uses.
    let usage: AccountUsage
    /// What the store last told of the queue.
    var size = QueueSize.zero
    /// Whether the queue is in ``QueueDriver/measured``.
    var isMeasured = false
    var flow: RecentFlow = RecentFlow()
    /// Nil unless it is a pull queue.
    let pull: PullState?
    var installedAt: Timestamp = .zero
    /// When the latest receive on this node began.
    var lastReceive: Timestamp?

    /// Whether a consumer waits to be woken.
    var isAwaited: Bool { !waiters.isEmpty || !watchers.isEmpty }

    /// Whether it has messages, or some may be moving into it.
    var isOccupied: Bool { size.count > 0 || redriving > 0 }

    init(_ queue: Queue, inFlight: Int, usage: AccountUsage) {
        self.queue = queue
        self.usage = usage
        self.inFlight = inFlight
        arn = queue.arn.description
        isKept = queue.key.isKept
        pull = queue.attributes.isPull ? PullState() : nil
    }
}
