import Accounting
import Authorization
import Cluster
import Delivery
import EventModel
import Membership
import PeerProtocol
import SansIO
import StorePorts

/// One frame in the receiver, answered when every entry has its verdict. For a question, the verdicts tell what would happen to
/// the events, and no event is taken in.
final class PeerBatch {
    /// Consecutive entries for one account.
    typealias Run = (owner: WorkOwner, first: Int, count: Int)
    static let work: String = "events of another cell"

    /// An entry whose event is being written.
    private struct Taken {
        var index: Int
        var key: PeerReceiver.PendingKey
    }

    /// An entry with the path that follows from its claims. It is an object, because all entries with the same claims use it.
    private final class CheckedEntry {
        let entry: ForwardEntry
        let path: IntakePath
        let hops: [String]
        let way: PeerReceiver.Way

        init(_ entry: ForwardEntry, _ path: IntakePath, _ way: PeerReceiver.Way) {
            self.entry = entry
            self.path = path
            hops = path.origin == nil ? entry.hops : Array(entry.hops.dropLast())
            self.way = way
        }
    }

    private let receiver: PeerReceiver
    private let authority: PeerAuthority
    private let sender: DuplicateWindow.Sender
    private let payer: CellIdentity
    private let isQuestion: Bool
    private let completion: (VerdictFrame) -> Void
    /// Called when every entry has its verdict. The response may follow later.
    var onVerdicts: (() -> Void)?
    private var verdicts: [PeerVerdict?]
    private var missing: Int
    private var taken: [Taken] = []
    /// `room` must not read the batch, because it runs while the intake changes the batch.
    private var batch: IntakeBatch
    private let now: Timestamp
    private var bytes = 0
    /// The last entry whose claims passed the check.
    private var checked: CheckedEntry?
    /// The frame's events, of which each is read once for all its entries.
    private var bodies: BodyIndex = BodyIndex()
    /// By the numbers of ``bodies``; nil for a text that is no event.
    private var factsOfBodies: [EnvelopeFacts?] = []
    /// Whether the disk is full, read once per frame.
    private lazy var isFull = context.store.statistics.isFull

    private let intake: BusIntake
    private let settings: PeerSettings
    private var context: RouterContext { intake.context }

    init(
        receiver: PeerReceiver,
        authority: PeerAuthority,
        origin: UInt64,
        count: Int,
        isQuestion: Bool = false,
        completion: @escaping (VerdictFrame) -> Void
    ) {
        self.receiver = receiver
        intake = receiver.router.intake
        settings = receiver.settings
        self.authority = authority
        self.isQuestion = isQuestion
        self.completion = completion
        let cell = CellIdentity(of: authority.node)
        payer = receiver.payer(for: cell)
        sender = DuplicateWindow.Sender(cell: cell.description, origin: origin)
        verdicts = [PeerVerdict?](repeating: nil, count: count)
        missing = count
        now = intake.context.clock.now
        batch = IntakeBatch(now: now, capacity: count)
    }

