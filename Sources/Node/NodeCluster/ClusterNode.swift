import Accounting
import Assembly
import Cluster
import Delivery
import EventModel
import Gateway
import Logging
import Membership
import NIOCore
import NodeSettings
import NodeSupport
import PeerProtocol
import Queues
import Router
import SansIO
import TLS
import Transport

/// The part of a node in the cluster: it sends events to remote cells and receives theirs, on the shard of the node.
///
/// It is created and used only on that event loop.
package final class ClusterNode {
    /// With the link settings of an edge's template.
    package internal(set) var configuration: NodeConfiguration.Cluster
    /// The section of the file.
    let configuredUplink: NodeConfiguration.Uplink?
    package let certificates: CertificateStore
    package let links: PeerLinks
    private let peers: NodePeers
    package var forwarder: PeerForwarder { peers.forwarder }
    /// The uplinks from edges to this node.
    package var uplinks: UplinkRegistry { peers.uplinks }
    package var receiver: PeerReceiver { peers.receiver }
    package var follower: CellFollower { peers.follower }
    package let tunnels: TunnelNode
    /// Accepts the channels of gateways.
    private(set) lazy var gateways: GatewayHost = GatewayHost(
        trustDomain: configuration.trustDomain,
        acceptsGateways: configuration.peers.acceptsGateways,
        releases: forwarder.releases,
        clock: router.clock
    )
    /// What the address book knew at the start.
    var remembered: [RemoteCell] = []
    package var onNeighbours: () -> Void = {}
    /// The other cells of this node's group. They run on the same machines, and so share its disk.
    package var siblingCells: Set<CellIdentity> = [] {
        didSet { if siblingCells != oldValue { reserveSpaceForSiblings() } }
    }
    /// Gossip remembers a retired cell for days, but operators and their tools need not see it.
    package var isRetired: (CellIdentity) -> Bool = { _ in false }
    package let absenceWatch: AbsenceWatch = AbsenceWatch()
    /// Further handlers for the requests of other nodes, by path.
    package var routes: [String: (HTTPRequest, any HTTPReply) -> Void] = [:]
    /// The follower's requests stay open, so they have links that can close without waiting for them.
    package let rosterLinks: PeerLinks
    package let economies: UplinkEconomies
    /// The part of the node in gossip; nil until the socket is open, and without gossip.
    package private(set) var gossip: GossipNode?

    package let identity: NodeIdentity
    package let router: EventRouter
    /// The wall clock, for gossip.
    let clock: any ClockPort
    package let log: Logger
    private var clockWatch: ClockWatch?
    /// Nil unless this node is an edge.
    package private(set) var clockCheck: EdgeClockCheck?
    private let learned: GossipDirectory
    private let cells: StaticDirectory
    /// The cells that are known without gossip, as the last reload has left them.
    package private(set) var namedCells: [NodeConfiguration.Cell]
    /// The same, at the addresses that they have after promotions.
    package var configuredCells: [NodeConfiguration.Cell] { promoted.relocate(namedCells) }
    private(set) var promoted: PromotedCells = PromotedCells()
    /// The accounts of the cells that this node dials, if it is an edge.
    package let dialledAccounts: UplinkRoutes
    package var keeper: UplinkKeeper? { peers.keeper }
    package var namedSeeds: [NodeEndpoint] { templateSeeds ?? configuredSeeds }
    var uplinkSeeds: [NodeEndpoint] { promoted.relocate(seeds: namedSeeds) }
    private(set) var configuredSeeds: [NodeEndpoint]
    var templateSeeds: [NodeEndpoint]? {
        didSet { if isStarted, templateSeeds != oldValue { dial(configuredSeeds) } }
    }
    private var isStarted: Bool = false
    /// Called with the address of each new uplink of this edge, before events are sent over it.
    package var onUplink: (PeerAddress) -> Void = { _ in }
    /// The claim that this node announces in gossip if it is an edge.
    private var claim: EdgeClaim?

    /// Creates the drivers; nothing is sent before ``start()``.
    ///
    /// - Throws: the error of the TLS stack about the certificates.
    package init(
        _ ports: ClusterPorts,
        router: EventRouter,
        peers: NodePeers,
        clock: any ClockPort,
        log: Logger
    ) throws {
        (configuration, certificates, identity) = (ports.configuration, ports.certificates, ports.identity)
        guard let tunnels = peers.tunnels, let economies = ports.economies else {
            preconditionFailure("its ports provide both")
        }
        (self.peers, self.tunnels, self.economies) = (peers, tunnels, economies)
        (links, rosterLinks) = (ports.peerLinks, ports.followerLinks)
        (cells, dialledAccounts, learned) = (ports.configured, ports.dialled, ports.learned)
        (self.router, self.clock, self.log) = (router, clock, log)
        (configuredUplink, configuredSeeds) = (ports.configuration.uplink, ports.configuration.uplink?.seeds ?? [])
        namedCells = ports.configuration.cells
        peers.onUplink = { [log] change in
            switch change {
            case .up(let node, let accounts):
                let names = Self.some(accounts)
                log.notice("an uplink ends here", metadata: ["peer": "\(node)", "newAccounts": "\(names)"])
            case .presented: break
            case .down(let node): log.warning("an uplink that ended here is gone", metadata: ["peer": "\(node)"])
            }
        }
        peers.onHosted = { [log] in
            log.notice("a dialled cell hosts accounts", metadata: ["newAccounts": "\(Self.some($0))"])
        }
        forwarder.releases.statedVersion = { [weak self] node in
            guard let member = self?.gossip?.driver.member(node), member.state == .alive else { return nil }
            return member.description.version
        }
        forwarder.releases.onOutdated = { [log] node, refusal in
            log.error("a peer runs a release that is too old", metadata: ["peer": "\(node)", "reason": "\(refusal)"])
        }
        if let keeper { try watch(keeper) }
    }

    /// The first accounts of a list, and the number of the others.
    private static func some(_ accounts: [AccountID]) -> String {
        let names = accounts.prefix(8).map(\.description).joined(separator: " ")
        return accounts.count > 8 ? "\(names) and \(accounts.count - 8) more" : names
    }

    private func watch(_ keeper: UplinkKeeper) throws {
        keeper.onChange = { [weak self, log] change in
            self?.restFollower()
            self?.onNeighbours()
            switch change {
            case .up(let address):
                // The uplink is up again, and so are all cells that are reached through it.
                if let self {
                    self.clockCheck?.noteUplink(failure: nil)
                    self.links.reconnectSoon()
                    self.follower.refresh(address.endpoint)
                    self.onUplink(address)
                    self.router.retryForwards(to: self.knownAccounts)
                }
                log.notice("the uplink is up", metadata: ["address": "\(address.endpoint)"])
            case .down(let address, let reason):
                self?.clockCheck?.noteUplink(failure: reason)
                self?.follower.refresh(address.endpoint)
                log.warning(
                    "the uplink is down",
                    metadata: ["address": "\(address.endpoint)", "reason": "\(reason)"]
                )
            }
        }
        clockCheck = EdgeClockCheck(certificates: certificates, clock: clock, log: log) { [weak keeper] in
            keeper?.open.isEmpty == false
        }
        clockCheck?.onRecovery = { [weak self] in
            // Verdicts on the certificates of other nodes are kept until a reload.
            self?.certificatesReloaded()
        }
        // A node that takes part in gossip announces itself.
        guard configuration.gossip == nil else { return }
        let claim = try EdgeClaim(
            identity,
            trustDomain: configuration.trustDomain,
            certificates: certificates,
            clock: clock,
            seed: .random(in: .min ... .max),
            log: log
        )
        claim.greet(with: keeper) { [router] in router.catalog.state.accounts.sorted() }
        self.claim = claim
    }

    package func start() {
        tunnels.relay.settings = configuration.relay
        isStarted = true
        if templateSeeds != nil { keeper?.use(uplinkSeeds.map { PeerAddress(endpoint: $0, uri: nil) }) }
        keeper?.start()
        clockCheck?.watch()
        startFollowing()
        clockWatch = watchClocks()
        onNeighbours()
    }

    private func reserveSpaceForSiblings() {
        let count: Int? = siblingCells.isEmpty ? nil : gossip?.driver.directory.accountCount(of: siblingCells)
        router.ledger.neighbouringAccounts = count ?? 0
    }

    /// Takes part in gossip through an open socket.
    ///
    /// - Throws: what is wrong with the certificate, the key ring or the node's description of itself.
    package func startGossip(_ settings: NodeConfiguration.Gossip, through socket: UDPPort, peerPort: Int?) throws {
        let gossip = try GossipNode(
            GossipNode.Place(identity: identity, cluster: configuration, settings: settings, peerPort: peerPort),
            socket: socket,
            links: links,
            certificates: certificates,
            clock: clock,
            seed: .random(in: .min ... .max),
            log: log
        )
        gossip.accounts = router.catalog.state.accounts.sorted()
        gossip.pressure = { [receiver] in receiver.pressure }
        gossip.onReturn = { [weak self] in self?.isBack($0) }
        gossip.onMembers = { [weak self] in self?.onNeighbours() }
        gossip.onDirectory = { [weak self] in self?.reserveSpaceForSiblings() }
        learned.gossip = gossip
        self.gossip = gossip
        gossip.start()
        peers.use(gossip.driver) { [log] node in
            // Events still reach the edge through its uplink.
            let text = "what an edge says of itself is not believed, so other cells do not hear of it"
            log.warning("\(text)", metadata: ["peer": "\(node)"])
        }
    }

    /// Handles a node that can be reached again according to gossip, at its announced address or at a configured one.
    private func isBack(_ member: Member) {
        // The log names an older node at once, and not only when there are events for it.
        _ = forwarder.releases.refusal(of: member.identity)
        var endpoints: Set = [member.description.peer]
        for account in member.description.accounts {
            for node in cells.route(to: account)?.nodes ?? [] where node.identity == member.identity {
                endpoints.insert(node.endpoint)
            }
        }
        links.reconnectSoon(to: endpoints)
        endpoints.sorted().forEach(follower.refresh)
    }

    /// The request handler of the peer listener on this event loop.
    package func peerHandler() -> any HTTPRequestHandler {
        PeerChannelHandler(
            paths: [PeerPath.uplink],
            acceptor: uplinks,
            otherwise: PeerChannelHandler(
                paths: [GatewayProtocol.channelPath],
                acceptor: gateways,
                otherwise: PeerEndpoints(cluster: self),
                clock: clock
            ),
            clock: clock
        )
    }

    package func accountsChanged() {
        gossip?.accounts = router.catalog.state.accounts.sorted()
        peers.announce()
    }

    package func certificatesReloaded() {
        gossip?.certificatesReloaded()
        claim?.certificatesReloaded()
        // The former certificates may be the reason why an edge has no uplink.
        guard let keeper else { return }
        links.reconnectSoon()
        keeper.resetBackoff()
    }

    /// Replaces the cells that are known without gossip. Events that wait for an account with another route are retried.
    package func use(_ cells: [NodeConfiguration.Cell]) {
        var changed = configuration
        namedCells = cells
        changed.cells = configuredCells
        let former = self.cells.routes
        self.cells.routes = changed.routes
        follower.use(seeds: seeds)
        onNeighbours()
        router.retryForwards(to: changed.routes.filter { former[$0.key] != $0.value }.keys.sorted())
    }

    /// Replaces the addresses that this edge dials, unless its template has some.
    package func dial(_ seeds: [NodeEndpoint]) {
        configuredSeeds = seeds
        keeper?.use(uplinkSeeds.map { PeerAddress(endpoint: $0, uri: nil) })
        follower.use(seeds: self.seeds)
        onNeighbours()
    }

    /// Sends to promoted or moved cells, and dials them, where they have responded.
    package func follow(homes: [CellIdentity: PeerNode], cellsOfSeeds: [NodeEndpoint: CellIdentity]) {
        guard isStarted, homes != promoted.homes || cellsOfSeeds != promoted.cellsOfSeeds else { return }
        for (cell, home) in homes where home != promoted.homes[cell] {
            let prefix: String = "spiffe://\(cell.authority)/cell/\(cell.cell)/node/"
            let isPromoted: Bool = certificates.incarnations.others[prefix] != nil
            log.notice(
                isPromoted ? "following a promoted cell" : "following a cell to its new address",
                metadata: ["cell": "\(cell)", "address": "\(home.endpoint)"]
            )
            links.reconnectSoon(to: [home.endpoint])
        }
        (promoted.homes, promoted.cellsOfSeeds) = (homes, cellsOfSeeds)
        use(namedCells)
        dial(configuredSeeds)
    }

    /// Tells the other nodes that this node leaves; completes when they know, or after a short time.
    package func leave(completion: @escaping () -> Void) {
        guard let gossip else { return completion() }
        gossip.leave(completion: completion)
    }

    package func stop(within limit: Duration) -> EventLoopFuture<Void> {
        peers.stop()
        gossip?.stop()
        follower.onChange = { _, _ in }
        return links.close(within: limit).and(rosterLinks.close(within: .zero)).map { _ in }
    }
}

