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

/// Reads the events of one subscriber, and hands a bounded window of them to the delivery driver.
///
/// Every change only calls ``poke()``. On a later turn, ``advance()`` compares what is with what should be, and takes the next step.
final class SubscriberPump {
    private enum Purpose { case flow, probe, scout }

    private static let largestPage: Int = 1_024
    private static let mostOpen: Int = 4_096
    private static let mostOpenBytes: Int = 8 << 20
    /// A FIFO subscriber looks this far ahead for other groups, however slow its target is.
    private static let smallestOrderedPage: Int = 256

    private(set) var record: SubscriberRecord
    let revisions: SubscriberRevisions
    private(set) var window: ReadWindow
    private(set) var owner: OwnerLink = OwnerLink()
    private(set) var outage: Outage?
    private(set) var isFull: Bool = false
    /// What a crash cannot undo.
    private(set) var saved: Progress
    /// Whether the pump waits in the host's list of unsaved positions.
    var isListed: Bool = false

    private let host: PumpHost
    private var isHeld: Bool = false
    private var isClosed: Bool = false
    private var isPoked: Bool = false
    private var timer: (token: TimerToken, due: Timestamp)?
    /// Requests to the owner and the store that are under way, other than reads of events and lazy writes.
    private var requests: Int = 0
    private var savings: Int = 0
    private var afterRequests: [() -> Void] = []
    private var read: (number: Int, purpose: Purpose)?
    private var reads: Int = 0
    private var use: ReadBudget.Use = ReadBudget.Use()
    private var isInLine: Bool = false
    private var pageEvents: Int = 16
    private var lastPageBytes: Int = 0
    private var pageTakenAt: Timestamp?
    private var restsUntil: Timestamp = .zero
    /// Whether events were handed back, so that the next read begins at the position.
    private var hasHoles: Bool = false
    /// Whether the next page belongs to another epoch, or there is none, so that the window has to empty first.
    private var mustDrain: Bool = false
    private var isTargetChecked: Bool = false
    /// The version of a row that went with messages, until their write is known to have succeeded.
    private var doubtfulVersion: Int?
    /// The failures of events before this sequence are their own, because it was delivered while they waited.
    private var blamesBefore: UInt64 = 0

    init(_ record: SubscriberRecord, progress: Progress?, host: PumpHost) {
        (self.record, self.host, revisions) = (record, host, SubscriberRevisions(host.router))
        saved = progress.flatMap { $0.run == record.run.number ? $0 : nil } ?? Progress(record.run, after: progress)
        window = ReadWindow(saved)
    }

    var account: AccountID { record.arn.account }
    var isAtRest: Bool { window.isEmpty && requests == 0 && savings == 0 && (isClosed || doubtfulVersion == nil) }

    /// The progress in the present run, also while attempts of the former one are ending.
    var progress: Progress {
        window.progress.run == record.run.number ? window.progress : Progress(record.run, after: window.progress)
    }

    /// The position before which the subscriber will need nothing, also after a crash.
    var safePosition: BusPosition { saved.run == record.run.number ? saved.position : record.run.origin }

    /// What the owner is told. One that has ended needs nothing of the log.
    var heldPosition: BusPosition { saved.hasEnded && progress.hasEnded ? .finished : safePosition }

    private var isRunning: Bool {
        !isClosed && !isHeld && record.isRunning && !record.isRevoked && host.isActive(account) && !host.isDraining
    }

    private var jitter: Double { Double.random(in: 0.5...1, using: &host.generator) }

    func update(_ new: SubscriberRecord) {
        let old: SubscriberRecord = record
        record = new
        revisions.setStopped(!new.isRunning)
        if new.attachment != old.attachment || new.run != old.run {
            owner.isAttached = false
            owner.clearRefusal()
        }
        if new.attachment != old.attachment || new.run != old.run || new.configuration != old.configuration {
            isTargetChecked = false
            outage = nil
            halt()
            // The events of a new filter must get rising sequences.
            if new.filter != old.filter { window.forgetRefs() }
        }
        if !new.isRunning { host.save(self, within: .zero) }
        poke()
    }

    /// Ends the pump of a subscriber that is deleted or has left the cell. Attempts under way may still end.
    func close() {
        isClosed = true
        advance()
    }

