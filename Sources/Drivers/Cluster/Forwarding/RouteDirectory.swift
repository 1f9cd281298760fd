import EventModel
import Membership

/// Tells which cell hosts an account, and where its nodes are. It is read for every batch, so it must be fast.
///
/// An answer is only a hint: the receiving node decides whether it hosts the account, and the forwarder accepts its
/// verdict only if its certificate covers the account.
public protocol RouteDirectory: AnyObject {
    /// The cell that hosts an account; nil if none is known.
    func route(to account: AccountID) -> AccountRoute?

    /// The accounts that each core cell was last known to host, also if it is away. It takes time in proportion to the cluster.
    var accountsByCell: [CellIdentity: [AccountID]] { get }
}

/// The cell that hosts an account.
public struct AccountRoute: Sendable, Equatable {
    /// The cell's name.
    public var cell: CellIdentity
    /// Its nodes that accept connections, in order of identity; none for an edge.
    public var nodes: [PeerNode]
    /// For an edge: the nodes that hold its uplinks. Other nodes reach it in a tunnel through them.
    public var sponsors: [NodeIdentity]

    /// Creates a route.
    public init(cell: CellIdentity, nodes: [PeerNode], sponsors: [NodeIdentity] = []) {
        self.cell = cell
        self.nodes = nodes.sorted { $0.identity < $1.identity }
        self.sponsors = sponsors
    }
}

/// A directory with configured routes.
public final class StaticDirectory: RouteDirectory {
    /// The routes. A change applies from the next batch.
    public var routes: [AccountID: AccountRoute]

    /// Creates a directory.
    public init(_ routes: [AccountID: AccountRoute] = [:]) {
        self.routes = routes
    }

    /// The configured route.
    public func route(to account: AccountID) -> AccountRoute? {
        routes[account]
    }

    /// The configured accounts, without those of edges.
    public var accountsByCell: [CellIdentity: [AccountID]] {
        routes.reduce(into: [:]) { if !$1.value.nodes.isEmpty { $0[$1.value.cell, default: []].append($1.key) } }
    }
}

/// Asks several directories in order; the first one that knows the account counts.
public final class LayeredDirectory: RouteDirectory {
    private let layers: [any RouteDirectory]

    /// Creates a directory over others.
    public init(_ layers: [any RouteDirectory]) {
        self.layers = layers
    }

    /// The route of the first layer that has one.
    public func route(to account: AccountID) -> AccountRoute? {
        for layer in layers {
            if let route = layer.route(to: account) { return route }
        }
        return nil
    }

    /// The accounts of all layers.
    public var accountsByCell: [CellIdentity: [AccountID]] {
        layers.reduce(into: [:]) { $0.merge($1.accountsByCell, uniquingKeysWith: +) }
    }
}
