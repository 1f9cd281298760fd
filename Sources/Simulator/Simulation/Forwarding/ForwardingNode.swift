import Assembly
import Authorization
import Cluster
import Encryption
import EventModel
import Membership
import MemoryNode
import PeerProtocol
import Queues
import Router
import SansIO

/// A cell with one node. It runs every service on an encrypted store; its plan decides about gossip.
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
        /// The regions for which requests may be signed; empty for any.
        public var regions: [String] = []
        /// What it offers on uplinks; nil for a release without their short form.
        public var terms: UplinkTerms?
        /// Replaces ports of the node.
        package var prepare: (inout MemoryEnvironment) -> Void = { _ in }

        /// Creates the plan of a cell in a trust domain.
        public init(hosting accounts: Set<AccountID>, trustDomain: String) {
            self.accounts = accounts
            router.peers = PeerSettings(trustDomain: trustDomain)
            forwarder = ForwarderSettings(trustDomain: trustDomain)
        }
    }

    /// The cell's router, services and APIs.
    package let parts: AssembledNode
    /// The cell's router.
    public var router: EventRouter { parts.router }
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
        member = plan.uplinks.isEmpty ? plan.gossip.map { CellMember(machine, $0, hosting: plan.accounts) } : nil
        let routes = UplinkRoutes()
        let isTold = plan.tellsAccounts && !plan.uplinks.isEmpty
        let economy = { (terms: UplinkTerms?) in
            terms.map { UplinkEconomy(terms: $0, compressor: NoCompressor(), compresses: true, clock: machine) }
        }
        var environment = MemoryEnvironment(clock: machine, store: machine.store, seed: machine.generator.next())
        environment.network = PeerNetwork(
            links: machine.links,
            directory: isTold ? routes : member?.driver ?? directory,
            settings: plan.forwarder,
            compressor: plan.compressor,
            dialled: plan.terms == nil ? UplinkRoutes() : routes,
            economy: economy(plan.terms.map { _ in UplinkTerms() })
        )
        plan.prepare(&environment)
        var settings = AssemblySettings()
        (settings.router, settings.regions) = (plan.router, plan.regions)
        settings.router.peers = peers
        parts = AssembledNode(hosting: plan.accounts, settings, in: environment)
        guard let links = parts.peers else { preconditionFailure("a node with a network has peers") }
        (forwarder, receiver, registry) = (links.forwarder, links.receiver, links.uplinks)
        router.encryption.unlock(storeKey: Array((Array(machine.name.utf8) + (0..<32)).prefix(32)))
        if !plan.tellsAccounts { registry.accounts = nil }
        registry.onChange = { [weak router, weak member] change in
            if case .up(_, let accounts) = change { router?.retryForwards(to: accounts) }
            member?.heard(change)
        }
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
            settings: UplinkSession.Settings(economy: economy(plan.terms)),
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
        parts.start { [weak self] result in
            guard let self else { return }
            guard case .success = result else { return onFailedStart() }
            router.encryption.enable { [weak self] result in
                if case .success = result { self?.serve() } else { self?.onFailedStart() }
            }
        }
    }

    private func serve() {
        isReady = true
        keeper?.start()
        member?.start(router, registry)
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

/// Stands in for zstd. Uplinks then have their short form, with uncompressed segments.
private final class NoCompressor: PrefixCompressionPort {
    func compress(_ bytes: [UInt8], after prefix: [UInt8]) -> [UInt8]? { nil }
    func expand(_ bytes: ArraySlice<UInt8>, count: Int, after prefix: [UInt8]) -> [UInt8]? { nil }
}
