import Accounting
import Delivery
import EventModel
import RetryControl
import SansIO
import StorePorts

/// Brings deliveries to their targets by target kind, and keeps the target revisions that deliveries still need.
package final class TargetDispatcher {
    let context: RouterContext
    /// The target kinds, in the order in which they are asked.
    var kinds = TargetKinds.all
    /// Whether queues towards remote cells refuse events when they are full.
    let refusesNew: Bool
    /// Takes the events that targets forward to buses of this cell; set when the router is created.
    unowned var intake: BusIntake?
    /// Keeps the revisions of schedules; set when the router is created.
    weak var scheduledTargets: ScheduledTargets?
    private(set) lazy var delivery = DeliveryDriver(
        store: context.store,
        clock: context.clock,
        dispatcher: self,
        seed: context.generator.next(),
        settings: context.settings.delivery
    )
    private var prepared: [UInt64: any TargetKind] = [:]
    /// The prepared targets that are buses, by the account of the bus.
    private(set) var busTargets: [AccountID: Set<UInt64>] = [:]
    /// Revisions that no rule has any more; deliveries may still wait for them.
    var retired = RetiredRevisions()

    init(_ context: RouterContext) {
        self.context = context
        refusesNew = context.settings.peers.map { $0.queues.overflow == .refuseNew && $0.queues.isBounded } ?? false
    }

    /// The prepared target of a key; nil when its revision is not in the catalog.
    func target(_ key: UInt64) -> (any TargetKind)? {
        if let target = prepared[key] { return target }
        guard let revision = context.catalog.state.revision(key) else { return nil }
        let target = prepare(revision)
        prepared[key] = target
        if let bus = BusAddress(arn: revision.target.arn) { busTargets[bus.account, default: []].insert(key) }
        return target
    }

    /// Whether a target still needs its revision for events whose deliveries have ended.
    func isHolding(_ key: UInt64) -> Bool { prepared[key]?.isHolding ?? false }

    func prepare(_ revision: TargetRevision) -> any TargetKind {
        guard let intake else { preconditionFailure("the router has an intake") }
        let kind = ARN(revision.target.arn).flatMap { arn in kinds.first { $0.covers(arn, in: context) } }
        return (kind ?? UnknownTarget.self).init(RuleTarget(revision), intake: intake)
    }

    /// Checks a target of PutTargets by the rules of its kind and by those of all kinds (spec: patterns §4.7).
    func check(_ request: TargetRequest) throws(TargetFault) {
        guard let kind = kinds.first(where: { $0.covers(request.arn, in: context) }) else {
            var names: [String] = []
            for kind in kinds where !kind.name.isEmpty && !names.contains(kind.name) { names.append(kind.name) }
            throw .invalid(
                "Parameter \(request.arn) is not valid. Reason: Busbar cannot deliver to targets of service "
                    + "'\(request.arn.service)' yet; it delivers to "
                    + "\(names.dropLast().joined(separator: ", ")) and \(names.last ?? "")."
            )
        }
        try kind.check(request)
        guard let letters = request.definition["DeadLetterConfig"]?.object?["Arn"]?.string else { return }
        guard let arn = ARN.ofResource(letters), arn.service == "sqs", AccountID(arn.account) != nil,
            arn.region == request.bus.region,
            !arn.resource.hasSuffix(".fifo")
        else {
            throw .invalid(
                "Parameter DeadLetterConfig.Arn is not valid. Reason: "
                    + "It must be the Arn of a standard SQS queue in the rule's region: \(letters)."
            )
        }
    }

    func forget(_ key: UInt64) {
        prepared[key] = nil
        guard let bus = context.catalog.state.revision(key).flatMap({ BusAddress(arn: $0.target.arn) }) else { return }
        busTargets[bus.account]?.remove(key)
        if busTargets[bus.account]?.isEmpty == true { busTargets[bus.account] = nil }
    }

    /// Drops all prepared targets. They refer to the intake, which refers to this dispatcher.
    func close() { prepared = [:] }

    /// Drops the prepared buses of accounts that came to this cell or left it. The next delivery prepares them anew.
    func hostingChanged(of accounts: Set<AccountID>) {
        for account in accounts.sorted() {
            for key in busTargets[account] ?? [] { prepared[key] = nil }
        }
    }

    /// Retries deliveries to buses of these accounts at once, because the cell that hosts the accounts is reachable again.
    func retryBuses(of accounts: Set<AccountID>) {
        delivery.retryNow(accounts.flatMap { busTargets[$0] ?? [] }.sorted())
    }

    /// Whether the target is a queue of this cell that gets events faster than it can take them.
    func isBehind(_ key: UInt64) -> Bool {
        delivery.isCrowded(key) && target(key) is QueueTarget
    }

    /// Whether the target is an endpoint that gets events faster than it can take them, and would soon catch up.
    func isCatchingUp(_ key: UInt64) -> Bool {
        delivery.isCatchingUp(key) && target(key) is EndpointTarget
    }
}

