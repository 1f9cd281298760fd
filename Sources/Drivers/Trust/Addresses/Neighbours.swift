import Cluster
import EventModel
import Membership
import SansIO

/// What a node's configuration and links say about other nodes at one moment.
package struct Neighbours {
    /// Another node in gossip.
    package struct Peer {
        package var node: PeerNode
        package var state: Member.State
        /// Where it receives datagrams.
        package var gossip: NodeEndpoint
        package var isEdge: Bool
        /// Whether its datagrams arrive, but are sealed with an unknown key.
        package var hasOtherKey: Bool = false

        package init(node: PeerNode, state: Member.State, gossip: NodeEndpoint, isEdge: Bool = false) {
            self.node = node
            self.state = state
            self.gossip = gossip
            self.isEdge = isEdge
        }

        package init(_ member: Member) {
            self.init(
                node: PeerNode(identity: member.identity, endpoint: member.description.peer),
                state: member.state,
                gossip: member.description.gossip,
                isEdge: member.description.role == .edge
            )
        }

        var cell: CellIdentity { CellIdentity(of: node.identity) }
        /// Whether it has stopped responding to datagrams without leaving.
        var isMissed: Bool { state == .suspect || state == .dead }
    }

    /// The node that an address of an edge has led to last.
    package struct Uplink {
        package var node: PeerNode
        /// Whether its cell has an uplink, and responds over it.
        package var isWorking: Bool

        package init(node: PeerNode, isWorking: Bool) {
            self.node = node
            self.isWorking = isWorking
        }
    }

    /// The nodes in `cells`, at their configured addresses.
    package var configured: [PeerNode] = []
    /// The cells of several members whose rosters the node follows.
    package var followed: [RemoteCell] = []
    /// In the order of their identities; nil without gossip.
    package var peers: [Peer]?
    package var gossipSeeds: [NodeEndpoint] = []
    /// Nil unless the node is an edge.
    package var uplinkSeeds: [NodeEndpoint]?
    /// The seeds in the file of an edge, while those of a template replace them.
    package var replacedSeeds: [NodeEndpoint] = []
    package var uplinks: [Uplink] = []
    package var isMetered: Bool = false

    package init() {}

    /// The peers that can be dialled.
    var corePeers: [Peer] { (peers ?? []).filter { !$0.isEdge } }

    /// The cells that are known to respond.
    var connected: Set<CellIdentity> {
        guard uplinkSeeds == nil else {
            return Set(uplinks.filter(\.isWorking).map { CellIdentity(of: $0.node.identity) })
        }
        return Set(followed.filter { $0.leader != nil }.map(\.identity)).union(gossiping)
    }

    /// The cells that are alive in gossip.
    var gossiping: Set<CellIdentity> { Set((peers ?? []).filter { $0.state == .alive }.map(\.cell)) }
}

/// The links of a node, as the control plane uses them. Belongs to the shard.
package protocol NeighbourPort: AnyObject {
    var neighbours: Neighbours { get }
    /// The port calls it after a change of ``neighbours``. The driver also looks every ten seconds.
    var onNeighbours: () -> Void { get set }

    /// Takes what the address book knows of cells, before any of them is dialled.
    func remember(_ cells: [RemoteCell])
    /// Sends to relocated cells, and dials them, where they have responded.
    func follow(homes: [CellIdentity: PeerNode], cellsOfSeeds: [NodeEndpoint: CellIdentity])
    /// Exchanges the views of gossip with a node at once.
    func meet(_ node: PeerNode)
    /// Verifies the certificates in gossip again.
    func certificatesReloaded()
}
