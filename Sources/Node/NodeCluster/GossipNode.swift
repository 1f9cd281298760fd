import Cluster
import EventModel
import Logging
import Membership
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// The part of a node in gossip: the membership protocol over the gossip socket and the peer links, on the shard of the node.
///
/// It fills the directory of accounts. It never decides whether this node is ready, and never closes a link.
package final class GossipNode {
    /// The identity and the configuration of a node in the cluster.
    struct Place {
        var identity: NodeIdentity
        var cluster: NodeConfiguration.Cluster
        var settings: NodeConfiguration.Gossip
        var peerPort: Int?
    }

    package let driver: MembershipDriver
    package let credentials: NodeCredentials
    package let sealer: GossipSealer
    package let socket: UDPPort
    package let recent: ClusterLog
    /// Called with nodes that accept connections again, or for the first time.
    var onReturn: (Member) -> Void = { _ in }
    /// Called when a node has joined, gone or changed.
    var onMembers: () -> Void = {}
    /// Called when the directory of accounts has changed.
    var onDirectory: () -> Void = {}
    /// The load of this node, 0 to 255.
    var pressure: () -> UInt8 = { 0 }

    private let place: Place
    private let clock: any ClockPort
    private let log: Logger
    private var routes: [AccountID: AccountRoute] = [:]
    private var announcedPressure: UInt8 = 0
    private var timer: TimerToken?
    /// How often the load is checked. Each change goes to all nodes, so the load is announced in few steps.
    private static let pressurePeriod = Duration.seconds(2)
    private static let pressureStep: UInt8 = 64
    /// How long two cells may claim an account that moves. The claims of both arrive within seconds, in any order.
    private static let movingTime = Duration.seconds(15)
    /// The maximum number of cached routes. Callers who put events choose the accounts, so the cache must be limited.
    private static let maximumRoutes = 4_096
    package static let version = "busbar/\(Release.version)"

    /// Creates everything; nothing is sent before ``start()``.
    ///
    /// - Throws: what is wrong with the certificate, the key ring or the node's description of itself.
    init(
        _ place: Place,
        socket: UDPPort,
        links: any PeerLinkPort,
        certificates: CertificateStore,
        clock: any ClockPort,
        seed: UInt64,
        log: Logger
    ) throws {
        self.place = place
        self.socket = socket
        self.clock = clock
        self.log = log
        recent = ClusterLog(log: log)
        guard let sealer = GossipSealer(try place.settings.sharedRing ?? GossipKeyRing.load(place.settings.keyRing))
        else {
            throw StartFailure(description: "the key ring cannot be prepared")
        }
        self.sealer = sealer
        credentials = try NodeCredentials(
            store: certificates,
            sealer: sealer,
            trustDomain: place.cluster.trustDomain,
            clock: clock
        )
        let description = try place.description(socket: socket.endpoint)
        guard
            let instance = SWIMInstance(
                identity: place.identity,
                description: description,
                trustDomain: place.cluster.trustDomain,
                configuration: place.settings.preset.configuration(datagramBytes: socket.maximumBytes),
                crypto: credentials,
                now: clock.now
            )
        else { throw StartFailure(description: "the certificate does not entitle this node to take part in gossip") }
        driver = MembershipDriver(instance: instance, clock: clock, datagrams: socket, links: links, seed: seed)
    }

    /// The accounts that this node hosts; changes are announced.
    var accounts: [AccountID] = [] {
        didSet {
            let told = Array(accounts.prefix(MembershipLimits.accountsPerNode))
            if told.count < accounts.count {
                log.error(
                    "too many accounts to announce; events of other cells find the first ones only",
                    metadata: ["accounts": "\(accounts.count)", "announced": "\(told.count)"]
                )
            }
            driver.announce(told)
        }
    }

    func start() {
        driver.observe { [unowned self] event in
            routes = [:]
            if case .alarm(.accountContested(let account, _, _)) = event {
                watch(account, after: event)
            } else {
                recent.write(event, now: clock.now)
            }
            if let member = event.returned { onReturn(member) }
            switch event {
            case .joined, .suspected, .recovered, .died, .left, .ejected, .changed: onMembers()
            case .directory: onDirectory()
            case .alarm, .leaveCompleted: break
            }
        }
        driver.start(seeds: place.settings.seeds)
        watchPressure()
    }

    /// Raises the alarm about an account that two cells claim, unless it was moving from one to the other.
    private func watch(_ account: AccountID, after alarm: MembershipEvent) {
        _ = clock.schedule(after: Self.movingTime, for: .node) { [weak self] in
            guard let self, !driver.directory.contenders(for: account).isEmpty else { return }
            recent.write(alarm, now: clock.now)
        }
    }

    private func watchPressure() {
        timer = clock.schedule(after: Self.pressurePeriod, for: .node) { [weak self] in
            guard let self else { return }
            let step = pressure() / Self.pressureStep * Self.pressureStep
            if step != announcedPressure {
                announcedPressure = step
                driver.describe { $0.pressure = step }
            }
            watchPressure()
        }
    }

    func leave(completion: @escaping () -> Void) {
        driver.leave(completion: completion)
    }

    func stop() {
        if let timer { clock.cancel(timer) }
        timer = nil
        driver.stop()
        _ = socket.close()
    }

    func certificatesReloaded() {
        let message: Logger.Message = "the new certificate is not used for gossip"
        guard let isRenewed = credentials.reloaded(log, unusable: message) else { return }
        if isRenewed { driver.certificateRenewed() }
        driver.trustChanged()
    }

    package func use(_ ring: GossipKeyRing) throws {
        guard sealer.replace(ring) else {
            throw StartFailure(description: "the key ring cannot be prepared")
        }
    }

    /// All accounts that cells are known to host.
    var directoryAccounts: [AccountID] { driver.directory.accounts }

    /// The route to an account; cached until the next event.
    func route(to account: AccountID) -> AccountRoute? {
        if let known = routes[account] { return known }
        guard let route = driver.route(to: account) else { return nil }
        if routes.count >= Self.maximumRoutes { routes.removeAll(keepingCapacity: true) }
        routes[account] = route
        return route
    }

    /// How an account is reached; used by the map.
    func link(to account: AccountID) -> AccountLink {
        guard let (entry, isHeldDead) = driver.host(of: account) else { return .unknown }
        return .remote(
            cell: entry.cell.cell,
            nodes: entry.nodes.map { node in
                guard node.role == .edge else {
                    let state = isHeldDead ? "held dead, asked all the same" : node.isSuspect ? "suspect" : "alive"
                    return "\(node.identity.node) \(node.endpoint) \(state)"
                }
                let sponsors = node.sponsors.map { "\($0.node) of cell \($0.cell)" }.joined(separator: " and ")
                return "\(node.identity.node), reached only through \(sponsors)"
            }
        )
    }
}