    func poke() {
        guard !isPoked else { return }
        isPoked = true
        host.clock.yield(for: .account(account), as: "subscribers") { [self] in
            isPoked = false
            advance()
        }
    }

    /// Lets the caller talk to the owner until ``release()``. Calls the action when no request of the pump can overtake it.
    func hold(then action: @escaping () -> Void) {
        isHeld = true
        halt()
        if requests == 0 { action() } else { afterRequests.append(action) }
    }

    /// The owner may have taken a change that was not stored, so the pump attaches again.
    func release() {
        (isHeld, owner.isAttached) = (false, false)
        poke()
    }

    private func wake(at time: Timestamp) {
        if let timer {
            guard time < timer.due else { return }
            host.clock.cancel(timer.token)
        }
        let token: TimerToken = host.clock.schedule(after: max(.zero, time - host.clock.now), for: .account(account)) {
            [weak self] in
            self?.timer = nil
            self?.advance()
        }
        timer = (token, time)
    }

    private func endRequest() {
        requests -= 1
        poke()
        guard requests == 0 else { return }
        let actions: [() -> Void] = afterRequests
        afterRequests = []
        for action in actions { action() }
    }

    /// Ends the read, and takes back what the driver has not begun.
    private func halt() {
        cancelRead()
        guard host.isServing, !window.isEmpty, let key = revisions.current else { return }
        handBack(host.driver.recall(key))
        countMemory(asked: 0)
    }

    /// Another cell recognizes a delivery by its sequence, when only its response was lost.
    private func handBack(_ refs: [DeliveryRef]) {
        let isRemote: Bool = host.isServing && refs.first.map { host.router.targets.isPipelined($0.target) } == true
        window.handBack(refs.map { $0.event }, keepsRefs: isRemote)
        hasHoles = true
    }

    private func cancelRead() {
        guard read != nil else { return }
        read = nil
        host.feed.cancelRead(on: record.link)
        countMemory(asked: 0)
    }

    private var unattempted: BacklogSize {
        guard host.isServing, !window.isEmpty, let key = revisions.current else { return .zero }
        return host.driver.unattempted(of: key)
    }

    private func countMemory(asked: Int) {
        let new: ReadBudget.Use = ReadBudget.Use(waiting: Int(unattempted.bytes), asked: asked)
        if new != use { host.budget.change(from: use, to: new, of: account) }
        use = new
    }

    private func advance() {
        guard host.isServing else { return cancelRead() }
        countMemory(asked: use.asked)
        if !isRunning { halt() }
        if isClosed, window.isEmpty, requests == 0 { return letGo() }
        guard requests == 0, !isClosed else { return }
        let now: Timestamp = host.clock.now
        if let version = doubtfulVersion, window.isEmpty {
            return now < restsUntil ? wake(at: restsUntil) : verifyWrite(of: version)
        }
        guard !isHeld, !record.isRevoked, host.isActive(account) else { return }
        if window.progress.run != record.run.number {
            guard window.isEmpty else { return }
            window = ReadWindow(progress)
            (hasHoles, mustDrain, blamesBefore, outage) = (false, false, 0, nil)
        }
        guard now >= max(owner.retryAt, restsUntil) else { return wake(at: max(owner.retryAt, restsUntil)) }
        guard owner.isAttached else { return attach() }
        guard isRunning, !window.progress.hasEnded else { return }
        isTargetChecked = isTargetChecked || revisions.fits(record)
        guard isTargetChecked else { return window.isEmpty ? renewTarget() : () }
        if window.isEmpty { mustDrain = false }
        guard !mustDrain, !hasHoles || window.isEmpty || !needsEmptyWindow else { return }
        if hasHoles {
            hasHoles = false
            window.restart()
        }
        if let outage { probe(in: outage, now: now) } else { flow(now: now) }
    }

    /// Whether events that were handed back may be offered again only when all others have ended.
    private var needsEmptyWindow: Bool { record.isOrdered || doubtfulVersion != nil }

    private func letGo() {
        if let key = revisions.current { host.readers[key] = nil }
        revisions.release()
    }

    private func renewTarget() {
        let former: UInt64? = revisions.current
        requests += 1
        revisions.renew(for: record) { [self] isStored in
            if isStored, let former {
                host.readers[former] = nil
                window.forgetRefs()
            }
            if !isStored { restsUntil = host.clock.now + .seconds(1) }
            revisions.setStopped(!record.isRunning)
            endRequest()
        }
    }

