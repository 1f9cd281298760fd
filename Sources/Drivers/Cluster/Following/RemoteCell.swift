import EventModel
import Membership
import SansIO

/// What a node has learned about another cell that has, or had, several members.
public struct RemoteCell: Equatable, Sendable {
    /// The cell.
    public var identity: CellIdentity
    /// Its members, at the addresses that they advertise.
    public var members: [PeerNode]
    /// The configured addresses that lead to the cell, each with the node that responded there last.
    public var seeds: [PeerNode]
    /// The member that serves, at an address where it said so; nil if none does, or if its release has no roster.
    public var leader: PeerNode?

    /// Creates a description.
    public init(identity: CellIdentity, members: [PeerNode] = [], seeds: [PeerNode] = [], leader: PeerNode? = nil) {
        (self.identity, self.members, self.seeds, self.leader) = (identity, members, seeds, leader)
    }

    /// The node of this cell at an address.
    func node(at endpoint: NodeEndpoint) -> NodeIdentity? {
        (seeds + members).first { $0.endpoint == endpoint }?.identity
    }
}
