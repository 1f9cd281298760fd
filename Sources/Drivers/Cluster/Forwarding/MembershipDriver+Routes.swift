import EventModel
import Membership
import SansIO

/// Routes that gossip announces.
extension MembershipDriver: RouteDirectory {
    /// The cell that hosts an account, with its nodes that accept connections. Suspected nodes are left out if there
    /// are others. If all nodes are considered dead, they are used nevertheless: a death in gossip must not stop events
    /// that a link could carry.
    public func route(to account: AccountID) -> AccountRoute? {
        guard let entry = host(of: account)?.entry else { return nil }
        let reachable = entry.nodes.filter { $0.role == .core }
        let well = reachable.filter { !$0.isSuspect }
        let nodes = well.isEmpty ? reachable : well
        return AccountRoute(
            cell: entry.cell,
            nodes: nodes.map { PeerNode(identity: $0.identity, endpoint: $0.endpoint) },
            sponsors: Array(Set(entry.nodes.flatMap(\.sponsors))).sorted()
        )
    }

    /// What the core members have announced.
    public var accountsByCell: [CellIdentity: [AccountID]] {
        members.filter { $0.state != .ejected && $0.description.role == .core }.reduce(into: [:]) {
            $0[CellIdentity(of: $1.identity), default: []] += $1.description.accounts
        }
    }

    /// The address of a member's peer listener.
    public func endpoint(of node: NodeIdentity) -> NodeEndpoint? { member(node)?.description.peer }
}
