import EventModel
import PeerProtocol
import SansIO

/// The part of a node in tunnels: it opens, accepts and relays them (decision 40).
///
/// ```
/// forwarder ─ UplinkSession ─ TunnelChannel ══════════ TLS ══════════ TunnelChannel ─ UplinkSession ─ receiver
///                             TunnelStream ─── TunnelRelay (0 to 2) ─── TunnelStream
///                             TunnelTrunk, on an uplink or on a link of the TrunkPool
/// ```
///
/// It belongs to the shard of its forwarder.
public final class TunnelNode {
    /// A tunnel over which this node sends.
    public struct Status: Equatable, Sendable {
        /// The node at the other end.
        public var peer: NodeIdentity
        /// The first node on the path.
        public var relay: NodeIdentity
    }

    /// Carries the tunnels of other cells, if its settings allow that.
    public let relay: TunnelRelay
    /// Replaces the account of the tunnels that arrive. The simulator makes a relay lie with it.
    package var misroute: ((AccountID) -> AccountID)?

    private let paths: TunnelPaths
    private let dialler: TunnelDialler
    private let listener: TunnelListener
    private let sessions: TunnelSessions
    private let clock: any ClockPort
    private var isStopped: Bool = false

    /// Adds tunnels to a forwarder and to the uplinks that end here, before any uplink is open.
    ///
    /// - Parameters:
    ///   - identity: this node.
    ///   - forwarder: has its ``PeerForwarder/uplinks``, whose handler also serves tunnels.
    ///   - seed: seeds the choice of relays.
    ///   - makeCipher: creates the TLS of a tunnel.
    ///   - accounts: returns the accounts that this cell hosts.
    ///   - onReachable: called with accounts whose waiting events should be retried.
    public init(
        _ identity: NodeIdentity,
        forwarder: PeerForwarder,
        seed: UInt64,
        makeCipher: @escaping TunnelCipher.Factory,
        accounts: @escaping () -> Set<AccountID>,
        onReachable: @escaping ([AccountID]) -> Void
    ) {
        let domain = forwarder.settings.trustDomain
        clock = forwarder.clock
        paths = TunnelPaths(own: identity, forwarder: forwarder, seed: seed)
        relay = TunnelRelay(paths: paths, clock: clock)
        dialler = TunnelDialler(paths: paths, trustDomain: domain, clock: clock, makeCipher: makeCipher)
        listener = TunnelListener(
            own: identity,
            trustDomain: domain,
            clock: clock,
            handler: forwarder.uplinks.handler,
            makeCipher: makeCipher,
            accounts: accounts
        )
        sessions = TunnelSessions(dialler: dialler, clock: clock)
        sessions.onReachable = onReachable
        forwarder.tunnels = sessions
        paths.pool.onDial = { [weak self] in self?.attach($0, isDialler: true, isTrunk: true) }
        forwarder.uplinks.onSession = { [weak self, weak registry = forwarder.uplinks] session in
            self?.attach(session, isDialler: false).onHello = { [weak self, weak registry, weak session] isTrunk in
                if isTrunk, let session, registry?.disown(session) == true { self?.paths.pool.keep(session) }
            }
        }
    }

    /// Lets an edge use its uplinks for tunnels. Call it before the keeper starts.
    public func use(_ keeper: UplinkKeeper) {
        paths.keeper = keeper
        keeper.onSession = { [weak self] session in
            self?.attach(session, isDialler: true).onHello = { [weak self] _ in self?.sessions.retryFailed() }
        }
    }

    /// Tells the node where the sponsors of edges listen.
    public func locateSponsors(with endpoint: @escaping (NodeIdentity) -> NodeEndpoint?) { paths.endpoint = endpoint }

    @discardableResult
    private func attach(_ session: UplinkSession, isDialler: Bool, isTrunk: Bool = false) -> TunnelTrunk {
        let trunk = TunnelTrunk(on: session, isDialler: isDialler, clock: clock)
        trunk.onOpen = { [weak self, peer = session.peer] stream, account, relays in
            guard let self, !isStopped else { return stream.close(Self.stopping) }
            let account = misroute?(account) ?? account
            if listener.hosts(account) { return listener.accept(stream, from: peer) }
            relay.extend(stream, from: peer, to: account, relays: relays)
        }
        trunk.send(.hello(isTrunk: isTrunk))
        return trunk
    }

    /// Opens a channel in a tunnel of its own, to a cell that hosts an account and whose certificate covers it. An edge whose
    /// uplink ends here needs no relay. Completes on a later turn.
    public func openChannel(
        path: String,
        to account: AccountID,
        completion: @escaping (Result<any PeerChannel, TunnelEnd>) -> Void
    ) {
        dialler.open(path: path, to: account) { completion($0.map { $0.channel }) }
    }

    /// Take the channels of ``openChannel(path:to:completion:)``, by path.
    public var acceptors: [String: any PeerChannelAcceptor] {
        get { listener.acceptors }
        set { listener.acceptors = newValue }
    }

    /// Tells the other ends again which accounts this cell hosts.
    public func announce() { listener.announce() }

    private static let stopping: TunnelEnd = TunnelEnd(.unreachable, "A node on the path of the tunnel is stopping.")

    /// Ends all tunnels, and refuses new ones.
    public func stop() {
        isStopped = true
        sessions.stop()
        relay.endAll(Self.stopping)
        listener.endAll(Self.stopping)
        listener.acceptors = [:]
        paths.pool.stop()
    }
}

/// What operators see.
extension TunnelNode {
    /// The tunnels of the forwarder, in order.
    public var outbound: [Status] { sessions.open.map { Status(peer: $0.peer, relay: $0.firstHop) } }

    /// The number of tunnels that other nodes have opened to this one.
    public var inboundCount: Int { listener.count }

    /// The number of tunnels that this node has opened so far.
    public var openedCount: UInt64 { dialler.opened }

    /// The attempts that failed on every path, by reason.
    public var failures: [TunnelEnd.Code: UInt64] { dialler.failures }

    /// The accounts that were recently reached through tunnels, in order.
    public var accounts: [AccountID] { sessions.cells.keys.sorted() }

    /// The open tunnel to an account.
    public func status(of account: AccountID) -> Status? {
        sessions.opened(to: account).map { Status(peer: $0.peer, relay: $0.firstHop) }
    }

    /// Why the last attempt to reach an account failed, if that was within a minute.
    public func failure(of account: AccountID) -> ForwardFailure? { sessions.failure(of: account) }
}
