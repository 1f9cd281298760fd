import EventModel
import PeerProtocol
import Queues
import SansIO
import Scheduler
import StorePorts

/// Reads everything that an account has in this cell, piece by piece. The account must be paused and at rest.
final class AccountSource {
    /// What comes next.
    private enum Part {
        case identities
        case catalog(ArraySlice<Entity>)
        case configuration([MoveEntry])
        case window(cell: String, bus: String)
        case piece(MovePiece)
        case messages(queue: UInt64, after: MessageKey?)
        case remembered(queue: UInt64, after: RememberedMessage?)
        case deliveries(target: UInt64, after: UInt64?)
        case schedules(from: ScheduleDriver.Position)
        case archive(UInt64)
        case archived(archive: UInt64, day: Int64, after: ArchiveCursor?)
    }

    /// Something in the catalog. It is encoded when its turn comes, because an account may have tens of thousands.
    private enum Entity {
        case revision(UInt64)
        case bus(BusAddress)
        case rule(String, BusAddress)
        case function(FunctionAddress)
        case archive(ArchiveAddress)
    }

    /// What was read so far.
    private(set) var totals = MoveTotals()
    private let account: AccountID
    private unowned let moves: AccountMoves
    private var context: RouterContext { moves.context }
    /// The parts that are left, the next one last.
    private var parts: [Part] = []
    /// Whether the other cell knows only version 3 of ``MoveFrame``.
    private var isForThirdVersion = false
    /// Why not everything can be read.
    private var fault: MoveFault?
    private static let pieceBytes = 512 << 10
    private static let windowBytes = 64 << 10
    private static let rowsPerPiece = 4_096
    /// Identities are one piece. Nodes refuse requests of more than 8 MB from each other, however often they are repeated.
    private static let identityBytes = 7 << 20
    private static let entitiesPerPiece = 256

    init(_ account: AccountID, _ moves: AccountMoves) {
        self.account = account
        self.moves = moves
        let data = AccountData(account, moves)
        let state = moves.context.catalog.state
        if let key = moves.context.catalog.undecodableRecord(of: account) {
            fault = MoveFault(
                "the record \(key) cannot be decoded and would be left behind; create that resource again"
            )
        }
        // Archives first, because the revisions of their rules name them. Then revisions, because rules name them.
        let archives = data.archives
        totals.archives = UInt64(archives.count)
        var entities = archives.map { Entity.archive($0.address) } + data.targets.map { Entity.revision($0) }
        for address in data.buses {
            let rules = state.ruleNames(on: address)
            entities.append(.bus(address))
            entities += rules.map { .rule($0, address) }
            totals.buses += 1
            totals.rules += UInt64(rules.count)
        }
        entities += data.functions.map { .function($0) }
        var entries: [MoveEntry] = []
        for key in data.resources {
            guard let object = state.resources[key]?.object else { continue }
            // The other cell seals the secret with its own key.
            if let open = moves.context.opened(object, of: key) {
                let change = CatalogDelta.resource(key, open).change
                entries.append(MoveEntry(key: change.key, value: change.value ?? []))
            } else {
                fault = MoveFault("the sealing key of this cell does not open the secret of \(key.text)")
            }
        }
        let queues = moves.router.queues.entries(of: account)
        totals.queues = UInt64(queues.count)
        entries += queues.map { MoveEntry(key: $0.entry.key, value: $0.entry.value) }
        // A cell that knows archives also takes replays.
        let replays = archives.isEmpty ? [] : moves.router.replays.entries(of: account)
        entries += replays.map { MoveEntry(key: $0.key, value: $0.value) }
        parts = [.catalog(entities[...])] + Self.pieces(of: entries).map { .configuration($0) }
        let sources = moves.context.duplicates.window.sources(of: account.description)
        parts += sources.map { .window(cell: $0.cell, bus: $0.bus) }
        parts += queues.map { .messages(queue: $0.queue.number, after: nil) }
        let ordered = queues.filter(\.queue.attributes.isFIFO)
        parts += ordered.map { .remembered(queue: $0.queue.number, after: nil) }
        parts += data.targets.map { .deliveries(target: $0, after: nil) }
        parts += archives.map { .archive($0.archive.number) }
        let groups = moves.context.schedules.groupEntries(of: account).map { MoveEntry(key: $0.key, value: $0.value) }
        parts += Self.pieces(of: groups).map { .piece(.schedules($0)) }
        parts.append(.schedules(from: .init()))
        // Last, so that an access key that is deactivated while the rest is copied is not active again in the other cell.
        parts.append(.identities)
        parts.reverse()
    }

