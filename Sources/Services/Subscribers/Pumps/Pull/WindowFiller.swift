import AccessPolicy
import BusFeeds
import Delivery
import EventModel
import Metrics
import Queues
import RetainedModel
import Router
import SansIO
import StorePorts

/// Reads ahead for the consumers of a pull queue, and only while there are some.
final class WindowFiller {
    private struct Demand {
        /// The messages that the latest receive has asked for.
        var limit: Int
        var time: Timestamp
        /// Whether the owner has told its head since the demand began.
        var head: HeadKnowledge = .unknown
    }

    private enum HeadKnowledge { case unknown, asked, known }

    /// How far it looks for an event that does not wait behind its group or its delay.
    private static let lookAhead: Int = 10_000
    /// The most events that wait to become dead letters.
    private static let mostUnfit: Int = 1_024
    /// The estimate of the backlog follows about so many recent events.
    private static let sampleSize: Double = 100_000

    private(set) var ahead = ReadAhead()
    /// Whether the latest receive found only events that must wait.
    var isStarved: Bool = false
    /// Until then, the subscriber is taken to lack the permission for its queue.
    private(set) var blockedUntil: Timestamp = .zero
    /// The sequence of the latest event that the subscriber was found to get.
    private(set) var lastMatch: UInt64?
    private let queue: PullQueue
    private let reader: FeedReader
    private let revisions: SubscriberRevisions
    private let received: ReceivedEvents
    /// Makes dead letters of the events that give no message.
    private let letters: PushOutlet
    private var demand: Demand?
    private var hasBegun: Bool = false
    /// How often in a row the owner has not confirmed what was read ahead.
    private var rejections: Int = 0
    /// The events whose expressions are being evaluated.
    private var rendering: [ReadWindow.Taken] = []
    /// Those of the owner's grant under which the events were read.
    private var limits: [EventLimit] = []
    private var naming: MessageNaming?
    private var pageSize = PageSize()
    private var usualBytes: Int = 2 << 10
    private var sample: (matched: Double, scanned: Double) = (0, 0)
    private var host: PumpHost { reader.host }
    private var position: StoredPosition { reader.position }

    init(
        _ queue: PullQueue,
        reader: FeedReader,
        revisions: SubscriberRevisions,
        received: ReceivedEvents,
        letters: PushOutlet
    ) {
        self.queue = queue
        self.reader = reader
        self.revisions = revisions
        self.received = received
        self.letters = letters
    }

    var target: PullTarget? {
        host.isServing ? revisions.current.flatMap { PullTarget($0, in: host.router.targets) } : nil
    }
    /// Whether the progress has every event that has become a row.
    var isWindowClear: Bool { position.window.isEmpty && !letters.isInDoubt }
    /// The most events for ``mayDeliver(_:)``. The owner's check has a budget, which many kinds of events can exceed.
    var checkLimit: Int { max(1, 4_096 >> (3 * max(0, rejections - 1))) }
    var hasDemand: Bool { demand != nil }
    var isLookAheadFull: Bool {
        ahead.count >= Self.lookAhead || ahead.bytes >= 8 * host.budget.grant(to: reader.account)
    }

    /// Whether no further event can be expected within a moment.
    var isCaughtUp: Bool {
        guard rendering.isEmpty else { return false }
        guard reader.isRunning, !reader.progress.hasEnded, reader.pass != .atEnd,
            host.clock.now >= max(blockedUntil, reader.resumesAt)
        else { return true }
        guard reader.isReading else { return !needsPage }
        return demand?.head == .known && position.window.cursor >= reader.owner.head
    }

    /// The events that were not received. Of those that are not read yet, it counts the share that has matched so far.
    var waiting: UInt64 {
        let progress: Progress = reader.progress
        let owner: OwnerLink = reader.owner
        let read = UInt64(ahead.count + rendering.count)
        guard !progress.hasEnded, reader.pass != .atEnd, !reader.record.isRevoked else { return read }
        // After a restore of the bus, only its owner can compare the position with the head.
        if let status = owner.status, status.position.epoch > progress.position.epoch {
            return max(read, owner.head - min(owner.head, status.position.next))
        }
        let cursor: UInt64 =
            reader.isInPresentRun && reader.pass == .continuous ? position.window.cursor : progress.position.next
        var unread: UInt64 = owner.head - min(owner.head, cursor)
        for done in progress.done.ranges where done.upperBound > cursor {
            unread -= min(unread, done.upperBound - max(cursor, done.lowerBound))
        }
        if reader.isInPresentRun { unread -= min(unread, UInt64(received.entries.count { $0.sequence >= cursor })) }
        let share: Double = sample.scanned > 0 ? sample.matched / sample.scanned : 1
        return read + min(unread, max(1, UInt64((Double(unread) * share).rounded())))
    }

