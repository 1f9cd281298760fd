import SansIO

/// One node of a cell, as the cell's log knows it.
public struct CellMember: Hashable, Sendable {
    /// A random number that the node's data directory got when it was created. A machine that lost its data comes back with another
    /// one, so that it cannot take part as if it still had them. Never zero.
    public var id: UInt64
    /// The node's name, as in its configuration and its certificate.
    public var name: String
    /// The node's peer listener.
    public var endpoint: NodeEndpoint
    /// Whether the member counts for majorities. A new member does once it has caught up.
    public var votes: Bool

    /// Creates a member.
    public init(id: UInt64, name: String, endpoint: NodeEndpoint, votes: Bool = true) {
        self.id = id
        self.name = name
        self.endpoint = endpoint
        self.votes = votes
    }
}

/// What a member does at the moment.
public enum CellRole: Equatable, Sendable {
    /// It repeats the changes of the active member, which is nil while none is known.
    case standby(active: CellMember?)
    /// It serves. Everything that earlier active members acknowledged is committed; the number is the term.
    case active(term: UInt64)
}
