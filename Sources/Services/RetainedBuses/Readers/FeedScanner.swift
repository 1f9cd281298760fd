import BusFeeds
import EventModel
import EventPattern
import Router
import SansIO
import StorePorts

/// One read of a subscriber, from its request to its page.
private final class Scan {
    /// Events that were read from the store, and the sequence behind them.
    struct Chunk {
        var events: ArraySlice<RetainedEvent>
        var next: UInt64
    }

    var read: FeedRead
    let completion: FeedCompletion<FeedPage>
    /// Nil until its first turn.
    var reader: Reader?
    /// The next event to look at; nil until its first turn.
    var cursor: UInt64?
    /// Since when it has passed events without telling so.
    var began: Timestamp
    var chunk: Chunk?
    /// Lets the next read of the account's past begin.
    var release: (() -> Void)?
    /// Ends its wait at the head.
    var stopWaiting: (() -> Void)?
    var timer: TimerToken?
    /// Whether it should end even without events.
    var isDue: Bool = false
    /// Whether its filter may have passed events as they are in the log.
    var hasSeenWhole: Bool = false
    var isOver: Bool = false

    init(_ read: FeedRead, at now: Timestamp, completion: @escaping FeedCompletion<FeedPage>) {
        (self.read, began, self.completion) = (read, now, completion)
    }
}

/// Serves the reads of subscribers.
///
/// A page is authorized, filled and handed over in one turn, so no event leaves under a policy that has been replaced.
final class FeedScanner {
    private let access: ReaderAccess
    private let roster: ReaderRoster
    private let past: PastReads
    private let scratch: SharedMatchScratch = SharedMatchScratch()
    private var scans: [FeedLink: Scan] = [:]
    private var heads: [RetainedBusARN: BusHead] = [:]
    private var lastTicket: UInt64 = 0

    init(_ roster: ReaderRoster, access: ReaderAccess, past: PastReads) {
        (self.roster, self.access, self.past) = (roster, access, past)
    }

    private var context: RouterContext { access.context }

    func begin(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        cancel(read.link)
        let scan: Scan = Scan(read, at: context.clock.now, completion: completion)
        scans[read.link] = scan
        resume(scan)
    }

    func cancel(_ link: FeedLink) {
        if let scan = scans[link] { close(scan) }
    }

    /// Repeats a read from its position, because what it has passed, or whether it may go on, may have changed.
    func restart(_ link: FeedLink) {
        if let scan = scans[link] { begin(scan.read, completion: scan.completion) }
    }

    func noteAppend(to bus: RetainedBusARN) { heads[bus]?.noteAppend() }

    private func resume(_ scan: Scan) {
        let payer: WorkOwner = (scan.reader ?? roster[scan.read.link])?.payer ?? .node
        context.clock.yield(for: payer, as: "reading a retained bus") { [weak self] in self?.step(scan) }
    }

    private func step(_ scan: Scan) {
        guard !scan.isOver else { return }
        let result: Result<FeedPage, FeedRefusal>
        do throws(FeedRefusal) {
            guard let page = try advance(scan) else { return }
            result = .success(page)
        } catch {
            result = .failure(error)
        }
        finish(scan, result)
    }

    private func finish(_ scan: Scan, _ result: Result<FeedPage, FeedRefusal>) {
        close(scan)
        if let reader = scan.reader { roster.saveLater(reader) }
        scan.completion(result)
    }

    private func close(_ scan: Scan) {
        assert(scans[scan.read.link] === scan, "a read ends once")
        scans[scan.read.link] = nil
        scan.isOver = true
        endWait(of: scan)
        dropChunk(of: scan)
    }

    /// Does the work of one turn. Without a page, it has arranged for the next turn.
    private func advance(_ scan: Scan) throws(FeedRefusal) -> FeedPage? {
        let log: BusLog = try access.log(of: scan.read.link.bus)
        scan.read.liveFrom = log.resolve(scan.read.liveFrom)
        let read: FeedRead = scan.read
        let reader: Reader = try roster.attached(read.link, to: log)
        scan.reader = reader
        let entitlement: Entitlement = try access.entitlement(of: reader)
        if let fault = log.keyFault { throw FeedRefusal(fault) }
        guard read.events > 0, read.bytes > 0 else { throw FeedRefusal(.invalid, "A read must ask for events.") }
        let isLimited: Bool = !entitlement.limits.isEmpty
        // The head has gone on matching for it after the policy has changed.
        if isLimited, scan.hasSeenWhole {
            scan.cursor = nil
            dropChunk(of: scan)
        }
        scan.hasSeenWhole = !isLimited
        let cursor: UInt64 = scan.cursor ?? log.resolve(read.from).next
        if scan.cursor == nil { reader.hold(from: cursor, in: log) }
        let start: BusPosition = BusPosition(epoch: log.head.epoch, next: cursor)
        var page: FeedPage = FeedPage(events: [], next: start, head: log.head.next)
        // The subscriber must learn of a restore before it waits.
        if read.from.epoch != start.epoch { scan.isDue = true }
        let head: BusHead = head(of: read.link.bus, log)
        let filter: SharedFilter = try head.compiled(reader.filter)
        if let events = available(for: scan, &page, in: log) {
            var filling: PageFilling = PageFilling(page, for: read, entitlement, filter, head, context)
            try filling.take(events)
            page = filling.page
            if let last = page.events.last {
                reader.progress.lastMatch = max(last.time, reader.progress.lastMatch ?? .zero)
            }
            log.host.chunks.noteUse(of: cursor..<page.next.next, in: log)
            settleChunk(of: scan, at: &page)
        }
        scan.cursor = page.next.next
        let isAtHead: Bool = page.next.next == log.head.next
        if isAtHead, let until = read.until, isComplete(log, until: until) { page.isLast = true }
        let isSlow: Bool = context.clock.now - scan.began >= head.sweepDelay && page.next != read.from
        if !page.events.isEmpty || page.gap != nil || page.isLast || scan.isDue || isSlow && !isAtHead { return page }
        if isAtHead {
            wait(scan, reader, at: head, for: filter)
        } else if scan.chunk != nil || log.inMemory(from: page.next.next) != nil {
            resume(scan)
        } else {
            load(scan, reader, from: page.next.next, of: log)
        }
        return nil
    }

