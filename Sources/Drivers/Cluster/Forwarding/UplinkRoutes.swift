import EventModel
import Membership
import SansIO

/// The accounts of the cells to which an edge has uplinks, as the nodes at the other ends state them.
///
/// The statement of a node lasts until its next one, also while its uplink is closed, so that events for its accounts wait for
/// that cell. It ends when its address leads to another node, such as the same one under a new name. A new process begins with
/// none, and learns them when its uplinks are open.
public final class UplinkRoutes: RouteDirectory {
    private struct Host {
        var endpoint: NodeEndpoint
        /// In order.
        var accounts: [AccountID]
    }

    private var hosts: [NodeIdentity: Host] = [:]
    /// The nodes that host an account, the latest one first: an account that has moved counts for its new cell, even if the
    /// former one cannot be reached any more.
    private var nodes: [AccountID: [NodeIdentity]] = [:]
    /// The routes that were asked for since the last statement, because each batch asks.
    private var routes: [AccountID: AccountRoute] = [:]

    /// The keeper that fills this directory, and whose uplinks lead to its nodes.
    weak var keeper: UplinkKeeper?

    /// Creates an empty directory.
    public init() {}

    /// All known accounts, in order.
    public var accounts: [AccountID] { nodes.keys.sorted() }

    /// The nodes that have stated their accounts, in order.
    public var hostingNodes: [PeerNode] {
        hosts.keys.sorted().compactMap { node in
            hosts[node].map { PeerNode(identity: node, endpoint: $0.endpoint) }
        }
    }

    /// The accounts that a node hosts, in order.
    public func accounts(of node: NodeIdentity) -> [AccountID] { hosts[node]?.accounts ?? [] }

    /// What the nodes have stated.
    public var accountsByCell: [CellIdentity: [AccountID]] {
        hosts.reduce(into: [:]) { $0[CellIdentity(of: $1.key), default: []] += $1.value.accounts }
    }

    func contains(_ account: AccountID) -> Bool { nodes[account] != nil }

    /// The cell that hosts an account, with its nodes.
    public func route(to account: AccountID) -> AccountRoute? {
        if let known = routes[account] { return known }
        guard let hosting = nodes[account], let latest = hosting.first else { return nil }
        let cell = CellIdentity(of: latest)
        let route = AccountRoute(
            cell: cell,
            nodes: hosting.compactMap { node in
                guard CellIdentity(of: node) == cell, let host = hosts[node] else { return nil }
                return PeerNode(identity: node, endpoint: host.endpoint)
            }
        )
        routes[account] = route
        return route
    }

    /// Replaces the accounts of a node, and forgets the node that was at its address before.
    ///
    /// - Parameters:
    ///   - node: the node.
    ///   - endpoint: the address at which the edge has reached it.
    ///   - accounts: the accounts that it hosts and that its certificate covers.
    ///   - connected: the nodes with an uplink. Their addresses may change places, so none of them is forgotten.
    /// - Returns: the accounts that the node did not host before, in order.
    func set(
        _ node: NodeIdentity,
        at endpoint: NodeEndpoint,
        hosting accounts: [AccountID],
        connected: Set<NodeIdentity>
    ) -> [AccountID] {
        routes = [:]
        for (other, host) in hosts where other != node && host.endpoint == endpoint && !connected.contains(other) {
            forget(other)
        }
        let (former, current) = (Set(hosts[node]?.accounts ?? []), Set(accounts))
        remove(former.subtracting(current), of: node)
        let added = current.subtracting(former).sorted()
        for account in added { nodes[account, default: []].insert(node, at: 0) }
        hosts[node] = Host(endpoint: endpoint, accounts: current.sorted())
        return added
    }

    /// Forgets what all nodes but these have stated.
    func keep(_ remaining: Set<NodeIdentity>) {
        for node in hosts.keys where !remaining.contains(node) { forget(node) }
    }

    /// Forgets what the other members of a leader's cell have stated while they led.
    func forgetPredecessors(of leader: NodeIdentity) {
        for node in hosts.keys where node != leader && CellIdentity(of: node) == CellIdentity(of: leader) {
            forget(node)
        }
    }

    private func forget(_ node: NodeIdentity) {
        guard let host = hosts.removeValue(forKey: node) else { return }
        routes = [:]
        remove(Set(host.accounts), of: node)
    }

    private func remove(_ accounts: Set<AccountID>, of node: NodeIdentity) {
        for account in accounts {
            nodes[account]?.removeAll { $0 == node }
            if nodes[account]?.isEmpty == true { nodes[account] = nil }
        }
    }
}
