import Accounting
import BusFeeds
import EventModel
import Metrics
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Reads the feed of one subscriber into its window, whether the events are pushed or pulled.
///
/// It attaches to the bus, follows epochs and gaps, keeps to the memory budget, and tells the owner the stored position.
final class FeedReader {
    /// What the catalog has decided.
    enum Phase {
        case open
        /// Somebody else talks to the owner.
        case held
        /// The subscriber is deleted or has left the cell, and attempts may still be ending.
        case closed
        case ended

        var isClosed: Bool { self == .closed || self == .ended }
    }

    enum State: Equatable {
        /// The owner may not have the subscriber's present attachment.
        case detached
        case attaching
        case idle
        case awaitingMemory
        case reading(number: Int)
    }

    /// Where the next read begins.
    enum Pass {
        /// Behind the last page.
        case continuous
        /// At the position, because events were handed back.
        case hasHoles
        /// The last page has reached the end point. One more read tells that when the window is empty.
        case atEnd
        /// The next page belongs to another epoch, so the window has to empty first.
        case leavingEpoch
    }

    let host: PumpHost
    let alarm: PumpAlarm
    let position: StoredPosition
    private(set) var record: SubscriberRecord
    private(set) lazy var subscriberText: String = record.arn.description
    private(set) var owner = OwnerLink()
    private(set) var phase: Phase = .open
    private(set) var state: State = .detached
    private(set) var pass: Pass = .continuous
    /// Requests to the owner and the store that are under way, other than reads of events and writes of the position.
    private(set) var requests: Int = 0
    private var waitingForRequests: [() -> Void] = []
    private(set) var restsUntil: Timestamp = .zero
    private var reads: Int = 0
    private var use = ReadBudget.Use()

    init(_ record: SubscriberRecord, progress: Progress?, host: PumpHost) {
        self.record = record
        self.host = host
        alarm = PumpAlarm(host.clock, account: record.arn.account)
        let start: Progress =
            progress.flatMap { $0.run == record.run.number ? $0 : nil } ?? Progress(record.run, after: progress)
        position = StoredPosition(start, of: record.arn, host: host)
    }

    var account: AccountID { record.arn.account }
    var isAttached: Bool { state != .detached && state != .attaching }
    var isReading: Bool { if case .reading = state { true } else { false } }
    var isAtRest: Bool { position.window.isEmpty && requests == 0 && !position.isSaving }
    var isInPresentRun: Bool { position.window.progress.run == record.run.number }
    var jitter: Double { Double.random(in: 0.5...1, using: &host.generator) }
    /// When it may read again after a refusal or a failure.
    var resumesAt: Timestamp { max(owner.retryAt, restsUntil) }

    var isRunning: Bool {
        phase == .open && record.isRunning && !record.isRevoked && host.isActive(account) && !host.isDraining
    }

    /// The progress in the present run, also while attempts of the former one are ending.
    var progress: Progress {
        isInPresentRun ? position.window.progress : Progress(record.run, after: position.window.progress)
    }

    /// The position before which the subscriber will need nothing, also after a crash.
    var safePosition: BusPosition {
        position.saved.run == record.run.number ? position.saved.position : record.run.origin
    }

    /// What the owner is told. One that has ended needs nothing of the log.
    var heldPosition: BusPosition { position.saved.hasEnded && progress.hasEnded ? .finished : safePosition }

    func update(_ new: SubscriberRecord) {
        if new.attachment != record.attachment || new.run != record.run {
            detach()
            owner.clearRefusal()
        }
        record = new
    }

    func hold() { if phase == .open { phase = .held } }

    /// The owner may have taken a change that was not stored, so the reader attaches again.
    func release() {
        if phase == .held { phase = .open }
        detach()
    }

    func close() {
        phase = .closed
        position.close()
    }

    func end() { phase = .ended }

    func rest(until time: Timestamp) { restsUntil = time }

    func beginRun() {
        position.window = ReadWindow(progress)
        pass = .continuous
    }

    func beginRequest() { requests += 1 }

