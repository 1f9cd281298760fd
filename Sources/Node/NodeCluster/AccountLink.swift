import EventModel

/// Where an account is hosted, and how events are sent there.
package enum AccountLink: Equatable {
    /// This cell hosts the account.
    case local
    /// A remote cell hosts it. The nodes are described in text, for example `west-1 10.0.1.1:7443 alive`.
    case remote(cell: String, nodes: [String])
    /// No cell is known to host it.
    case unknown

    package var text: String {
        switch self {
        case .local: "in this cell"
        case .remote(let cell, let nodes) where nodes.isEmpty: "cell \(cell), of which no node is known"
        case .remote(let cell, let nodes): "cell \(cell): \(nodes.joined(separator: ", "))"
        case .unknown: "no known cell hosts it"
        }
    }
}

/// The information for a map besides policies and rules.
package protocol AccountLinks {
    func link(to account: AccountID) -> AccountLink

    /// Every account that a cell hosts, sorted.
    var knownAccounts: [AccountID] { get }

    /// The name of this node's cell; nil if it has none.
    var ownCell: String? { get }
}

extension AccountLinks {
    package var ownCell: String? { nil }
}