    /// Notes that a consumer wants messages. A limit of zero asks only whether there is one.
    func noteDemand(of limit: Int) {
        let isNew: Bool = demand == nil
        if isNew { demand = Demand(limit: 1, time: .zero) }
        demand?.time = host.clock.now
        if limit > 0 { demand?.limit = limit }
        if isNew || !reader.isReading && needsPage { reader.alarm.poke() }
    }

    /// Frees the memory when the consumers have gone.
    func expireDemand() {
        guard let time = demand?.time else { return }
        let end: Timestamp = time + .seconds(ahead.bytes > 256 << 10 ? 10 : 60)
        guard host.clock.now >= end else { return reader.alarm.wake(at: end) }
        guard !queue.isAwaited, !received.hasRestored else {
            demand?.time = host.clock.now
            return expireDemand()
        }
        demand = nil
        drop()
    }

    /// Forgets what was read ahead, together with some events that were taken from there. They are read again when needed.
    func drop(with others: [PulledEvent] = []) {
        reader.cancelRead()
        naming = nil
        isStarved = false
        let refs: [UInt64] = (others + ahead.events).map { $0.ref } + rendering.map { $0.ref }
        guard !refs.isEmpty else { return }
        ahead = ReadAhead()
        rendering = []
        position.window.handBack(refs, keepsRefs: false)
        reader.noteHoles()
        reader.countMemory()
        reader.alarm.poke()
    }

    func remove(_ events: [PulledEvent]) { ahead.remove(events) }

    func beginRun() { lastMatch = nil }

    /// Whether events that were read ahead may become messages now. What the owner no longer allows is dropped.
    func mayDeliver(_ events: [PulledEvent]) -> Bool {
        guard let first = events.first, isPermitted() else { return false }
        var page = FeedPage(
            events: events.map { $0.event },
            next: position.window.readPosition,
            head: reader.owner.head
        )
        page.limits = limits
        guard !host.feed.mayStillUse(page, readAt: first.readAt, on: reader.record.link) else {
            rejections = max(0, rejections - 1)
            return true
        }
        rejections = min(rejections + 1, 5)
        if rejections > 2 { reader.rest(until: host.clock.now + .milliseconds(250)) }
        drop()
        return false
    }

    /// Whether the subscriber may send to its queue.
    private func isPermitted() -> Bool {
        if let target, target.obstacle == nil { return true }
        blockedUntil = host.clock.now + .seconds(1)
        reader.alarm.poke()
        return false
    }

    /// Counts events that have become messages.
    func noteDelivered(_ events: [PulledEvent]) {
        guard !events.isEmpty, let target else { return }
        let now: Timestamp = host.clock.now
        target.noteDelivered(events.map { Self.attempt(of: $0.event, ref: $0.delivery.ref, at: now) })
        queue.count(arrived: events.map { $0.delivery })
        reader.add(.subscriberEndLatency, since: events.map { $0.event.time })
    }

    private static func attempt(of event: RetainedEvent, ref: DeliveryRef, at now: Timestamp) -> DeliveryAttempt {
        var attempt = DeliveryAttempt(unstored: event.stored, ref: ref, at: now)
        attempt.source = .log
        return attempt
    }

    private var needsPage: Bool {
        if received.hasRestored { return true }
        guard let limit = demand?.limit, position.window.count - ahead.count - received.count < Self.mostUnfit else {
            return false
        }
        if ahead.count < limit, ahead.bytes < QueueReceipt.largeBytes { return true }
        if isStarved, !isLookAheadFull { return true }
        return ahead.count <= pageSize.events / 2 && ahead.bytes <= host.budget.grant(to: reader.account) && limit > 1
    }

