import EventModel
import SansIO

/// A node that accepts connections.
public struct PeerNode: Hashable, Sendable {
    /// The identity that its certificate must prove.
    public var identity: NodeIdentity
    /// The address of its peer listener.
    public var endpoint: NodeEndpoint

    /// Creates a node.
    public init(identity: NodeIdentity, endpoint: NodeEndpoint) {
        self.identity = identity
        self.endpoint = endpoint
    }

    /// The address for a ``PeerLinkPort``.
    public var address: PeerAddress { PeerAddress(endpoint: endpoint, uri: identity.uri) }
}