    func endRequest() {
        requests -= 1
        alarm.poke()
        guard requests == 0 else { return }
        let actions: [() -> Void] = waitingForRequests
        waitingForRequests = []
        for action in actions { action() }
    }

    func afterRequests(_ action: @escaping () -> Void) {
        if requests == 0 { action() } else { waitingForRequests.append(action) }
    }

    /// Returns true if the reader is attached and does not rest. Otherwise it arranges for that.
    func attachWhenDue() -> Bool {
        guard host.clock.now >= resumesAt else {
            alarm.wake(at: resumesAt)
            return false
        }
        if state == .detached { attach() }
        return isAttached
    }

    private func detach() {
        cancelRead()
        if state != .attaching { state = .detached }
    }

    private func attach() {
        let sent: SubscriberRecord = record
        let start: BusPosition = heldPosition
        state = .attaching
        beginRequest()
        host.feed.perform(.attach(sent.attachment, .position(start)), on: sent.link) { [self] result in
            state = .detached
            switch result {
            case .failure(let refusal): note(refusal)
            case .success(let status):
                owner.note(status, now: host.clock.now)
                if sent.attachment == record.attachment, sent.run == record.run { state = .idle }
                owner.reported = start
                if owner.refusal?.code == .unattached || !record.isRunning { owner.doubtRefusal() }
            }
            endRequest()
        }
    }

    /// Stores the position, tells it to the owner, and learns the lag. `then` is called in any case.
    func report(then: (() -> Void)? = nil) {
        position.save(within: .zero) { [self] _ in
            guard host.isServing, phase == .open, !record.isRevoked else { return then?() ?? () }
            let reported: BusPosition = heldPosition
            beginRequest()
            host.feed.perform(.report(reported), on: record.link) { [self] result in
                switch result {
                case .failure(let refusal): note(refusal)
                case .success(let status):
                    owner.note(status, now: host.clock.now)
                    owner.reported = reported
                    if !record.isRunning || owner.refusal?.code == .unavailable { owner.clearRefusal() }
                }
                endRequest()
                then?()
            }
        }
    }

    private func note(_ refusal: FeedRefusal) {
        if refusal.code == .unattached { detach() }
        owner.note(refusal, now: host.clock.now, jitter: jitter)
        if refusal.code == .revoked, host.isServing { host.onRevoked(record.arn) }
    }

    /// Notes that events have left the window without having ended.
    func noteHoles() { if pass != .leavingEpoch { pass = .hasHoles } }

    /// Takes the events from a sequence on out of the window, so that the next read begins there.
    func unread(_ refs: [UInt64], from sequence: UInt64) {
        position.window.handBack(refs, keepsRefs: false)
        position.window.moveCursor(backTo: sequence)
        if pass == .atEnd { pass = .continuous }
    }

    /// Returns true if the next read can begin at the window's cursor. With `mayOverlap`, events that were handed back are read again
    /// while others are still in the window.
    func continuePass(mayOverlap: Bool) -> Bool {
        guard pass != .continuous else { return true }
        guard position.window.isEmpty || pass == .hasHoles && mayOverlap else { return false }
        cancelRead()
        pass = .continuous
        position.window.restart()
        return true
    }

    /// Whether the account has memory for further events. If not, the pump is woken later.
    func findMemory() -> Bool {
        guard !host.budget.hasRoom(for: account) else { return true }
        guard state == .idle else { return false }
        state = .awaitingMemory
        host.budget.wait(for: account) { [weak self] in
            if self?.state == .awaitingMemory { self?.state = .idle }
            self?.alarm.poke()
        }
        return false
    }

    func countMemory(asked: Int? = nil) {
        let new = ReadBudget.Use(waiting: alarm.pump?.heldBytes ?? 0, asked: asked ?? use.asked)
        if new != use { host.budget.change(from: use, to: new, of: account) }
        use = new
    }