    /// A failed write may have taken effect, and then the queue has the messages.
    private func verifyWrite(of version: Int) {
        requests += 1
        host.store.configuration(keys: [PositionRows.key(of: record.arn, kind: .queued)]) { [self] result in
            defer { endRequest() }
            guard case .success(let entries) = result else {
                restsUntil = host.clock.now + .seconds(1)
                return
            }
            doubtfulVersion = nil
            guard let stored = entries[0].flatMap({ Progress(bytes: $0.value) }), stored.version == version,
                stored.position.epoch == window.progress.position.epoch, stored.run == window.progress.run
            else { return }
            window.progress.include(stored)
            hasHoles = true
        }
    }
}

/// Reading.
extension SubscriberPump {
    private func flow(now: Timestamp) {
        guard read == nil, window.count < Self.mostOpen, window.bytes < Self.mostOpenBytes else { return }
        let waiting: BacklogSize = unattempted
        let (size, gathers): (Int, Bool) = (revisions.terms.batch.size, revisions.terms.batch.window > .zero)
        let wanted: Int = max(pageEvents, record.isOrdered ? Self.smallestOrderedPage : 1, gathers ? 2 * size : size)
        let bytes: Int = max(host.budget.grant(to: account), gathers ? LogOffer.gatheredBytes : 0)
        guard Int(waiting.count) <= wanted / 2, Int(waiting.bytes) <= bytes else { return }
        // A page lasts about a second, so a slow target holds little memory.
        if let taken = pageTakenAt {
            pageEvents = now - taken < .seconds(1) ? min(Self.largestPage, pageEvents * 4) : max(1, pageEvents / 2)
        }
        pageTakenAt = nil
        begin(.flow, from: window.readPosition, events: wanted)
    }

    private func probe(in outage: Outage, now: Timestamp) {
        // A target that is only busy goes on with its other attempts, which may take long.
        guard window.isEmpty || !needsEmptyWindow && !outage.isProbing && outage.failure?.isOwn != false else { return }
        guard now < outage.retryAt else {
            if read?.purpose == .scout { cancelRead() }
            guard read == nil, unattempted.count == 0 else { return }
            return begin(.probe, from: window.readPosition, events: 1)
        }
        wake(at: outage.retryAt)
        guard read == nil, window.isEmpty, let scout = outage.nextScout else { return }
        guard now >= scout.time else { return wake(at: scout.time) }
        begin(.scout, from: BusPosition(epoch: window.progress.position.epoch, next: scout.from), events: 256)
    }

    /// Whether the account has storage and memory for further events. If not, the pump is woken later.
    private func findRoom() -> Bool {
        isFull = host.router.ledger[account].excess(storing: 1) != nil
        guard !isFull, host.store.unreserved == nil else {
            restsUntil = host.clock.now + .seconds(2) * jitter
            wake(at: restsUntil)
            return false
        }
        guard !host.budget.hasRoom(for: account) else { return true }
        guard !isInLine else { return false }
        isInLine = true
        host.budget.wait(for: account) { [weak self] in
            self?.isInLine = false
            self?.poke()
        }
        return false
    }

    private func begin(_ purpose: Purpose, from: BusPosition, events: Int) {
        guard findRoom() else { return }
        // A read at the head may wait for days, so it reserves nothing, and is small unless the last page was large.
        let isBehind: Bool = from.next < owner.head && purpose != .probe
        let granted: Int = host.budget.grant(to: account)
        let bytes: Int = isBehind ? granted : min(granted, max(ReadBudget.smallestRead, 2 * lastPageBytes))
        reads += 1
        let number: Int = reads
        read = (number, purpose)
        countMemory(asked: isBehind ? bytes : 0)
        let request: FeedRead = FeedRead(
            link: record.link,
            from: from,
            liveFrom: record.run.head,
            until: record.end,
            events: events,
            bytes: bytes
        )
        if owner.refusal != nil { forgetRefusal(ifStillReading: number) }
        host.feed.read(request) { [weak self] result in
            guard let self, read?.number == number, host.isServing else { return }
            read = nil
            switch result {
            case .failure(let refusal): note(refusal)
            case .success(let page): if isRunning { take(page, for: purpose) }
            }
            countMemory(asked: 0)
            poke()
        }
    }