    private func entry(_ entity: Entity) -> MoveEntry? {
        let state = context.catalog.state
        let delta: CatalogDelta =
            switch entity {
            case .revision(let key): .revision(key: key, state.revision(key))
            case .bus(let address): .bus(address, state.bus(address))
            case .rule(let name, let address):
                .rule(address, name: name, try? state.existingRule(name, on: address))
            case .function(let address): .function(address, state.functions[address])
            case .archive(let address): .archive(address, state.archive(address))
            }
        let change = delta.change
        return change.value.map { MoveEntry(key: change.key, value: $0) }
    }

    private static func pieces(of entries: [MoveEntry]) -> [[MoveEntry]] {
        var pieces: [[MoveEntry]] = []
        var bytes = pieceBytes
        for entry in entries {
            let size = entry.key.utf8.count + entry.value.count
            if bytes + size > pieceBytes {
                pieces.append([])
                bytes = 0
            }
            pieces[pieces.count - 1].append(entry)
            bytes += size
        }
        return pieces
    }

    /// Leaves out from now on what needs version 4 of ``MoveFrame``. Each attempt would lengthen the move.
    func leaveOutFourthVersion() {
        isForThirdVersion = true
        parts.removeAll { part in
            if case .remembered = part { true } else { false }
        }
    }

    /// Completes with the next piece, or with nil after the last one.
    func next(completion: @escaping (Result<MovePiece?, MoveFault>) -> Void) {
        if let fault { return completion(.failure(fault)) }
        guard let part = parts.popLast() else { return completion(.success(nil)) }
        switch part {
        case .piece(let piece): completion(.success(piece))
        case .configuration(let entries): completion(.success(.configuration(entries)))
        case .catalog(let entities):
            guard !entities.isEmpty else { return next(completion: completion) }
            parts.append(.catalog(entities.dropFirst(Self.entitiesPerPiece)))
            let entries = entities.prefix(Self.entitiesPerPiece).compactMap(entry)
            parts += Self.pieces(of: entries).reversed().map { .configuration($0) }
            next(completion: completion)
        case .identities:
            guard let keeper = moves.keeper else {
                return completion(.failure(MoveFault("this node keeps no identities")))
            }
            keeper.read(account) { result in
                completion(
                    result.flatMap { identities in
                        guard identities.count <= Self.identityBytes else {
                            let size = "\(identities.count >> 20) MB of users, roles and access keys"
                            return .failure(MoveFault("\(size) are too much for a move; remove some first"))
                        }
                        return .success(.identities(identities))
                    }
                )
            }
        case .window(let cell, let bus):
            let pieces = context.duplicates.window.record(from: cell, on: bus).pieces(of: Self.windowBytes)
            parts += pieces.map { .piece(.window($0.encoded)) }
            next(completion: completion)
        case .messages(let queue, let after): readMessages(queue, after, completion)
        case .remembered(let queue, let after): readRemembered(queue, after, completion)
        case .deliveries(let target, let after): readDeliveries(target, after, completion)
        case .schedules(let position): readSchedules(position, completion)
        case .archive(let archive): readDays(archive, completion)
        case .archived(let archive, let day, let after): readArchived(archive, day, after, completion)
        }
    }

