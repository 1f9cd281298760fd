/// The counters of ``PeerLinks`` or an ``HTTPSClient``.
public struct PeerLinkCounters: Sendable, Hashable {
    /// Requests asked for.
    public var requests: UInt64 = 0
    /// Streams asked for, channels included.
    public var streams: UInt64 = 0
    /// Requests and streams that were refused at once, because too many waited.
    public var refusals: UInt64 = 0
    /// Attempts to connect.
    public var connectionAttempts: UInt64 = 0
    /// Connections whose handshake succeeded.
    public var connectionsOpened: UInt64 = 0
    /// Those of them that resumed an earlier TLS session.
    public var connectionsResumed: UInt64 = 0
    /// Connections that ended before the peer's first answer.
    public var connectionFailures: UInt64 = 0
    /// Connections that ended for any reason.
    public var connectionsEnded: UInt64 = 0
    /// Connections that the peer ended with GOAWAY.
    public var goAways: UInt64 = 0
    /// Handshakes in which a peer refused this node's new certificate while connections with the former one continued.
    public var certificateRefusals: UInt64 = 0

    /// Counters that are all zero.
    public init() {}
}
