import Assembly
import Backups
import Cluster
import EventModel
import Membership
import Router
import SansIO
import Simulation

/// A model of a leader's gossip, rosters and uplinks. It dials only the addresses that the configuration, a peer or the drivers give
/// it, and a link needs both certificates.
final class ModelCluster: NeighbourPort, ClusterViewPort, RouteDirectory {
    /// The leader of another site, as it was last seen.
    struct Sighting {
        weak var leader: Leadership?
        let node: PeerNode
        var accounts: [AccountID]
        var members: [PeerNode]
        /// Whether there is a link. Nobody dials a node that is taken for dead.
        var isAlive: Bool = true
    }

    var onNeighbours: () -> Void = {}
    private(set) var routes: [String: (HTTPRequest, any HTTPReply) -> Void] = [:]
    /// In the order of the first contact.
    private(set) var sightings: [Sighting] = []

    private unowned let process: MemberProcess
    private unowned let site: Site
    /// The cells that seeds have led to, whose rosters it follows.
    private var followed: [RemoteCell] = []
    private var homes: [NodeEndpoint] = []
    private var invitations: [NodeEndpoint] = []

    private var installation: Installation { site.installation }
    private var isEdge: Bool { site.role == .edge }
    private var seeds: [NodeEndpoint] {
        process.files.contents.seeds.map { NodeEndpoint(host: $0, port: HostNetwork.peerPort) }
    }

    init(_ process: MemberProcess, of site: Site) {
        self.process = process
        self.site = site
    }

    /// The leader of another site, while there is a link to it.
    func link(to name: String) -> Leadership? {
        sightings.first { $0.isAlive && $0.node.identity.cell == name }?.leader
    }

    func step() {
        guard let own = process.leadership else { return }
        var hasChanged: Bool = false
        for index in sightings.indices where sightings[index].isAlive {
            if let other = sightings[index].leader, other.isServing, isConnected(to: other.process) {
                note(other)
            } else {
                sightings[index].isAlive = false
                hasChanged = true
            }
        }
        for seed in seeds { dial(seed, from: own, isSeed: true) }
        for endpoint in followed.flatMap(\.members).map(\.endpoint) + homes {
            dial(endpoint, from: own, isSeed: isEdge)
        }
        // Gossip tells of the nodes that the peers have links to.
        let told: [Sighting] =
            isEdge ? [] : sightings.filter(\.isAlive).flatMap { $0.leader?.cluster.coreSightings ?? [] }
        for endpoint in exchange(&invitations, with: []) + told.filter(\.isAlive).map(\.node.endpoint) {
            dial(endpoint, from: own, isSeed: false)
        }
        if hasChanged { changed() }
        if isEdge, let registrar = link(to: Installation.issuingCell) { own.report(to: registrar) }
    }

    private var coreSightings: [Sighting] {
        sightings.filter { $0.node.identity.authority == Installation.trustDomain }
    }

    private func isConnected(to other: MemberProcess) -> Bool {
        installation.network.obstacle(between: process, and: other) == nil
    }

    /// Any member tells who leads its cell.
    private func dial(_ endpoint: NodeEndpoint, from own: Leadership, isSeed: Bool) {
        guard let member = installation.network.machine(at: endpoint.host)?.node as? MemberProcess,
            member.identity.cell != site.name, let other = member.host.site?.serving, other.site.role == .node
        else { return }
        let isFollowed: Bool = followed.contains { $0.identity == other.site.identity }
        guard link(to: other.site.name) !== other || isSeed && !isFollowed, isConnected(to: member),
            isConnected(to: other.process)
        else { return }
        if isSeed, !isFollowed {
            let seed: PeerNode = PeerNode(identity: member.identity, endpoint: endpoint)
            followed.append(RemoteCell(identity: other.site.identity, seeds: [seed]))
        }
        note(other)
        other.cluster.note(own)
    }