extension TargetDispatcher: DeliveryDispatcher {
    package func retryPolicy(of key: UInt64, acceptedAt: Timestamp) -> RetryPolicy? {
        target(key)?.retryPolicy(acceptedAt: acceptedAt)
    }

    package func backlogLimits(of key: UInt64) -> BacklogLimits? { target(key)?.limits }

    package func usage(of key: UInt64) -> AccountUsage? {
        context.catalog.state.revision(key).map { context.ledger[$0.bus.account] }
    }

    package func isPaused(_ key: UInt64) -> Bool { isMoving(key) || target(key)?.isResting == true }

    /// Whether the rule belongs to an account that is moving. Its deliveries wait in their retry queues.
    func isMoving(_ key: UInt64) -> Bool {
        let state = context.catalog.state
        guard !state.paused.isEmpty, let revision = state.revision(key) else { return false }
        return state.paused.contains(revision.bus.account)
    }

    package func isLocal(_ key: UInt64) -> Bool { target(key).map { type(of: $0).isLocal } ?? true }

    package func concurrency(of key: UInt64) -> Int? { target(key)?.concurrency }

    package func growth(of key: UInt64) -> PayloadGrowth { target(key)?.growth ?? .unchanged }

    package func hasDeadLetterQueue(_ key: UInt64) -> Bool { target(key)?.target.deadLetterQueue != nil }

    package func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>, target key: UInt64)
        -> Bool
    {
        guard !isMoving(key), target(key)?.gather(records, sequences) == true else { return false }
        record(.delivered(count: records.count, retried: 0), target: key)
        return true
    }

    package func dispatch(
        _ attempts: [DeliveryAttempt],
        target key: UInt64,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let report = context.tracer?.following(attempts, to: target(key)?.target, report) ?? report
        if isMoving(key) { return report(.all(attempts.count, .failed(.moving))) }
        if let target = target(key) {
            return target.attempt(attempts, report: context.metrics.watch(attempts, of: key, target.target, report))
        }
        let text = "The target's definition is no longer in the catalog."
        report(.all(attempts.count, .failed(.permanent("NO_RESOURCE", text))))
    }
}

extension DeliveryFailure {
    /// The account of the rule is moving to another cell.
    fileprivate static let moving = DeliveryFailure(
        code: "THROTTLING",
        message: "The account of the rule is moving to another cell.",
        isRetryable: true,
        isOwn: true
    )
}

/// A target whose ARN belongs to no kind; a later version may have stored it.
private final class UnknownTarget: TargetKind {
    static let name = ""
    static let action = ""
    let target: RuleTarget

    init(_ target: RuleTarget, intake: BusIntake) {
        self.target = target
    }

    static func covers(_ arn: ARN, in context: RouterContext) -> Bool { false }

    static func check(_ request: TargetRequest) throws(TargetFault) {}

    private var failure: DeliveryFailure {
        let text = "Nothing here can deliver to \(target.revision.target.arn)."
        return .permanent("NO_RESOURCE", text)
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        report(.all(attempts.count, .failed(failure)))
    }

    func foresee(_ event: ForeseenEvent, in walk: inout EventWalk) -> WalkStep { walk.failed(target, failure) }
}