    /// Judges the entries. Afterwards only the events that are being written stay in memory, because the answer may take long.
    func run(_ items: [ForwardFrame.Item], in runs: [Run]) {
        if !isQuestion {
            context.statistics.peers.entries += UInt64(items.count)
            context.lastLiveEvent = now
        }
        taken.reserveCapacity(items.count)
        var decided: [(Int, PeerVerdict)] = []
        var messages: [TargetReceiver.Entry] = []
        let isHeld = context.forwarder?.gate.isClosed == true
        func take(_ index: Int, hasTime: Bool) {
            switch items[index] {
            case .faulty(let error):
                let isLarge = error.code == .tooLarge
                report(error.message, account: "")
                decided.append((index, isLarge ? .tooLarge(error.message) : .malformed(error.message)))
            case .entry where isHeld:
                decided.append((index, .throttled(retryAfter: .seconds(1), reason: PeerVerdict.catchingUpReason)))
            case .entry(let entry) where entry.isMessage: messages.append((index, entry))
            case .entry where !hasTime: decided.append((index, .throttled(retryAfter: settings.retryAfter)))
            case .entry(let entry):
                if let verdict = judge(entry, index) { decided.append((index, verdict)) }
            }
        }
        // An account with many policies to compile gets its further events in a later frame.
        let decider: PolicyDecider = context.decider
        var loaded: [WorkOwner: Int] = [:]
        for (owner, first, count) in runs {
            let start: Int = decider.loadingSteps
            let end: Int = isQuestion ? .max : start + WorkBudget.lowMark - (loaded[owner] ?? 0)
            context.clock.turns.run(for: owner, as: Self.work) {
                for index in first..<first + count { take(index, hasTime: decider.loadingSteps <= end) }
            }
            if decider.loadingSteps > start { loaded[owner, default: 0] += decider.loadingSteps - start }
        }
        checked = nil
        bodies = BodyIndex()
        factsOfBodies = []
        // After the loop, because the last verdict answers the frame.
        let append = taken.isEmpty ? nil : appendTaken
        for (index, verdict) in decided { give(verdict, at: index) }
        append?()
        guard !messages.isEmpty else { return }
        receiver.targets.receive(
            messages,
            in: .init(authority: authority, sender: sender, payer: payer, isQuestion: isQuestion, give: give)
        )
    }

    /// The verdict on an entry; nil if its event is being written or if it waits for another request with the same delivery.
    private func judge(_ entry: ForwardEntry, _ index: Int) -> PeerVerdict? {
        if let refusal = check(entry) { return report(refusal.verdict, entry) }
        guard let checked else { return nil }
        var event = checked.path.event(
            entry.content,
            hops: checked.hops,
            traceHeader: entry.traceHeader,
            delivery: entry.id
        )
        let body: Int = bodies.number(of: entry)
        if body == factsOfBodies.count { factsOfBodies.append(EnvelopeFacts(event.bytes, from: event.start)) }
        guard let facts = factsOfBodies[body] else {
            return report(.malformed("The event is not one."), entry)
        }
        guard !entry.isDirect || facts.account == entry.sourceAccount else {
            return report(.denied("The event does not name account \(entry.sourceAccount) as its own."), entry)
        }
        // Only rules forward events of AWS services; callers may not put them (spec: patterns §1).
        guard !entry.isDirect || !facts.kind.source.utf8.starts(with: "aws.".utf8) else {
            return report(.denied("Not authorized for the source."), entry)
        }
        guard !isForgedNotice(facts, in: entry, to: checked.path.destination.account) else {
            return report(.denied("Only the cell of an account makes its notices."), entry)
        }
        event.kind = facts.kind
        event.mayRepeat = true
        event.isRemembered = true
        if isQuestion {
            guard case .failure(let refusal) = intake.rules.admit(event, by: checked.path) else { return .accepted }
            return verdict(on: refusal, entry)
        }
        if !entry.formerIDs.isEmpty,
            context.hasTaken(FormerDelivery.list(entry.formerIDs), of: entry.sourceAccount, on: entry.bus)
        {
            context.duplicates.note(entry.id, from: sender, on: entry.bus)
        }
        guard isInOrder(entry, checked.way) else { return .target(.resend, "") }
        checked.path.isOrdered = entry.epoch != 0
        let key = PeerReceiver.PendingKey(id: entry.id, way: checked.way)
        switch intake.take(event, by: checked.path, into: &batch) {
        case .unmatched: return .accepted
        case .duplicate: return .duplicate
        case .refused(.underWay): return wait(for: key, entry, index)
        case .refused(let refusal): return verdict(on: refusal, entry, event.bytes.count)
        case .taken:
            receiver.pending[key] = []
            bytes += event.bytes.count
            taken.append(Taken(index: index, key: key))
            return nil
        }
    }

    /// Rules test the `account` of a notice, so another account must not bring one that names the receiver.
    private func isForgedNotice(_ facts: EnvelopeFacts, in entry: ForwardEntry, to account: AccountID) -> Bool {
        facts.account == account && entry.sourceAccount != account
            && facts.kind.source.utf8.elementsEqual(NoticeSource.name.utf8)
    }

