import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// The keys of target revisions in this store, by those in the store that an account comes from.
package final class TargetRenumbering: MoveState {
    private(set) var keys: [UInt64: UInt64] = [:]
    /// For targets that name other numbers of the sender's store: each returns the target with its new key, or nil if it does not apply.
    package var rewrites: [(_ former: TargetRevision, _ key: UInt64) -> Target?] = []

    package init() {}

    package func key(for former: UInt64, in catalog: Catalog) -> UInt64 {
        let key = keys[former] ?? catalog.nextKey()
        keys[former] = key
        return key
    }

    func target(for former: TargetRevision, in catalog: Catalog) -> Target {
        var target = former.target
        target.key = key(for: target.key, in: catalog)
        return rewrites.compactMap { $0(former, target.key) }.first ?? target
    }
}

/// For services whose resources are entities of the catalog.
extension Catalog {
    /// Exports the entities that `delta` looks up.
    package func export<Item>(_ items: [Item], _ delta: @escaping (Item, CatalogState) -> CatalogDelta) -> [ExportStep]
    {
        ExportStep.batches(of: items) { [self] items in
            let changes = items.map { delta($0, state).change }
            let rows = changes.compactMap { change in change.value.map { MoveEntry(key: change.key, value: $0) } }
            return ExportStep.pieces(of: rows, as: MovePiece.configuration)
        }
    }

    /// Stores the rows of a piece. `adapt` returns an entity with the keys of this store, or nil to refuse it.
    package func adopt(
        _ piece: MovePiece,
        completion: @escaping MoveCompletion<Void>,
        adapt: (CatalogDelta) -> CatalogDelta?
    ) {
        var deltas: [CatalogDelta] = []
        for row in piece.rows {
            guard let delta = state.decode(ConfigurationEntry(row)).flatMap(adapt) else {
                return completion(.failure(.unreadable(row.key)))
            }
            deltas.append(delta)
        }
        // The rules of one write are compiled in one turn.
        var batches: [[CatalogDelta]] = [[]]
        var steps: Int = 0
        clock.inPieces(deltas[...], for: .account(deltas.first?.owner), of: .max) { delta in
            if steps > WorkBudget.lowMark {
                batches.append([])
                steps = 0
            }
            batches[batches.count - 1].append(delta)
            if case .rule = delta { steps += PatternExpansion.steps(forRuleOf: delta.footprint(record: [])) }
        } then: { [self] in
            batches[...].forEachInTurn { [self] batch, next in
                write(whilePaused: batch, completion: next)
            } completion: { (result: Result<Void, StoreError>) in
                completion(result.mapError(MoveFault.init))
            }
        }
    }

    /// Changes entities of a paused account, without checking quotas. Only up to 500 deltas are atomic.
    package func write(
        whilePaused deltas: [CatalogDelta],
        usesReserve: Bool = false,
        completion: @escaping StoreCompletion<Void>
    ) {
        let batches = stride(from: 0, to: deltas.count, by: 500).map { Array(deltas[$0...].prefix(500)) }
        batches[...].forEachInTurn(
            { [self] batch, next in
                perform(isMove: true, usesReserve: usesReserve, { _ throws(CatalogError) in (batch, ()) }) {
                    next($0.mapError(StoreError.init))
                }
            },
            completion: completion
        )
    }
}

extension StoreError {
    init(_ error: CatalogError) {
        if case .store(let cause) = error { self = cause } else { self.init(.corrupt, "the catalog refuses: \(error)") }
    }
}
