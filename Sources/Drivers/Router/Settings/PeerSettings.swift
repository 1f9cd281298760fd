import Delivery
import PeerProtocol

/// How a router exchanges events with remote cells.
public struct PeerSettings: Sendable {
    /// The trust domain, in lower case.
    public var trustDomain: String
    /// Whether this cell is an edge. Its clock may have no battery, and its machine may be replaced while events wait for it.
    public var isEdge: Bool = false
    /// Whether it is an edge that has enrolled.
    public var isEnrolled: Bool = false
    /// Limits of the duplicate window.
    public var window = DuplicateWindow.Settings()
    /// Limits of frames.
    public var limits = FrameLimits()
    /// Bytes of events from one remote cell that may wait for the disk before the cell is throttled. The cells of a site with
    /// its own certificate authority share them. Default 16 MB.
    public var appendingBytesPerCell = 16 << 20
    /// The delay that a throttled sender is told. Default 250 ms.
    public var retryAfter = Duration.milliseconds(250)
    /// The delay that a sender is told when the disk is full. Default 5 s.
    public var retryAfterFull = Duration.seconds(5)
    /// How long an account counts as new after it came to this cell. Events then wait for a bus that lacks a policy or a rule,
    /// because the account may have moved here before its configuration. Default 10 minutes.
    public var newAccountTime = Duration.seconds(600)
    /// The delay that a sender is told while such a bus is pending. Default 5 s.
    public var retryAfterPending = Duration.seconds(5)
    /// Events per second that remote cells may send in the name of one account, at least 1, with bursts of one second's worth;
    /// nil for no limit. Duplicates do not count, events that no rule matches do.
    public var accountRate: Double?
    /// How long an event may wait for a bus of a remote cell before it goes to the dead-letter queue. Default 24 hours,
    /// EventBridge's own limit; a cell that may be offline for longer needs more.
    public var retention = Duration.seconds(86_400)
    /// Limits and pace of the queues towards remote cells. Without limits, only the disk bounds them.
    public var queues = BacklogLimits()
    /// How long a caller of PutEvents waits for a bus of a remote cell. Default 5 s.
    public var putTimeout = Duration.seconds(5)

    /// Creates the default settings for a trust domain.
    public init(trustDomain: String) {
        self.trustDomain = trustDomain
    }
}
