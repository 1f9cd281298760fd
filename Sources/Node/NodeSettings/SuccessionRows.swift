import Foundation
import Membership
import SansIO
import StorePorts
import TLS

/// The successions in a store. The rows are not encrypted, so standbys and commands read them without the store key.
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
    private var claimed: CellSuccession?

    /// Version 0.2.0 leaves the rows below `leader/` unencrypted too, so a node can go back to it.
    package static let prefix: String = "leader/succession/"
    package static let ownKey: String = prefix + "own"
    package static let successorKey: String = prefix + "successor"
    private static let seedsKey: String = prefix + "seeds"
    private static let othersPrefix: String = prefix + "of/"

    package init() {}

    /// Reads the entries with ``prefix``, and skips those of other keys. They were verified before they were stored.
    package init(_ entries: [ConfigurationEntry]) throws(StoreError) {
        for entry in entries {
            let corrupt = StoreError(.corrupt, "the row \(entry.key) is malformed")
            if entry.key == Self.seedsKey {
                guard let seeds = try? JSONDecoder().decode([String: String].self, from: Data(entry.value)) else {
                    throw corrupt
                }
                self.seeds = seeds
            } else if [Self.ownKey, Self.successorKey].contains(entry.key) || entry.key.hasPrefix(Self.othersPrefix) {
                guard let succession = CellSuccession(bytes: entry.value) else { throw corrupt }
                switch entry.key {
                case Self.ownKey: own = succession
                case Self.successorKey: claimed = succession
                default: others[succession.cell] = succession
                }
            }
        }
    }

    package var incarnation: Incarnation { own?.incarnation ?? .first }

    /// What turns the rows of `stored` into these.
    package func changes(from stored: SuccessionRows) -> [ConfigurationChange] {
        var rows: [(String, [UInt8]?)] = others.filter { stored.others[$0.key] != $0.value }
            .sorted { $0.key < $1.key }.map { (Self.othersPrefix + $0.key, $0.value.bytes) }
        if own != stored.own { rows.append((Self.ownKey, own?.bytes)) }
        if claimed != stored.claimed { rows.append((Self.successorKey, claimed?.bytes)) }
        if seeds != stored.seeds { rows.append((Self.seedsKey, (try? JSONEncoder().encode(seeds)).map(Array.init))) }
        return rows.map { ConfigurationChange(key: $0, value: $1) }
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
        return table
    }
}