extension ClusterNode {
    /// The addresses to which this node, if it is an edge, holds uplinks.
    package var dialled: [UplinkKeeper.Status] { keeper?.states ?? [] }

    var dialledClocks: [NodeIdentity: ClockSample] { keeper?.clocks ?? [:] }
}

extension ClusterNode: AccountLinks {
    package var ownCell: String? { identity.cell }

    package var knownAccounts: [AccountID] {
        var accounts = router.catalog.state.accounts
        accounts.formUnion(cells.routes.keys)
        accounts.formUnion(dialledAccounts.accounts)
        accounts.formUnion(tunnels.accounts)
        for (_, hosted) in uplinks.nodes { accounts.formUnion(hosted) }
        accounts.formUnion(gossip?.directoryAccounts ?? [])
        return accounts.sorted()
    }

    /// The remote cell that receives the events of an account.
    package func cell(hosting account: AccountID) -> CellIdentity? {
        uplinks.cell(hosting: account) ?? (configuredOrDialled(account) ?? gossip?.route(to: account))?.cell
            ?? tunnels.status(of: account).map { CellIdentity(of: $0.peer) }
    }

    func configuredOrDialled(_ account: AccountID) -> AccountRoute? {
        cells.route(to: account) ?? dialledAccounts.route(to: account)
    }

