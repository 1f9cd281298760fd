import Accounting
import Delivery
import StorePorts

/// Something that an operator may want to read in the log.
public enum RouterNotice: Sendable {
    /// An event named a bus that does not exist; it was answered as accepted, and discarded.
    case unknownBus(bus: String, caller: String, eventID: String)
    /// A policy refused an event.
    case denied(bus: String, reason: String)
    /// A policy was set that probably does not do what its author intended.
    case doubtfulPolicy(resource: String, warning: String)
    /// A delivery ended without reaching its target or a dead-letter queue.
    case dropped(target: String, rule: String, event: UInt64, failure: DeliveryFailure, reason: String)
    /// Deliveries became too old while their target was down.
    case expired(target: String, rule: String, count: UInt64)
    /// An attempt failed.
    case attemptFailed(target: String, rule: String, failure: DeliveryFailure, willRetry: Bool)
    /// Deliveries went back to their queue without an attempt, because this cell had no room for it.
    case heldBack(target: String, rule: String, failure: DeliveryFailure, count: Int)
    /// The store failed.
    case storeFailed(StoreError)
    /// An event was not forwarded, because it had been on the bus before or had made too many hops.
    case loop(bus: String, hops: [String])
    /// A peer claimed something that its certificate does not prove, or sent something that cannot be read.
    case peerRefused(peer: String, account: String, reason: String)
    /// An account is new in this cell, and an event of a remote cell waits until its bus has a policy and rules.
    case busPending(bus: String, caller: String)
    /// Remote cells sent more events for an account than its rate allows; they send the events again later.
    case beyondRate(account: String, peer: String)
    /// A queue towards a remote cell is full, and refuses events.
    case queueFull(target: String)
    /// A full queue towards a remote cell evicted deliveries.
    case overflowed(target: String, rule: String, count: Int)
    /// The wall clock was set, forward or back. Whatever waits in this cell keeps its time.
    case clockSet(by: Duration)
    /// An account has reached a quota.
    case overQuota(QuotaExcess)
    /// An occurrence of a schedule, or the schedule of a rule, can never be taken.
    case scheduleRefused(schedule: String, reason: String)
    /// An intake record cannot be read; its deliveries are kept in the store.
    case unreadableEvent(sequence: UInt64)
    /// A notice of an installed service.
    case service(ServiceNotice)

    /// The name of the notice's kind.
    public var kind: String {
        switch self {
        case .unknownBus: "unknownBus"
        case .denied: "denied"
        case .doubtfulPolicy: "doubtfulPolicy"
        case .dropped: "dropped"
        case .expired: "expired"
        case .attemptFailed: "attemptFailed"
        case .heldBack: "heldBack"
        case .storeFailed: "storeFailed"
        case .loop: "loop"
        case .peerRefused: "peerRefused"
        case .busPending: "busPending"
        case .beyondRate: "beyondRate"
        case .queueFull: "queueFull"
        case .overflowed: "overflowed"
        case .clockSet: "clockSet"
        case .overQuota: "overQuota"
        case .scheduleRefused: "scheduleRefused"
        case .unreadableEvent: "unreadableEvent"
        case .service(let notice): notice.kind
        }
    }
}

/// A log line of a service.
public struct ServiceNotice: Sendable {
    /// Log levels.
    public enum Level: Sendable {
        /// No action is needed.
        case notice
        /// Work is delayed or has to be repeated.
        case warning
        /// Data is lost or at risk.
        case error
    }

    /// Notices of one kind share a rate limit.
    public let kind: String
    /// The log level.
    public let level: Level
    /// The message, without variable parts.
    public let message: String
    /// The variable parts.
    public let fields: [String: String]

    /// Creates a notice.
    public init(kind: String, _ level: Level, _ message: String, fields: [String: String] = [:]) {
        self.kind = kind
        self.level = level
        self.message = message
        self.fields = fields
    }
}
