import Accounting
import Authorization
import Cluster
import Delivery
import Encryption
import EventModel
import KeyManagement
import PeerProtocol
import Queues
import SansIO
import Scheduler
import Schedules
import ServiceKit
import StorePorts

/// What the parts of a router share: catalog, policies, store, clock and counters.
package final class RouterContext {
    package let catalog: Catalog
    package let queues: QueueDriver
    /// The schedules, also those of rules.
    let schedules: ScheduleDriver
    /// What each account uses, and its quotas.
    package let ledger: AccountLedger
    /// Nil for a node that does not measure its memory.
    package private(set) var brake: MemoryBrake?
    package let decider: PolicyDecider
    package let store: any StorePort
    /// The same store, for its keys and its conversion.
    package let encryption: EncryptedStore
    package private(set) lazy var keyRing: KeyRing = KeyRing(encryption, sharing: resourceStorage)
    /// The time by which everything here waits and is stored. Callers and people get ``ClockPort/wallTime(of:)``.
    package let clock: SteadyClock
    let marks: ClockMarks
    package let edgeRetentions: EdgeRetentions
    private(set) lazy var movedRetentions: MovedRetentions = MovedRetentions(self)
    private(set) lazy var deletedBuses: DeletedBusPolicies = DeletedBusPolicies(
        resourceStorage,
        suspensions: suspensions,
        queues: queues
    )
    private(set) lazy var suspensions: Suspensions = Suspensions(resourceStorage, catalog: catalog, clock: clock)
    /// The state and the organization of each account.
    package private(set) lazy var accounts: AccountRecords = AccountRecords(
        resourceStorage,
        catalog: catalog,
        decider: decider
    ) { [weak self] in self?.notice(.storeFailed($0)) }
    package private(set) lazy var roleBindings: RoleBindings = RoleBindings(resourceStorage)
    package let knownAccounts: KnownAccounts
    package let formerTargets: FormerTargets
    package let subscribers: SubscriberTargets = SubscriberTargets()
    package let settings: RouterSettings
    /// The retention and the limits of the queues towards remote cells. They begin as in the settings; an edge's template can change them.
    package lazy var backlogs: (retention: Duration, limits: BacklogLimits)? = settings.peers.map {
        ($0.retention, $0.queues)
    }
    /// What an edge's template declares while it is not applied. Events of other cells wait for these instead of failing.
    package var unfinished: (buses: Set<BusAddress>, queues: Set<QueueKey>) = ([], [])
    /// The partitions of the configured regions.
    package private(set) lazy var partitions: Set<String> = Set((settings.regions ?? []).map(ARN.partition))
    /// The duplicate window: the deliveries that buses of this cell took in lately.
    let duplicates: DurableWindow
    let callMemory: CallMemory
    private(set) lazy var inboxWindow: InboxWindow = InboxWindow(duplicates, store: store, clock: clock)
    package var generator: SeededGenerator
    /// Sends events to remote cells; nil when this cell is alone.
    package let forwarder: PeerForwarder?
    /// The number of this store, for the receivers of its events (``ForwardFrame/origin``); 0 before the start.
    package var origin: UInt64 { origins.current }
    var origins: StoreOrigins = StoreOrigins() {
        didSet { forwarder?.origin = origin }
    }
    var orderFences: [UInt64: OrderFence] = [:]
    /// The name of this cell for the receivers of its events; empty for a cell that is alone.
    package var cell: String = ""
    /// Makes the spans of traced events; nil without a collector.
    let tracer: Tracer?
    /// Runs operations of this node's services for schedules. They own the router.
    weak let operations: (any OperationPort)?
    /// What the resource tables share with the catalog.
    package private(set) lazy var resourceStorage: ResourceStorage = ResourceStorage(
        store: store,
        clock: clock,
        budget: catalog.budget,
        changes: catalog.changes,
        isPaused: { [catalog] in catalog.state.moving.contains($0) }
    )
    private(set) lazy var credentialSealer: CredentialSealer = CredentialSealer(
        preferring: resourceStorage,
        makeSealer: environment.makeSealer
    )
    private(set) lazy var credentialStorage: ResourceStorage = resourceStorage.sealing(with: credentialSealer)
    /// For the secrets of other systems, which a copy of an unencrypted store must not reveal.
    package private(set) lazy var secretStorage: ResourceStorage = resourceStorage.sealing(with: credentialSealer) {
        [encryption] in encryption.status.phase != .off
    }
    /// The keys that tenants manage.
    package private(set) lazy var keys: KeyCatalog = KeyCatalog(
        resourceStorage,
        encryption: encryption,
        ring: keyRing,
        decider: decider,
        isStrict: settings.strictCompatibility,
        work: { [weak self] in self?.work(about: $0) ?? .ownerless }
    )
    /// Whether an archive exists; set by the service that has them.
    package var hasArchive: (KeyedResource) -> Bool = { _ in false }
    /// The owners of storage that services assign outside the catalog.
    package var storageOwners: [StorePlace: KeyedResource] = [:]
    /// Set by the service that has log groups.
    package weak var logs: (any LogPort)?
    /// The buses from which a log group gets a delivery.
    package var loggedBuses: Set<BusAddress> = []
    /// The randomness of secrets.
    package var secretGenerator: any RandomNumberGenerator
    /// What is counted for CloudWatch.
    private(set) lazy var metrics = EventMetrics(catalog: catalog, queues: queues, clock: clock)
    /// What becomes of each event, for explanations; nil if the node keeps no history.
    package let history: EventHistory?
    let environment: any RouterEnvironment
    package weak var observer: (any DeliveryObserver)?
    /// The accounts whose successful deliveries the observer wants to hear of. Those of the others cost nothing.
    package var watchedAccounts: Set<AccountID> = []
    package private(set) lazy var expressions: ExpressionRunner = ExpressionRunner(
        side: environment.side,
        clock: clock,
        ledger: ledger
    )
    /// Whoever watches the events of a bus.
    private(set) lazy var tails = EventTails(clock)
    /// Called in the middle of whatever read the clock, when the wall clock was set.
    var onClockStep: () -> Void = {}
    /// Resolves the ARN of a service's resource for a caller; nil if no service knows it.
    var resolveServiceResource: (ARN, AccountID) -> PolicyResource? = { _, _ in nil }
    /// Each lists the resource policies of one service.
    var servicePolicies: [() -> [StoredPolicy]] = []
    var statistics = RouterStatistics()
    /// The counters of each bus that had an event.
    package var books: [BusAddress: BusBook] = [:]
    package private(set) lazy var shapes: SampledShapes = SampledShapes(catalog: catalog)
    package var appending = AppendingEvents()
    /// When a caller or a remote cell put events last.
    package var lastLiveEvent = Timestamp.zero
    package var writes = EventWrites()
    package var recentVerdicts = RecentVerdicts()
    /// Whether new events are refused; see ``EventRouter/isDraining``.
    package var isDraining = false
    /// Whether the router has started and has not stopped.
    package internal(set) var isServing: Bool = false
    package var statedOrganizations = StatedOrganizations()

    package init(
        store: EncryptedStore,
        clock: SteadyClock,
        catalog: Catalog,
        ledger: AccountLedger,
        decider: PolicyDecider,
        forwarder: PeerForwarder?,
        operations: any OperationPort,
        environment: any RouterEnvironment,
        seed: UInt64,
        settings: RouterSettings
    ) {
        (self.store, encryption, self.clock, self.catalog, self.ledger) = (store, store, clock, catalog, ledger)
        (self.decider, self.forwarder, self.environment, self.settings) = (decider, forwarder, environment, settings)
        self.operations = operations
        marks = ClockMarks(store: store, clock: clock, isEdge: settings.peers?.isEdge ?? false)
        edgeRetentions = EdgeRetentions(store: store)
        knownAccounts = KnownAccounts(store: store)
        formerTargets = FormerTargets(store: store, catalog: catalog)
        generator = SeededGenerator(seed: seed)
        (secretGenerator, tracer) = (environment.secrets, environment.tracer)
        history = environment.history.map { EventHistory($0, clock: clock, memory: ledger.memory) }
        forwarder?.organization = { decider.organization(of: $0) }
        catalog.charge = { [weak ledger] account, steps in ledger?[account].work.charge(steps) }
        ledger.capacity.unwrittenBytes = settings.appendingBytes
        ledger.capacity.queues = 10 * settings.quotas.queuesPerAccount
        ledger.capacity.freeBytes = { store.statistics.freeBytes }
        queues = QueueDriver(
            store: store,
            clock: clock,
            seed: generator.next(),
            quotas: settings.quotas,
            accounts: ledger
        )
        schedules = ScheduleDriver(
            store: store,
            clock: clock,
            zones: environment.zones,
            settings: settings.schedules,
            reserveRead: ledger.memory.reserveRead
        )
        schedules.onGrowth = { [ledger] account, bytes in ledger[account].store(bytes) }
        schedules.refuseGrowth = { [ledger] account, bytes in ledger[account].excess(storing: bytes)?.description }
        callMemory = CallMemory(store: store, clock: clock, seed: ~seed, maximumBytes: settings.callMemoryBytes)
        duplicates = DurableWindow(store: store, clock: clock, settings: settings.peers?.window ?? .init())
        duplicates.onFailure = { [weak self] in self?.notice(.storeFailed($0)) }
        duplicates.onCallNote = { [callMemory] in callMemory.take(note: $0, recovered: $1) }
        callMemory.onFailure = duplicates.onFailure
        watchSchedules()
        if let history {
            catalog.onChange = { deltas, state in history.note(deltas, before: state) }
            queues.onConsumption = { history.note($0) }
        }
        let budget = catalog.budget
        budget.limits = settings.memory
        brake = environment.memoryGauge.map(makeBrake)
        queues.onRecord = { budget.set($0, bytes: $1, of: $2) }
        queues.refuseRecord = { key, bytes, account in
            guard bytes > budget.bytes(of: key) else { return nil }
            return MemoryLedger.refusal(ofRecord: bytes) ?? budget.refusal(of: [(key, bytes)], for: account)
        }
        (schedules.onRecord, schedules.refuseRecord) = (queues.onRecord, queues.refuseRecord)
        describeOwners(to: store)
        clock.onStep = { [weak self] in
            self?.notice(.clockSet(by: $0))
            self?.marks.noteStep()
            self?.onClockStep()
        }
    }

    private func describeOwners(to store: EncryptedStore) {
        store.resource = { [weak self] in self?.resource(of: $0) }
        store.messageOwners = { [weak self] in self?.messageOwners(in: $0) }
        store.payer = { [weak self] in self?.owner(of: $0)?.number }
    }

    private func watchSchedules() {
        schedules.onUndecodable = { [weak self] in self?.notice(.storeFailed($0)) }
        schedules.onMissingZone = { [weak self] zone in
            self?.warn("schedules do not run, because this machine's tzdata lacks their time zone", ["zone": zone])
        }
    }

    /// Reports what an operator may want to know.
    package func notice(_ notice: RouterNotice) { environment.notice(notice) }

    package func warn(_ message: String, _ fields: [String: String]) {
        notice(.service(ServiceNotice(kind: message, .warning, message, fields: fields)))
    }

    /// The trace header of an event as the target of an attempt gets it.
    package func traceHeader(_ head: StoredEvent.Head, for attempt: DeliveryAttempt) -> String {
        let header = head.traceHeader
        return tracer == nil || header.isEmpty ? header : Tracer.header(header, by: attempt)
    }

    /// Whether no work may begin for an account here.
    package func isPaused(_ account: AccountID) -> Bool { accounts[account] != .active }

    package func isRemote(_ account: AccountID) -> Bool {
        forwarder != nil && !catalog.state.accounts.contains(account)
    }
}