    private func note(_ other: Leadership) {
        let node: PeerNode = PeerNode(identity: other.process.identity, endpoint: other.process.host.machine.endpoint)
        let scope: AccountScope = other.process.scope
        let new: Sighting = Sighting(
            leader: other,
            node: node,
            accounts: other.accounts.filter(scope.covers),
            members: other.site.nodes
        )
        for index in followed.indices where followed[index].identity == other.site.identity {
            followed[index].members = new.members
        }
        let index: Int = sightings.firstIndex { $0.node.identity.cell == node.identity.cell } ?? sightings.count
        if index < sightings.count, case let old = sightings[index], old.isAlive, old.leader === other,
            old.accounts == new.accounts, old.members == new.members
        {
            return
        }
        if index == sightings.count { sightings.append(new) } else { sightings[index] = new }
        changed()
        process.leadership?.traffic?.parts.router.retryForwards(to: new.accounts)
    }

    private func changed() {
        installation.changes += 1
        onNeighbours()
    }

    var neighbours: Neighbours {
        var result: Neighbours = Neighbours()
        result.followed = followed.map { cell in
            var led: RemoteCell = cell
            led.leader = sightings.first { $0.isAlive && $0.node.identity.cell == cell.identity.cell }?.node
            return led
        }
        if isEdge {
            result.uplinkSeeds = seeds
            result.uplinks = followed.flatMap { cell in
                (cell.seeds + cell.members).map { .init(node: $0, isWorking: link(to: cell.identity.cell) != nil) }
            }
        } else {
            result.gossipSeeds = seeds
            result.peers = coreSightings.sorted { $0.node.identity < $1.node.identity }.map {
                Neighbours.Peer(node: $0.node, state: $0.isAlive ? .alive : .dead, gossip: $0.node.endpoint)
            }
        }
        return result
    }

    func remember(_ cells: [RemoteCell]) { followed = cells }

    func follow(homes: [CellIdentity: PeerNode], cellsOfSeeds: [NodeEndpoint: CellIdentity]) {
        // An edge dials a relocated cell only in the place of a seed.
        let next: [NodeEndpoint] = homes.filter { !isEdge || cellsOfSeeds.values.contains($0.key) }
            .map(\.value.endpoint).sorted()
        if next != self.homes { installation.changes += 1 }
        self.homes = next
    }

    func meet(_ node: PeerNode) {
        guard !isEdge, link(to: node.identity.cell) == nil, installation.planted != .unusedAddresses else { return }
        invitations.append(node.endpoint)
        installation.changes += 1
    }

    func certificatesReloaded() { installation.changes += 1 }

    var members: [AdvertisedMember] { site.members }
    var knownCells: [CellIdentity] { sightings.filter(\.isAlive).map { CellIdentity(of: $0.node.identity) } }

    func members(of cell: CellIdentity) -> [String] {
        sightings.first { CellIdentity(of: $0.node.identity) == cell }?.members.map(\.identity.node) ?? []
    }

    func hosts(_ account: AccountID) -> Bool { process.leadership?.accounts.contains(account) == true }

    func cell(hosting account: AccountID) -> CellIdentity? { route(to: account)?.cell }

    func route(to account: AccountID) -> AccountRoute? {
        sightings.first { $0.isAlive && $0.accounts.contains(account) }
            .map { AccountRoute(cell: CellIdentity(of: $0.node.identity), nodes: [$0.node]) }
    }

    var accountsByCell: [CellIdentity: [AccountID]] {
        sightings.reduce(into: [:]) { $0[CellIdentity(of: $1.node.identity), default: []] += $1.accounts }
    }

    func accounts(ofEdge edge: NodeIdentity) -> [AccountID]? {
        sightings.first { $0.isAlive && $0.node.identity == edge }?.accounts
    }

    func hasSeen(edge: NodeIdentity) -> Bool { sightings.contains { $0.node.identity == edge } }

    func labels(ofEdge name: String) -> [String: String] { process.leadership?.labels(ofEdge: name) ?? [:] }

    func keyRing() -> String { "ring" }

    func noteRetention(hours: Int?, of accounts: [AccountID]) {
        for account in accounts where site.retentions[account] != hours {
            site.retentions[account] = hours
            installation.changes += 1
        }
    }

    func audit(_ entry: TrustAudit, completion: @escaping () -> Void) { completion() }

    func route(_ path: String, to handler: @escaping (HTTPRequest, any HTTPReply) -> Void) { routes[path] = handler }

    func end() { routes = [:] }
}
