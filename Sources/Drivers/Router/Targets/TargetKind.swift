import Delivery
import EventModel
import RetryControl
import SansIO
import StorePorts

/// A target kind: what an ARN leads to, and how events get to it.
///
/// An instance is one prepared target revision. A new kind needs a folder beside this file and a line in ``TargetKinds/all``.
protocol TargetKind: AnyObject {
    /// What the kind delivers to, for error texts; empty for a kind that rules cannot have.
    static var name: String { get }
    /// The IAM action that the sender needs on the target.
    static var action: String { get }
    /// Whether deliveries end on this cell's own disk.
    static var isLocal: Bool { get }

    /// Whether an ARN belongs to the kind.
    static func covers(_ arn: ARN, in context: RouterContext) -> Bool

    static func check(_ request: TargetRequest) throws(TargetFault)

    /// Checks a target of a schedule, in whose request `bus` is the default bus. A kind that schedules can have does so.
    static func checkScheduled(_ request: TargetRequest) throws(TargetFault)

    /// Prepares a target revision. `intake` takes events into buses of this cell.
    init(_ target: RuleTarget, intake: BusIntake)

    /// Takes events whose deliveries need no attempt, and settles these later; false if they have to be attempted.
    func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>) -> Bool

    /// Attempts deliveries. `report` receives the result of each attempt exactly once, in one call or several, in any order.
    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void)

    /// Tells what would happen to an event, without delivering it.
    func foresee(_ event: ForeseenEvent, in walk: inout EventWalk) -> WalkStep

    /// Whether the target's retry queue is left alone for now, because nothing is there that could take a delivery.
    var isResting: Bool { get }

    /// Whether the target keeps events whose deliveries have ended, and needs its revision for them after a crash.
    var isHolding: Bool { get }

    /// The retry policy for events that were accepted at this time.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy

    /// The limits of the target's queue; nil when only the disk limits it.
    var limits: BacklogLimits? { get }

    /// How many attempts may be under way; nil for as many as the delivery driver allows.
    var concurrency: Int? { get }

    /// How large payloads and requests become. A kind that adds to the payload must count that here.
    var growth: PayloadGrowth { get }

    var target: RuleTarget { get }
}

extension TargetKind {
    static var isLocal: Bool { true }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        throw .invalid("Schedules cannot have \(name) as targets: \(request.arn).")
    }

    func gather(_ records: ArraySlice<IntakeRecord>, _ sequences: ArraySlice<UInt64>) -> Bool { false }

    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy { target.retryPolicy }

    var isResting: Bool { false }

    var isHolding: Bool { false }

    var limits: BacklogLimits? { nil }

    var concurrency: Int? { nil }

    var growth: PayloadGrowth { target.growth }
}

enum TargetKinds {
    /// An ARN belongs to the first kind that covers it.
    static var all: [any TargetKind.Type] {
        [
            ArchiveTarget.self, ServiceTarget.self, QueueTarget.self, RemoteBusTarget.self, LocalBusTarget.self,
            EndpointTarget.self, FunctionTarget.self, OperationTarget.self,
        ]
    }
}

struct TargetRequest {
    var definition: JSONObject
    var id: String
    var arn: ARN
    var bus: BusAddress
}

/// Why a target cannot be put.
public enum TargetFault: Error, Sendable, Equatable {
    /// EventBridge forbids it; the text for the client.
    case invalid(String)
    /// EventBridge allows it, but this version does not support it; the text for the client.
    case unsupported(String)

    static func malformed(_ arn: String) -> TargetFault {
        .invalid("Parameter \(arn) is not valid. Reason: Provided Arn is not in correct format.")
    }
}

/// A hypothetical event on its way to a target.
struct ForeseenEvent {
    var envelope: [UInt8]
    /// The buses that passed the event on before the rule's bus, oldest first.
    var hops: [String]
}
