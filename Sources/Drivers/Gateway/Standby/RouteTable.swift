import Cluster
import EventModel
import Membership
import SansIO

/// The routes of a gateway's leader, as it sends them to its standbys.
///
/// Layout: the version in 8 bytes, and then groups. A group has the number of its nodes in 4 bytes, each node's URI, host and port,
/// the number of its accounts in 4 bytes, and each account in 8. Only the leader can serve the accounts of a group without nodes.
struct RouteTable {
    /// Collects the accounts of a table.
    struct Builder {
        private var groups: [[PeerNode]] = []
        private var accounts: [[PeerNode]: [AccountID]] = [:]

        mutating func add(_ account: AccountID, at nodes: [PeerNode]) {
            if accounts[nodes] == nil { groups.append(nodes) }
            accounts[nodes, default: []].append(account)
        }

        var encoded: [UInt8] {
            var content: [UInt8] = []
            for nodes in groups {
                content.appendInteger(UInt32(nodes.count))
                for node in nodes {
                    RelayCoding.append(node.identity.uri, to: &content)
                    RelayCoding.append(node.endpoint.host, to: &content)
                    content.appendInteger(node.endpoint.port)
                }
                let members: [AccountID] = accounts[nodes, default: []]
                content.appendInteger(UInt32(members.count))
                for account in members { content.appendInteger(account.number) }
            }
            var bytes: [UInt8] = []
            bytes.appendInteger(KeyList.fingerprint(content))
            return bytes + content
        }
    }

    static let versionBytes: Int = 8

    /// Changes with the groups.
    let version: [UInt8]
    private(set) var routes: [AccountID: GatewayRoute] = [:]
    /// The accounts of the gateway's own cell, and those of edges.
    private(set) var leadersAccounts: Set<AccountID> = []

    init?(decoding bytes: [UInt8]) {
        var reader: ByteReader = ByteReader(bytes)
        guard let range: Range<Int> = reader.range(Self.versionBytes) else { return nil }
        version = Array(bytes[range])
        while reader.remaining > 0 {
            guard let nodes: [PeerNode] = Self.nodes(&reader), let count: UInt32 = reader.integer(UInt32.self) else {
                return nil
            }
            let route: GatewayRoute? = nodes.first.map {
                GatewayRoute(cell: CellIdentity(of: $0.identity), path: .direct(nodes))
            }
            for _ in 0..<count {
                guard let account: AccountID = reader.account() else { return nil }
                if let route { routes[account] = route } else { leadersAccounts.insert(account) }
            }
        }
    }

    private static func nodes(_ reader: inout ByteReader) -> [PeerNode]? {
        guard let count: UInt32 = reader.integer(UInt32.self) else { return nil }
        var nodes: [PeerNode] = []
        for _ in 0..<count {
            guard let identity: NodeIdentity = RelayCoding.text(&reader).flatMap(NodeIdentity.init(uri:)),
                let host: String = RelayCoding.text(&reader), let port: UInt16 = reader.integer(UInt16.self)
            else { return nil }
            nodes.append(PeerNode(identity: identity, endpoint: NodeEndpoint(host: host, port: port)))
        }
        return nodes
    }
}