    /// A read that is not refused may have nothing to tell for a long time.
    private func forgetRefusal(ifStillReading number: Int) {
        _ = host.clock.schedule(after: .seconds(5), for: .account(account)) { [weak self] in
            if self?.read?.number == number { self?.owner.doubtRefusal() }
        }
    }

    private func take(_ page: FeedPage, for purpose: Purpose) {
        owner.note(page)
        guard let key = revisions.current, page.events.isEmpty || findRoom() else { return }
        if page.next.epoch != window.progress.position.epoch {
            guard window.isEmpty, purpose != .scout, window.cursor == window.progress.position.next else {
                (mustDrain, hasHoles, outage) = (true, true, nil)
                return
            }
            let first: UInt64 = page.gap?.sequences.lowerBound ?? page.events.first?.sequence ?? page.next.next
            window.enter(BusPosition(epoch: page.next.epoch, next: min(first, window.cursor)))
            blamesBefore = 0
        }
        guard purpose != .scout else { return sendScout(of: page, to: key) }
        if let gap = page.gap, window.progress.note(gap) {
            host.onGap(self, gap)
            host.save(self, within: .zero)
        }
        let before: UInt64 = window.progress.position.next
        let taken = window.take(page) { [store = host.store] in store.nextSequence() }
        count(passed: before, matched: 0)
        if !taken.isEmpty {
            pageTakenAt = host.clock.now
            lastPageBytes = taken.reduce(0) { $0 + $1.event.stored.count }
            if purpose == .flow { add(.subscriberStartLatency, since: taken.map { $0.event.time }) }
            offer(taken, to: key)
        } else if window.isEmpty, page.next.next >= page.head || page.isLast {
            outage = nil
        }
        guard page.isLast else { return }
        mustDrain = true
        window.progress.hasEnded = window.isEmpty && window.progress.position.next >= window.cursor
        if window.progress.hasEnded { host.save(self, within: .zero) }
    }

    private func sendScout(of page: FeedPage, to key: UInt64) {
        let targets: TargetDispatcher = host.router.targets
        let group: ((RetainedEvent) -> UInt64)? = record.isOrdered ? { targets.key(of: $0.stored, target: key) } : nil
        guard let event = outage?.chooseScout(of: page, window.progress, key: group, using: &host.generator) else {
            return
        }
        offer([window.open(event, through: event.sequence + 1, number: host.store.nextSequence)], to: key)
    }