    private func readMessages(
        _ queue: UInt64,
        _ after: MessageKey?,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        let (limit, bytes) = (Self.rowsPerPiece, UInt64(Self.pieceBytes))
        context.store.messages(queue: queue, after: after, limit: limit, bytes: bytes) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let messages):
                guard let last = messages.last else { return next(completion: completion) }
                totals.messages += UInt64(messages.count)
                parts.append(.messages(queue: queue, after: last.key))
                completion(.success(.messages(queue: queue, isForThirdVersion ? messages.forThirdVersion : messages)))
            }
        }
    }

    private func readRemembered(
        _ queue: UInt64,
        _ after: RememberedMessage?,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        let since = context.clock.now + (.zero - Deduplication.period)
        let limit = Self.rowsPerPiece
        context.store.remembered(queue: queue, since: since, after: after, limit: limit) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let messages):
                guard let last = messages.last else { return next(completion: completion) }
                parts.append(.remembered(queue: queue, after: last))
                completion(.success(.remembered(queue: queue, messages)))
            }
        }
    }

    private func readDays(
        _ archive: UInt64,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        context.store.archiveDays(archive) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let days):
                parts += days.reversed().map { .archived(archive: archive, day: $0.day, after: nil) }
                next(completion: completion)
            }
        }
    }

    /// Reads events of one day, so that they expire in the other cell as they would here.
    private func readArchived(
        _ archive: UInt64,
        _ day: Int64,
        _ after: ArchiveCursor?,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        let reading = ArchiveReading(
            archive: archive,
            from: Timestamp(milliseconds: .min),
            before: .distantFuture,
            after: after,
            day: day,
            bytes: Self.pieceBytes
        )
        context.store.archived(reading) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let page):
                note(page.damage, of: archive)
                if let cursor = page.cursor { parts.append(.archived(archive: archive, day: day, after: cursor)) }
                guard !page.events.isEmpty else { return next(completion: completion) }
                totals.archivedEvents += UInt64(page.events.count)
                completion(.success(.archived(archive: archive, day: day, page.events)))
            }
        }
    }

    private func note(_ damage: [String], of archive: UInt64) {
        guard !damage.isEmpty else { return }
        let archives = AccountData(account, moves).archives
        let arn = archives.first { $0.archive.number == archive }?.address.arn ?? "number \(archive)"
        for line in damage { context.notice(.archiveDamaged(archive: arn, damage: line)) }
    }

    private func readSchedules(
        _ position: ScheduleDriver.Position,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        context.schedules.copies(of: account, from: position) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let (copies, following)):
                for copy in copies {
                    let target = copy.schedule.members["Target"]?.object ?? [:]
                    let queues = AccountMoves.queues(of: target["Arn"]?.string ?? "", target)
                    guard let queue = queues.first(where: { $0.owner != account }) else { continue }
                    let text = AccountMoves.foreignQueue(queue.arn, of: "schedule", copy.address.arn)
                    return completion(.failure(MoveFault(text)))
                }
                totals.schedules += UInt64(copies.count { !$0.address.isRule })
                if let following { parts.append(.schedules(from: following)) }
                let entries = copies.map { MoveEntry(key: $0.entry.key, value: $0.entry.value) }
                parts += Self.pieces(of: entries).reversed().map { .piece(.schedules($0)) }
                next(completion: completion)
            }
        }
    }

    private func readDeliveries(
        _ target: UInt64,
        _ after: UInt64?,
        _ completion: @escaping (Result<MovePiece?, MoveFault>) -> Void
    ) {
        context.store.oldest(
            target: target,
            after: after,
            acceptedBefore: .distantFuture,
            limit: Self.rowsPerPiece,
            bytes: UInt64(Self.pieceBytes)
        ) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(MoveFault(error.reason)))
            case .success(let deliveries):
                guard let last = deliveries.last else { return next(completion: completion) }
                totals.deliveries += UInt64(deliveries.count)
                parts.append(.deliveries(target: target, after: last.ref.event))
                completion(.success(.deliveries(target: target, deliveries)))
            }
        }
    }
}

extension [QueueMessage] {
    /// The messages as version 3 of ``MoveFrame`` can express them: all receipts count for the redrive.
    var forThirdVersion: [QueueMessage] {
        map { message in
            var message = message
            message.earlierReceipts = 0
            return message
        }
    }
}
