import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The table's own export would neither take the bodies along, nor convert the ends of leases to the clock of the other cell.
extension StackCatalog: DurableService {
    package var name: String { table.name }
    package var keyPrefixes: [String] { table.keyPrefixes + [StackRecord.bodyPrefix] }

    package func load(completion: @escaping StoreCompletion<[String]>) { table.load(completion: completion) }

    package func inventory(of account: AccountID) -> [String: Int] { table.inventory(of: account) }

    package func quiesce(_ account: AccountID) -> () -> AccountActivity { table.quiesce(account) }

    package func obstacle(toMoving account: AccountID) -> String? { table.obstacle(toMoving: account) }

    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        deletedVersions[account] = nil
        table.remove(account) { [context] result in
            guard case .success = result else { return completion(result) }
            context.store.removeRows(of: account, under: StackRecord.bodyPrefix, completion: completion)
        }
    }

    /// Each piece has whole stacks, and is read when its turn comes.
    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .resources else { return [] }
        var groups: [[String]] = []
        var bytes: Int = 0
        for key in table.keys(of: move.account) {
            guard let record = table[key] else { continue }
            let size: Int = record.bodyBytes + record.summary.utf8.count + 1_024
            if groups.isEmpty || bytes + size > ExportStep.pieceBytes {
                groups.append([])
                bytes = 0
            }
            groups[groups.count - 1] += [key.text, StackRecord.bodyKey(of: key)]
            bytes += size
        }
        return groups.map { (keys: [String]) -> ExportStep in
            .read({ [context] in context.store.configuration(keys: keys, completion: $0) }) { [name, format] rows in
                [.piece(.service(name: name, format: format, rows.compactMap { $0 }.map { MoveEntry($0) }))]
            }
        }
    }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        var records: [MoveEntry] = []
        var bodies: [ConfigurationChange] = []
        for row in piece.rows {
            if let record = records.last, Self.isBody(row, after: record) {
                bodies.append(ConfigurationChange(key: row.key, value: row.value))
            } else if let record = converted(row, in: move) {
                records.append(record)
            } else {
                return completion(.failure(.unreadable(row.key)))
            }
        }
        // The table checks that each record, and so the body behind it, belongs to the account.
        table.adopt(.service(name: name, format: format, records), in: move) { [context] result in
            guard case .success = result, !bodies.isEmpty else { return completion(result) }
            context.store.configure(bodies) { completion($0.mapError(MoveFault.init)) }
        }
    }

    private static func isBody(_ row: MoveEntry, after record: MoveEntry) -> Bool {
        TextKey(row.key) == TextKey(Catalog.bulkPrefix + record.key) && row.value.count <= StackRecord.maximumBodyBytes
    }

    /// The record with its lease on the clock of this cell; nil if the row is not a record.
    private func converted(_ row: MoveEntry, in move: MoveContext) -> MoveEntry? {
        guard var record = ResourceRow<StackRecord>(decoding: row.value)?.record else { return nil }
        if record.leaseEnd != .zero {
            let latest: Timestamp = now + .seconds(StackRecord.maximumLeaseSeconds)
            record.leaseEnd = max(.zero, min(record.leaseEnd + move.clockOffset, latest))
        }
        return MoveEntry(key: row.key, value: JSONValue.object(record.object).bytes)
    }
}
