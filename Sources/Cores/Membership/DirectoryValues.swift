import EventModel
import SansIO

/// A cell: the nodes that share one store. Cell names are unique within an authority.
public struct CellIdentity: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The authority of its nodes' URIs.
    public var authority: String
    /// Its name.
    public var cell: String

    /// Creates a cell's identity.
    public init(authority: String, cell: String) {
        self.authority = authority
        self.cell = cell
    }

    /// The cell of a node.
    public init(of node: NodeIdentity) {
        self.init(authority: node.authority, cell: node.cell)
    }

    /// `authority/cell`.
    public var description: String { "\(authority)/\(cell)" }

    /// Orders by authority, then by name.
    public static func < (left: CellIdentity, right: CellIdentity) -> Bool {
        (left.authority, left.cell) < (right.authority, right.cell)
    }
}

/// A node of a cell that hosts an account.
public struct DirectoryNode: Equatable, Sendable {
    /// Who the node is: a peer link expects this URI.
    public var identity: NodeIdentity
    /// The address of its peer listener.
    public var endpoint: NodeEndpoint
    /// Its part in gossip. An edge is reached through one of its ``sponsors``; it cannot be dialled.
    public var role: NodeDescription.Role
    /// For an edge: the nodes that hold its uplinks now, in order.
    public var sponsors: [NodeIdentity]
    /// The load of the node, 0 to 255.
    public var pressure: UInt8
    /// The version of its software.
    public var version: String
    /// True while the node is suspected: the other nodes of its cell are the better choice.
    public var isSuspect: Bool
}

/// The answer of the directory for an account.
public struct DirectoryEntry: Equatable, Sendable {
    /// The cell that hosts it.
    public var cell: CellIdentity
    /// The nodes of the cell that host it, by identity; never empty.
    public var nodes: [DirectoryNode]
}

/// The answers of the directory that one update has changed; ``AccountDirectory/entry(for:)`` returns the new ones.
public struct DirectoryChange: Equatable, Sendable {
    /// The accounts that are hosted by another cell or other nodes than before, in order.
    public var hosted: [AccountID] = []
    /// The accounts that are hosted as before, by nodes of which something else has changed: their address, their load, or
    /// whether they are suspected. In order.
    public var described: [AccountID] = []
    /// The accounts that no node hosts any more, in order.
    public var withdrawn: [AccountID] = []

    /// True when nothing has changed.
    public var isEmpty: Bool { hosted.isEmpty && described.isEmpty && withdrawn.isEmpty }

    /// The accounts to which the route may have changed.
    public var routed: [AccountID] { hosted + described }
}