extension MembershipEvent {
    /// The node that can be reached again because of this event. A changed load or a suspicion also changes the
    /// directory, but does not mean that.
    var returned: Member? {
        switch self {
        case .joined(let member), .recovered(let member): member
        default: nil
        }
    }
}

/// The directory that gossip fills; empty without gossip.
final class GossipDirectory: RouteDirectory {
    weak var gossip: GossipNode?

    func route(to account: AccountID) -> AccountRoute? { gossip?.route(to: account) }

    var accountsByCell: [CellIdentity: [AccountID]] { gossip?.driver.accountsByCell ?? [:] }
}

extension GossipNode.Place {
    fileprivate func description(socket: NodeEndpoint) throws -> NodeDescription {
        let host = cluster.peers.advertiseHost ?? cluster.peers.listener?.host ?? socket.host
        let description = NodeDescription(
            gossip: NodeEndpoint(
                host: settings.advertiseHost ?? socket.host,
                port: settings.advertisePort.map { UInt16(clamping: $0) } ?? socket.port
            ),
            peer: NodeEndpoint(host: host, port: UInt16(clamping: cluster.peers.advertisePort ?? peerPort ?? 0)),
            version: GossipNode.version
        )
        let problems = description.problems()
        guard problems.isEmpty else {
            throw StartFailure(description: "the node cannot describe itself: \(problems.joined(separator: "; "))")
        }
        return description
    }
}

extension NodeConfiguration.Gossip.Preset {
    /// The settings of the protocol for this kind of network.
    fileprivate func configuration(datagramBytes: Int) -> MembershipConfiguration {
        var configuration: MembershipConfiguration =
            switch self {
            case .lan: .lan
            case .wan: .wan
            case .local: .local
            }
        configuration.datagramBytes = datagramBytes
        return configuration
    }
}
