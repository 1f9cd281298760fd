import HTTP2

/// The limits and deadlines of ``PeerLinks``.
public struct PeerLinkSettings: Sendable, Hashable {
    /// The largest number of peers at a time.
    public var maximumPeers: Int = 1024
    /// Connections to all hosts that requests of accounts may have.
    var maximumConnections: Int = 8192
    /// Connections to one peer. Another one is opened when the others carry ``requestsPerConnection`` each, or when none of their
    /// flow control windows has room for the next request.
    public var connectionsPerPeer: Int = 4
    /// Requests that one connection carries at once; fewer when the peer allows fewer.
    public var requestsPerConnection: Int = 128
    /// Requests that may wait for a connection to one peer.
    public var maximumWaitingRequests: Int = 1024
    /// Body bytes of all requests to one peer that are not answered yet.
    public var maximumPendingBytes: Int = 32 << 20
    /// How long the lookup of a name may take. The system tries each name server for 5 s, twice.
    public var lookupTimeout: Duration = .seconds(30)
    /// How long each further step of connecting may take: TCP, a proxy, TLS, and the peer's first SETTINGS frame.
    public var connectTimeout: Duration = .seconds(10)
    /// Whether the steps after TCP get three times as long, and a peer may be silent for longer if the round trip is long.
    public var toleratesSlowLinks: Bool = true
    /// The upper bound of the wait after the first failed attempt to connect. It doubles with each failure, and each wait is a
    /// random time between zero and the bound.
    public var reconnectBase: Duration = .milliseconds(100)
    /// The highest upper bound.
    public var reconnectCap: Duration = .seconds(30)
    /// A peer that has sent nothing for this long is pinged.
    public var pingInterval: Duration = .seconds(10)
    /// How long a peer may be silent after a ping before its connection counts as broken.
    public var pingTimeout: Duration = .seconds(5)
    /// A connection without requests closes after this time. It must be shorter than the idle timeout of the peer's listener:
    /// otherwise a request could arrive while the peer closes the connection.
    public var idleTimeout: Duration = .seconds(60)
    /// How long requests may take to finish when the peer's certificate is no longer valid. Then they fail.
    public var distrustGrace: Duration = .seconds(15)
    /// How often deadlines are checked, and therefore how late a timeout can be noticed.
    public var sweepInterval: Duration = .milliseconds(50)
    /// How late a connection to a host that is no node notices new certificates, or gives memory back after its last request.
    var longestCheckInterval: Duration = .seconds(1)
    /// How long a peer may take to begin its answer to a stream, for example to accept a channel, and to end the stream after
    /// this side.
    public var channelTimeout: Duration = .seconds(10)
    /// Limits for the messages of channels.
    public var channel = PeerChannelLimits()
    /// Windows, and limits for answers.
    public var http2 = HTTP2Settings()

    /// The defaults, which suit nodes of one site or of several.
    public init() {}

    /// Every problem of these settings, in words; empty when they can be used.
    public func problems() -> [String] {
        var found: [String] = []
        let counts = [
            ("maximumPeers", maximumPeers), ("maximumConnections", maximumConnections),
            ("connectionsPerPeer", connectionsPerPeer),
            ("requestsPerConnection", requestsPerConnection), ("maximumWaitingRequests", maximumWaitingRequests),
            ("maximumPendingBytes", maximumPendingBytes),
            ("channel.maximumMessageBytes", channel.maximumMessageBytes),
            ("channel.maximumUnsentBytes", channel.maximumUnsentBytes),
            ("channel.maximumEarlyBytes", channel.maximumEarlyBytes),
        ]
        for (name, value) in counts where value < 1 { found.append("\(name) must be at least 1") }
        let times = [
            ("connectTimeout", connectTimeout), ("reconnectBase", reconnectBase), ("reconnectCap", reconnectCap),
            ("pingInterval", pingInterval), ("pingTimeout", pingTimeout), ("idleTimeout", idleTimeout),
            ("sweepInterval", sweepInterval), ("channelTimeout", channelTimeout),
            ("distrustGrace", distrustGrace), ("lookupTimeout", lookupTimeout),
        ]
        for (name, value) in times where value < .milliseconds(1) || value > .seconds(86_400) {
            found.append("\(name) must be between 1 ms and 24 h")
        }
        if reconnectCap < reconnectBase { found.append("reconnectCap must be at least reconnectBase") }
        for problem in http2.problems() { found.append("http2: " + problem) }
        return found
    }
}
