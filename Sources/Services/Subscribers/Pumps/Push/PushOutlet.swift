import Accounting
import BusFeeds
import Delivery
import EventModel
import Metrics
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Hands a bounded window of a subscriber's events to the delivery driver.
final class PushOutlet {
    private enum Purpose { case flow, probe, scout }

    private static let mostOpen: Int = 4_096
    private static let mostOpenBytes: Int = 8 << 20
    /// A FIFO subscriber looks this far ahead for other groups, however slow its target is.
    private static let smallestOrderedPage: Int = 256

    private(set) var outage: Outage?
    /// Whether the account had no storage for the last read.
    private(set) var isFull: Bool = false
    private let reader: FeedReader
    private let position: StoredPosition
    private let revisions: SubscriberRevisions
    private let host: PumpHost
    /// That of the latest read.
    private var purpose: Purpose = .flow
    private var pageSize = PageSize()
    private var lastPageBytes: Int = 0
    /// The version of a row that went with messages, until their write is known to have succeeded.
    private var doubtfulVersion: Int?
    /// The failures of events before this sequence are their own, because it was delivered while they waited.
    private var blamesBefore: UInt64 = 0

    init(_ reader: FeedReader, revisions: SubscriberRevisions) {
        self.reader = reader
        self.revisions = revisions
        position = reader.position
        host = reader.host
    }

    var isInDoubt: Bool { doubtfulVersion != nil }

    var unattempted: BacklogSize {
        guard host.isServing, !position.window.isEmpty, let key = revisions.current else { return .zero }
        return host.driver.unattempted(of: key)
    }

    /// Whether events that were handed back may be offered again only when all others have ended.
    private var needsEmptyWindow: Bool { reader.record.isOrdered || isInDoubt }
    private var isScouting: Bool { reader.isReading && purpose == .scout }

    func forgetOutage() { outage = nil }

    func beginRun() {
        blamesBefore = 0
        outage = nil
    }

    /// Takes back what the driver has not begun.
    func halt() {
        guard host.isServing, !position.window.isEmpty, let key = revisions.current else { return }
        handBack(host.driver.recall(key))
        reader.countMemory(asked: 0)
    }

    /// Another cell recognizes a delivery by its sequence, when only its response was lost.
    private func handBack(_ refs: [DeliveryRef]) {
        let isRemote: Bool = host.isServing && refs.first.map { host.router.targets.isPipelined($0.target) } == true
        position.window.handBack(refs.map { $0.event }, keepsRefs: isRemote)
        reader.noteHoles()
    }

    /// A failed write may have taken effect, and then the queue has the messages.
    func verifyWrite() {
        guard let version = doubtfulVersion else { return }
        guard host.clock.now >= reader.restsUntil else { return reader.alarm.wake(at: reader.restsUntil) }
        reader.beginRequest()
        position.readBack(version) { [self] result in
            defer { reader.endRequest() }
            guard case .success(let stored) = result else { return reader.rest(until: host.clock.now + .seconds(1)) }
            doubtfulVersion = nil
            guard let stored else { return }
            position.window.progress.include(stored)
            reader.noteHoles()
        }
    }

    /// The row for the write that puts some deliveries into the subscriber's queue.
    func row(after refs: [UInt64]) -> QueueSend.Row {
        defer { doubtfulVersion = position.window.progress.version }
        return position.row(.queued, after: refs)
    }

    /// Begins the next read, if one is due.
    func read() {
        // They belong to a pull queue that is gone.
        if !position.window.progress.receipts.isEmpty { position.window.progress.receipts = [] }
        guard reader.continuePass(mayOverlap: !needsEmptyWindow) else { return }
        if let outage { probe(in: outage, now: host.clock.now) } else { flow(now: host.clock.now) }
    }

    private func flow(now: Timestamp) {
        guard !reader.isReading, position.window.count < Self.mostOpen, position.window.bytes < Self.mostOpenBytes
        else { return }
        let waiting: BacklogSize = unattempted
        let size: Int = revisions.terms.batch.size
        let gathers: Bool = revisions.terms.batch.window > .zero
        let smallest: Int = reader.record.isOrdered ? Self.smallestOrderedPage : 1
        let wanted: Int = max(pageSize.events, smallest, gathers ? 2 * size : size)
        let bytes: Int = max(host.budget.grant(to: reader.account), gathers ? LogOffer.gatheredBytes : 0)
        guard Int(waiting.count) <= wanted / 2, Int(waiting.bytes) <= bytes else { return }
        pageSize.adapt(at: now)
        begin(.flow, from: position.window.readPosition, events: wanted)
    }

    private func probe(in outage: Outage, now: Timestamp) {
        let isEmpty: Bool = position.window.isEmpty
        // A target that is only busy goes on with its other attempts, which may take long.
        guard isEmpty || !needsEmptyWindow && !outage.isProbing && outage.failure?.isOwn != false else { return }
        guard now < outage.retryAt else {
            if isScouting { reader.cancelRead() }
            guard !reader.isReading, unattempted.count == 0 else { return }
            return begin(.probe, from: position.window.readPosition, events: 1)
        }
        reader.alarm.wake(at: outage.retryAt)
        guard !reader.isReading, isEmpty, let scout = outage.nextScout else { return }
        guard now >= scout.time else { return reader.alarm.wake(at: scout.time) }
        begin(.scout, from: BusPosition(epoch: position.window.progress.position.epoch, next: scout.from), events: 256)
    }

