import Accounting
import BusFeeds
import Delivery
import EventModel
import Metrics
import Queues
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Shows a subscriber's position as the messages of its pull queue (architecture §9).
///
/// A receive and a deletion each store the position, and nothing else.
final class PullOutlet {
    /// A caller that waits for a limited time. Its timer owns it.
    private final class Waiting {
        var action: (() -> Void)?
        var timer: TimerToken?
    }

    private struct WeakWaiting {
        weak var waiting: Waiting?
    }

    /// How long a receive without a wait gives the log, and a count the owner of the bus.
    private static let receivePatience: Duration = .seconds(1)
    private static let countPatience: Duration = .seconds(2)
    /// The events behind rows become rows when other groups have overtaken so many.
    private static let mostOvertaken: Int = 64
    /// Received messages become rows this long before the retention takes their events.
    private static let retentionMargin: Duration = .seconds(600)

    private let queue: PullQueue
    private let reader: FeedReader
    private let locks: GroupLocks
    private let received: ReceivedEvents
    private let filler: WindowFiller
    private let mover: RowMover
    private var polls: [WeakWaiting] = []
    /// When the waiting consumers look again, because only time will tell whether they get something.
    private var retryAt: Timestamp? = .zero
    /// After a failure, the store is not asked about groups before this time.
    private var asksAt: Timestamp = .zero
    private var host: PumpHost { reader.host }
    private var now: Timestamp { host.clock.now }

    /// `letters` makes dead letters of the events that give no message.
    init(_ queue: PullQueue, reader: FeedReader, revisions: SubscriberRevisions, letters: PushOutlet) {
        self.queue = queue
        self.reader = reader
        locks = GroupLocks(queue)
        received = ReceivedEvents(restoring: reader.position.window.progress, locks: locks)
        filler = WindowFiller(queue, reader: reader, revisions: revisions, received: received, letters: letters)
        mover = RowMover(queue, reader: reader, filler: filler, received: received, locks: locks)
        reader.position.received = received
        for receipt in reader.position.window.progress.receipts {
            for (former, message) in zip(receipt.formerKeys, receipt.messages) where received[message.key] != nil {
                queue.translate(former, to: message.key)
            }
        }
    }

    var heldBytes: Int { filler.ahead.bytes + received.bytes }
    var isWriting: Bool { mover.isWriting }
    var isQueueRemoved: Bool { queue.isRemoved }
    /// Why the subscriber may not send to its queue.
    var obstacle: DeliveryFailure? { queue.isRemoved ? nil : filler.target?.obstacle }

    /// Whether the position waits because rows cannot be stored. A queue without rows goes on, because its consumers may need none.
    var isWaitingForStorage: Bool { queue.hasRows && isAccountFull }

    /// False while the backlog may consist of events that the subscriber does not get.
    var hasKnownEvent: Bool { received.count > 0 || filler.lastMatch.map { !reader.progress.contains($0) } ?? false }

    private var isAccountFull: Bool {
        host.store.statistics.isFull || host.router.ledger[reader.account].excess(storing: 1) != nil
    }

    func read() { if !queue.isRemoved, !isReplacingRows { filler.read() } }

    /// Drops what was read ahead. Received messages become rows, because they belong to the subscriber whatever happens next.
    func halt() {
        filler.drop()
        received.hurry()
    }

    func beginRun() {
        received.reset()
        filler.beginRun()
    }

    /// Leaves the queue. If it is gone, its received messages count as unread again.
    func unbind() {
        assert(!isWriting, "a write has to end first")
        let events: [PulledEvent] = received.entries.compactMap { $0.event }
        received.remove(received.entries)
        filler.drop(with: events)
        reader.position.received = nil
        reader.position.window.progress.receipts = []
        queue.unbind()
        mover.releaseWaiting(all: true)
        endPolls()
    }

    /// Looks at the queue as a monitor would, so that its metrics and its health are known although nobody receives.
    func review(isInDoubt: Bool) {
        guard backlog.waiting + backlog.received > 0 else { return }
        queue.measure()
        if isInDoubt, !hasKnownEvent { filler.noteDemand(of: 0) }
    }

    /// Does what is due apart from reading.
    func advance() {
        guard !queue.isRemoved else { return }
        filler.expireDemand()
        if mover.isReady { write() }
        if now >= asksAt { askAboutGroups() } else { reader.alarm.wake(at: asksAt) }
        if let time = retryAt {
            if now < time { reader.alarm.wake(at: time) } else { retryAt = nil }
            if retryAt == nil { queue.wakeConsumers() }
        }
        if !polls.isEmpty, availableBytes() > 0 || isSettled { endPolls() }
    }

    private func askAboutGroups() {
        locks.ask { [weak self] isAnswered in
            guard let self, host.isServing else { return }
            if !isAnswered { asksAt = now + .seconds(1) }
            reader.alarm.poke()
            queue.wakeConsumers()
        }
    }

