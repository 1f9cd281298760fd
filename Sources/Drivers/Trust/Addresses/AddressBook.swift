import Cluster
import EventModel
import JSONRecords
import Membership
import SansIO

/// Where a node has learned that the members of cells are. The entries are hints: each node must show its certificate there.
package struct AddressBook: Equatable, Sendable {
    /// The row of one cell.
    struct Entry: JSONRecord, Equatable, Sendable {
        struct Node: Codable, Equatable, Sendable {
            var name: String
            var host: String
            var port: UInt16

            init(_ node: PeerNode) {
                name = node.identity.node
                host = node.endpoint.host
                port = node.endpoint.port
            }
        }

        var authority: String
        var cell: String
        /// In the order of their names.
        var members: [Node] = []
        /// The configured addresses that have led to the cell, each with the node that responded there.
        var seeds: [Node] = []
        /// The last day on which the cell has responded, counted from 1970.
        var day: Int64

        fileprivate func peers(_ nodes: [Node]) -> [PeerNode] {
            nodes.compactMap { node in
                NodeIdentity(authority: authority, cell: cell, node: node.name).map {
                    PeerNode(identity: $0, endpoint: NodeEndpoint(host: node.host, port: node.port))
                }
            }
        }
    }

    private var entries: [CellIdentity: Entry] = [:]

    /// Twice as many as gossip has members.
    static let maximumCells: Int = 4_096
    /// Without a roster, a cell's former leaders add up.
    static let maximumMembers: Int = 8
    /// A cell that is silent for longer is forgotten, unless this node is cut off itself.
    static let silentDays: Int64 = 90

    package init() {}

    /// In order.
    package var cells: [CellIdentity] { entries.keys.sorted() }

    subscript(cell: CellIdentity) -> Entry? { entries[cell] }

    package func members(of cell: CellIdentity) -> [PeerNode] { entries[cell].map { $0.peers($0.members) } ?? [] }

    /// The cells that configured addresses have led to.
    var remembered: [RemoteCell] {
        entries.sorted { $0.key < $1.key }.filter { !$0.value.seeds.isEmpty }.map { cell, entry in
            RemoteCell(identity: cell, members: entry.peers(entry.members), seeds: entry.peers(entry.seeds))
        }
    }

    mutating func insert(_ entry: Entry) { entries[CellIdentity(authority: entry.authority, cell: entry.cell)] = entry }

    mutating func remove(where isGone: (CellIdentity) -> Bool) { entries = entries.filter { !isGone($0.key) } }

    /// Notes the node's own cell, so that a backup tells where it was.
    mutating func note(own cell: CellIdentity, members: [PeerNode]) {
        let nodes: [Entry.Node] = members.map(Entry.Node.init).sorted { $0.name < $1.name }
        insert(Entry(authority: cell.authority, cell: cell.cell, members: nodes, day: 0))
    }

    /// Takes what rosters and gossip say about other cells.
    mutating func learn(from neighbours: Neighbours, own: CellIdentity, now: Timestamp) {
        let today: Int64 = now.seconds / 86_400
        let connected: Set<CellIdentity> = neighbours.connected.subtracting([own])
        let peers: [CellIdentity: [Neighbours.Peer]] = Dictionary(grouping: neighbours.corePeers, by: \.cell)
        let rosters: [CellIdentity: [RemoteCell]] = Dictionary(grouping: neighbours.followed, by: \.identity)
        let known: Set<CellIdentity> = Set(peers.keys).union(rosters.keys).subtracting([own])
        for cell in known.sorted() where entries[cell] != nil || entries.count < Self.maximumCells {
            var entry: Entry = entries[cell] ?? Entry(authority: cell.authority, cell: cell.cell, day: today)
            if let roster = rosters[cell]?.first {
                entry.members = roster.members.map(Entry.Node.init)
                entry.seeds = roster.seeds.map(Entry.Node.init)
            }
            // A node that is not alive may have left its address long ago.
            let news: [Entry.Node] = (peers[cell] ?? [])
                .filter { $0.state == .alive || entry.members.isEmpty && $0.state != .ejected }.map {
                    Entry.Node($0.node)
                }
            let rest: [Entry.Node] = entry.members.filter { old in !news.contains { $0.name == old.name } }
            entry.members = (news + rest).prefix(Self.maximumMembers).sorted { $0.name < $1.name }
            if connected.contains(cell) { entry.day = today }
            if !entry.members.isEmpty { entries[cell] = entry }
        }
        guard !connected.isEmpty else { return }
        entries = entries.filter {
            $0.key == own || known.contains($0.key) || today - max($0.value.day, 0) <= Self.silentDays
        }
    }
}
