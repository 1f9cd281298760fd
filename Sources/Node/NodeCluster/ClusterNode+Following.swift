import Cluster
import EventModel
import Gateway
import Logging
import Membership
import NodeSettings
import Router
import SansIO
import Transport

/// Following the leaders of other cells.
extension ClusterNode {
    /// Follows the cells that the configuration names, beginning with what the address book remembers of them.
    func startFollowing() {
        follower.onChange = { [weak self] in self?.cellChanged($0, from: $1) }
        forwarder.mayBeAway = { [weak self] in self?.mayBeAway($0) ?? true }
        follower.use(seeds: seeds, remembering: remembered)
        remembered = []
    }

    private func mayBeAway(_ account: AccountID) -> Bool {
        if keeper != nil, !dialled.contains(where: \.isUp) { return true }
        if !absentCells.isComplete || accountsOfOfflineEdges.contains(account) { return true }
        guard let driver = gossip?.driver else { return false }
        return driver.members.contains { $0.state != .ejected && $0.description.accounts.contains(account) }
            || driver.edgeViews.contains { $0.accounts.contains(account) }
    }

    /// All addresses of other nodes in the configuration.
    var seeds: [PeerAddress] {
        let open = (uplinkSeeds + (configuration.gossip?.seeds ?? [])).map { PeerAddress(endpoint: $0, uri: nil) }
        let listed = configuredCells.flatMap(\.nodes).map { PeerAddress(endpoint: $0.endpoint, uri: $0.identity.uri) }
        // The seeds of gossip still name the former addresses of a promoted cell.
        let homes = configuration.gossip == nil ? [] : promoted.homes.sorted { $0.key < $1.key }.map(\.value.address)
        return open + listed + homes
    }

    private func cellChanged(_ identity: CellIdentity, from former: RemoteCell?) {
        let cell = follower[identity]
        if let cell, let leader = cell.leader, leader != former?.leader {
            let metadata: Logger.Metadata = ["peer": "\(leader.identity)", "address": "\(leader.endpoint)"]
            log.notice("following the leader of another cell", metadata: metadata)
            let aliases = (cell.seeds + cell.members).filter { $0.identity == leader.identity }
            links.reconnectSoon(to: Set(aliases.map(\.endpoint) + [leader.endpoint]))
            gossip?.driver.meet(leader.identity, at: leader.endpoint)
            // Uplinks report their own accounts. Gossip may have done so while a former leader was still tried.
            let configured = configuredCells.filter { $0.nodes.contains { CellIdentity(of: $0.identity) == identity } }
            let announced: [AccountID] =
                gossip?.driver.members.first { $0.identity == leader.identity }?.description.accounts ?? []
            router.retryForwards(to: configured.flatMap(\.accounts) + announced)
        }
        forwarder.cellChanged(identity)
        keeper?.follow(follower.cells)
        onNeighbours()
    }
}

extension PeerLinkSettings {
    /// For a ``CellFollower``, which paces its own attempts, and limits its own addresses.
    package static var rosters: PeerLinkSettings {
        var settings = PeerLinkSettings()
        settings.reconnectCap = settings.reconnectBase
        // A lone node is not asked again for minutes.
        settings.idleTimeout = .seconds(2)
        settings.maximumPeers = 16_384
        settings.sweepInterval = .milliseconds(500)
        return settings
    }
}

extension RemoteCell {
    /// The cell in `GET /cluster`.
    package var view: ClusterView.Remote {
        let all = members.map { ClusterView.Remote.Member(node: $0.identity.uri, address: $0.endpoint.description) }
        return .init(cell: identity.description, leader: leader?.identity.uri, members: all)
    }
}
