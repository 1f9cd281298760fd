import Cluster
import EventModel
import Membership
import NodeSettings
import SansIO
import Transport

extension ClusterNode: NeighbourPort {
    package var neighbours: Neighbours {
        var neighbours: Neighbours = Neighbours()
        neighbours.configured = namedCells.flatMap(\.nodes).map {
            PeerNode(identity: $0.identity, endpoint: $0.endpoint)
        }
        neighbours.followed = follower.cells
        neighbours.peers = gossip.map { gossip in
            let unreadable: [NodeIdentity] = gossip.driver.unknownKeys.compactMap(\.member)
            return gossip.driver.members.filter { $0.identity != identity }.map { member in
                var peer: Neighbours.Peer = Neighbours.Peer(member)
                peer.hasOtherKey = unreadable.contains(member.identity)
                return peer
            }
        }
        neighbours.gossipSeeds = configuration.gossip?.seeds ?? []
        neighbours.uplinkSeeds = keeper == nil ? nil : namedSeeds
        neighbours.replacedSeeds = configuredSeeds.filter { !namedSeeds.contains($0) }
        neighbours.uplinks = dialled.compactMap { status in
            status.peer.map {
                Neighbours.Uplink(
                    node: PeerNode(identity: $0, endpoint: status.address.endpoint),
                    isWorking: status.isUp && status.silence == nil
                )
            }
        }
        neighbours.isMetered = configuration.isMetered
        return neighbours
    }

    package func remember(_ cells: [RemoteCell]) { remembered = cells }

    package func meet(_ node: PeerNode) {
        guard let gossip else { return }
        // The inquiry has just reached it, so these links need not wait for their next attempt.
        links.reconnectSoon(to: [node.endpoint])
        gossip.driver.meet(node.identity, at: node.endpoint)
    }
}
