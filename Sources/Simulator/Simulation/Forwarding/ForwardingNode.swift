import Authorization
import Cluster
import EventModel
import Membership
import PeerProtocol
import Queues
import Router
import SansIO

/// A cell with one node. It has every part of a node except sockets and the API; its plan decides about gossip.
public final class ForwardingNode: SimulatedNode {
    /// The parts of a node.
    public struct Plan {
        /// The accounts that the cell hosts.
        public var accounts: Set<AccountID>
        /// The settings of its router; `peers` contains those for events from and to other cells.
        public var router = RouterSettings()
        /// The settings for events to other cells.
        public var forwarder: ForwarderSettings
        /// The nodes that it dials if it is an edge.
        public var uplinks: [PeerAddress] = []
        /// Whether nodes tell edges which accounts they host. An edge then knows no others.
        public var tellsAccounts = false
        /// Compresses frames that it sends, and accepts compressed ones; nil disables both.
        public var compressor: (any CompressionPort)?
        /// Makes the node gossip and learn where accounts are hosted; nil leaves that to the directory. For an edge,
        /// the directory contains the accounts of other cells in both cases.
        public var gossip: GossipPlan?
        /// Verifies the certificates in tunnels; nil for a release without tunnels.
        public var tunnels: SimulatedAuthority?
        /// What the node carries for others.
        public var relay: RelaySettings = RelaySettings()

        /// Creates the plan of a cell in a trust domain.
        public init(hosting accounts: Set<AccountID>, trustDomain: String) {
            self.accounts = accounts
            router.peers = PeerSettings(trustDomain: trustDomain)
            forwarder = ForwarderSettings(trustDomain: trustDomain)
        }
    }

    /// The cell's router.
    public let router: EventRouter
    /// Sends events to other cells.
    public let forwarder: PeerForwarder
    /// Accepts events from other cells.
    public let receiver: PeerReceiver
    /// The uplinks that edges hold open to this node.
    public let registry: UplinkRegistry
    /// The uplinks that this node holds open; nil if it is not an edge.
    public private(set) var keeper: UplinkKeeper?
    /// Opens, accepts and relays tunnels.
    public private(set) var tunnels: TunnelNode?
    /// The part of the node in gossip; nil for an edge or without gossip.
    private let member: CellMember?
    /// What an edge announces in gossip, and the keys that sign it.
    private var claim: (claimant: EdgeClaimant, crypto: SimulatedCrypto)?
    /// Whether the store was read and the node serves requests.
    public private(set) var isReady = false
    /// Called if the store cannot be read at the start.
    public var onFailedStart: () -> Void = {}

    /// Builds a node on a machine.
    public init(_ machine: Machine, _ plan: Plan, directory: any RouteDirectory) {
        let peers = plan.router.peers ?? PeerSettings(trustDomain: plan.forwarder.trustDomain)
        router = EventRouter(
            accounts: plan.accounts,
            store: machine.store,
            clock: machine,
            decider: PolicyDecider(clock: machine),
            seed: machine.generator.next(),
            settings: plan.router
        )
        member = plan.uplinks.isEmpty ? plan.gossip.map { CellMember(machine, $0, hosting: plan.accounts) } : nil
        let routes = UplinkRoutes()
        let isTold = plan.tellsAccounts && !plan.uplinks.isEmpty
        forwarder = PeerForwarder(
            directory: isTold ? routes : member?.driver ?? directory,
            links: machine.links,
            clock: router.clock,
            seed: machine.generator.next(),
            settings: plan.forwarder
        )
        receiver = PeerReceiver(router: router, settings: peers)
        receiver.compressor = plan.compressor
        forwarder.compressor = plan.compressor
        registry = UplinkRegistry(trustDomain: peers.trustDomain, clock: router.clock)
        registry.handler = receiver
        if plan.tellsAccounts { registry.accounts = { [weak router] in router?.catalog.state.accounts.sorted() ?? [] } }
        registry.onChange = { [weak router, weak member] change in
            if case .up(_, let accounts) = change { router?.retryForwards(to: accounts) }
            member?.heard(change)
        }
        forwarder.uplinks = registry
        router.forwarder = forwarder
        addTunnels(machine, plan)
        guard !plan.uplinks.isEmpty else {
            member?.receiver = receiver
            machine.requestHandler = member ?? receiver
            machine.channelAcceptor = registry
            return
        }
        let keeper = UplinkKeeper(
            to: plan.uplinks,
            trustDomain: peers.trustDomain,
            links: machine.links,
            clock: router.clock,
            seed: machine.generator.next(),
            handler: receiver,
            routes: routes,
            accounts: { [weak router] in router?.catalog.state.accounts.sorted() ?? [] }
        )
        keeper.onHosted = { [weak router] in router?.retryForwards(to: $0) }
        self.keeper = keeper
        tunnels?.use(keeper)
        if let gossip = plan.gossip { advertise(through: keeper, machine, gossip) }
    }

    private func addTunnels(_ machine: Machine, _ plan: Plan) {
        guard let authority = plan.tunnels, let identity = machine.nodeIdentity else { return }
        tunnels = TunnelNode(
            identity,
            forwarder: forwarder,
            seed: machine.generator.next(),
            makeCipher: { SimulatedCipher(machine, authority: authority, isClient: $0) },
            accounts: { [weak router] in router?.catalog.state.accounts ?? [] },
            onReachable: { [weak router] in router?.retryForwards(to: $0) }
        )
        tunnels?.relay.settings = plan.relay
        tunnels?.locateSponsors { [weak member] in member?.driver.endpoint(of: $0) }
    }

    private func advertise(through keeper: UplinkKeeper, _ machine: Machine, _ gossip: GossipPlan) {
        let crypto = gossip.crypto(for: machine)
        let claimant = machine.nodeIdentity.flatMap { identity in
            EdgeClaimant(
                identity: identity,
                version: "1.0.0",
                trustDomain: gossip.authority.trustDomain,
                crypto: crypto,
                clock: machine,
                seed: machine.generator.next()
            )
        }
        guard let claimant else { preconditionFailure("\(machine.name) has no certificate of a node") }
        claimant.greet(with: keeper) { [weak router] in router?.catalog.state.accounts.sorted() ?? [] }
        claim = (claimant, crypto)
    }

    /// Changes the accounts that the node hosts, and announces them.
    public func host(_ accounts: Set<AccountID>) {
        router.host(accounts)
        member?.driver.describe { $0.accounts = accounts.sorted() }
        keeper?.announce()
        registry.announce()
        tunnels?.announce()
    }

    /// Reads the store and starts to serve requests.
    public func start() {
        router.start { [weak self] result in
            guard let self else { return }
            guard case .success = result else { return onFailedStart() }
            isReady = true
            keeper?.start()
            member?.start(router, registry)
        }
    }

    /// Stops all activity.
    public func leave() {
        isReady = false
        tunnels?.stop()
        keeper?.stop()
        member?.driver.leave {}
        router.stop()
    }

    /// Reads certificates and revocations again.
    public func certificatesChanged() {
        member?.certificatesChanged()
        claim?.crypto.reload()
        claim?.claimant.certificateRenewed()
    }
}
