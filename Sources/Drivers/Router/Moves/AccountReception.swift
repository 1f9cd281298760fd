import Delivery
import EventModel
import Membership
import PeerProtocol
import Queues
import SansIO
import Scheduler
import StorePorts

/// Takes in one account that comes from another cell. ``MoveArrival`` decides, and this class acts.
final class AccountReception {
    private let account: AccountID
    private var cell: String
    private var state: MoveArrival?
    private unowned let moves: AccountMoves
    private var context: RouterContext { moves.context }
    /// Whether a request is being handled.
    private var isBusy = false
    /// How much this cell's time is ahead of the sender's.
    private var lead = Duration.zero
    private var origin: UInt64 = 0
    private var totals = MoveTotals()
    /// The keys of targets and queues in this store, by those in the sender's.
    private var targets: [UInt64: UInt64] = [:]
    private var queues: [UInt64: UInt64] = [:]
    /// The archives as they were in the sender's store, and as they are here.
    private var archives: [ArchiveAddress: (former: Archive, own: Archive)] = [:]
    private var touched = Timestamp.zero
    /// A copy that nobody continues for this time is removed. The sender then begins a new one.
    private static let patience = Duration.seconds(600)
    private static let retryDelay = Duration.seconds(5)
    /// Disk space beyond the size of the account.
    private static let spareBytes: UInt64 = 64 << 20

    init(_ account: AccountID, from cell: String, _ state: MoveArrival?, _ moves: AccountMoves) {
        self.account = account
        self.cell = cell
        self.state = state
        self.moves = moves
    }

    func receive(_ frame: MoveFrame, from node: NodeIdentity, completion: @escaping (MoveAnswer) -> Void) {
        guard !isBusy else { return completion(MoveAnswer(.busy)) }
        isBusy = true
        touched = context.clock.now
        let sender = CellIdentity(of: node).description
        let end = { [self] (answer: MoveAnswer) in
            isBusy = false
            if state == nil { moves.receptions[account] = nil }
            completion(answer)
        }
        guard state == nil || cell == sender else {
            return end(MoveAnswer(.refused, "account \(account) is coming from cell \(cell)"))
        }
        switch MoveArrival.step(for: frame, of: state) {
        case .answer(.refused): end(MoveAnswer(.refused, "this cell hosts account \(account) already"))
        case .answer(let status): end(MoveAnswer(status))
        case .void:
            state?.pieces = nil
            end(MoveAnswer(.unknown))
        case .forget: note(nil, end)
        case .remove: remove { end($0.map { MoveAnswer(.busy, $0) } ?? MoveAnswer(.done)) }
        case .begin:
            cell = sender
            guard case .offer(let offer) = frame.request else { return end(MoveAnswer(.unknown)) }
            guard state != nil else { return begin(frame.copy, offer, end) }
            remove { [self] fault in
                if let fault { return end(MoveAnswer(.busy, fault)) }
                begin(frame.copy, offer, end)
            }
        case .store:
            guard case .piece(let number, let piece) = frame.request else { return end(MoveAnswer(.unknown)) }
            store(piece, from: sender) { [self] fault in
                if let fault { return end(MoveAnswer(.refused, fault)) }
                state?.pieces = number
                end(MoveAnswer(.done))
            }
        case .commit:
            guard case .commit(_, let expected) = frame.request else { return end(MoveAnswer(.unknown)) }
            guard expected == totals else {
                return end(MoveAnswer(.refused, "the cells count differently: \(expected) left, and \(totals) arrived"))
            }
            commit(end)
        }
    }

    /// Stores the state, and then answers.
    private func note(_ changed: MoveArrival?, _ end: @escaping (MoveAnswer) -> Void) {
        moves.note(changed.map { .arrival($0, from: cell) }, of: account) { [self] result in
            switch result {
            case .failure(let error): end(MoveAnswer(.busy, error.reason))
            case .success:
                state = changed
                end(MoveAnswer(.done))
            }
        }
    }

