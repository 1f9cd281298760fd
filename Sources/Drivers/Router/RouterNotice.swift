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
    /// The disk is nearly full, so archives keep no new events.
    case archivesStopped(freeBytes: UInt64)
    /// Archives keep new events again.
    case archivesResumed
    /// An archive is damaged; the text names the minute whose events are lost.
    case archiveDamaged(archive: String, damage: String)
    /// A replay could not go on.
    case replayFailed(replay: String, reason: String)
    /// An account has reached a quota.
    case overQuota(QuotaExcess)
    /// Events wait for a function that no worker runs. Told once until a worker comes.
    case noWorker(function: String)
    /// The calls of a function's URL pause. Told once until a call succeeds.
    case functionPaused(function: String, reason: String)
    /// An occurrence of a schedule, or the schedule of a rule, can never be taken.
    case scheduleRefused(schedule: String, reason: String)
    /// An intake record cannot be read; its deliveries are kept in the store.
    case unreadableEvent(sequence: UInt64)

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
        case .archivesStopped: "archivesStopped"
        case .archivesResumed: "archivesResumed"
        case .archiveDamaged: "archiveDamaged"
        case .replayFailed: "replayFailed"
        case .overQuota: "overQuota"
        case .noWorker: "noWorker"
        case .functionPaused: "functionPaused"
        case .scheduleRefused: "scheduleRefused"
        case .unreadableEvent: "unreadableEvent"
        }
    }
}
