import EventModel
import KeyManagement
import PeerProtocol
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The first byte of the one entry of a piece, whose key is that of a log's row.
private enum PieceKind: UInt8 {
    /// The row follows. It comes before the records, and again behind the last one.
    case row
    /// For each record, its sequence, its length and its bytes follow.
    case records
}

/// Reads the logs of an account for a move. A log only grows, so a copy can go on where an earlier one has ended.
final class LogExport: MoveState {
    /// The sequence behind what was sent, by the key of the log's row.
    private var sent: [ResourceKey: UInt64] = [:]

    /// The steps that copy the logs while the account is served. The second round takes what has come during the first.
    func ahead(of store: LogStore, _ account: AccountID) -> [ExportStep] {
        let round: [ExportStep] = logs(in: store, account).map { log in
            .deferred { [self] completion in
                guard log.first < log.next, let key = store.context.keys.steps(aheadOf: log.bus.keyed) else {
                    return completion(.success([]))
                }
                completion(.success(key + steps(log, store)))
            }
        }
        return round + round
    }

    /// The steps that copy the rest, when the account is at rest.
    func rest(of store: LogStore, _ account: AccountID) -> [ExportStep] {
        logs(in: store, account).map { log in
            .deferred { [self] in $0(.success(steps(log, store) + [row(of: log, store)])) }
        }
    }

    private func logs(in store: LogStore, _ account: AccountID) -> [BusLog] {
        store.keepers(of: account).map(\.log).filter { store.host.record($0.bus) != nil }
    }

    private func steps(_ log: BusLog, _ store: LogStore) -> [ExportStep] {
        let key: ResourceKey = LogRow.key(of: log.bus)
        let opening: [ExportStep] = sent[key] == nil ? [row(of: log, store)] : []
        sent[key] = sent[key] ?? log.first
        return opening + records(of: log, before: log.next, store)
    }

    private func row(of log: BusLog, _ store: LogStore) -> ExportStep {
        var row: LogRow = log.row
        row.renew(for: store.host.origin, head: log.next, at: store.context.clock.wall)
        (row.first, row.floor, row.windowStart) = (log.first, log.nextUnused, log.windowStart)
        return piece([PieceKind.row.rawValue] + JSONValue.object(row.object).bytes, of: log, store)
    }

    private func piece(_ value: [UInt8], of log: BusLog, _ store: LogStore) -> ExportStep {
        .piece(
            .service(
                name: store.name,
                format: store.format,
                [MoveEntry(key: LogRow.key(of: log.bus).text, value: value)]
            )
        )
    }

    private func records(of log: BusLog, before end: UInt64, _ store: LogStore) -> [ExportStep] {
        let key: ResourceKey = LogRow.key(of: log.bus)
        let start: UInt64 = max(sent[key] ?? 0, log.first)
        guard start < end else { return [] }
        let step: ExportStep = .read { completion in
            log.archive.read(start..<end, bytes: ExportStep.pieceBytes, for: .account(key.account)) { result in
                // The other cell removes what it has got of a bus that was deleted meanwhile.
                completion(store.host.record(log.bus) == nil ? .success([]) : result)
            }
        } then: { [self] (records: [LogRecord]) in
            sent[key] = records.last.map { $0.sequence + 1 } ?? end
            guard !records.isEmpty else { return [] }
            var bytes: [UInt8] = [PieceKind.records.rawValue]
            for (record, event) in zip(records, LogRecord.archived(records)) {
                bytes.appendInteger(record.sequence)
                bytes.appendInteger(UInt32(event.envelopeBytes))
                bytes += event.bytes[event.range]
            }
            return [piece(bytes, of: log, store)] + self.records(of: log, before: end, store)
        }
        return [step]
    }
}

/// Stores the pieces of a ``LogExport``. This cell chooses the numbers of the archives.
struct LogImport {
    let store: LogStore
    let move: MoveContext

    func adopt(_ piece: MovePiece, completion: @escaping MoveCompletion<Void>) {
        guard piece.rows.count == 1, let entry = piece.rows.first else { return completion(.failure(.unreadable())) }
        switch entry.value.first.flatMap(PieceKind.init) {
        case .row?: adopt(row: entry, completion: completion)
        case .records?: adopt(records: entry, completion: completion)
        case nil: completion(.failure(.unreadable(entry.key)))
        }
    }

    private func adopt(row entry: MoveEntry, completion: @escaping MoveCompletion<Void>) {
        guard var row = ResourceRow<LogRow>(decoding: Array(entry.value.dropFirst()))?.record,
            row.bus.account == move.account, TextKey(LogRow.key(of: row.bus).text) == TextKey(entry.key),
            store.keepers[LogRow.key(of: row.bus)].map({ $0.log.bus == row.bus }) ?? true
        else { return completion(.failure(.unreadable(entry.key))) }
        row.number = store[row.bus]?.log.archive.number ?? store.context.store.nextSequence()
        row.origin = store.host.origin
        let own = MoveEntry(key: entry.key, value: JSONValue.object(row.object).bytes)
        store.host.rows.adopt(.service(name: store.name, format: store.format, [own]), in: move) {
            [store, bus = row.bus] result in
            guard case .success = result, let log = store[bus]?.log else { return completion(result) }
            log.open { completion($0.mapError(MoveFault.init)) }
        }
    }

    private func adopt(records entry: MoveEntry, completion: @escaping MoveCompletion<Void>) {
        let logs = store.keepers(of: move.account).lazy.map(\.log)
        guard let log = logs.first(where: { TextKey(LogRow.key(of: $0.bus).text) == TextKey(entry.key) }),
            let records = decode(entry.value)
        else { return completion(.failure(.unreadable(entry.key))) }
        var days: [ArraySlice<LogRecord>] = []
        var rest: ArraySlice<LogRecord> = records[...]
        while let day = rest.first?.trailer.steadyTime.day {
            days.append(rest.prefix { $0.trailer.steadyTime.day == day })
            rest = rest[days[days.count - 1].endIndex...]
        }
        days[...].forEachInTurn { records, next in
            log.archive.write(records, completion: next)
        } completion: { (result: Result<Void, StoreError>) in
            completion(result.mapError(MoveFault.init))
        }
    }

    /// The records, with the steady times of this cell.
    private func decode(_ bytes: [UInt8]) -> [LogRecord]? {
        var (reader, records): (ByteReader, [LogRecord]) = (ByteReader(bytes), [])
        reader.position += 1
        while reader.remaining > 0 {
            guard let sequence = reader.integer(UInt64.self), let length = reader.integer(UInt32.self),
                let range = reader.range(Int(length)), var record = LogRecord(sequence: sequence, bytes[range]),
                sequence > records.last?.sequence ?? 0, sequence < LogRow.sequenceLimit
            else { return nil }
            record.trailer.steadyTime = max(.zero, record.trailer.steadyTime + move.clockOffset)
            records.append(record)
        }
        return records
    }
}
