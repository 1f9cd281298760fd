import EventModel
import SansIO
import StorePorts

/// Who may speak for an account.
package enum AccountHolder: Equatable, Sendable {
    case cell(String)
    case edge(String)
}

/// The recovery credentials of one cell or edge.
package struct RecoveryHolder: JSONRecord, Equatable, Sendable {
    /// An enrollment with a credential. Times are milliseconds since 1970.
    struct Use: Codable, Equatable, Sendable {
        /// The key of the credential, and the start of its certificate.
        let credential: String
        let certified: Int64
        /// The key of the machine.
        let key: String
        /// The start of a certificate of that moment, which can be compared with cutoffs.
        let time: Int64
    }

    /// One for each kit.
    package var credentials: [IssuedCertificate] = []
    /// The latest keys that the holder has withdrawn.
    var withdrawn: [String] = []
    /// The latest keys that were revoked with the holder. They get no certificate when it has enrolled again.
    var revoked: [String]?
    /// The key of the machine that has last recovered an edge. It replaces the edge's key when it is first used.
    var successor: String?
    /// The latest enrollments. A restored issuer may learn only afterwards that their credential was revoked.
    var uses: [Use]?
}

/// Who exists: the nodes and edges that a cell has enrolled, and what each may speak for.
///
/// A change applies here at once, so that of two concurrent requests only the first succeeds. The caller responds only when the
/// returned change is stored.
package struct Registry: Sendable {
    /// By ``Enrollee/id``.
    package private(set) var nodes: [String: Enrollee] = [:]
    package private(set) var edges: [String: Enrollee] = [:]
    package internal(set) var grants: GrantTable
    /// The cells whose certificates have the name of a gateway.
    package private(set) var gateways: Set<String> = []
    /// By ``holderID(_:_:)``.
    package private(set) var credentials: [String: RecoveryHolder] = [:]
    /// The rows of edges that could not be read, by key, with the reason. They count as lost in a restore: the edge's certificates
    /// bring its record back, and the revocation list keeps it out if it was revoked.
    private(set) var malformedRows: [String: String] = [:]
    /// The edge that is not revoked for each account.
    private var edgeOfAccount: [AccountID: String] = [:]
    private let trustDomain: String

    package static let maximumEdges: Int = 65_536
    private static let maximumNodes: Int = 4_096
    private static let gatewayPrefix: String = "leader/gateway/"
    private static let credentialPrefix: String = "leader/recovery-credential/"
    static let prefixes: [String] =
        AuthorityKind.allCases.map(Enrollee.prefix) + [GrantTable.prefix, gatewayPrefix, credentialPrefix]

    /// Reads the entries with ``prefixes``, and skips all others.
    init(_ entries: [ConfigurationEntry] = [], trustDomain: String, certificates: any CertificatePort) throws {
        self.trustDomain = trustDomain
        grants = try GrantTable(entries.filter { $0.key.hasPrefix(GrantTable.prefix) }, trustDomain: trustDomain)
        let ofEdges: [String] = [Enrollee.prefix(of: .edge), Self.credentialPrefix + Self.holderID(.edge, "")]
        for entry in entries {
            do { try read(entry, certificates: certificates) } catch {
                guard ofEdges.contains(where: entry.key.hasPrefix) else { throw error }
                malformedRows[entry.key] = "\(error)"
            }
        }
    }

    private mutating func read(_ entry: ConfigurationEntry, certificates: any CertificatePort) throws {
        func parsed<Value>(_ value: Value?) throws -> Value {
            guard let value else { throw JoinFailure("the stored entry \(entry.key) is malformed") }
            return value
        }
        if entry.key.hasPrefix(Enrollee.prefix(of: .node)) {
            put(try parsed(Enrollee(nodeRow: entry.value, trustDomain: trustDomain)))
        } else if entry.key.hasPrefix(Enrollee.prefix(of: .edge)) {
            put(try parsed(Enrollee(edgeRow: entry.value, certificates: certificates)))
        } else if entry.key.hasPrefix(Self.gatewayPrefix) {
            gateways.insert(String(entry.key.dropFirst(Self.gatewayPrefix.count)))
        } else if entry.key.hasPrefix(Self.credentialPrefix) {
            let id: String = String(entry.key.dropFirst(Self.credentialPrefix.count))
            credentials[id] = try parsed(RecoveryHolder(json: entry.value)) as RecoveryHolder
        }
    }

    package subscript(role: AuthorityKind, id: String) -> Enrollee? { role == .edge ? edges[id] : nodes[id] }

    /// The records of a cell's nodes in the order of their names, also revoked ones.
    package func records(of cell: String) -> [Enrollee] {
        nodes.values.filter { $0.cell == cell }.sorted { $0.node < $1.node }
    }

    /// The nodes of a cell that are not revoked.
    package func nodes(of cell: String) -> [String] { records(of: cell).filter { $0.revoked == nil }.map(\.node) }

    /// It does not depend on who is running or reachable. While an account moves, it has a holder at each end.
    package func holders(of account: AccountID) -> [AccountHolder] {
        let cells: [String] = grants.grants[account]?.coveredCells ?? []
        return cells.map(AccountHolder.cell) + [edgeOfAccount[account]].compactMap { $0.map(AccountHolder.edge) }
    }

    package func edge(holding account: AccountID) -> String? { edgeOfAccount[account] }

    /// The DNS names for the certificates of a cell's nodes.
    func names(of cell: String) -> [String] {
        grants.scope(of: cell).dnsNames(trustDomain: trustDomain)
            + (gateways.contains(cell) ? [Self.gatewayName(in: trustDomain)] : [])
    }

    /// The DNS name by which cells recognize a gateway.
    static func gatewayName(in trustDomain: String) -> String { "gateway.role.\(trustDomain)" }

    package static func holderID(_ role: AuthorityKind, _ cell: String) -> String { "\(role.rawValue)/\(cell)" }

    /// Checks that a name and accounts are free among the edges, or belong to a key already.
    func checkRoom(forEdge name: String, accounts: [String], key: String?) throws(JoinFailure) {
        if let record = edges[name], record.revoked == nil, record.peer.key != key {
            throw JoinFailure("\(name) is enrolled already; to replace it, first run `busbar edge revoke \(name)`")
        }
        for account in accounts.compactMap({ AccountID($0) }) {
            guard let holder = edgeOfAccount[account], holder != name else { continue }
            throw JoinFailure("account \(account) belongs to the edge \(holder); revoke that edge first")
        }
        try checkCapacity(.edge, for: name)
    }

    func checkCapacity(_ role: AuthorityKind, for id: String) throws(JoinFailure) {
        let limit: Int = role == .edge ? Self.maximumEdges : Self.maximumNodes
        guard self[role, id] == nil, (role == .edge ? edges.count : nodes.count) >= limit else { return }
        throw JoinFailure("a cell enrolls at most \(limit) \(role.rawValue)s")
    }

    mutating func set(_ record: Enrollee) -> ConfigurationChange {
        put(record)
        return ConfigurationChange(key: Enrollee.prefix(of: record.role) + record.id, value: record.row)
    }

    mutating func forget(_ record: Enrollee) -> ConfigurationChange {
        precondition(self[record.role, record.id]?.revoked != nil, "only a revoked record is forgotten")
        if record.role == .edge { edges[record.id] = nil } else { nodes[record.id] = nil }
        return ConfigurationChange(key: Enrollee.prefix(of: record.role) + record.id, value: nil)
    }

    mutating func setGateway(_ cell: String, isGranted: Bool) -> ConfigurationChange {
        if isGranted { gateways.insert(cell) } else { gateways.remove(cell) }
        return Self.gatewayRow(cell, isGranted: isGranted)
    }

    static func gatewayRow(_ cell: String, isGranted: Bool) -> ConfigurationChange {
        ConfigurationChange(key: gatewayPrefix + cell, value: isGranted ? Array("{}".utf8) : nil)
    }

    mutating func set(_ holder: RecoveryHolder?, as id: String) -> ConfigurationChange {
        credentials[id] = holder
        return ConfigurationChange(key: Self.credentialPrefix + id, value: holder?.jsonBytes)
    }

    private mutating func put(_ record: Enrollee) {
        guard record.role == .edge else { return nodes[record.id] = record }
        for account in edges[record.id]?.ownNames.compactMap(Enrollee.account(in:)) ?? []
        where edgeOfAccount[account] == record.id {
            edgeOfAccount[account] = nil
        }
        edges[record.id] = record
        for account in record.ownNames.compactMap(Enrollee.account(in:)) where record.revoked == nil {
            edgeOfAccount[account] = record.id
        }
    }
}