    private func write() {
        let isExpiring: Bool = reader.owner.status?.expiry.map { $0 - host.clock.wall < Self.retentionMargin } ?? false
        if isExpiring || reader.owner.refusal != nil { received.hurry() }
        if received.isFull { received.hurry(receivedUntil: received.entries[received.count / 2].receivedAt) }
        if isReplacingRows, reader.isInPresentRun, filler.isWindowClear, !mover.isEmptying,
            host.isActive(reader.account)
        {
            return mover.replaceRows()
        }
        mover.move(with: overtaken())
    }

    /// The events that become rows because other groups have passed them. Without that, they would fill the look-ahead.
    private func overtaken() -> [PulledEvent] {
        guard filler.ahead.events.first?.group != nil, filler.hasDemand, mayHandOut else { return [] }
        let isBlocking: Bool = filler.isStarved && filler.isLookAheadFull
        guard isBlocking || !queue.hasNoRows else { return [] }
        let front: UInt64 = max(received.highest, reader.position.window.progress.done.ranges.last?.lowerBound ?? 0)
        let events: [PulledEvent] = filler.ahead.events.prefix { $0.sequence < front }.filter { event in
            let lock: GroupLocks.Lock = locks.lock(of: event.group)
            return lock == .rows || isBlocking && lock == .received
        }
        guard events.count >= (isBlocking ? 1 : Self.mostOvertaken), !isAccountFull else { return [] }
        let first = Array(events.prefix(filler.checkLimit))
        return filler.mayDeliver(first) ? first : []
    }

    private var mayHandOut: Bool {
        reader.isRunning && reader.pass != .leavingEpoch && !queue.isRemoved && !mover.isEmptying && !received.isFull
            && now >= filler.blockedUntil && !isWaitingForStorage
    }

    /// Whether a receive that has found nothing would find nothing a moment later either.
    private var isSettled: Bool {
        !mover.isWriting && received.nextDue > now && !isReplacingRows && !locks.hasQuestions && filler.isCaughtUp
    }

    private func isAvailable(at wall: Timestamp) -> (PulledEvent) -> Bool {
        { [locks] in $0.dueAt <= wall && locks.lock(of: $0.group) == .free }
    }

    /// The most that a receive would get now. If that is nothing, it arranges for what could change it.
    private func availableBytes() -> Int {
        guard !filler.ahead.isEmpty else { return 0 }
        guard mayHandOut else {
            retry(at: now + .seconds(1))
            return 0
        }
        let wall: Timestamp = host.clock.wall
        if filler.ahead.events.contains(where: isAvailable(at: wall)) {
            return min(filler.ahead.bytes, 2 * QueueReceipt.largeBytes)
        }
        if let due = filler.ahead.nextDue(after: wall) { retry(at: now + (due - wall)) }
        if !filler.isStarved || locks.hasNewQuestions && now >= asksAt { reader.alarm.poke() }
        filler.isStarved = true
        return 0
    }

    private func retry(at time: Timestamp) {
        retryAt = min(time, retryAt ?? time)
        reader.alarm.wake(at: time)
    }

    private func wait(atMost patience: Duration, then action: @escaping () -> Void) -> Waiting {
        let waiting = Waiting()
        waiting.action = action
        waiting.timer = host.clock.schedule(after: patience, for: .account(reader.account)) { waiting.action.take()?() }
        return waiting
    }

    private func end(_ waiting: Waiting) {
        guard let action = waiting.action.take() else { return }
        if let timer = waiting.timer { host.clock.cancel(timer) }
        action()
    }

    private func endPolls() {
        let waiting: [Waiting] = polls.compactMap { $0.waiting }
        polls = []
        for poll in waiting { end(poll) }
    }

    /// Completes with a result when a crash can no longer undo the changes so far.
    private func save<Value>(_ value: Value, completion: @escaping (Result<Value, QueueFault>) -> Void) {
        reader.position.save(within: .zero) { completion($0 ? .success(value) : .failure(.busy)) }
        reader.alarm.poke()
    }
}

extension PullOutlet: QueueView {
    var subscriber: String { reader.subscriberText }

    var backlog: ViewBacklog {
        let waiting: UInt64 = filler.waiting
        let read: [Timestamp?] = [received.entries.first?.event?.event.time, filler.ahead.events.first?.event.time]
        let oldest: Timestamp? = read.compactMap { $0 }.min() ?? reader.owner.status?.oldestTime
        return ViewBacklog(
            waiting: waiting,
            received: UInt64(received.count),
            oldest: waiting > 0 || received.count > 0 ? oldest : nil
        )
    }

    var isReplacingRows: Bool {
        guard reader.record.run.number > 0, !reader.record.isRevoked, !reader.phase.isClosed else { return false }
        return !reader.isInPresentRun || !reader.position.window.progress.hasReplacedRows
    }

    func refresh(then: @escaping () -> Void) {
        // Only reading shows that the subscriber gets none of the events.
        if !hasKnownEvent { filler.noteDemand(of: 0) }
        let waiting: Waiting = wait(atMost: Self.countPatience, then: then)
        reader.report { [weak self] in self?.end(waiting) }
    }

