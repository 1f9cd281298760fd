import EventModel
import Membership
import PeerProtocol
import SansIO

/// How events are sent to remote cells.
public struct ForwarderSettings: Sendable {
    /// The trust domain. The answers of a node count only if its certificate covers the account.
    public var trustDomain: String
    /// The batches in requests to one cell, and how many events may wait for it. Beyond that, events are refused,
    /// starting with the account that has the most; their deliveries are retried later. Default: requests of about 10
    /// events or 16 KB, or up to 64 events or 64 KB if more are waiting; 64 requests at a time; 16,384 events or 32 MB
    /// may wait. Further copies of a request's events come on top (``RequestMeter``).
    public var batches: BatchLimits
    /// How long events wait for a batch to fill while a request is under way. Default 2 ms.
    public var gatherTime = Duration.milliseconds(2)
    /// How long a request may make no progress, whatever its size. Default 10 s.
    public var timeout = Duration.seconds(10)
    /// How long a node that failed is avoided while there is another one. Default 1 s, doubled with each failure, up to
    /// 32 times.
    public var coolDown = Duration.seconds(1)
    /// A cell that receives nothing for this time, or at most twice as long, is forgotten with everything that is known
    /// about its nodes. Default 5 minutes.
    public var idleTime = Duration.seconds(300)
    /// How long a reported load counts. Default 5 s.
    public var pressureLife = Duration.seconds(5)
    /// The longest wait between attempts while the nodes of a cell answer that they do not serve now. Nothing tells when a
    /// node ends its draining. Default 5 s.
    public var notServingDelay = Duration.seconds(5)
    /// When requests are compressed, if the other side supports it. Default `auto`.
    public var compression = Compression.auto
    /// A link that transfers fewer bytes a second than this while more events are waiting is slow. Default 2 MB, or 16
    /// Mbit/s.
    public var slowBytesPerSecond = 2 << 20
    /// The limits for answers.
    public var limits = FrameLimits()
    /// The supported versions of the protocol.
    public var versions = PeerProtocolVersions.spoken

    /// When requests are compressed.
    public enum Compression: String, Sendable, CaseIterable {
        /// On the link of an edge, and while any other link is slow.
        case auto
        /// Whenever it makes them smaller.
        case always
        /// Never.
        case never
    }

    /// The defaults for a trust domain.
    public init(trustDomain: String) {
        self.trustDomain = trustDomain
        batches = BatchLimits()
        batches.maximumItems = 64
        batches.maximumBytes = 64 << 10
        batches.maximumInFlight = 64
        batches.maximumWaitingItems = 16_384
        batches.maximumWaitingBytes = 32 << 20
    }
}

/// Why there is no verdict on an event. Another attempt may succeed.
public struct ForwardFailure: Error, Equatable, Sendable, CustomStringConvertible {
    /// The kinds of failure.
    public enum Code: String, Sendable {
        /// No cell is known to host the account now.
        case noRoute
        /// The cell only dials out, and has no open uplink to this node.
        case offline
        /// The connection failed or was lost.
        case unreachable
        /// The answer did not come in time.
        case timedOut
        /// Too many events are already waiting for the cell on this node. This says nothing about the cell.
        case overloaded
        /// The two nodes have no common version of the protocol, or the answer cannot be read.
        case misunderstood
        /// The certificate of the node does not cover the account that it should host.
        case untrusted
        /// The node is stopping, or does not accept this node as a peer.
        case refused
    }

    /// The kind of failure.
    public var code: Code
    /// What happened, for a person.
    public var message: String
    /// True if the event may have been accepted nevertheless.
    public var mayHaveArrived: Bool
    /// The longest wait before the next attempt, if the cell may take events again at any moment; nil for the usual delays.
    public var retryWithin: Duration?

    /// The link's own message, which may name addresses.
    private var detail: String?

    /// Creates a failure.
    public init(_ code: Code, _ message: String, mayHaveArrived: Bool = false, retryWithin: Duration? = nil) {
        self.code = code
        self.message = message
        self.mayHaveArrived = mayHaveArrived
        self.retryWithin = retryWithin
    }

    init(_ error: PeerLinkError) {
        let code: Code =
            switch error.code {
            case .unreachable, .broken, .closed, .handshake: .unreachable
            case .wrongIdentity: .untrusted
            case .timedOut: .timedOut
            case .overloaded: .overloaded
            case .refused: .refused
            }
        self.init(code, error.messageWithoutAddresses, mayHaveArrived: error.mayHaveArrived)
        detail = error.message
    }

    /// The failure of an event for an account that no cell hosts, as far as this node knows.
    public static func noRoute(to account: AccountID) -> ForwardFailure {
        ForwardFailure(.noRoute, "No cell is known to host account \(account) now.")
    }

    /// Whether the failure was caused by this node, which had no room: the cell was not asked.
    public var isOwn: Bool { code == .overloaded }

    /// Code and message for the operator, with addresses.
    public var description: String { "\(code.rawValue): \(detail ?? message)" }
}

/// Counts of a forwarder since the process started.
public struct ForwarderStatistics: Sendable, Equatable {
    /// Events that were accepted for remote cells.
    public var events: UInt64 = 0
    /// Requests sent, including retries.
    public var requests: UInt64 = 0
    /// Bytes of requests.
    public var bytes: UInt64 = 0
    /// Bytes that requests have saved by carrying a body once.
    public var sharedBytes: UInt64 = 0
    /// Requests that were compressed.
    public var compressedRequests: UInt64 = 0
    /// Their size before compression.
    public var bytesBeforeCompression: UInt64 = 0
    /// Their size after compression.
    public var bytesAfterCompression: UInt64 = 0
    /// Events with a verdict, by the kind of verdict.
    public var verdicts: [String: UInt64] = [:]
    /// Events without a verdict, by the code of the failure.
    public var failures: [String: UInt64] = [:]
    /// Requests that were repeated at once, at another node of the cell or over another of its uplinks.
    public var resent: UInt64 = 0
    /// Requests that were split because the receiver could not accept them as a whole.
    public var split: UInt64 = 0

    /// Creates counts that are all zero.
    public init() {}
}

/// The events and requests that are under way to one cell.
public struct CellStatus: Sendable, Equatable {
    /// The cell.
    public var cell: CellIdentity
    /// Events that wait for a request.
    public var waiting: Int
    /// Requests under way.
    public var requests: Int
    /// The current limit of requests under way; lower while the cell does not answer in time.
    public var allowedRequests: Int
    /// Whether the cell has an open uplink to this node.
    public var hasUplink: Bool
    /// The latest failure, until a request succeeds or the accounts of the failed events have moved to other cells.
    public var trouble: String?
    /// Whether requests to the cell are compressed now, if its nodes support it.
    public var isCompressing: Bool = false
    /// How slow the link is, while events wait for that reason.
    public var slowness: String?
}
