import EventModel
import NodeCluster
import NodeSettings

/// What a rotation of the gossip keys must know about the nodes before it changes any of them.
struct KeyRotationPlan: Equatable {
    struct Node: Equatable {
        /// The index of its view among the given views.
        var place: Int
        var uri: String
        /// The numbers of its keys; the first one encrypts.
        var keys: [String]
    }

    /// The nodes that the user named, each once.
    private(set) var nodes: [Node] = []
    /// Nodes that take part in gossip according to the named ones but were not named, sorted.
    private(set) var unnamed: [String] = []
    /// Nodes that are dead or have left according to the named ones, sorted. They keep their old keys, and nobody could read them
    /// when they come back.
    private(set) var away: [String] = []

    /// Reads the `GET /cluster` of each node.
    init(views: [ClusterView]) throws {
        var present: Set<String> = []
        var gone: Set<String> = []
        for (place, view) in views.enumerated() {
            let keys = try GossipKeyRing.names(in: view)
            guard !nodes.contains(where: { $0.uri == view.node }) else { continue }
            nodes.append(Node(place: place, uri: view.node, keys: keys))
            for member in view.members {
                if member.state == "alive" || member.state == "suspect" { present.insert(member.node) }
                if member.state == "dead" || member.state == "left" { gone.insert(member.node) }
            }
        }
        // A former leader gets the ring from its cell.
        let cell = { (uri: String) in NodeIdentity(uri: uri).map { [$0.authority, $0.cell] } }
        let sharing = views.filter { $0.sharesKeys == true }.compactMap { cell($0.node) }
        let named = nodes.map(\.uri) + present.union(gone).filter { cell($0).map(sharing.contains) == true }
        unnamed = present.subtracting(named).sorted()
        away = gone.subtracting(named).subtracting(present).sorted()
    }

    /// Why a rotation would leave nodes behind; nil when it would not.
    var obstacle: String? {
        var sentences: [String] = []
        if !unnamed.isEmpty {
            sentences.append(
                "These nodes take part in gossip and are not named, so they could not read what the others send: "
                    + "\(unnamed.joined(separator: ", ")). Name their admin addresses too."
            )
        }
        if !away.isEmpty {
            sentences.append(
                "These nodes are down and would keep the old key, so nobody could read them when they come back: "
                    + "\(away.joined(separator: ", ")). Start them first."
            )
        }
        guard !sentences.isEmpty else { return nil }
        sentences.append("Nothing was changed; --force goes on without these nodes.")
        return sentences.joined(separator: " ")
    }

    /// Keys of a node that no node uses for encryption; an interrupted rotation left them.
    func leftovers(of node: Node) -> [String] {
        let inUse = Set(nodes.compactMap(\.keys.first))
        return node.keys.filter { !inUse.contains($0) }
    }
}

extension GossipKeyRing {
    /// The numbers of a node's keys in its `GET /cluster`; the first one encrypts.
    static func names(in view: ClusterView) throws -> [String] {
        guard let names = view.keys, !names.isEmpty else {
            throw AdminClient.Failure(description: "\(view.node) takes no part in gossip.")
        }
        return names
    }
}