    /// Begins a read. A read at the head may wait for days, so only one that `isBehind` reserves its bytes.
    func read(from: BusPosition, events: Int, bytes: Int, isBehind: Bool, take: @escaping (FeedPage) -> Void) {
        assert(state == .idle || state == .awaitingMemory, "a subscriber has one read at a time")
        reads += 1
        let reading: State = .reading(number: reads)
        state = reading
        countMemory(asked: isBehind ? bytes : 0)
        let request = FeedRead(
            link: record.link,
            from: from,
            liveFrom: record.run.head,
            until: record.end,
            events: events,
            bytes: bytes
        )
        // A read that is not refused may have nothing to tell for a long time.
        if owner.refusal != nil {
            _ = host.clock.schedule(after: .seconds(5), for: .account(account)) { [weak self] in
                if self?.state == reading { self?.owner.doubtRefusal() }
            }
        }
        host.feed.read(request) { [weak self] result in
            guard let self, state == reading, host.isServing else { return }
            state = .idle
            switch result {
            case .failure(let refusal): note(refusal)
            case .success(let page) where isRunning:
                owner.note(page)
                take(page)
            case .success: break
            }
            countMemory(asked: 0)
            alarm.poke()
        }
    }

    func cancelRead() {
        guard isReading else { return }
        state = .idle
        host.feed.cancelRead(on: record.link)
        countMemory(asked: 0)
    }

    /// Follows a bus that was restored, if the page was read at the position. Returns false if the window has to empty first.
    func enterEpoch(of page: FeedPage, isAtPosition: Bool = true) -> Bool {
        guard page.next.epoch != position.window.progress.position.epoch else { return true }
        let cursor: UInt64 = position.window.cursor
        guard position.window.isEmpty, isAtPosition, cursor == position.window.progress.position.next else {
            pass = .leavingEpoch
            return false
        }
        let first: UInt64 = page.gap?.sequences.lowerBound ?? page.events.first?.sequence ?? page.next.next
        position.window.enter(BusPosition(epoch: page.next.epoch, next: min(first, cursor)))
        return true
    }

    /// Puts a page that was read at the cursor into the window, and returns the events that are new there.
    func take(_ page: FeedPage) -> [ReadWindow.Taken] {
        if let gap = page.gap, position.window.progress.note(gap) {
            host.onGap(record, gap)
            position.save(within: .zero)
        }
        let before: UInt64 = position.window.progress.position.next
        let taken: [ReadWindow.Taken] = position.window.take(page) { [store = host.store] in store.nextSequence() }
        count(passed: before, matched: 0)
        guard page.isLast else { return taken }
        pass = .atEnd
        let hasEnded: Bool = position.window.isEmpty && position.window.progress.position.next >= position.window.cursor
        position.window.progress.hasEnded = hasEnded
        if hasEnded { position.save(within: .zero) }
        return taken
    }

    /// Takes events that have ended out of the window. Returns their sequences in the log, and how many of them the window had.
    @discardableResult
    func finish(_ refs: [UInt64]) -> (sequences: [Range<UInt64>], count: Int) {
        let before: UInt64 = position.window.progress.position.next
        let open: Int = position.window.count
        let ranges: [Range<UInt64>] = position.window.remove(refs)
        for sequences in ranges { position.window.progress.finish(sequences) }
        count(passed: before, matched: open - position.window.count)
        return (ranges, open - position.window.count)
    }

    /// Adds the ages of some events to a metric.
    func add(_ metric: Metric, since times: [Timestamp]) {
        guard host.isServing else { return }
        let tally: Tally = host.tally(of: record)
        let now: Timestamp = host.clock.wall
        for time in times { tally.add(metric, Int(max(0, now.milliseconds - time.milliseconds))) }
    }

    private func count(passed former: UInt64, matched: Int) {
        let passed: UInt64 = position.window.progress.position.next - former
        guard host.isServing, passed > 0 || matched > 0 else { return }
        let tally: Tally = host.tally(of: record)
        tally.count(.filterEvaluated, times: Int(clamping: passed))
        tally.count(.filterMatched, times: matched)
    }
}