    private func commit(_ end: @escaping (MoveAnswer) -> Void) {
        guard var committed = state else { return end(MoveAnswer(.unknown)) }
        guard context.catalog.declared.contains(account) else {
            return end(MoveAnswer(.refused, "the cell does not use the identities of the account"))
        }
        committed.isCommitted = true
        note(committed) { [self] answer in
            if answer.status == .done {
                moves.router.targets.retireUnused()
                moves.onNews(account, "This cell hosts account \(account) from now on, which came from cell \(cell).")
            }
            end(answer)
        }
    }

    private func begin(_ copy: UInt64, _ offer: MoveOffer, _ end: @escaping (MoveAnswer) -> Void) {
        let refuse = { (text: String) in end(MoveAnswer(.refused, text)) }
        guard !context.catalog.declared.contains(account) else {
            return refuse("the configuration of the cell names account \(account) already")
        }
        guard AccountData(account, moves).isEmpty else {
            return refuse(
                "the cell still has buses, queues, schedules, archives, functions or connections of an earlier time of "
                    + "account \(account). Add the account there with `busbar tenant add`, delete them, and remove it again"
            )
        }
        let figures = context.store.statistics
        var needed = 2 * offer.bytes + Self.spareBytes
        // Archives that have stopped go on from there.
        if offer.hasArchives { needed += context.settings.archives.reservedBytes / 8 * 9 }
        guard !figures.isFull, figures.freeBytes.map({ $0 > needed }) ?? true else {
            return refuse("the disk of the cell has no room for \(offer.bytes >> 20) MB")
        }
        guard let keeper = moves.keeper else { return refuse("the cell keeps no identities") }
        keeper.check(account, isLeaving: false) { [self] text in
            if let text { return refuse(text) }
            lead = context.clock.now - offer.now
            origin = offer.origin
            totals = MoveTotals()
            targets = [:]
            queues = [:]
            archives = [:]
            note(MoveArrival(copy: copy), end)
            watch()
        }
    }

    /// Removes the copy when nobody continues it.
    private func watch() {
        _ = context.clock.schedule(after: Self.patience) { [weak self] in
            guard let self, let state, !state.isCommitted else { return }
            guard !isBusy, context.clock.now - touched >= Self.patience else { return watch() }
            clear()
        }
    }

    /// Removes the copy without a request of the sender, and tries again later if that fails.
    func clear() {
        isBusy = true
        state?.pieces = nil
        remove { [self] fault in
            isBusy = false
            guard fault != nil else { return moves.receptions[account] = nil }
            _ = context.clock.schedule(after: Self.retryDelay) { [weak self] in
                guard let self, !isBusy, state?.isCommitted == false, state?.pieces == nil else { return }
                clear()
            }
        }
    }

    /// Removes everything of a copy that was not committed; completes with nil, or with what went wrong.
    func remove(completion: @escaping (String?) -> Void) {
        AccountData(account, moves).remove { [self] fault in
            if let fault { return completion(fault) }
            moves.removeIdentities(of: account) { [self] fault in
                if let fault { return completion(fault) }
                note(nil) { completion($0.status == .done ? nil : $0.text) }
            }
        }
    }
}