extension RouterContext {
    /// The account that owns a queue, or the rule of a target; nil for what belongs to the node, or to nobody any more.
    func owner(of place: StorePlace) -> AccountID? {
        switch place {
        case .queue(let number): queues.owner(of: number)
        case .target(let key): catalog.state.revision(key)?.bus.account
        default: resource(of: place)?.account
        }
    }
}

/// The writes of events. Accounts take turns in the store, so writes may end in another order than they begin.
package struct EventWrites {
    /// How many have begun. The latest one has this number.
    package private(set) var begun = 0
    /// All writes up to this one have ended.
    package private(set) var ended = 0
    /// Those that ended before an earlier one.
    private var early: Set<Int> = []

    /// Begins a write; returns its number for ``end(_:)``.
    package mutating func begin() -> Int {
        begun += 1
        return begun
    }

    package mutating func end(_ number: Int) {
        guard number == ended + 1 else {
            early.insert(number)
            return
        }
        ended = number
        while early.remove(ended + 1) != nil { ended += 1 }
    }
}

/// Events that the store was given and has not made durable yet.
package struct AppendingEvents {
    package private(set) var bytes = 0
    /// By target; kept only if full queues refuse events.
    private var sizes: [UInt64: BacklogSize] = [:]

    subscript(target: UInt64) -> BacklogSize { sizes[target] ?? .zero }

    package mutating func add(_ records: [IntakeRecord], bytes added: Int, byTarget: Bool) {
        bytes += added
        guard byTarget else { return }
        for record in records {
            let size = BacklogSize(count: 1, bytes: UInt64(record.event.count))
            for target in record.targets { sizes[target, default: .zero] += size }
        }
    }

    package mutating func remove(bytes removed: Int) { bytes -= removed }

    mutating func removeSizes(of records: [IntakeRecord]) {
        for record in records {
            let size = BacklogSize(count: 1, bytes: UInt64(record.event.count))
            for target in record.targets {
                sizes[target]? -= size
                if sizes[target]?.count == 0 { sizes[target] = nil }
            }
        }
    }
}