    /// Whether a log will get no further event with a time up to this one.
    private func isComplete(_ log: BusLog, until time: Timestamp) -> Bool {
        context.clock.wall > time && access.buses.logs[log.bus]?.writer.isIdle == true
    }

    /// The events from the position of a page on that are in memory. If the next ones are gone, the page gets that gap instead.
    private func available(for scan: Scan, _ page: inout FeedPage, in log: BusLog)
        -> ArraySlice<RetainedEvent>?
    {
        let cursor: UInt64 = page.next.next
        if cursor < log.first {
            page.gap = FeedGap(sequences: cursor..<log.first, before: log.windowStart)
            page.next.next = log.first
            return nil
        }
        return scan.chunk?.events ?? (cursor < log.head.next ? log.inMemory(from: cursor) : nil)
    }

    /// Drops what a turn has used of a chunk, and notes the sequences that the store has lost at its end.
    private func settleChunk(of scan: Scan, at page: inout FeedPage) {
        guard let chunk = scan.chunk else { return }
        let cursor: UInt64 = page.next.next
        scan.chunk?.events = chunk.events.drop { $0.sequence < cursor }
        let isUsedUp: Bool = scan.chunk?.events.isEmpty == true
        if isUsedUp, !page.isLast, page.gap == nil, page.events.isEmpty, cursor < chunk.next {
            page.gap = FeedGap(sequences: cursor..<chunk.next, before: context.clock.wall)
            page.next.next = chunk.next
        }
        if isUsedUp { dropChunk(of: scan) }
    }

    private func dropChunk(of scan: Scan) {
        let release: (() -> Void)? = scan.release
        (scan.chunk, scan.release) = (nil, nil)
        release?()
    }

    private func load(_ scan: Scan, _ reader: Reader, from sequence: UInt64, of log: BusLog) {
        let account: AccountID = scan.read.link.subscriber.account
        past.run(for: account) { [weak self] release in
            guard let past = self?.past, !scan.isOver else { return release() }
            // Another subscriber may have read these events meanwhile.
            guard log.inMemory(from: sequence) == nil else {
                self?.resume(scan)
                return release()
            }
            let bytes: Int = reader.chunkBytes(from: sequence)
            past.read(log, from: sequence, bytes: bytes, for: account) { [weak self] result in
                if case .success(let found) = result {
                    log.host.chunks.keep(found.events, of: log)
                    reader.lastChunk = (bytes, found.next)
                }
                guard let self, !scan.isOver else { return release() }
                scan.release = release
                switch result {
                case .failure(let error): finish(scan, .failure(FeedRefusal(error)))
                case .success(let found):
                    scan.chunk = Scan.Chunk(events: found.events[...], next: found.next)
                    resume(scan)
                }
            }
        }
    }

    private func wait(_ scan: Scan, _ reader: Reader, at head: BusHead, for filter: SharedFilter) {
        guard let cursor = scan.cursor else { preconditionFailure("a read waits after its first turn") }
        dropChunk(of: scan)
        let read: FeedRead = scan.read
        // The head matches events as they are in the log, and knows no end points.
        let shared: SharedFilter? =
            scan.hasSeenWhole && read.until == nil && cursor >= read.liveFrom.next ? filter : nil
        lastTicket += 1
        let waiter: BusHead.Waiter = BusHead.Waiter(payer: reader.payer, from: cursor) { [weak self] next, isIdle in
            scan.stopWaiting = nil
            scan.isDue = isIdle
            self?.wake(scan, at: next)
        }
        head.add(waiter, as: lastTicket, for: shared)
        scan.stopWaiting = { [lastTicket, weak head] in head?.remove(lastTicket, for: shared) }
        let hasPassed: Bool = cursor != read.from.next
        var delay: Duration? = read.until.map { min(max($0 - context.clock.wall, .seconds(1)), .seconds(60)) }
        if hasPassed { delay = min(delay ?? .seconds(60), head.sweepDelay - (context.clock.now - scan.began)) }
        guard let delay else { return }
        scan.timer = context.clock.schedule(after: delay, for: reader.payer) { [weak self] in
            scan.timer = nil
            scan.isDue = hasPassed
            self?.wake(scan, at: cursor)
        }
    }

    private func wake(_ scan: Scan, at sequence: UInt64) {
        endWait(of: scan)
        // The time counts from the first event that it passes.
        if scan.cursor == scan.read.from.next { scan.began = context.clock.now }
        scan.cursor = sequence
        resume(scan)
    }

    private func endWait(of scan: Scan) {
        scan.stopWaiting?()
        if let timer = scan.timer { context.clock.cancel(timer) }
        (scan.stopWaiting, scan.timer) = (nil, nil)
    }

    private func head(of bus: RetainedBusARN, _ log: BusLog) -> BusHead {
        if let head = heads[bus], head.isOf(log) { return head }
        let head: BusHead = BusHead(log, clock: context.clock, scratch: scratch)
        head.onIdle = { [weak self, weak head] in if self?.heads[bus] === head { self?.heads[bus] = nil } }
        heads[bus] = head
        return head
    }
}