    private func isInOrder(_ entry: ForwardEntry, _ way: PeerReceiver.Way) -> Bool {
        guard !receiver.order.isOutdated(entry, from: sender) else { return false }
        guard let id = entry.predecessor.map({ DeliveryID(event: $0, target: entry.id.target) }) else { return true }
        return receiver.pending[PeerReceiver.PendingKey(id: id, way: way)] != nil
            || context.duplicates.contains(id, from: sender, on: entry.bus)
    }

    /// Checks the claims of an entry. Most entries of a frame come from one rule; their equal claims are checked once.
    private func check(_ entry: ForwardEntry) -> PeerAuthority.Refusal? {
        if let checked, checked.entry.claimsTheSame(as: entry) { return nil }
        checked = nil
        switch authority.check(entry) {
        case .failure(let refusal): return refusal
        case .success(let claim):
            context.statedOrganizations.note(claim.organization, of: entry.sourceAccount)
            let path = IntakePath(
                from: claim.lastBus,
                to: claim.destination,
                by: claim.sender,
                canWait: true,
                deliverer: sender,
                bus: entry.bus
            )
            let way = PeerReceiver.Way(sender: sender, bus: entry.bus)
            path.room = { [unowned self, unowned path] event in
                room(for: event, of: entry.sourceAccount, way, to: path.usage)
            }
            checked = CheckedEntry(entry, path, way)
            return nil
        }
    }

    /// Why the limits of the sending cell, the source account or the receiving account refuse an event; nil when there is room.
    private func room(
        for event: ArrivingEvent,
        of account: AccountID,
        _ way: PeerReceiver.Way,
        to receiving: AccountUsage?
    ) -> IntakeRefusal? {
        if let id = event.delivery, receiver.pending[PeerReceiver.PendingKey(id: id, way: way)] != nil {
            return .underWay
        }
        if isFull { return .later(settings.retryAfterFull) }
        guard intake.hasRoom(beside: bytes),
            receiver.appending[payer, default: 0] + bytes < settings.appendingBytesPerCell
        else { return .later(settings.retryAfter) }
        if let delay = receiver.quotas.delay(of: account, now: now) {
            context.statistics.peers.beyondRate += 1
            context.notice(.beyondRate(account: account.description, peer: authority.node.uri))
            return .later(delay)
        }
        guard let delay = receiving?.delay(receivingDelivery: event.bytes.count, now: now) else { return nil }
        receiver.quotas.giveBack(to: account)
        return .later(delay.time, delay.excess)
    }

    /// Lets an entry wait for another request with the same delivery. A waiting entry also counts against the cell's share.
    private func wait(for key: PeerReceiver.PendingKey, _ entry: ForwardEntry, _ index: Int) -> PeerVerdict? {
        let held = max(entry.content.count, PeerReceiver.waitingBytes)
        guard receiver.appending[payer, default: 0] + bytes + held <= settings.appendingBytesPerCell else {
            return .throttled(retryAfter: settings.retryAfter)
        }
        receiver.appending[payer, default: 0] += held
        let destination = checked?.path.destination
        receiver.pending[key]?.append { [self] verdict in
            receiver.release(held, of: payer)
            let isTaken = verdict == .accepted
            if isTaken, let destination { context.books[destination, default: BusBook()].duplicates += 1 }
            give(isTaken ? .duplicate : verdict, at: index)
        }
        return nil
    }

    private func suspensionNotice(for entry: ForwardEntry) -> String? {
        guard !context.catalog.state.suspended.isEmpty, let bus = BusAddress(arn: entry.bus) else { return nil }
        return context.suspensionNotice(of: bus.account)
    }