/// Storing pieces.
extension AccountReception {
    private func store(_ piece: MovePiece, from sender: String, completion: @escaping (String?) -> Void) {
        let finish = { (result: Result<Void, StoreError>) in
            if case .failure(let error) = result { completion(error.reason) } else { completion(nil) }
        }
        switch piece {
        case .identities(let identities):
            guard let keeper = moves.keeper else { return completion("the cell keeps no identities") }
            keeper.add(identities, of: account, completion: completion)
        case .configuration(let entries): store(entries, completion: completion)
        case .schedules(let entries):
            let rows = entries.map { ConfigurationEntry(key: $0.key, value: $0.value, revision: 0) }
            context.schedules.adopt(rows, of: account) { [self] result in
                if case .success(let count) = result { totals.schedules += UInt64(count) }
                finish(result.map { _ in })
            }
        case .window(let bytes):
            guard let record = try? WindowRecord(decoding: bytes) else { return completion("ids cannot be read") }
            // Ids of another account's bus would let that bus discard events as repeated ones.
            guard record.sections.allSatisfy({ ARN($0.bus)?.account == account.description }) else {
                return completion("the ids belong to another account")
            }
            // From now on, what rules of the sending cell send comes from another cell.
            let ids = record.renamed { [origin] in
                $0.cell == LocalBusTarget.deliverer.cell ? .init(cell: sender, origin: origin) : $0
            }
            context.duplicates.adopt(ids, completion: finish)
        case .messages(let queue, let messages):
            guard let number = queues[queue] else { return completion("messages of an unknown queue") }
            moves.router.queues.adopt(messages.map { $0.later(by: lead) }, into: number) { [self] result in
                if case .success = result { totals.messages += UInt64(messages.count) }
                finish(result)
            }
        case .remembered(let queue, let messages):
            guard let number = queues[queue] else { return completion("messages of an unknown queue") }
            let own = messages.map { RememberedMessage($0.deduplication, sentAt: $0.sentAt + lead, key: $0.key) }
            context.store.remember(own, queue: number, completion: finish)
        case .deliveries(let target, let deliveries):
            guard let key = targets[target] else { return completion("deliveries to an unknown target") }
            store(deliveries, for: key, completion: finish)
        case .archived(let archive, let day, let events):
            guard let number = number(of: archive) else { return completion("events of an unknown archive") }
            // A copy must not keep the buses of the cell from taking events.
            context.archives.lookAtDisk()
            guard context.archives.stoppedSince == nil else {
                return completion("the other cell has too little free disk space for archives")
            }
            store(events, of: day, in: number, completion: finish)
        }
    }

    /// Adds events to an archive. They came in on a day by the sender's clock.
    private func store(
        _ events: [ArchivedEvent],
        of day: Int64,
        in archive: UInt64,
        completion: @escaping (Result<Void, StoreError>) -> Void
    ) {
        let noon = Timestamp(milliseconds: 43_200_000)
        let write = ArchiveWrite(archive: archive, day: day &+ (noon + lead).day, events: events, durable: true)
        context.store.archive(write) { [self] result in
            if case .success = result {
                totals.archivedEvents += UInt64(events.count)
                context.archives.writer.onWrite(archive)
            }
            completion(result)
        }
    }

    private func store(
        _ deliveries: [ParkedDelivery],
        for target: UInt64,
        completion: @escaping (Result<Void, StoreError>) -> Void
    ) {
        let lead = lead
        let records = deliveries.map {
            IntakeRecord(acceptedAt: $0.acceptedAt + lead, event: $0.event, targets: [target])
        }
        context.store.append(records, settling: []) { [self] result in
            if case .success(let sequences) = result {
                let parked = zip(deliveries, sequences).map { delivery, sequence in
                    var delivery = delivery
                    delivery.ref = DeliveryRef(event: sequence, target: target)
                    delivery.acceptedAt = delivery.acceptedAt + lead
                    delivery.due = delivery.due + lead
                    return delivery
                }
                totals.deliveries += UInt64(parked.count)
                if let bus = context.catalog.state.revision(target)?.bus {
                    context.books[bus, default: BusBook()].recovered += UInt64(parked.count)
                }
                moves.router.targets.delivery.adopt(parked)
            }
            completion(result.map { _ in })
        }
    }

