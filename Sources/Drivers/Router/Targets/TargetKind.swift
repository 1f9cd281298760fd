import Authorization
import Delivery
import EventModel
import RetryControl
import SansIO
import StorePorts

/// A target kind: what an ARN leads to, and how events get to it.
///
/// An instance is one prepared target revision. ``EventRouter/register(_:backend:)`` adds a kind to a router.
package protocol TargetKind: AnyObject {
    /// What the kind's own service shares with all its targets, such as a pool of workers.
    associatedtype Backend

    /// What the kind delivers to, for error texts; empty for a kind that rules cannot have.
    static var name: String { get }
    /// The IAM action that the sender needs on the target.
    static var action: String { get }

    /// The action for one target, if ``action`` is `*` because it depends on the ARN.
    static func action(on arn: ARN) -> String?
    /// Whether deliveries end on this cell's own disk.
    static var isLocal: Bool { get }
    /// Whether the targets are outside the cluster, and check their own resource policies. Such a kind is asked before the
    /// others, because the configuration can redirect ARNs to it that they cover too.
    static var isExternal: Bool { get }
    /// Whether the events count for `archivedMegabytes` at once, so that a bus refuses them when that is used up.
    static var isArchive: Bool { get }
    /// Which senders are slowed down while a target falls behind; nil for none.
    static var backpressure: Backpressure? { get }

    /// Whether an ARN belongs to the kind.
    static func covers(_ arn: ARN, backend: Backend) -> Bool

    /// What the node's configuration lacks for an account to use a target; nil if nothing.
    static func missingConfiguration(for arn: ARN, usedBy account: AccountID, backend: Backend) -> String?

    /// Checks a target of a rule.
    static func check(_ request: TargetRequest) throws(TargetFault)

    /// Checks a target of a schedule, in whose request `bus` is the default bus. A kind that schedules can have does so.
    static func checkScheduled(_ request: TargetRequest) throws(TargetFault)

    /// The resource that a schedule's target delivers to: its ARN, unless `Input` names the resource.
    static func scheduledResource(of request: TargetRequest) throws(TargetFault) -> ARN

    /// The format that the `Input` of a schedule must have.
    static func scheduledInput(for arn: ARN) -> InputFormat

    /// Resolves an ARN of the kind's service for policy checks; nil leaves it to the router.
    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: Backend) -> PolicyResource?

    /// Who may perform ``action`` on a target without a resource policy; nil if the ordinary policy evaluation decides.
    static func defaultAccess(to arn: ARN, host: any TargetHost) -> DefaultAccess?

    /// Prepares a target revision.
    init(_ target: RuleTarget, host: any TargetHost, backend: Backend)

    /// Takes events whose deliveries need no attempt, and settles these later; false if they have to be attempted.
    func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>) -> Bool

    /// Attempts deliveries. `report` receives the result of each attempt exactly once, in one call or several, in any order.
    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void)

    /// Whether an attempt takes effect only after its ``DeliveryAttempt/predecessor``, unless that has failed for good. Otherwise an
    /// ordered rule has one attempt of a key in flight.
    var takesChains: Bool { get }

    /// Whether the write that gives a subscriber's events to the target also stores its position.
    var storesPositions: Bool { get }

    /// Tells what would happen to an event, without delivering it.
    func foresee(_ event: ForeseenEvent) -> TargetForecast

    /// Whether the target's retry queue is left alone for now, because nothing is there that could take a delivery.
    var isResting: Bool { get }

    /// The tenant's key that the destination needs; nil if it has none, or if it is in another cell.
    var destinationKey: NeededKey? { get }

    /// Whether the target keeps events whose deliveries have ended, and needs its revision for them after a crash.
    var isHolding: Bool { get }

    /// The retry policy for events that were accepted at this time.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy

    /// The limits of the target's queue; nil when only the disk limits it.
    var limits: BacklogLimits? { get }

    /// How many attempts may be under way; nil for as many as the delivery driver allows.
    var concurrency: Int? { get }

    /// See ``DeliveryDispatcher/workerSlots(of:)``.
    var workerSlots: Int? { get }

    /// How large payloads and requests become. A kind that adds to the payload must count that here.
    var growth: PayloadGrowth { get }

    var target: RuleTarget { get }

    /// See ``DeliveryDispatcher/isPipelined(_:)``.
    var isPipelined: Bool { get }
}

extension TargetKind {
    package static func action(on arn: ARN) -> String? { nil }

    package static var isLocal: Bool { true }

    package static var isExternal: Bool { false }

    package static var isArchive: Bool { false }

    package static var backpressure: Backpressure? { nil }

    package static func missingConfiguration(for arn: ARN, usedBy account: AccountID, backend: Backend) -> String? {
        nil
    }

    package static func scheduledResource(of request: TargetRequest) throws(TargetFault) -> ARN { request.arn }

    package static func scheduledInput(for arn: ARN) -> InputFormat { .text }

    package static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: Backend)
        -> PolicyResource?
    {
        nil
    }

    package static func defaultAccess(to arn: ARN, host: any TargetHost) -> DefaultAccess? { nil }

    package static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        throw .invalid("Schedules cannot have \(name) as targets: \(request.arn).")
    }

    package func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>) -> Bool { false }

    package func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy { target.retryPolicy }

    package var isResting: Bool { false }

    package var takesChains: Bool { false }

    package var storesPositions: Bool { false }

    package var isPipelined: Bool { false }

    package var destinationKey: NeededKey? { nil }
    package var isHolding: Bool { false }

    package var limits: BacklogLimits? { nil }

    package var concurrency: Int? { nil }

    package var workerSlots: Int? { nil }

    package var growth: PayloadGrowth { target.growth }
}

/// The senders whose responses are delayed while a target gets events faster than it can take them.
package enum Backpressure {
    /// Remote cells, for as long as the target is behind.
    case remoteCells
    /// Callers of PutEvents, if the target would soon catch up.
    case callers
}

/// What a target accepts as its input.
package enum InputFormat {
    case text
    case json
    case jsonObject
}
