import Cluster
import EventModel
import Membership
import NodeCluster
import NodeSettings
import SansIO

/// Compares revocation lists with the cells that this node can dial: with all after a change, and otherwise with one at a time.
/// Belongs to the shard.
package final class RevocationSpreader {
    private struct Progress {
        /// The lists that the cell had when it last agreed with this node.
        var digests: [String] = []
        var failures: Int = 0
        var problem: String?
        var isBusy: Bool = false
    }

    private let cluster: ClusterNode
    private let relay: RevocationRelay
    private let links: any PeerLinkPort
    private var progress: [CellIdentity: Progress] = [:]
    private var ticks: Int = 0

    /// A node without lists asks less often. Most clusters have none, and a cell that has one offers it.
    private static let ticksWithoutLists: Int = 6

    init(_ cluster: ClusterNode, _ relay: RevocationRelay, links: any PeerLinkPort) {
        (self.cluster, self.relay, self.links) = (cluster, relay, links)
    }

    /// The cells that have not confirmed the present lists, each with the reason.
    package var lagging: [(cell: CellIdentity, problem: String)] {
        let digests = relay.set.digests
        return progress.filter { $0.value.digests != digests }.sorted { $0.key < $1.key }
            .map { ($0.key, $0.value.problem ?? "it has not responded yet") }
    }

    /// Whether an attempt to reach such a cell is under way.
    package var isSpreading: Bool {
        progress.values.contains { [digests = relay.set.digests] in $0.isBusy && $0.digests != digests }
    }

    /// The cells whose nodes have all left gossip. They may start again.
    package var stopped: [CellIdentity] {
        let left = (cluster.gossip?.driver.members ?? []).filter { $0.description.role != .edge && $0.state == .left }
        return Set(left.map { CellIdentity(of: $0.identity) }).subtracting(cells.keys)
            .subtracting([CellIdentity(of: cluster.identity)]).sorted()
    }

    func tick() {
        ticks += 1
        spread(alsoToAny: !relay.set.lists.isEmpty || ticks % Self.ticksWithoutLists == 0)
    }

    package func spread(alsoToAny: Bool = false) {
        let (cells, digests) = (cells, relay.set.digests)
        progress = progress.filter { cells[$0.key] != nil }
        // A cell that has agreed may since have been restored, or have a list from a node that cannot dial this one.
        let chosen = alsoToAny ? cells.keys.randomElement() : nil
        for (cell, nodes) in cells {
            let state = progress[cell] ?? Progress()
            guard !state.isBusy, state.digests != digests || cell == chosen else { continue }
            progress[cell, default: state].isBusy = true
            let node = cluster.follower[cell]?.leader ?? nodes[state.failures % nodes.count]
            let address = PeerAddress(endpoint: node.endpoint, uri: node.identity.uri)
            relay.synchronize(with: address, over: links) { [self] problem in
                let digests = problem == nil ? relay.set.digests : state.digests
                progress[cell] = Progress(
                    digests: digests,
                    failures: problem == nil ? 0 : state.failures + 1,
                    problem: problem
                )
            }
        }
    }

    private var cells: [CellIdentity: [PeerNode]] {
        let own = CellIdentity(of: cluster.identity)
        let members = (cluster.gossip?.driver.members ?? []).filter { $0.description.role != .edge }
        func nodes(_ isWanted: (Member) -> Bool) -> [PeerNode] {
            members.filter(isWanted).map { PeerNode(identity: $0.identity, endpoint: $0.description.peer) }
        }
        let configured = cluster.configuredCells.flatMap(\.nodes).map {
            PeerNode(identity: $0.identity, endpoint: $0.endpoint)
        }
        let all = nodes { $0.state == .alive } + configured + nodes { [.suspect, .dead].contains($0.state) }
        return Dictionary(grouping: all) { CellIdentity(of: $0.identity) }.filter { $0.key != own }
    }
}