    /// `bytes` is the size of the event, if the limits of rates have counted it.
    private func verdict(on refusal: IntakeRefusal, _ entry: ForwardEntry, _ bytes: Int = 0) -> PeerVerdict {
        switch refusal {
        case .notHosted:
            let bus = BusAddress(arn: entry.bus)
            report("Account \(bus.map { "\($0.account)" } ?? entry.bus) is not hosted here.", entry)
            return .notHosted
        case .pending: return .busPending(retryAfter: settings.retryAfterPending)
        case .unknownBus: return .unknownBus
        case .loop(let failure): return .loop(failure.message.withoutQuotes)
        case .denied(let failure): return .refusal(failure.message.withoutQuotes)
        case .later(let delay, nil) where suspensionNotice(for: entry) != nil:
            return .throttled(retryAfter: delay, reason: suspensionNotice(for: entry) ?? "")
        case .later(settings.retryAfterFull, nil): return .fullDisk(retryAfter: settings.retryAfterFull)
        case .later(let delay, let excess): return .throttled(retryAfter: delay, reason: excess?.description ?? "")
        case .underWay: return .throttled(retryAfter: settings.retryAfter)
        case .overQuota(let excess) where excess.quota == .unwrittenMegabytes:
            // What is on its way to the disk is there in a moment.
            giveBack(bytes, entry)
            return .throttled(retryAfter: settings.retryAfter, reason: excess.description)
        case .overQuota(let excess):
            giveBack(bytes, entry)
            return .throttled(retryAfter: settings.retryAfterFull, reason: excess.description)
        case .queueFull:
            giveBack(bytes, entry)
            return .throttled(retryAfter: settings.retryAfterFull, reason: PeerVerdict.fullTargetReason)
        case .key(let fault): return PeerVerdict(fault)
        case .tooComplex:
            giveBack(bytes, entry)
            return report(.malformed(IntakeRefusal.complexityReason), entry)
        case .unreadable:
            giveBack(bytes, entry)
            return report(.malformed("The event cannot be read."), entry)
        }
    }

    /// Returns what an event took of the rates of both accounts, because it was refused after all.
    private func giveBack(_ bytes: Int, _ entry: ForwardEntry) {
        receiver.quotas.giveBack(to: entry.sourceAccount)
        checked?.path.usage?.giveBack(received: bytes)
    }

    @discardableResult
    private func report(_ verdict: PeerVerdict, _ entry: ForwardEntry) -> PeerVerdict {
        report(verdict.reason, entry)
        return verdict
    }

    private func report(_ reason: String, _ entry: ForwardEntry) {
        report(reason, account: entry.sourceAccount.description)
    }

    private func report(_ reason: String, account: String) {
        guard !isQuestion else { return }
        context.notice(.peerRefused(peer: authority.node.uri, account: account, reason: reason))
    }

    private func appendTaken() {
        receiver.appending[payer, default: 0] += bytes
        intake.append(batch) { [self] result in
            receiver.release(bytes, of: payer)
            let verdict: PeerVerdict =
                switch result {
                case .success: .accepted
                case .failure(let error) where error.code == .full: .fullDisk(retryAfter: settings.retryAfterFull)
                case .failure(let error): .failed(error.reason)
                }
            for one in taken {
                let waiting = receiver.pending.removeValue(forKey: one.key) ?? []
                give(verdict, at: one.index)
                for hear in waiting { hear(verdict) }
            }
        }
    }

    private func give(_ verdict: PeerVerdict, at index: Int) {
        verdicts[index] = verdict
        missing -= 1
        guard missing == 0 else { return }
        // On a later turn, because the deliveries of these events begin after this call.
        if let onVerdicts { _ = context.clock.schedule(after: .zero, for: .node, onVerdicts) }
        if !isQuestion { countVerdicts() }
        // The answer waits while a target of the events is behind.
        let crowded = taken.isEmpty ? nil : batch.firstTarget(where: receiver.router.targets.isBehind)
        let frame = VerdictFrame(verdicts: verdicts.compactMap { $0 })
        receiver.answer(frame, behind: crowded, completion)
    }

    private func countVerdicts() {
        var counts: [(kind: String, count: UInt64)] = []
        for case let verdict? in verdicts {
            let kind = verdict.kind
            if let last = counts.indices.last, counts[last].kind == kind {
                counts[last].count += 1
            } else {
                counts.append((kind, 1))
            }
        }
        for (kind, count) in counts { context.statistics.peers.verdicts[kind, default: 0] += count }
    }
}
