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

/// What the nodes of a world need for gossip, in addition to their other work.
public struct GossipPlan {
    /// Knows every certificate of the world.
    public var authority: SimulatedAuthority
    /// The key ring of the cluster.
    public var ring: SimulatedKeyRing
    /// The addresses through which a node joins.
    public var seeds: [NodeEndpoint]
}

/// A cell with one node. It runs every service on an encrypted store; its plan decides about gossip.
public final class ForwardingNode: SimulatedNode, HTTPRequestHandler {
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
    public var forwarder: PeerForwarder { peers.forwarder }
    /// Accepts events from other cells.
    public var receiver: PeerReceiver { peers.receiver }
    /// The uplinks that edges hold open to this node.
    public var registry: UplinkRegistry { peers.uplinks }
    /// The uplinks that this node holds open; nil if it is not an edge.
    public var keeper: UplinkKeeper? { peers.keeper }
    /// Opens, accepts and relays tunnels.
    public var tunnels: TunnelNode? { peers.tunnels }
    /// Whether the store was read and the node serves requests.
    public private(set) var isReady = false
    private let peers: NodePeers
    private unowned let machine: Machine
    /// These three are nil without gossip. An edge has a claimant, and any other node a driver.
    private let crypto: SimulatedCrypto?
    private var gossip: MembershipDriver?
    private var claimant: EdgeClaimant?
    private let seeds: [NodeEndpoint]

    /// Builds a node on a machine.
    public init(_ machine: Machine, _ plan: Plan, directory: any RouteDirectory) {
        let (isEdge, domain) = (!plan.uplinks.isEmpty, plan.forwarder.trustDomain)
        (self.machine, seeds) = (machine, plan.gossip?.seeds.filter { $0 != machine.endpoint } ?? [])
        crypto = plan.gossip.map { SimulatedCrypto(machine: machine, authority: $0.authority, ring: $0.ring) }
        if let crypto, !isEdge {
            gossip = machine.makeMembershipDriver(
                accounts: plan.accounts.sorted(),
                trustDomain: domain,
                configuration: .lan,
                crypto: crypto
            )
        }
        var network = MemoryNetwork(of: machine.certificate.identity.uris.first ?? "", links: machine.links)
        network.directory = plan.tellsAccounts && isEdge ? network.dialled : gossip ?? directory
        (network.settings, network.compressor) = (plan.forwarder, plan.compressor)
        network.uplinkSeeds = isEdge ? plan.uplinks : nil
        network.economies = plan.terms.map {
            UplinkEconomies($0, compressor: NoCompressor(), compresses: true, clock: machine)
        }
        network.tunnelCipher = plan.tunnels.map { authority in
            { SimulatedCipher(machine, authority: authority, isClient: $0) }
        }
        var environment = MemoryEnvironment(clock: machine, store: machine.store, seed: machine.generator.next())
        environment.network = network
        plan.prepare(&environment)
        var settings = AssemblySettings()
        (settings.router, settings.regions) = (plan.router, plan.regions)
        parts = AssembledNode(hosting: plan.accounts, settings, in: environment)
        guard let peers = parts.peers else { preconditionFailure("the plan has no settings for peers") }
        self.peers = peers
        tunnels?.relay.settings = plan.relay
        if !plan.tellsAccounts { registry.accounts = nil }
        if !isEdge { (machine.requestHandler, machine.channelAcceptor) = (self, registry) }
        guard let keeper, let crypto else { return }
        claimant = EdgeClaimant(
            identity: network.identity,
            version: "1.0.0",
            trustDomain: domain,
            crypto: crypto,
            clock: machine,
            seed: machine.generator.next()
        )
        let catalog = router.catalog
        claimant?.greet(with: keeper, accounts: { catalog.state.accounts.sorted() }, onLeftOut: { _ in })
    }

    /// Responds to a request of another node.
    public func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if gossip?.answerSync(request, reply) != true { receiver.handle(request, reply) }
    }

    /// Changes the accounts that the node hosts, and announces them.
    public func host(_ accounts: Set<AccountID>) {
        router.host(accounts)
        gossip?.announce(accounts.sorted())
        peers.announce()
    }

    /// Reads the store and starts to serve requests. If that fails, a supervisor starts the process again.
    public func start() {
        parts.startEncrypted(keyName: machine.name) { [weak self, unowned machine, life = machine.life] hasStarted in
            guard !hasStarted else { return self?.serve() ?? () }
            machine.world.after(.seconds(1)) {
                guard machine.life == life else { return }
                machine.crash()
                machine.start()
            }
        }
    }

    private func serve() {
        isReady = true
        keeper?.start()
        guard let gossip else { return }
        gossip.start(seeds: seeds)
        peers.use(gossip) { _ in }
    }

    /// Stops all activity.
    public func leave() {
        isReady = false
        peers.stop()
        gossip?.leave {}
        router.stop()
    }

    /// Reads certificates and revocations again.
    public func certificatesChanged() {
        crypto?.reload()
        gossip?.certificateRenewed()
        gossip?.trustChanged()
        claimant?.certificateRenewed()
    }
}

extension AssembledNode {
    /// Starts on a store that is encrypted with a key made from a name. Completes with whether that worked.
    func startEncrypted(keyName: String, completion: @escaping (Bool) -> Void) {
        router.encryption.unlock(storeKey: Array((Array(keyName.utf8) + (0..<32)).prefix(32)))
        start { [weak self] result in
            guard case .success = result else { return completion(false) }
            self?.router.encryption.enable { completion((try? $0.get()) != nil) }
        }
    }
}

/// Stands in for zstd. Uplinks then have their short form, with uncompressed segments.
private final class NoCompressor: PrefixCompressionPort {
    func compress(_ bytes: [UInt8], after prefix: [UInt8]) -> [UInt8]? { nil }
    func expand(_ bytes: ArraySlice<UInt8>, count: Int, after prefix: [UInt8]) -> [UInt8]? { nil }
}
