import Accounting
import Encryption
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// In a move, an entry has the key of a row. Its value is empty, or has a day and then the time, the length and the bytes of each event
/// that came in on that day. The receiver chooses the numbers of the archives.
extension LogStorage {
    private final class Numbers: MoveState {
        var byKey: [String: UInt64] = [:]
    }

    func obstacle(toMoving account: AccountID) -> String? { table.obstacle(toMoving: account) }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        table.addRequirements(of: account, to: &offer)
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        let keys = table.keys(of: move.account)
        switch stage {
        case .prerequisites: return []
        case .resources: return ExportStep.batches(of: keys) { [self] in [piece($0.map { ($0, []) })] }
        case .contents:
            return keys.compactMap { key in
                guard let number = table[key]?.number else { return nil }
                return .read { [context] in
                    context.store.archiveDays(number, completion: $0)
                } then: { [self] (days: [ArchiveDay]) in
                    days.map { events(of: number, at: key, day: $0.day, after: nil) }
                }
            }
        }
    }

    private func piece(_ entries: [(key: ResourceKey, value: [UInt8])]) -> ExportStep {
        .piece(.service(name: name, format: format, entries.map { MoveEntry(key: $0.key.text, value: $0.value) }))
    }

    private func events(of number: UInt64, at key: ResourceKey, day: Int64, after: ArchiveCursor?) -> ExportStep {
        let reading = ArchiveReading(
            archive: number,
            from: .zero,
            before: .distantFuture,
            after: after,
            day: day,
            bytes: ExportStep.pieceBytes
        )
        return .read { [self] in
            read(reading, completion: $0)
        } then: { [self] (page: ArchivePage) in
            var bytes: [UInt8] = []
            bytes.append(word: UInt64(bitPattern: day))
            for event in page.events {
                bytes.append(word: UInt64(bitPattern: event.time.milliseconds))
                bytes.append(word: UInt64(event.envelopeBytes))
                bytes += event.bytes[event.range]
            }
            return [piece([(key, bytes)])]
                + (page.cursor.map { [events(of: number, at: key, day: day, after: $0)] } ?? [])
        }
    }

    /// Reads a page, reports what is corrupt to the operator, and completes in a turn of the owner.
    func read(_ reading: ArchiveReading, completion: @escaping StoreCompletion<ArchivePage>) {
        let owner: WorkOwner = .account(context.storageOwners[.archive(reading.archive)]?.account)
        context.ledger.memory.reserveRead(reading.bytes, for: owner) { [context] reservation in
            context.store.archived(reading, within: reservation) { result in
                for damage in (try? result.get())?.damage ?? [] {
                    let notice = ServiceNotice(
                        kind: "logsCorrupt",
                        .error,
                        "a log group is corrupt",
                        fields: ["damage": damage]
                    )
                    context.notice(.service(notice))
                }
                context.clock.yield(for: owner, as: "logs") { withExtendedLifetime(reservation) { completion(result) } }
            }
        }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        let numbers = move[Numbers.self]
        guard let entry = piece.rows.first, !entry.value.isEmpty else {
            let rows = piece.rows.map { entry in
                let row = Row(number: context.store.nextSequence())
                numbers.byKey[entry.key] = row.number
                return MoveEntry(key: entry.key, value: JSONValue.object(row.object).bytes)
            }
            return table.adopt(.service(name: name, format: format, rows), in: move, completion: completion)
        }
        guard piece.rows.count == 1, let number = numbers.byKey[entry.key], let (day, events) = Self.decode(entry.value)
        else { return completion(.failure(.unreadable(entry.key))) }
        // The day is by the sender's clock.
        let offset = (Timestamp(milliseconds: 43_200_000) + move.clockOffset).day
        write(events, to: number, of: move.account, day: day + offset) { completion($0.mapError(MoveFault.init)) }
    }

    private static func decode(_ bytes: [UInt8]) -> (day: Int64, events: [ArchivedEvent])? {
        guard bytes.count >= 8, bytes.word(at: 0) < 1 << 32 else { return nil }
        var (offset, events): (Int, [ArchivedEvent]) = (8, [])
        while bytes.count - offset >= 16 {
            let (time, length, start) = (bytes.word(at: offset), bytes.word(at: offset + 8), offset + 16)
            guard time < 1 << 48, length <= bytes.count - start else { return nil }
            offset = start + Int(length)
            events.append(ArchivedEvent(time: Timestamp(milliseconds: Int64(time)), bytes: bytes, in: start..<offset))
        }
        return offset == bytes.count ? (Int64(bytes.word(at: 0)), events) : nil
    }
}
