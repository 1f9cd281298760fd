import HTTP2
import NIOCore
import SansIO
import TLS

/// Links to other nodes over HTTP/2 with mutual TLS, on one event loop (architecture §5).
///
/// Use: make one for each loop that talks to peers, with a client's ``TLSContext`` that requires TLS 1.3, offers only `h2` and
/// requires certificates of the cluster's roots. Every call must come from that loop, and every completion runs on it.
/// ``close(within:)`` must be called before it is released.
///
/// Each connection carries at most ``PeerLinkSettings/requestsPerConnection`` requests. Further ones wait in order; when too many
/// wait, requests fail as `overloaded`. When an attempt to connect fails, the waiting requests fail at once. The next attempt is
/// made for the next request, but not before a random wait whose bound grows with each failure.
public final class PeerLinks: PeerLinkPort {
    /// The limits and deadlines.
    public var settings: PeerLinkSettings { pools.settings }
    /// What has happened so far. Read it on the loop.
    public var counters: PeerLinkCounters { pools.counters }
    /// The TCP payload of all connections so far. Read it on the loop.
    public var socketBytes: (sent: UInt64, received: UInt64) { pools.shard.socketBytes }

    let pools: ConnectionPools

    /// Creates links without connecting to a peer. May be called from anywhere.
    ///
    /// - Parameters:
    ///   - eventLoop: the loop that everything runs on.
    ///   - tls: the node's own certificate and the roots of its peers.
    ///   - settings: limits and deadlines; ``PeerLinkSettings/problems()`` must be empty.
    ///   - seed: of the jitter.
    ///   - proxy: selects the egress proxy; nil if all connections are direct.
    public init(
        eventLoop: any EventLoop,
        tls: TLSContext,
        settings: PeerLinkSettings = PeerLinkSettings(),
        seed: UInt64,
        proxy: ProxySelector? = nil
    ) {
        pools = ConnectionPools(eventLoop: eventLoop, tls: tls, settings: settings, seed: seed)
        pools.shard.proxy = proxy
    }

    /// Replaces ``PeerLinkSettings/pingInterval``, also for open connections.
    package func ping(every interval: Duration) { pools.settings.pingInterval = interval }

    /// Makes one request with POST, and completes with the whole answer on a later turn.
    ///
    /// - Parameters:
    ///   - body: the request's body.
    ///   - path: e.g. `/peer/v1/events`.
    ///   - peer: the peer.
    ///   - timeout: how long the exchange may make no progress: in a step of connecting, on the link, or at the peer.
    ///   - completion: receives the answer, or why there is none.
    public func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        pools.shard.eventLoop.preconditionInEventLoop()
        do {
            let pool = try pools.pool(for: peer)
            pools.counters.requests += 1
            let exchange = WholeExchange(
                ClientRequest(target: path, authority: pool.authority, body: body[...]),
                deadline: pools.shard.instant(after: timeout),
                pool: pool,
                needsFields: false
            ) { result, identity in
                let identity = identity ?? CertificateIdentity(uris: [], dnsNames: [])
                let reply = result.map { PeerReply(status: $0.status, body: $0.body, identity: identity) }
                completion(reply.mapError(\.peerLinkError))
            }
            exchange.patience = timeout
            try pool.add(exchange)
        } catch {
            refuse(error, completion)
        }
    }

    /// Opens a channel of messages, and completes on a later turn.
    ///
    /// It waits for a connection without a limit. Then the peer must accept within ``PeerLinkSettings/channelTimeout``.
    ///
    /// - Parameters:
    ///   - path: e.g. `/peer/v1/uplink`.
    ///   - peer: the peer.
    ///   - completion: receives the open channel, or why there is none: `refused` with the peer's text when the peer declines.
    public func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        let limits = settings.channel
        let later = pools.later
        openStream(path: path, with: peer) { result in
            switch result {
            case .success(let stream):
                ChannelOpening.begin(over: stream, limits: limits, later: later, completion: completion)
            case .failure(let error):
                completion(.failure(error))
            }
        }
    }

    /// Starts a request with bodies in parts, and completes on a later turn once a connection has taken it.
    ///
    /// It waits for a connection without a limit. Then the peer must begin its answer within ``PeerLinkSettings/channelTimeout``.
    /// When this side's body has ended, the same limit applies between the parts of the answer.
    ///
    /// - Parameters:
    ///   - method: e.g. `POST`.
    ///   - path: e.g. `/peer/v1/snapshot`.
    ///   - headers: further header fields.
    ///   - peer: the peer.
    ///   - completion: receives the stream, or why there is none. It must set the stream's callbacks before it returns.
    public func openStream(
        method: String = "POST",
        path: String,
        headers: [HTTPField] = [],
        with peer: PeerAddress,
        completion: @escaping (Result<any HTTPClientStream, PeerLinkError>) -> Void
    ) {
        pools.shard.eventLoop.preconditionInEventLoop()
        do {
            let pool = try pools.pool(for: peer)
            pools.counters.streams += 1
            let stream = PeerStream(
                ClientRequest(
                    method: method,
                    target: path,
                    authority: pool.authority,
                    headers: headers.filter { !HeaderRules.equals($0.name, "host") }
                ),
                pool: pool,
                answerTimeout: settings.channelTimeout.clampedNanoseconds,
                later: pools.later,
                completion: completion
            )
            try pool.add(stream)
        } catch {
            refuse(error, completion)
        }
    }

    /// Lets nodes be tried again soon although recent attempts failed, because there is a sign that they are back. Otherwise
    /// requests fail until the wait after the last attempt is over.
    ///
    /// - Parameter endpoints: where they listen; nil for all, as when this node's own network is back.
    public func reconnectSoon(to endpoints: Set<NodeEndpoint>? = nil) {
        pools.shard.eventLoop.preconditionInEventLoop()
        pools.reconnectSoon(to: endpoints)
    }

    private func refuse<Answer>(
        _ error: ClientFailure,
        _ completion: @escaping (Result<Answer, PeerLinkError>) -> Void
    ) {
        if error.reason != .closed { pools.counters.refusals += 1 }
        pools.later { completion(.failure(error.peerLinkError)) }
    }

    /// How many connections there are, including those that are being opened or closed.
    public var openConnections: Int { pools.openConnections }

    /// How many of them take requests and were made with a former certificate of this node. It stays above zero only when peers
    /// refuse the present certificate.
    public var formerConnections: Int { pools.formerConnections }

    /// Starts nothing new, lets open requests finish, and closes.
    ///
    /// - Parameter limit: after this time, the remaining requests fail.
    /// - Returns: completes when every completion has run and no connection is left.
    public func close(within limit: Duration) -> EventLoopFuture<Void> { pools.close(within: limit) }
}
