import SansIO

/// The members of a cell of several nodes, from the configuration.
struct CellSettings: Sendable, Equatable {
    struct Member: Sendable, Hashable {
        /// The name of the node, as in its own configuration and its certificate.
        var name: String
        /// Its peer listener.
        var endpoint: NodeEndpoint
    }

    /// All members, this node included, in the order of their names.
    var members: [Member]
    /// What the configurations of all members must have in common.
    var configured: [String] { members.map { "\($0.name) \($0.endpoint)" } }
    /// Bytes of the log that are kept after its changes are in the store.
    var logBytes = 1 << 30
}
