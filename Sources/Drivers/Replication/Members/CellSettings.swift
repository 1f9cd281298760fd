import Consensus
import SansIO

/// The members of a cell of several nodes, from the configuration.
package struct CellSettings: Sendable, Equatable {
    package struct Member: Sendable, Hashable {
        /// The name of the node, as in its own configuration and its certificate.
        package var name: String
        /// Its peer listener.
        package var endpoint: NodeEndpoint

        package init(name: String, endpoint: NodeEndpoint) {
            self.name = name
            self.endpoint = endpoint
        }
    }

    /// All members, this node included, in the order of their names.
    package var members: [Member]
    /// What the configurations of all members must have in common.
    package var configured: [String] { members.map { "\($0.name) \($0.endpoint)" } }
    /// Bytes of the log that are kept after its changes are in the store.
    package var logBytes = 1 << 30
    /// The member that leads whenever it can; see ``ReturnPolicy``.
    package var preferredLeader: String?
    /// Without a ``preferredLeader``: the place of the cell among those that share its machines, from 0.
    package var leaderSlot: Int?
    /// How long all members must be healthy before the leadership returns to it.
    package var returnDelay: Duration = .seconds(60)

    package init(members: [Member]) { self.members = members }

    /// The name of the member that should lead. Cells on the same machines put them in the same order, and so choose different ones.
    package func preferredLeader(among present: [CellMember]) -> String? {
        guard preferredLeader == nil, let leaderSlot else { return preferredLeader }
        let voters: [CellMember] = present.filter(\.votes).sorted {
            $0.endpoint.host == $1.endpoint.host ? $0.name < $1.name : $0.endpoint.host < $1.endpoint.host
        }
        return voters.isEmpty ? nil : voters[leaderSlot % voters.count].name
    }
}