    /// Begins the next read, if one is due.
    func read() {
        // What was pushed before the pull queue came has to become rows first.
        hasBegun = hasBegun || isWindowClear
        guard hasBegun else { return }
        // An event that the delivery driver has handed back comes before those that were read ahead.
        if reader.pass == .hasHoles || reader.pass == .leavingEpoch { drop() }
        if reader.pass == .leavingEpoch { received.hurry() }
        guard reader.continuePass(mayOverlap: true), !reader.isReading, rendering.isEmpty, needsPage else { return }
        let now: Timestamp = host.clock.now
        let resumesAt: Timestamp = max(blockedUntil, letters.outage?.retryAt ?? .zero)
        guard now >= resumesAt else { return reader.alarm.wake(at: resumesAt) }
        guard isPermitted() else { return }
        guard reader.findMemory() else {
            received.hurry(receivedUntil: now + .seconds(-1))
            return reader.alarm.wake(at: now + .seconds(1))
        }
        let limit: Int = demand?.limit ?? 1
        pageSize.adapt(at: now)
        position.window.skipFinished()
        let from: BusPosition = position.window.readPosition
        let isBehind: Bool = from.next < reader.owner.head
        let bytes: Int = min(FeedRead.maximumBytes, max(host.budget.grant(to: reader.account), limit * usualBytes))
        reader.read(from: from, events: max(pageSize.events, 2 * limit), bytes: bytes, isBehind: isBehind) {
            [weak self] in
            self?.take($0, from: from.next)
        }
        // At the head, the read does not end. A receive without a wait has to learn that nothing will come.
        guard !isBehind, demand?.head == .unknown else { return }
        demand?.head = .asked
        reader.report { [weak self] in
            self?.demand?.head = .known
            self?.reader.alarm.poke()
        }
    }

    private func take(_ page: FeedPage, from: UInt64) {
        demand?.head = .known
        let isNewEpoch: Bool = page.next.epoch != position.window.progress.position.epoch
        guard let key = revisions.current, let target, reader.enterEpoch(of: page) else { return }
        if isNewEpoch {
            received.reset()
            lastMatch = nil
        }
        if !page.events.isEmpty, page.limits != limits {
            limits = page.limits
            guard ahead.isEmpty else { return drop() }
        }
        count(page, from: isNewEpoch ? page.next.next : from)
        let taken: [ReadWindow.Taken] = reader.take(page)
        received.removeRestored(where: position.window.progress.contains)
        guard let first = taken.first else { return }
        let now: Timestamp = host.clock.now
        pageSize.notePage(at: now)
        usualBytes = taken.reduce(0) { $0 + $1.event.stored.count } / taken.count + 64
        rendering = taken
        target.render(taken.map { Self.attempt(of: $0.event, ref: DeliveryRef(event: $0.ref, target: key), at: now) }) {
            [weak self] results in
            guard let self, rendering.first?.ref == first.ref, host.isServing else { return }
            add(results, for: key, readAt: now)
            reader.countMemory()
            reader.alarm.poke()
            queue.wakeConsumers()
        }
    }

    private func count(_ page: FeedPage, from: UInt64) {
        let start: UInt64 = max(from, page.gap?.sequences.upperBound ?? 0)
        guard page.next.next > start else { return }
        let weight: Double = sample.scanned > Self.sampleSize ? 0.5 : 1
        sample.matched = sample.matched * weight + Double(page.events.count)
        sample.scanned = sample.scanned * weight + Double(page.next.next - start)
    }

    /// Takes the messages of the events that were being rendered.
    private func add(_ results: [Result<QueueDelivery, DeliveryFailure>], for key: UInt64, readAt: Timestamp) {
        let epoch: UInt64 = position.window.progress.position.epoch
        let naming: MessageNaming =
            self.naming.flatMap { $0.epoch == epoch ? $0 : nil } ?? MessageNaming(reader.record, epoch: epoch)
        self.naming = naming
        let all: [ReadWindow.Taken] = rendering
        rendering = []
        var unfit: [ReadWindow.Taken] = []
        for (index, (taken, result)) in zip(all, results).enumerated() {
            // A consumer has deleted it with a receipt from before a crash.
            guard !position.window.progress.contains(taken.event.sequence) else {
                reader.finish([taken.ref])
                continue
            }
            switch result {
            case .success(let delivery):
                let event = PulledEvent(taken.event, delivery: delivery, in: queue, naming: naming, readAt: readAt)
                if !received.complete(with: event) { ahead.append(event) }
                lastMatch = event.sequence
            case .failure(let failure) where failure.isRetryable:
                reader.unread(all[index...].map { $0.ref }, from: taken.event.sequence)
                // Expressions that have had their turn go on at once.
                if index == 0 { reader.rest(until: host.clock.now + .milliseconds(250)) }
                return bury(unfit, for: key)
            case .failure: unfit.append(taken)
            }
        }
        bury(unfit, for: key)
    }

    private func bury(_ unfit: [ReadWindow.Taken], for key: UInt64) {
        guard !unfit.isEmpty else { return letters.forgetOutage() }
        let sequences = Set(unfit.map { $0.event.sequence })
        received.removeRestored(where: sequences.contains)
        letters.offer(unfit, to: key)
    }
}
