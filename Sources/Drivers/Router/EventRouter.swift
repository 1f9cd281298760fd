import Accounting
import Authorization
import Cluster
import Delivery
import EventModel
import PeerProtocol
import Queues
import SansIO
import Scheduler
import ServiceKit

/// The router of a cell: takes events into buses, finds the matching rules and delivers the events to their targets.
///
/// The router belongs to one shard. An event is acknowledged once its record is on disk (architecture §2). An event that no rule
/// matches needs no record, because nothing can be lost.
public final class EventRouter {
    /// Accounts, buses, rules, targets.
    public var catalog: Catalog { context.catalog }
    /// The queues of this cell.
    public var queues: QueueDriver { context.queues }
    /// What each account uses, and its quotas.
    public var ledger: AccountLedger { context.ledger }
    /// Resolves addresses into the resources that policies are checked against.
    public var resources: ResourceResolver { context.resources }
    /// The policy engine.
    public var decider: PolicyDecider { context.decider }
    /// Counters that belong to no bus.
    public var statistics: RouterStatistics {
        var statistics = context.statistics
        statistics.peers.windowIDs = context.duplicates.window.count
        statistics.peers.windowBytes = context.duplicates.window.bytes
        statistics.peers.windowShortened = context.duplicates.window.earlyRotations
        statistics.peers.windowRowsShortened = context.duplicates.earlyRows
        return statistics
    }
    /// The counters of each bus that had an event.
    public var books: [BusAddress: BusBook] { context.books }
    /// The counters for the page of metrics.
    package var busReport: BusReport { BusReport(context.books, context.catalog.state) }

    /// Whether everything is refused that EventBridge refuses, even where the router could do more.
    public var isStrict: Bool { context.settings.strictCompatibility }

    /// The schedules of this cell, also those of rules.
    public var schedules: ScheduleDriver { context.schedules }

    /// Reports what an operator may want to know.
    public func notice(_ notice: RouterNotice) { context.notice(notice) }

    /// Writes a warning of a service to the log.
    package func warn(_ message: String, _ fields: [String: String]) { context.warn(message, fields) }

    /// Sends events to buses of remote cells; nil when this cell is alone.
    public var forwarder: PeerForwarder? { context.forwarder }

    /// Writes down what becomes of each event; nil if the node keeps no history.
    public var history: EventHistory? { context.history }

    /// Seals secrets with the configured key, which a reload can replace; nil without one.
    public var sealer: (any SecretSealer)? {
        get { context.resourceStorage.sealer }
        set { context.resourceStorage.sealer = newValue }
    }

    /// The owners of account data. Add to them before the start.
    package let durableServices: ServiceList = ServiceList()

    /// The handlers for calls from other cells.
    package let calls: CallHandlers = CallHandlers()
    /// What takes the deliveries of other cells, by the service in the ARN of their target.
    package var inboxes: [String: any TargetInbox] = [:]
    /// Each lists the role ARNs in the resources that a service has for an account.
    package var roleSources: [(AccountID) -> [String]] = []
    /// Called when an account may have been added, removed, paused or resumed.
    package var accountObservers: [(AccountID) -> Void] = []
    /// Called when the router stops, after the services.
    package var stopObservers: [() -> Void] = []

    /// The figures for CloudWatch.
    public private(set) lazy var metrics = MetricStore(context)

    /// The dead letters of this cell.
    public private(set) lazy var deadLetters: DeadLetters = DeadLetters(
        host: context,
        remoteQueues: RemoteLetters(context: context)
    ) { [unowned self] in TargetRedrive($0, intake: intake, targets: targets, scheduleRunner: self) }

    /// The dead letters that no dead-letter queue has taken.
    package var keptLetters: KeptLetters { targets.keptLetters }

    /// Whoever watches the events of a bus of this cell.
    public var tails: EventTails { context.tails }

    /// Begins a tail of a bus, and returns its number, which nobody can guess.
    public func beginTail(on bus: BusAddress, pattern: String?, work: WorkBudget) throws(EventTails.Fault) -> UInt64 {
        let id = context.generator.next()
        try tails.begin(id, on: bus, pattern: pattern, work: work)
        return id
    }

    /// The operations that schedules and pipes can use as targets; nil once the node is gone.
    public var operations: (any OperationPort)? { context.operations }

    /// The answers to PutEvents that wait until an endpoint has caught up.
    private(set) lazy var heldPuts = HeldAnswers(clock: context.clock) { [unowned self] in targets.isCatchingUp($0) }

    package let context: RouterContext
    package let targets: TargetDispatcher
    package let intake: BusIntake
    package let bindings: BindingKeeper
    /// Gives the schedules of rules to ``schedules``.
    let ruleSchedules: RuleSchedules
    let scheduledTargets: ScheduledTargets
    /// Accounts whose cell is reachable again; forwards to them are about to be retried.
    private var returned: Set<AccountID> = []
    package var isServing: Bool { context.isServing }

