import Accounting
import Authorization
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// One entry of PutEvents as the client sent it.
public struct PutEventsEntry: Sendable, Equatable {
    /// `Source`; empty when absent.
    public var source: String
    /// `DetailType`; empty when absent.
    public var detailType: String
    /// `Detail`: JSON text; empty when absent.
    public var detail: [UInt8] { didSet { (isDetailCompact, removedBytes) = (false, 0) } }
    /// `Resources`
    public var resources: [String]
    /// `Time`; nil for the time of the call.
    public var time: Timestamp?
    /// `EventBusName`: a name, an ARN, or nil for the default bus.
    public var bus: String?
    /// `TraceHeader`
    public var traceHeader: String?
    /// The id and the extensions of a CloudEvent, as a JSON object.
    package var cloudAttributes: [UInt8]?
    /// Whether ``compactDetail()`` has succeeded.
    package private(set) var isDetailCompact: Bool = false
    /// The white space that it has removed, which still counts for the size.
    private var removedBytes: Int = 0

    /// Creates an entry.
    public init(
        source: String,
        detailType: String,
        detail: [UInt8],
        resources: [String] = [],
        time: Timestamp? = nil,
        bus: String? = nil,
        traceHeader: String? = nil
    ) {
        self.source = source
        self.detailType = detailType
        self.detail = detail
        self.resources = resources
        self.time = time
        self.bus = bus
        self.traceHeader = traceHeader
    }

    /// Validates `Detail` ahead of the router, which can then copy it into the envelope. A malformed one stays as it is.
    package mutating func compactDetail() {
        if !JSONCompaction.isCompactObject(detail) {
            var compact: [UInt8] = []
            do { try JSONCompaction.appendObject(detail, to: &compact) } catch { return }
            let removed = detail.count - compact.count
            detail = compact
            removedBytes = removed
        }
        isDetailCompact = true
    }

    /// The entry's size in bytes as the service counts it (spec: patterns §1.4).
    public var size: Int {
        (time == nil ? 0 : 14) + source.utf8.count + detailType.utf8.count + detail.count + removedBytes
            + resources.reduce(0) { $0 + $1.utf8.count }
    }

    /// The first fault, in EventBridge's order (spec: patterns §1.7). `Detail` is checked later, when the envelope is written.
    package var fault: PutEventsResult? {
        guard source.isEmpty || detailType.isEmpty || detail.isEmpty else { return nil }
        let name = source.isEmpty ? "Source" : detailType.isEmpty ? "DetailType" : "Detail"
        return .refused(
            code: "InvalidArgument",
            message: "Parameter \(name) is not valid. Reason: \(name) is a required argument."
        )
    }
}

extension [PutEventsEntry] {
    /// The size of all entries together.
    public var size: Int {
        var size = 0
        // An iterator would copy each entry.
        for index in indices { size += self[index].size }
        return size
    }
}

/// The caller of PutEvents.
public struct EventPutter {
    /// The caller's account; it becomes the event's `account`.
    public let account: AccountID
    /// The caller's ARN; that of the role if ``session`` names a session.
    public var arn: String
    /// The session of the role that the caller has assumed; empty for users and roots.
    public var session = ""
    /// The caller as policies see it, if ``arn`` and ``session`` do not say everything.
    package var subject: AccessRequest.Subject?
    /// The budget of the call.
    package var work: WorkBudget?
    /// Lets the attempts of the call take effect once; nil if each one counts.
    package var token: CallToken?
    /// Whether to refuse an event that would be accepted and discarded: a strict cell lacks its bus, or the caller's own bus has no target for it.
    package var refusesDiscard: Bool = false
    /// The region of the call.
    public let region: String
    /// The time of the call.
    public let now: Timestamp
    package let requestOrigin: RequestOrigin
    let isRoot: Bool
    /// The origin of events that have no time of their own.
    package let origin: EventOrigin

    /// Creates a putter. Without `requestOrigin`, the node itself puts the events.
    public init(
        account: AccountID,
        arn: String,
        region: String,
        now: Timestamp,
        from requestOrigin: RequestOrigin? = nil
    ) {
        isRoot = PolicyDecider.isRoot(arn)
        origin = EventOrigin(account: account, time: now, region: region)
        self.account = account
        self.arn = arn
        self.region = region
        self.now = now
        self.requestOrigin = requestOrigin ?? .node(in: region)
    }

    /// The caller as the history names it.
    package var name: String {
        if case .session(_, let issued)? = subject { issued.label } else { arn }
    }

    package var sender: EventSender {
        EventSender(
            subject: subject
                ?? (session.isEmpty
                    ? .principal(arn: arn, account: account) : .role(arn: arn, session: session, account: account)),
            name: name,
            isRule: false,
            isRoot: isRoot,
            origin: requestOrigin
        )
    }
}

/// The result of one entry.
public enum PutEventsResult: Sendable, Equatable {
    /// The event is durable or has no target; the value is its id.
    case accepted(id: String)
    /// This entry alone is refused.
    case refused(code: String, message: String)

    /// Whether the entry is refused.
    public var isRefused: Bool {
        if case .refused = self { return true }
        return false
    }
}

/// Why a PutEvents call fails as a whole; none of its events was accepted.
public enum PutEventsFailure: Error, Sendable, Equatable {
    /// A policy refuses the call; the text for the client.
    case denied(String)
    /// Too many events wait for the disk.
    case throttled
    /// The node takes no new events.
    case draining
    /// The account of the bus has reached a quota.
    case overQuota(QuotaExcess)
    /// The store could not write the events.
    case store(StoreError)
    /// The `Idempotency-Key` belongs to another request.
    case keyReused

    /// The text for the client.
    public var text: String {
        switch self {
        case .denied(let text): text
        case .throttled: "Rate exceeded"
        case .draining: "The node is draining and takes no new events."
        case .overQuota(let excess): excess.description
        case .keyReused: CallToken.reuseText
        case .store(let error): "The events could not be stored: \(error.reason)"
        }
    }
}
