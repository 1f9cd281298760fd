import Certificates
import Cluster
import JSONRecords
import Membership
import SansIO
import StorePorts

/// What a store says about where cells are: their successions, and the address book. The rows are not encrypted, so standbys and
/// commands read them without the store key.
package struct SuccessionRows: Equatable, Sendable {
    /// That of this store's incarnation. A promotion writes it, as the ``CellSuccession/bytes`` at ``ownKey``.
    package var own: CellSuccession?
    /// That of a later incarnation of this cell, at ``successorKey``. A promotion to a still later one voids it.
    package var successor: CellSuccession? {
        get { claimed.flatMap { $0.incarnation > incarnation ? $0 : nil } }
        set { claimed = newValue }
    }
    /// The latest one of each other cell, by its ``CellSuccession/cell``.
    package var others: [String: CellSuccession] = [:]
    /// For an edge, which of those cells each of its seeds has led to.
    package var seeds: [String: String] = [:]
    package var book: AddressBook = AddressBook()
    /// The peer listeners of this cell as `host:port`, once an operator has changed an address.
    package var confirmed: [String] = []
    /// Those of ``others`` that other nodes could no longer verify. They stay in force here. This is not stored.
    var withheld: [CellSuccession] = []
    /// The names by which clients reach this cell. A succession does not tell them from standby addresses. This is not stored.
    var names: [String] = []
    private var claimed: CellSuccession?

    /// The rows below `leader/` are not encrypted.
    package static let prefix: String = "leader/succession/"
    package static let ownKey: String = prefix + "own"
    package static let successorKey: String = prefix + "successor"
    private static let seedsKey: String = prefix + "seeds"
    private static let othersPrefix: String = prefix + "of/"
    private static let bookPrefix: String = prefix + "at/"
    private static let confirmedKey: String = prefix + "confirmed"

    package init() {}

    /// Reads the entries with ``prefix``, and skips those of other keys. They were verified before they were stored.
    package init(_ entries: [ConfigurationEntry]) throws(StoreError) {
        for entry in entries {
            do { try read(entry) } catch { throw StoreError(.corrupt, "the row \(entry.key) is malformed") }
        }
    }

    private mutating func read(_ entry: ConfigurationEntry) throws {
        switch entry.key {
        case Self.ownKey: own = try RecordCoding.decode(CellSuccession.self, from: entry.value)
        case Self.successorKey: claimed = try RecordCoding.decode(CellSuccession.self, from: entry.value)
        case Self.seedsKey: seeds = try RecordCoding.decode([String: String].self, from: entry.value)
        case Self.confirmedKey: confirmed = try RecordCoding.decode([String].self, from: entry.value)
        case let key where key.hasPrefix(Self.othersPrefix):
            let succession: CellSuccession = try RecordCoding.decode(CellSuccession.self, from: entry.value)
            others[succession.cell] = succession
        case let key where key.hasPrefix(Self.bookPrefix):
            book.insert(try RecordCoding.decode(AddressBook.Entry.self, from: entry.value))
        default: break
        }
    }

    /// The standby hosts and the names that this cell has announced.
    package var announcedHosts: [String] {
        Set((own?.standby ?? []).compactMap { NodeEndpoint(text: $0)?.host }).sorted()
    }

    package var incarnation: Incarnation { own?.incarnation ?? .first }

    /// What turns the rows of `stored` into these.
    package func changes(from stored: SuccessionRows) -> [ConfigurationChange] {
        var rows: [ConfigurationChange] = []
        func write(_ key: String, _ value: [UInt8]?) { rows.append(ConfigurationChange(key: key, value: value)) }
        for cell in Set(others.keys).union(stored.others.keys).sorted() where others[cell] != stored.others[cell] {
            write(Self.othersPrefix + cell, others[cell]?.bytes)
        }
        for cell in Set(book.cells + stored.book.cells).sorted() where book[cell] != stored.book[cell] {
            write(Self.bookPrefix + cell.description, book[cell]?.jsonBytes)
        }
        if own != stored.own { write(Self.ownKey, own?.bytes) }
        if claimed != stored.claimed { write(Self.successorKey, claimed?.bytes) }
        if seeds != stored.seeds { write(Self.seedsKey, RecordCoding.encode(seeds)) }
        if confirmed != stored.confirmed { write(Self.confirmedKey, RecordCoding.encode(confirmed)) }
        return rows
    }

    /// What the links of the node state and refuse.
    package var table: IncarnationTable {
        var table = IncarnationTable()
        table.own = incarnation
        for succession in others.values {
            table.hosts[succession.cell] = succession.endpoints.map(\.host)
            guard succession.incarnation > .first, let cell = succession.identity else { continue }
            table.others["spiffe://\(cell.authority)/cell/\(cell.cell)/node/"] = succession.incarnation
        }
        for cell in book.cells {
            let known: [String] = table.hosts[cell.description] ?? []
            let learned: [String] = book.members(of: cell).map(\.endpoint.host)
            table.hosts[cell.description] = known + Set(learned).subtracting(known).sorted()
        }
        return table
    }
}