    /// Creates a router. Services add themselves to it before ``start(completion:)``.
    package init(_ context: RouterContext) {
        self.context = context
        context.ledger.hostedAccounts = context.catalog.declared.count
        targets = TargetDispatcher(context)
        intake = BusIntake(context, targets: targets)
        ruleSchedules = RuleSchedules(context)
        scheduledTargets = ScheduledTargets(context, targets)
        let review: BindingReview = BindingReview(context: context, targets: targets)
        bindings = BindingKeeper(review)
        calls.register(BindingReview.method) { call, respond in respond(review.respond(to: call)) }
        context.decider.guardrailObservers.append { [weak queues = context.queues] in
            queues?.endWaits(where: $0.isGuarded)
        }
        inboxes["sqs"] = QueueInbox(context: context)
        calls.register(RemoteLetters.method) { [context] call, respond in
            RemoteLetters(context: context).answer(call.body, for: call.account, scope: call.scope, respond: respond)
        }
        register(RemoteQueueTarget.self, backend: context)
        register(QueueTarget.self, backend: queues)
        register(RemoteBusTarget.self, backend: intake)
        register(LocalBusTarget.self, backend: intake)
        register(OperationTarget.self, backend: context)
        targets.onScheduledTargetDrained = { [weak scheduledTargets] in scheduledTargets?.rest($0) }
        catalog.onScheduledRules = { [weak ruleSchedules, unowned catalog] in
            ruleSchedules?.take(catalog.takeScheduledRules())
        }
        addCoreServices()
        connectKeys()
    }

    deinit { targets.close() }

    /// Deliveries that wait in memory or are being attempted.
    public var activeDeliveries: Int { targets.delivery.activeDeliveries }

    /// Rows of the store that hold the duplicate window instead of deliveries.
    public var windowRows: UInt64 { context.duplicates.rows }

    /// What the wall clock shows.
    public var now: Timestamp { context.clock.wall }

    /// The time by which everything in this cell waits, for the other drivers of the node.
    public var clock: SteadyClock { context.clock }

    /// Replaces the accounts that this cell hosts. Events that waited for an added account are retried.
    public func host(_ accounts: Set<AccountID>) {
        let former = catalog.state.accounts
        let added = catalog.host(accounts)
        context.ledger.hostedAccounts = accounts.count
        let changed = former.symmetricDifference(catalog.state.accounts)
        for account in changed.sorted() {
            context.accounts.review(account)
            decider.invalidate(account)
        }
        targets.hostingChanged(of: changed)
        if isServing { for account in changed.sorted() { accountChanged(account) } }
        if isServing, !added.isEmpty { retryForwards(to: added.sorted()) }
    }

    /// Retries forwards to these accounts, because the cell that hosts them is reachable again. Calls within a tenth of a
    /// second are handled together.
    public func retryForwards(to accounts: [AccountID]) {
        guard !accounts.isEmpty else { return }
        let isScheduled = !returned.isEmpty
        returned.formUnion(accounts)
        guard !isScheduled else { return }
        _ = context.clock.schedule(after: .milliseconds(100), for: .node) { [weak self] in
            guard let self else { return }
            let accounts = returned
            returned = []
            targets.retryTargets(of: accounts)
        }
    }

    /// Checks a target of PutTargets for a rule of a bus (spec: patterns §4.7).
    public func checkTarget(id: String, arn: ARN, definition: JSONObject, on bus: BusAddress) throws(TargetFault) {
        try targets.kinds.check(TargetRequest(definition: definition, id: id, arn: arn, bus: bus))
    }

    /// Puts targets to a rule. Replaced revisions are kept while deliveries wait for them.
    public func putTargets(
        _ targets: [(id: String, arn: String, definition: JSONObject)],
        rule name: String,
        on address: BusAddress,
        by subscriber: Subscription? = nil,
        completion: @escaping (Result<Rule, CatalogError>) -> Void
    ) {
        catalog.putTargets(targets, rule: name, on: address, by: subscriber) { [self] result in
            self.targets.retireUnused()
            noteTargetChange(on: address)
            completion(result)
        }
    }

    /// Sets and removes tags. A rule whose order changes gets new revisions of its targets.
    public func changeTags(
        of resource: TaggedResource,
        set: [Tag],
        remove: [String],
        completion: @escaping (Result<Void, CatalogError>) -> Void
    ) {
        catalog.changeTags(of: resource, set: set, remove: remove) { [self] result in
            if case .rule(let name, let bus) = resource, (set.map(\.key) + remove).contains(WhenFull.tag),
                let rule = catalog.state.rule(name, on: bus)
            {
                targets.room.evictions.noteChoice(of: rule)
            }
            targets.retireUnused()
            completion(result)
        }
    }

    /// Removes targets of a rule; deliveries that wait for them continue (spec: patterns §5.1).
    public func removeTargets(
        _ ids: [String],
        rule name: String,
        on address: BusAddress,
        isForced: Bool = false,
        completion: @escaping (Result<[String], CatalogError>) -> Void
    ) {
        catalog.removeTargets(ids, rule: name, on: address, isForced: isForced) { [self] result in
            targets.retireUnused()
            noteTargetChange(on: address)
            completion(result)
        }
    }

    private func noteTargetChange(on bus: BusAddress) {
        let queue: QueueKey = QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account)
        if queues.hasPartitions(queue) { context.observer?.noteRenaming(ofLettersIn: queue) }
    }
}
