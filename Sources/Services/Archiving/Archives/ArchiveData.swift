import Accounting
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// The archives of accounts, with their events.
final class ArchiveData: DurableService {
    let name: String = "archives"
    let keyPrefixes: [String] = [ArchiveRecord.prefix]
    private unowned let router: EventRouter
    private let contents: Archives
    private var context: RouterContext { router.context }

    init(_ router: EventRouter, _ contents: Archives) { (self.router, self.contents) = (router, contents) }

    func start() { contents.start() }
    func stop() { contents.stop() }

    func drain(_ isDraining: Bool) {
        if isDraining { contents.writer.writeAll() }
    }

    /// The oldest first.
    private func archives(of account: AccountID) -> [(address: ArchiveAddress, number: UInt64)] {
        let own = router.catalog.state.archives.filter { $0.key.account == account }
        return own.map { (address: $0.key, number: $0.value.number) }.sorted { $0.number < $1.number }
    }

    func inventory(of account: AccountID) -> [String: Int] { ["archives": archives(of: account).count] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [self] in
            let (writer, numbers) = (contents.writer, archives(of: account).map(\.number))
            for number in numbers { writer.write(number) }
            return numbers.contains { writer.hasEvents(of: $0) } ? .writing : .idle
        }
    }

    /// The catalog remembers deleted archives until the store has removed their events, so this does not wait for that.
    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        let batch = archives(of: account).prefix(250)
        guard !batch.isEmpty else { return completion(.success(())) }
        let deltas = batch.flatMap {
            [CatalogDelta.archive($0.address, nil), .deletedArchive($0.number, isEmpty: false)]
        }
        router.catalog.write(whilePaused: deltas, usesReserve: true) { [self] result in
            guard case .success = result else { return completion(result) }
            for archive in batch { contents.forget(archive.number, of: account) }
            remove(account, completion: completion)
        }
    }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        offer.hasArchives = !archives(of: account).isEmpty
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        let archives = archives(of: move.account)
        switch stage {
        case .prerequisites:
            move.totals.archives = UInt64(archives.count)
            return router.catalog.export(archives.map(\.address)) { .archive($0, $1.archive($0)) }
        case .resources: return []
        case .contents:
            return archives.map { address, number in
                .read { [context] in
                    context.store.archiveDays(number, completion: $0)
                } then: { [self] (days: [ArchiveDay]) in
                    days.map { events(of: number, at: address, day: $0.day, after: nil, in: move) }
                }
            }
        }
    }

    /// Reads events of one day, so that they expire in the other cell as they would here.
    private func events(
        of archive: UInt64,
        at address: ArchiveAddress,
        day: Int64,
        after: ArchiveCursor?,
        in move: MoveContext
    ) -> ExportStep {
        let reading = ArchiveReading(
            archive: archive,
            from: Timestamp(milliseconds: .min),
            before: .distantFuture,
            after: after,
            day: day,
            bytes: ExportStep.pieceBytes
        )
        return .read { [context] completion in
            context.ledger.memory.reserveRead(ExportStep.pieceBytes, for: .account(move.account)) { reservation in
                context.store.archived(reading, within: reservation, completion: completion)
            }
        } then: { [self] (page: ArchivePage) in
            for line in page.damage { context.notice(.archiveDamaged(archive: address.arn, damage: line)) }
            move.totals.archivedEvents += UInt64(page.events.count)
            let rest = page.cursor.map { [events(of: archive, at: address, day: day, after: $0, in: move)] } ?? []
            return page.events.isEmpty ? rest : [.piece(.archived(archive: archive, day: day, page.events))] + rest
        }
    }

    func owns(_ piece: MovePiece) -> Bool {
        if case .archived = piece { true } else { piece.hasRows(under: keyPrefixes) }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        guard case .archived(let former, let day, let events) = piece else {
            return router.catalog.adopt(piece, completion: completion) { renumbered($0, in: move) }
        }
        guard let number = move[ArchiveRenumbering.self].numbers[former] else {
            return completion(.failure(MoveFault("events of an unknown archive")))
        }
        // The day is by the sender's clock.
        let noon = Timestamp(milliseconds: 43_200_000)
        let write = ArchiveWrite(
            archive: number,
            day: day &+ (noon + move.clockOffset).day,
            events: events,
            durable: true
        )
        move.totals.archivedEvents += UInt64(events.count)
        context.store.archive(write) { [writer = contents.writer] result in
            completion(result.map { writer.onWrite(number, events) }.mapError(MoveFault.init))
        }
    }

    private func renumbered(_ delta: CatalogDelta, in move: MoveContext) -> CatalogDelta? {
        guard case .record(let record as ArchiveRecord) = delta, let former = record.archive,
            record.address.account == move.account,
            former.bus.account == move.account
        else { return nil }
        let address = record.address
        var archive = former
        archive.number = router.catalog.nextKey()
        let renumbering = move[ArchiveRenumbering.self]
        if renumbering.numbers.isEmpty { move[TargetRenumbering.self].rewrites.append(renumbering.target) }
        renumbering.numbers[former.number] = archive.number
        renumbering.archives[address] = (former, archive)
        move.totals.archives += 1
        return .archive(address, archive)
    }
}

/// The archives of a moving account in the sender's store and in this one.
final class ArchiveRenumbering: MoveState {
    fileprivate(set) var numbers: [UInt64: UInt64] = [:]
    fileprivate var archives: [ArchiveAddress: (former: Archive, own: Archive)] = [:]

    /// The target of a managed rule, naming the archive in this store.
    fileprivate func target(for former: TargetRevision, key: UInt64) -> Target? {
        guard let address = ArchiveAddress(rule: former.rule, on: former.bus), let archive = archives[address],
            archive.former.isFed(by: former.target, address)
        else { return nil }
        return archive.own.rule(address, target: key).targets[0]
    }
}