    private func offer(_ events: [ReadWindow.Taken], to key: UInt64) {
        // These sequences could be given out again after a crash.
        guard host.store.unreserved == nil else {
            _ = window.remove(events.map { $0.ref })
            window.forgetRefs()
            hasHoles = true
            return
        }
        if host.readers[key] == nil { host.readers[key] = PumpHost.Weak(pump: self) }
        var offer: LogOffer = LogOffer(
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

    private func add(_ metric: Metric, since times: [Timestamp]) {
        guard host.isServing else { return }
        let (tally, now): (Tally, Timestamp) = (host.tally(of: record), host.clock.wall)
        for time in times { tally.add(metric, Int(max(0, now.milliseconds - time.milliseconds))) }
    }

    private func count(passed former: UInt64, matched: Int) {
        let passed: UInt64 = window.progress.position.next - former
        guard host.isServing, passed > 0 || matched > 0 else { return }
        let tally: Tally = host.tally(of: record)
        tally.count(.filterEvaluated, times: Int(clamping: passed))
        tally.count(.filterMatched, times: matched)
    }
}

/// The owner of the bus.
extension SubscriberPump {
    private func attach() {
        let sent: SubscriberRecord = record
        let start: FeedStart = .position(heldPosition)
        cancelRead()
        requests += 1
        host.feed.perform(.attach(sent.attachment, start), on: sent.link) { [self] result in
            switch result {
            case .failure(let refusal): note(refusal)
            case .success(let status):
                owner.note(status, now: host.clock.now)
                owner.isAttached = sent.attachment == record.attachment && sent.run == record.run
                if case .position(let position) = start { owner.reported = position }
                if owner.refusal?.code == .unattached || !record.isRunning { owner.doubtRefusal() }
            }
            endRequest()
        }
    }

    /// Stores the position, tells it to the owner, and learns the lag. `then` is called in any case.
    func report(then: (() -> Void)? = nil) {
        host.save(self, within: .zero) { [self] in
            guard host.isServing, !isHeld, !isClosed, !record.isRevoked else { return then?() ?? () }
            let position: BusPosition = heldPosition
            requests += 1
            host.feed.perform(.report(position), on: record.link) { [self] result in
                switch result {
                case .failure(let refusal): note(refusal)
                case .success(let status):
                    owner.note(status, now: host.clock.now)
                    owner.reported = position
                    if !record.isRunning || owner.refusal?.code == .unavailable { owner.clearRefusal() }
                }
                endRequest()
                then?()
            }
        }
    }

    private func note(_ refusal: FeedRefusal) {
        owner.note(refusal, now: host.clock.now, jitter: jitter)
        if refusal.code == .revoked, host.isServing { host.onRevoked(record.arn) }
    }
}

/// The stored position.
extension SubscriberPump {
    var isUnsaved: Bool {
        var present: Progress = window.progress
        present.version = saved.version
        return present != saved
    }

    /// The progress to write; nil if there is nothing new, or the account must not change.
    func beginSaving() -> Progress? {
        guard isUnsaved, !isClosed, !host.router.resourceStorage.isPaused(account) else { return nil }
        savings += 1
        window.progress.version += 1
        return window.progress
    }

    func endSaving(_ progress: Progress, isSaved: Bool) {
        savings -= 1
        if isSaved { saved = progress } else { host.save(self, within: PumpHost.saveDelay) }
    }

    /// The row for the write that puts some deliveries into the subscriber's queue.
    func row(after refs: [UInt64]) -> QueueSend.Row {
        defer { doubtfulVersion = window.progress.version }
        return row(.queued, after: refs)
    }

    private func row(_ kind: PositionRows.Kind, after refs: [UInt64]) -> QueueSend.Row {
        window.progress.version += 1
        var progress: Progress = window.progress
        for sequences in window.sequences(of: refs) { progress.finish(sequences) }
        return QueueSend.Row(key: PositionRows.key(of: record.arn, kind: kind), value: progress.bytes)
    }
}

extension SubscriberPump: LogReader {
    func finish(_ refs: [DeliveryRef], as ending: LogEnding) {
        let (before, open): (UInt64, Int) = (window.progress.position.next, window.count)
        if ending != .diverted { add(.subscriberEndLatency, since: refs.compactMap { window.time(of: $0.event) }) }
        let ranges: [Range<UInt64>] = window.remove(refs.map { $0.event })
        guard let last = ranges.last else { return }
        for sequences in ranges { window.progress.finish(sequences) }
        count(passed: before, matched: open - window.count)
        if host.isServing, let book = host.router.catalog.state.revision(refs[0].target)?.book {
            host.router.context.books[book, default: BusBook()].created += UInt64(open - window.count)
        }
        switch ending {
        case .settled:
            doubtfulVersion = nil
            // Other targets of this cell settle their deliveries without the position.
            if !host.isServing || !host.router.targets.storesPositions(refs[0].target) { fallthrough }
        case .delivered: host.save(self, within: isRunning ? PumpHost.saveDelay : .zero)
        case .diverted: host.save(self, within: .zero)
        }
        if let ended = outage {
            if ending != .diverted { blamesBefore = last.lowerBound }
            if let pause = ended.failure?.retryAfter, pause > .zero { restsUntil = ended.retryAt }
            if read?.purpose == .scout { cancelRead() }
            outage = nil
        }
        poke()
    }

    func takeBack(_ refs: [DeliveryRef], because stall: LogStall) {
        handBack(refs)
        cancelRead()
        var state: Outage = outage ?? Outage(since: host.clock.now)
        state.note(stall, position: window.progress.position.next, now: host.clock.now, jitter: jitter)
        (outage, blamesBefore, pageTakenAt) = (state, 0, nil)
        pageEvents = max(16, pageEvents / 2)
        poke()
    }

    func row(afterParking refs: [DeliveryRef]) -> QueueSend.Row? {
        let own: [UInt64] = refs.map { $0.event }
        return window.sequences(of: own).isEmpty ? nil : row(.parked, after: own)
    }

    func noteRoom() { poke() }

    func noteReturn() {
        outage?.retryNow()
        poke()
    }
}
