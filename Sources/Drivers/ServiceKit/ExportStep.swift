import PeerProtocol
import StorePorts

/// The order of a move: all services export one stage before any exports the next.
package enum ExportStage: CaseIterable {
    /// Resources that the receiver needs in order to adopt the targets of rules.
    case prerequisites
    case resources
    /// What resources hold, such as messages.
    case contents
}

/// A part of an export. Steps are evaluated when their turn comes, so that a large account is never in memory as a whole.
package enum ExportStep {
    case piece(MovePiece)
    /// Completes with the steps that take its place.
    case deferred((@escaping MoveCompletion<[ExportStep]>) -> Void)

    /// The size at which a piece ends.
    package static let pieceBytes: Int = 512 << 10
    package static let rowsPerPiece: Int = 4_096
    private static let itemsPerStep: Int = 256

    /// Reads from the store, and continues with the steps that `then` makes of the result.
    package static func read<Value>(
        _ read: @escaping (@escaping StoreCompletion<Value>) -> Void,
        then: @escaping (Value) -> [ExportStep]
    ) -> ExportStep {
        .deferred { completion in read { completion($0.map(then).mapError(MoveFault.init)) } }
    }

    /// Ends the move; the account stays in this cell.
    package static func failure(_ fault: MoveFault) -> ExportStep { .deferred { $0(.failure(fault)) } }

    /// Divides rows into pieces.
    package static func pieces(of rows: [MoveEntry], as piece: ([MoveEntry]) -> MovePiece) -> [ExportStep] {
        var groups: [[MoveEntry]] = []
        var bytes = 0
        for row in rows {
            let size = row.key.utf8.count + row.value.count
            if groups.isEmpty || bytes + size > pieceBytes {
                groups.append([])
                bytes = 0
            }
            groups[groups.count - 1].append(row)
            bytes += size
        }
        return groups.map { .piece(piece($0)) }
    }

    /// Encodes items a few at a time, because an account may have tens of thousands.
    package static func batches<Item>(of items: [Item], _ encode: @escaping (ArraySlice<Item>) -> [ExportStep])
        -> [ExportStep]
    {
        stride(from: 0, to: items.count, by: itemsPerStep).map { start in
            .deferred { $0(.success(encode(items[start...].prefix(itemsPerStep)))) }
        }
    }
}

extension MovePiece {
    /// Whether this is a configuration piece whose keys all begin with one of the prefixes.
    package func hasRows(under prefixes: [String]) -> Bool {
        guard case .configuration(let rows) = self else { return false }
        return rows.allSatisfy { row in prefixes.contains { row.key.utf8.starts(with: $0.utf8) } }
    }
}

extension ConfigurationEntry {
    package init(_ row: MoveEntry) { self.init(key: row.key, value: row.value, revision: 0) }
}

extension MoveEntry {
    package init(_ row: ConfigurationEntry) { self.init(key: row.key, value: row.value) }
}
