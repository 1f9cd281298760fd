import Cluster
import EventModel
import Membership
import Router
import SansIO

/// How a node reaches other cells. Production has `ClusterPorts`; the simulator and the tests have `MemoryNetwork`.
package protocol PeerNetwork {
    var identity: NodeIdentity { get }
    var links: any PeerLinkPort { get }
    /// For the requests that follow the leaders of other cells. They stay open, so they must not delay a stop.
    var rosterLinks: any PeerLinkPort { get }
    var directory: any RouteDirectory { get }
    var settings: ForwarderSettings { get }
    /// Compresses frames, and accepts compressed ones; nil disables both.
    var compressor: (any CompressionPort)? { get }
    /// The addresses that an edge dials; nil for any other node.
    var uplinkSeeds: [PeerAddress]? { get }
    /// Receives the accounts of the dialled cells.
    var dialled: UplinkRoutes { get }
    /// For the uplinks that end here, and those that start here; nil for a node that knows no short form.
    var economies: UplinkEconomies? { get }
    /// Creates the TLS of tunnels; nil for a node that knows no tunnels.
    var tunnelCipher: TunnelCipher.Factory? { get }
}

/// The parts that exchange events with other cells. A route that appears makes the router retry the events that wait for it.
package final class NodePeers {
    package let forwarder: PeerForwarder
    package let receiver: PeerReceiver
    package let follower: CellFollower
    package let tunnels: TunnelNode?
    /// The uplinks from edges to this node.
    package var uplinks: UplinkRegistry { forwarder.uplinks }
    /// The uplinks that this node holds open; nil if it is not an edge.
    package let keeper: UplinkKeeper?
    /// Announces the edges whose uplinks end here; nil without gossip.
    private var sponsor: EdgeSponsor?
    /// Observes ``uplinks``.
    package var onUplink: (UplinkRegistry.Change) -> Void = { _ in }
    /// Observes the accounts that the dialled cells announce.
    package var onHosted: ([AccountID]) -> Void = { _ in }
    private let router: EventRouter

    init(
        _ network: any PeerNetwork,
        _ forwarder: PeerForwarder,
        _ receiver: PeerReceiver,
        _ router: EventRouter,
        seed: UInt64
    ) {
        (self.forwarder, self.receiver, self.router) = (forwarder, receiver, router)
        router.context.cell = CellIdentity(of: network.identity).description
        var seeds = SeededGenerator(seed: seed)
        let (domain, catalog) = (network.settings.trustDomain, router.catalog)
        let retry: ([AccountID]) -> Void = { [weak router] in router?.retryForwards(to: $0) }
        forwarder.uplinks.handler = receiver
        forwarder.uplinks.accounts = { catalog.state.accounts.sorted() }
        follower = CellFollower(
            own: CellIdentity(of: network.identity),
            trustDomain: domain,
            links: network.rosterLinks,
            clock: router.clock,
            seed: seeds.next()
        )
        forwarder.follower = follower
        tunnels = network.tunnelCipher.map {
            TunnelNode(
                network.identity,
                forwarder: forwarder,
                seed: seeds.next(),
                makeCipher: $0,
                accounts: { catalog.state.accounts },
                onReachable: retry
            )
        }
        keeper = network.uplinkSeeds.map {
            UplinkKeeper(
                to: $0,
                trustDomain: domain,
                links: network.links,
                clock: router.clock,
                seed: seeds.next(),
                handler: receiver,
                settings: UplinkSession.Settings(economy: network.economies?.dialled),
                routes: network.dialled
            ) { catalog.state.accounts.sorted() }
        }
        if let keeper { tunnels?.use(keeper) }
        keeper?.onHosted = { [weak self] in
            retry($0)
            self?.onHosted($0)
        }
        keeper?.onWithdrawn = retry
        uplinks.onChange = { [weak self] change in
            if case .up(_, let accounts) = change { retry(accounts) }
            self?.sponsor?.note(change)
            self?.onUplink(change)
        }
    }

    /// Follows the routes that gossip finds, and announces edges through it. The driver has started.
    package func use(_ gossip: MembershipDriver, onRefusedEdge: @escaping (NodeIdentity) -> Void) {
        tunnels?.locateSponsors { [weak gossip] in gossip?.endpoint(of: $0) }
        gossip.observe { [weak router] event in
            switch event {
            case .directory(let change): router?.retryForwards(to: change.routed)
            case .recovered(let member), .joined(let member): router?.retryForwards(to: member.description.accounts)
            default: break
            }
        }
        sponsor = EdgeSponsor(gossip, uplinks: uplinks, clock: router.clock, onRefusal: onRefusedEdge)
    }

    /// Tells the other ends of uplinks and tunnels which accounts this cell hosts now.
    package func announce() {
        keeper?.announce()
        uplinks.announce()
        tunnels?.announce()
    }

    package func stop() {
        tunnels?.stop()
        keeper?.stop()
    }
}
