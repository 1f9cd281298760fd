import Cluster
import EventModel
import Membership
import NodeSettings
import ServiceKit

extension ClusterNode {
    /// Another cell that hosts an account. One that is down counts, because it still has the data.
    package func otherCell(hosting account: AccountID) -> String? {
        [cell(hosting: account), gossip?.driver.host(of: account)?.entry.cell].compactMap { $0 }
            .first { $0 != CellIdentity(of: identity) }?.cell
    }

    /// The accounts that several cells announce by gossip or over uplinks, with these cells, in order.
    package func contestedAccounts(hosting own: Set<AccountID>) -> [(account: AccountID, cells: [String])] {
        var hosts: [AccountID: Set<CellIdentity>] = [:]
        for account in own { hosts[account] = [CellIdentity(of: identity)] }
        for (node, accounts) in uplinks.nodes {
            for account in accounts { hosts[account, default: []].insert(CellIdentity(of: node)) }
        }
        let directory = gossip?.driver.directory ?? AccountDirectory()
        for account in directory.accounts {
            guard let owner = directory.entry(for: account)?.cell else { continue }
            hosts[account, default: []].formUnion([owner] + directory.contenders(for: account))
        }
        return hosts.filter { $0.value.count > 1 }.sorted { $0.key < $1.key }.map { ($0, $1.map(\.cell).sorted()) }
    }

    /// The node of another cell that accepts connections.
    package func node(ofCell name: String) -> Result<PeerNode, MoveFault> {
        guard name != identity.cell else { return .failure(MoveFault("\(name) is this cell")) }
        let nodes: [PeerNode] = reachableNodes(ofCell: name)
        guard let node = nodes.last else {
            let text = "no node of cell \(name) is known that accepts connections; `busbar cluster members` shows them"
            return .failure(MoveFault(text))
        }
        guard Set(nodes.map { CellIdentity(of: $0.identity) }).count == 1 else {
            let names = Set(nodes.map { CellIdentity(of: $0.identity).description }).sorted()
            return .failure(MoveFault("several cells have the name \(name): \(names.joined(separator: " and "))"))
        }
        return .success(follower[CellIdentity(of: node.identity)]?.leader ?? node)
    }

    private func reachableNodes(ofCell name: String) -> [PeerNode] {
        var nodes: [PeerNode] = dialledAccounts.hostingNodes
        nodes += configuredCells.flatMap(\.nodes).map { PeerNode(identity: $0.identity, endpoint: $0.endpoint) }
        for member in gossip?.driver.members ?? [] where [.alive, .suspect].contains(member.state) {
            nodes.append(PeerNode(identity: member.identity, endpoint: member.description.peer))
        }
        return nodes.filter { $0.identity.isNode(of: name) && !isRetired(CellIdentity(of: $0.identity)) }
    }

    /// Whether a cell is retired, or is an edge that this cell has revoked. Only a name with its authority can be that of an edge.
    package func isGone(cell name: String) -> Bool {
        let parts: [String] = name.split(separator: "/").map(String.init)
        guard parts.count == 2 else {
            guard isRetired(CellIdentity(authority: configuration.trustDomain, cell: name)) else { return false }
            // A cell of another authority may have the same name, and may be down.
            let known: [NodeIdentity] = (gossip?.driver.members ?? []).map(\.identity)
            return reachableNodes(ofCell: name).isEmpty
                && !known.contains { $0.cell == name && !isRetired(CellIdentity(of: $0)) }
        }
        let cell: CellIdentity = CellIdentity(authority: parts[0], cell: parts[1])
        return isRetired(cell)
            || absenceWatch.enrolledEdges().contains { $0.revoked != nil && CellIdentity(of: $0.identity) == cell }
    }

    /// What an operator has to do after a move to the named cell: without a relay, edges reach only the cells that they dial.
    package func advice(afterMoveTo cell: String) -> [String] {
        let attached = Set(uplinks.nodes.map(\.node))
        let missing = (gossip?.driver.edgeViews ?? []).filter { edge in
            attached.contains(edge.identity) && !edge.sponsors.contains { $0.isNode(of: cell) }
        }
        guard !missing.isEmpty, !tunnels.relay.settings.isEnabled else { return [] }
        let names = missing.prefix(8).map(\.identity.node).joined(separator: ", ")
        let more = missing.count > 8 ? " and \(missing.count - 8) more" : ""
        return [
            "These edges dial this cell, and are not known to dial cell \(cell): \(names)\(more). Events between them and the "
                + "account wait until `uplink.seeds` of the edge names a node of cell \(cell), or this cell sets `relay.enabled`."
        ]
    }
}

extension NodeIdentity {
    /// Whether the node belongs to the cell that an operator has named, with or without the authority.
    fileprivate func isNode(of name: String) -> Bool {
        cell == name || CellIdentity(of: self).description == name
    }
}
