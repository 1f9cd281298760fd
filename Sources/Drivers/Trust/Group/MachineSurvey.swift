/// Works out which nodes of a group share a machine.
///
/// Nodes with one name do. A recovery renames the nodes of a machine one cell at a time, so those with different names do if they
/// share an address, or have shared a machine before. A machine always has the name of one of its nodes, so no other can take it.
struct MachineSurvey {
    typealias Node = GroupBook.Machine.Node

    /// Those that are not removed, in order.
    let cells: [String]
    let registry: Registry
    /// By name.
    let known: [String: GroupBook.Machine]

    /// What the statement about each machine should say, including those that have lost all their nodes.
    func statements() -> [String: GroupBook.Machine] {
        var machines: [String: GroupBook.Machine] = known.mapValues { GroupBook.Machine(nodes: formerNodes(of: $0)) }
        let revoked: [Node] = machines.values.flatMap(\.nodes).filter(\.isRevoked)
        for nodes in clusters(of: liveNodes(without: revoked)) {
            machines[name(of: nodes), default: GroupBook.Machine()].nodes += nodes
        }
        return machines.mapValues { GroupBook.Machine(nodes: $0.nodes.sorted(by: Self.precedes)) }
    }

    private static func precedes(_ left: Node, _ right: Node) -> Bool {
        [left.cell, left.name, left.key].lexicographicallyPrecedes([right.cell, right.name, right.key])
    }

    private func record(of node: Node) -> Enrollee? {
        registry.nodes[Enrollee.id(.node, cell: node.cell, node: node.name)].flatMap {
            $0.peer.key == node.key ? $0 : nil
        }
    }

    /// The nodes that are revoked, with only the latest key of each, and those of removed cells.
    private func formerNodes(of machine: GroupBook.Machine) -> [Node] {
        var nodes: [Node] = machine.nodes.filter { $0.isRevoked || !cells.contains($0.cell) }
        for var node in machine.nodes where !nodes.contains(node) && record(of: node)?.revoked != nil {
            node.isRevoked = true
            nodes.removeAll { $0.cell == node.cell && $0.name == node.name }
            nodes.append(node)
        }
        return nodes
    }

    /// Those of the registry, and those that a restore has taken from it.
    private func liveNodes(without revoked: [Node]) -> [Node] {
        func isLive(_ node: Node) -> Bool { !revoked.contains { $0.cell == node.cell && $0.key == node.key } }
        var nodes: [Node] = cells.flatMap { registry.records(of: $0) }.filter { $0.revoked == nil }.map {
            Node(cell: $0.cell, name: $0.node, key: $0.peer.key, isRevoked: false)
        }.filter(isLive)
        for node in known.values.flatMap(\.nodes).sorted(by: Self.precedes) where cells.contains(node.cell) {
            let isListed: Bool = nodes.contains { $0.cell == node.cell && $0.name == node.name }
            if !isListed && isLive(node) { nodes.append(node) }
        }
        return nodes.sorted(by: Self.precedes)
    }

    /// The nodes of each machine, which has at most one in each cell.
    private func clusters(of nodes: [Node]) -> [[Node]] {
        var clusters: [[Node]] = []
        for name in Set(nodes.map(\.name)).sorted() {
            let named: [Node] = nodes.filter { $0.name == name }
            let index: Int? = clusters.firstIndex { cluster in
                Set(cluster.map(\.cell)).isDisjoint(with: named.map(\.cell))
                    && cluster.contains { left in named.contains { sharesMachine(left, $0) } }
            }
            if let index { clusters[index] += named } else { clusters.append(named) }
        }
        return clusters
    }

    private func sharesMachine(_ left: Node, _ right: Node) -> Bool {
        if let one = record(of: left), let other = record(of: right), one.sharesAddress(with: other) { return true }
        return known.values.contains { $0.nodes.contains(left) && $0.nodes.contains(right) }
    }

    /// The present name while a node has it, and otherwise that of the node that has enrolled first.
    private func name(of nodes: [Node]) -> String {
        let kept: [Node] = nodes.filter { known[$0.name]?.nodes.contains($0) == true }
        let candidates: [Node] = kept.isEmpty ? nodes : kept
        let oldest: Node? = candidates.min { record(of: $0)?.enrolled ?? 0 < record(of: $1)?.enrolled ?? 0 }
        guard let oldest else { preconditionFailure("a machine has a node") }
        return oldest.name
    }
}

extension Enrollee {
    func sharesAddress(with other: Enrollee) -> Bool {
        hosts.first != nil && hosts.first?.canonicalHost == other.hosts.first?.canonicalHost
    }
}