    package func link(to account: AccountID) -> AccountLink {
        if router.catalog.state.accounts.contains(account) { return .local }
        if let cell = uplinks.cell(hosting: account) {
            return .remote(cell: cell.cell, nodes: uplinks.nodes(of: cell).map { "\($0.node) through its uplink" })
        }
        if let route = configuredOrDialled(account) {
            return .remote(cell: route.cell.cell, nodes: route.nodes.map { "\($0.identity.node) \($0.endpoint)" })
        }
        return tunnels.status(of: account)?.link ?? gossip?.link(to: account) ?? .unknown
    }
}

/// Answers the requests of other nodes that do not open channels.
private final class PeerEndpoints: HTTPRequestHandler {
    private let cluster: ClusterNode

    init(cluster: ClusterNode) {
        self.cluster = cluster
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        // A member of a cell serves this path before the request gets here.
        if request.target == PeerPath.roster { return reply.send(HTTPResponse(status: 204)) }
        if let handler = cluster.routes[request.target] { return handler(request, reply) }
        if request.target == GatewayProtocol.preflightPath { return cluster.gateways.handle(request, reply) }
        if let gossip = cluster.gossip, gossip.driver.answerSync(request, reply) { return }
        guard let refusal = refusal(of: request) else { return cluster.receiver.handle(request, reply) }
        reply.send(HTTPResponse(status: 503, body: VerdictFrame(status: .notServing, message: refusal).encoded()))
    }