    func prepare(for limit: Int, mayWait: Bool, completion: @escaping (Int) -> Void) {
        filler.noteDemand(of: limit)
        let bytes: Int = availableBytes()
        guard bytes == 0, mayWait, !isSettled else { return completion(bytes) }
        let poll: Waiting = wait(atMost: Self.receivePatience) { [weak self] in
            completion(self?.host.isServing == true ? self?.availableBytes() ?? 0 : 0)
        }
        polls = polls.filter { $0.waiting?.action != nil } + [WeakWaiting(waiting: poll)]
        reader.alarm.poke()
    }

    func receive(
        limit: Int,
        hiddenFor timeout: Duration,
        completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>) -> Void
    ) {
        let now: Timestamp = now
        let wall: Timestamp = host.clock.wall
        let events: [PulledEvent] =
            mayHandOut ? filler.ahead.choose(min(limit, filler.checkLimit), where: isAvailable(at: wall)) : []
        guard filler.mayDeliver(events) else {
            if now < filler.blockedUntil { retry(at: filler.blockedUntil) }
            return completion(.success([]))
        }
        filler.remove(events)
        if let last = events.last, last.group != nil { reader.position.window.finishUnmatched(before: last.sequence) }
        filler.isStarved = false
        filler.noteDelivered(events)
        let messages: [ReceivedQueueMessage] = events.map { event in
            received.add(event, at: now, hiddenUntil: now + timeout)
            let key = MessageKey(event.delivery.ref)
            return ReceivedQueueMessage(event.content(in: queue), key: key, from: queue.queue, at: now, wall: wall)
        }
        save(messages) { [weak self] result in
            if case .failure = result { self?.reveal(messages) }
            completion(result)
        }
    }

    /// Lets the next receive have messages that no consumer has got.
    private func reveal(_ messages: [ReceivedQueueMessage]) {
        for message in messages {
            if let entry = received[message.key], entry.isHeld { received.hide(entry, until: now) }
        }
        reader.alarm.poke()
    }

    func delete(
        _ messages: [MessageDeletion],
        completion: @escaping (Result<[MessageDeletion.Outcome], QueueFault>) -> Void
    ) {
        guard !messages.contains(where: { received[$0.key]?.isMoving == true }) else {
            return mover.afterWrite { [self] in delete(messages, completion: completion) }
        }
        var deleted: [ReceivedEvents.Entry] = []
        var keys: Set<MessageKey> = []
        let now: Timestamp = now
        let outcomes: [MessageDeletion.Outcome] = messages.map { message in
            guard let entry = received[message.key] else { return .missing }
            if let receipt = message.receipt, receipt != 1 || entry.hiddenUntil <= now { return .expired }
            guard keys.insert(message.key).inserted else { return .missing }
            deleted.append(entry)
            return .deleted
        }
        let wasFull: Bool = received.isFull
        reader.finish(deleted.compactMap { $0.event?.ref })
        for entry in deleted where entry.event == nil {
            reader.position.window.progress.finish(entry.sequence..<entry.sequence + 1)
        }
        received.remove(deleted)
        // A message that is missing may be one whose deletion is not stored yet.
        save(outcomes, completion: completion)
        if !deleted.isEmpty, wasFull || filler.isStarved || queue.isAwaited && !filler.ahead.isEmpty {
            queue.wakeConsumers()
        }
    }

    func changeVisibility(
        of key: MessageKey,
        receipt: UInt32?,
        to timeout: Duration,
        completion: @escaping (Result<Bool, QueueFault>) -> Void
    ) {
        guard let entry = received[key] else { return completion(.success(false)) }
        guard !entry.isMoving else {
            return mover.afterWrite { [self] in
                changeVisibility(of: key, receipt: receipt, to: timeout, completion: completion)
            }
        }
        guard receipt ?? 1 == 1 else { return completion(.success(false)) }
        received.hide(entry, until: now + timeout)
        save(true, completion: completion)
    }

    func message(_ key: MessageKey) -> QueuedMessage? {
        guard let entry = received[key], let event = entry.event else { return nil }
        return QueuedMessage(
            key: key,
            sentAt: event.event.time,
            isReceived: entry.hiddenUntil > now,
            content: event.content(in: queue)
        )
    }

    func moveReceivedToRows(then retry: @escaping () -> Void) -> Bool {
        guard host.isServing, !queue.isRemoved, received.hasEvents || mover.isWriting else {
            locks.noteAddedRows()
            return false
        }
        mover.empty(then: retry)
        return true
    }

    func skipBacklog(completion: @escaping (Result<Void, QueueFault>) -> Void) {
        guard !reader.phase.isClosed else { return completion(.success(())) }
        host.skipBacklog(reader.record.arn) { result in
            switch result {
            // Such a subscriber reads nothing any more.
            case .success, .failure(.revoked), .failure(.notFound): completion(.success(()))
            case .failure(.refused(let refusal)) where refusal.code == .noBus: completion(.success(()))
            case .failure(.refused(let refusal)):
                completion(.failure(.pull("A purge moves the subscriber to the end of its bus. \(refusal.message)")))
            case .failure: completion(.failure(.busy))
            }
        }
    }

    func noteQueueChanged() {
        locks.noteRemovedRows()
        if queue.isRemoved || !polls.isEmpty { reader.alarm.poke() }
    }
}