    private func store(_ entries: [MoveEntry], completion: @escaping (String?) -> Void) {
        var deltas: [CatalogDelta] = []
        var others: [ConfigurationEntry] = []
        var replays: [(address: ReplayAddress, replay: Replay)] = []
        for entry in entries {
            let row = ConfigurationEntry(key: entry.key, value: entry.value, revision: 0)
            if QueueDriver.isQueue(entry.key) {
                others.append(row)
            } else if let address = ReplayAddress(key: entry.key), address.account == account,
                let replay = ReplayCoding.decode(entry.value)
            {
                replays.append((address, adapted(replay)))
            } else if let delta = CatalogDelta(entry: row), let own = adapted(delta) {
                deltas.append(own)
            } else if ResourceKey.isResource(entry.key) {
                return completion("the cell has no sealing key for the secret of \(entry.key)")
            } else {
                return completion("the cell cannot read \(entry.key); its release may be an earlier one")
            }
        }
        context.catalog.perform(isMove: true, { _ throws(CatalogError) in (deltas, ()) }) { [self] result in
            guard case .success = result else { return completion("the configuration cannot be written") }
            for delta in deltas {
                if case .bus = delta { totals.buses += 1 }
                if case .rule = delta { totals.rules += 1 }
                if case .archive = delta { totals.archives += 1 }
            }
            moves.router.replays.adopt(replays) { [self] result in
                if case .failure(let error) = result { return completion(error.reason) }
                addQueues(others[...], completion: completion)
            }
        }
    }

    /// The change with the keys of this store; nil for one of another account.
    private func adapted(_ delta: CatalogDelta) -> CatalogDelta? {
        switch delta {
        case .bus(let address, _): return address.account == account ? delta : nil
        case .rule(let address, let name, let rule):
            guard address.account == account, var rule else { return nil }
            for index in rule.targets.indices {
                let target = rule.targets[index]
                rule.targets[index] = adapted(target, key(of: target.key), of: name, on: address)
            }
            return .rule(address, name: name, rule)
        case .revision(let former, let revision):
            guard var revision, revision.bus.account == account else { return nil }
            revision.target = adapted(revision.target, key(of: former), of: revision.rule, on: revision.bus)
            return .revision(key: revision.target.key, revision)
        case .resource(let key, let object):
            guard key.account == account, let object else { return nil }
            return context.sealed(object, of: key).map { .resource(key, $0) }
        case .function(let address, var function):
            guard address.account == account else { return nil }
            let invocations = function?.invocations.map(key)
            function?.invocations = invocations
            return .function(address, function)
        case .archive(let address, let archive):
            guard address.account == account, let archive, archive.bus.account == account else { return nil }
            var own = archive
            own.number = context.catalog.nextKey()
            archives[address] = (former: archive, own: own)
            return .archive(address, own)
        case .deletedArchive: return nil
        }
    }

    /// The target with its key in this store. That of a managed rule names the archive in this store.
    private func adapted(_ target: Target, _ key: UInt64, of rule: String, on bus: BusAddress) -> Target {
        if let address = ArchiveAddress(rule: rule, on: bus), let archive = archives[address],
            archive.former.isFed(by: target, address)
        {
            return archive.own.rule(address, target: key).targets[0]
        }
        var target = target
        target.key = key
        return target
    }

    /// The replay with its archive in this store. It repeats the minute that it was at, because its place there is another one here.
    private func adapted(_ replay: Replay) -> Replay {
        var own = replay
        own.archive = number(of: replay.archive) ?? 0
        own.cursor = replay.cursor.map { ArchiveCursor(minute: $0.minute &- 1, day: .max, sequence: .max) }
        return own
    }

    /// The number of an archive in this store, by that in the sender's.
    private func number(of archive: UInt64) -> UInt64? {
        archives.values.first { $0.former.number == archive }?.own.number
    }

    private func key(of former: UInt64) -> UInt64 {
        if let known = targets[former] { return known }
        let key = context.catalog.nextKey()
        targets[former] = key
        return key
    }

    private func addQueues(_ entries: ArraySlice<ConfigurationEntry>, completion: @escaping (String?) -> Void) {
        guard let entry = entries.first else { return completion(nil) }
        moves.router.queues.adopt(entry, of: account) { [self] result in
            guard case .success(let numbers) = result else { return completion("\(entry.key) cannot be written") }
            queues[numbers.former] = numbers.number
            totals.queues += 1
            addQueues(entries.dropFirst(), completion: completion)
        }
    }
}

extension QueueMessage {
    fileprivate func later(by lead: Duration) -> QueueMessage {
        var message = self
        message.sentAt = sentAt + lead
        message.visibleAt = visibleAt + lead
        message.firstReceivedAt = firstReceivedAt.map { $0 + lead }
        return message
    }
}