    /// An older cell keeps its events, and shows the reason to its operator. An older edge may hand over its backlog.
    private func refusal(of request: HTTPRequest) -> String? {
        guard request.target == PeerPath.events || request.target == PeerPath.explain,
            let identity = request.connection.clientIdentity,
            let node = NodeIdentity(identity, trustDomain: cluster.configuration.trustDomain),
            cluster.uplinks.accounts(of: node) == nil
        else { return nil }
        return cluster.forwarder.releases.refusal(of: node)
    }
}

extension NodeConfiguration.Cluster {
    var routes: [AccountID: AccountRoute] {
        var routes: [AccountID: AccountRoute] = [:]
        for cell in cells {
            guard let name = cell.nodes.first.map({ CellIdentity(of: $0.identity) }) else { continue }
            let nodes = cell.nodes.map { PeerNode(identity: $0.identity, endpoint: $0.endpoint) }
            for account in cell.accounts { routes[account] = AccountRoute(cell: name, nodes: nodes) }
        }
        return routes
    }

    var forwarderSettings: ForwarderSettings {
        var settings = ForwarderSettings(trustDomain: trustDomain)
        settings.compression = uplink?.queues.compression ?? peers.queues.compression ?? .auto
        return settings
    }

    package var peerSettings: PeerSettings {
        var settings = PeerSettings(trustDomain: trustDomain)
        (settings.isEdge, settings.isEnrolled) = (uplink != nil, uplink?.registrar != nil)
        settings.retention = uplink?.retentionHours.map { .seconds($0 * 3_600) } ?? peers.retention
        settings.putTimeout = peers.putTimeout
        settings.newAccountTime = peers.newAccountTime
        settings.accountRate = peers.accountEventsPerSecond.map { Double($0) }
        let (own, common) = (uplink?.queues, peers.queues)
        let events = own?.queueEvents ?? common.queueEvents ?? uplink.map { _ in NodeConfiguration.Uplink.queueEvents }
        let megabytes =
            own?.queueMegabytes ?? common.queueMegabytes ?? uplink.map { _ in NodeConfiguration.Uplink.queueMegabytes }
        let rate =
            own?.drainEventsPerSecond ?? common.drainEventsPerSecond
            ?? uplink.map { _ in NodeConfiguration.Uplink.drainEventsPerSecond }
        settings.queues.maximumDeliveries = events.map { UInt64($0) }
        settings.queues.maximumBytes = megabytes.map { UInt64($0) << 20 }
        settings.queues.overflow =
            switch own?.whenFull ?? common.whenFull ?? .refuseNew {
            case .refuseNew: .refuseNew
            case .dropOldest: .dropOldest
            case .dropNewest: .dropNewest
            }
        settings.queues.drainRate = rate.map { Double($0) }
        return settings
    }
}
