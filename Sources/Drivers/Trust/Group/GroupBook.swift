import EventModel
import JSONRecords
import SansIO

/// The issuing cell's statements about the cells, machines and edges of an installation (decision 102).
///
/// A fleet has a statement or two for each edge. So they are divided into buckets, which are compared and stored one by one.
package struct GroupBook: StatementBook, Sendable {
    /// The beginning of a statement's key. It keeps the signature of a guardrail's statement from counting here.
    enum Kind: String, CaseIterable {
        case cell = "group/cell/"
        case machine = "group/machine/"
        case edge = "group/edge/"
        /// The labels and variables of an edge, encrypted.
        case labels = "group/labels/"

        static let prefix: String = "group/"

        /// Nil for the key of a later release. Such a statement is only passed on.
        init?(of key: String) {
            guard let kind = Self.allCases.first(where: { key.hasPrefix($0.rawValue) }) else { return nil }
            self = kind
        }

        func key(_ name: String) -> String { rawValue + name }
        func name(in key: String) -> String { String(key.dropFirst(rawValue.count)) }
    }

    struct Cell: JSONRecord, Equatable, Sendable {
        var state: GroupRecord.Cell.State
        /// True for the issuing cell.
        var isFirst: Bool?
    }

    struct Machine: JSONRecord, Equatable, Sendable {
        /// A revoked node stays, so that a restored registry does not add it again.
        struct Node: Codable, Equatable, Sendable {
            var cell: String
            var name: String
            var key: String
            var isRevoked: Bool
        }

        /// At most one for each cell is not revoked.
        var nodes: [Node] = []
    }

    struct Edge: JSONRecord, Equatable, Sendable {
        /// Tells the enrollments of one name apart.
        var key: String
        var accounts: [String]
        /// Its `uplink.retentionHours`.
        var retentionHours: Int?
    }

    package typealias Bucket = [String: RegistryStatement]

    static let bucketCount: Int = 64

    private(set) var buckets: [Bucket] = Array(repeating: [:], count: bucketCount)
    /// By name.
    private(set) var cells: [String: Cell] = [:]
    private(set) var machines: [String: Machine] = [:]
    private(set) var edges: [String: Edge] = [:]
    /// Nil without a group, and until it is adopted.
    private(set) var record: GroupRecord?
    /// The accounts of the edges, by their retention in hours.
    private(set) var retentions: [Int?: [AccountID]] = [:]
    /// Of each bucket.
    private(set) var digests: [String] = Array(repeating: "", count: bucketCount)
    private var changedBuckets: Set<Int> = []

    init() {}

    subscript(key: String) -> RegistryStatement? { buckets[Self.bucket(of: key)][key] }

    var isEmpty: Bool { buckets.allSatisfy(\.isEmpty) }

    /// FNV-1a, which all releases compute alike.
    static func bucket(of key: String) -> Int {
        let hash: UInt32 = key.utf8.reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
        return Int(hash >> 16) % bucketCount
    }

    mutating func insert(_ statement: RegistryStatement) throws(JoinFailure) {
        if self[statement.key].map({ $0.version < statement.version }) ?? true { try replace(statement) }
    }

    /// Adds a statement that is trusted, whatever its version.
    mutating func replace(_ statement: RegistryStatement) throws(JoinFailure) {
        guard statement.isWellFormed, statement.key.hasPrefix(Kind.prefix) else { throw Self.malformed }
        switch Kind(of: statement.key) {
        case .cell?: cells[Kind.cell.name(in: statement.key)] = try Self.body(of: statement)
        case .machine?: machines[Kind.machine.name(in: statement.key)] = try Self.body(of: statement)
        case .edge?: edges[Kind.edge.name(in: statement.key)] = try Self.body(of: statement)
        case .labels?, nil: break
        }
        let bucket: Int = Self.bucket(of: statement.key)
        buckets[bucket][statement.key] = statement
        changedBuckets.insert(bucket)
    }

    private static var malformed: JoinFailure { JoinFailure("a statement about the group is malformed") }

    private static func body<Body: JSONRecord>(of statement: RegistryStatement) throws(JoinFailure) -> Body? {
        guard let text = statement.body else { return nil }
        guard let body = Body(untrustedJSON: Array(text.utf8)) else { throw malformed }
        return body
    }

    /// Brings all that follows from the statements up to date.
    mutating func index() {
        guard !changedBuckets.isEmpty else { return }
        for bucket in exchange(&changedBuckets, with: []) {
            let lines: [String] = buckets[bucket].values.map(\.summary).sorted()
            digests[bucket] = RegistryStatement.digest(of: lines.joined(separator: "\n"))
        }
        record = makeRecord()
        retentions = [:]
        for (_, edge) in edges.sorted(by: { $0.key < $1.key }) {
            retentions[edge.retentionHours, default: []] += edge.accounts.compactMap { AccountID($0) }
        }
    }

    private func makeRecord() -> GroupRecord? {
        guard let first = cells.filter({ $0.value.isFirst == true }).keys.min(), cells.count > 1 else { return nil }
        let names: [String] = [first] + cells.keys.filter { $0 != first }.sorted()
        let serving: [String] = names.filter { cells[$0]?.state != .removed }
        let listed: [GroupRecord.Machine] = machines.sorted { $0.key < $1.key }.compactMap { name, machine in
            let nodes: [Machine.Node] = serving.compactMap { cell in
                machine.nodes.first { $0.cell == cell && !$0.isRevoked }
            }
            return nodes.isEmpty
                ? nil : GroupRecord.Machine(name: name, cells: nodes.map(\.cell), nodes: nodes.map(\.name))
        }
        return GroupRecord(
            cells: names.compactMap { name in cells[name].map { GroupRecord.Cell(name: name, state: $0.state) } },
            machines: listed
        )
    }
}

extension JSONRecord {
    /// As the body of a statement.
    var statementBody: String { String(decoding: jsonBytes, as: UTF8.self) }
}