    /// Whether the account has storage and memory for further events. If not, the pump is woken later.
    private func findRoom() -> Bool {
        isFull = host.router.ledger[reader.account].excess(storing: 1) != nil
        guard isFull || host.store.unreserved != nil else { return reader.findMemory() }
        reader.rest(until: host.clock.now + .seconds(2) * reader.jitter)
        reader.alarm.wake(at: reader.restsUntil)
        return false
    }

    private func begin(_ purpose: Purpose, from: BusPosition, events: Int) {
        guard findRoom() else { return }
        // A read at the head is small unless the last page was large.
        let isBehind: Bool = from.next < reader.owner.head && purpose != .probe
        let granted: Int = host.budget.grant(to: reader.account)
        let bytes: Int = isBehind ? granted : min(granted, max(ReadBudget.smallestRead, 2 * lastPageBytes))
        self.purpose = purpose
        reader.read(from: from, events: events, bytes: bytes, isBehind: isBehind) { [weak self] in self?.take($0) }
    }

    private func take(_ page: FeedPage) {
        guard let key = revisions.current, page.events.isEmpty || findRoom() else { return }
        let isNewEpoch: Bool = page.next.epoch != position.window.progress.position.epoch
        guard reader.enterEpoch(of: page, isAtPosition: purpose != .scout) else { return outage = nil }
        if isNewEpoch { blamesBefore = 0 }
        guard purpose != .scout else { return sendScout(of: page, to: key) }
        let taken: [ReadWindow.Taken] = reader.take(page)
        if !taken.isEmpty {
            pageSize.notePage(at: host.clock.now)
            lastPageBytes = taken.reduce(0) { $0 + $1.event.stored.count }
            if purpose == .flow { reader.add(.subscriberStartLatency, since: taken.map { $0.event.time }) }
            offer(taken, to: key)
        } else if position.window.isEmpty, page.next.next >= page.head || page.isLast {
            outage = nil
        }
    }

    private func sendScout(of page: FeedPage, to key: UInt64) {
        let targets: TargetDispatcher = host.router.targets
        let group: ((RetainedEvent) -> UInt64)? =
            reader.record.isOrdered ? { targets.key(of: $0.stored, target: key) } : nil
        guard let event = outage?.chooseScout(of: page, position.window.progress, key: group, using: &host.generator)
        else { return }
        offer([position.window.open(event, through: event.sequence + 1, number: host.store.nextSequence)], to: key)
    }

    /// Gives events of the window to the delivery driver.
    func offer(_ events: [ReadWindow.Taken], to key: UInt64) {
        // These sequences could be given out again after a crash.
        guard host.store.unreserved == nil else {
            _ = position.window.remove(events.map { $0.ref })
            position.window.forgetRefs()
            return reader.noteHoles()
        }
        if host.readers[key] == nil { host.readers[key] = PumpHost.Weak(outlet: self) }
        var offer = LogOffer(
            events.map {
                LogOffer.Event(
                    sequence: $0.ref,
                    bytes: $0.event.stored,
                    mayRepeat: $0.mayRepeat,
                    isBlamed: $0.event.sequence < blamesBefore
                )
            }
        )
        offer.parksWhileDown = revisions.terms.hasRetryPolicy
        if outage == nil { offer.batch = revisions.terms.batch } else { outage?.isProbing = true }
        host.driver.accept(offer, target: key, from: self)
    }
}

extension PushOutlet: LogReader {
    func finish(_ refs: [DeliveryRef], as ending: LogEnding) {
        if ending != .diverted {
            reader.add(.subscriberEndLatency, since: refs.compactMap { position.window.time(of: $0.event) })
        }
        let ended: (sequences: [Range<UInt64>], count: Int) = reader.finish(refs.map { $0.event })
        guard let last = ended.sequences.last else { return }
        if host.isServing, let book = host.router.catalog.state.revision(refs[0].target)?.book {
            host.router.context.books[book, default: BusBook()].created += UInt64(ended.count)
        }
        switch ending {
        case .settled:
            doubtfulVersion = nil
            // Other targets of this cell settle their deliveries without the position.
            if !host.isServing || !host.router.targets.storesPositions(refs[0].target) { fallthrough }
        case .delivered: position.save(within: reader.isRunning ? PumpHost.saveDelay : .zero)
        case .diverted: position.save(within: .zero)
        }
        if let over = outage.take() {
            if ending != .diverted { blamesBefore = last.lowerBound }
            if let pause = over.failure?.retryAfter, pause > .zero { reader.rest(until: over.retryAt) }
            if isScouting { reader.cancelRead() }
        }
        reader.alarm.poke()
    }

    func takeBack(_ refs: [DeliveryRef], because stall: LogStall) {
        handBack(refs)
        reader.cancelRead()
        var state: Outage = outage ?? Outage(since: host.clock.now)
        state.note(stall, position: position.window.progress.position.next, now: host.clock.now, jitter: reader.jitter)
        outage = state
        blamesBefore = 0
        pageSize.noteFailure()
        reader.alarm.poke()
    }

    func row(afterParking refs: [DeliveryRef]) -> QueueSend.Row? {
        let own: [UInt64] = refs.map { $0.event }
        return position.window.sequences(of: own).isEmpty ? nil : position.row(.parked, after: own)
    }

    func noteRoom() { reader.alarm.poke() }

    func noteReturn() {
        outage?.retryNow()
        reader.alarm.poke()
    }
}
