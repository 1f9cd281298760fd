import EventModel
import RetainedModel
import SansIO

/// The owner's end of a session (``SessionCall``): the reads of one node from the buses of one account.
final class ServedSession {
    /// A `collect` without results is answered after this time.
    static let longestWait: Duration = .seconds(25)
    /// A reply ends with the result that reaches this size.
    private static let replyBytes: Int = 1 << 20
    /// A page that adds no more than this is kept beyond ``allowance``, so that live events pass the readers of the past.
    private static let smallPageBytes: Int = 16 << 10

    private struct Finished {
        let ticket: UInt64
        let read: FeedRead
        let result: Result<FeedPage, FeedRefusal>
    }

    let id: UInt64
    private(set) var (asks, collects): (UInt64, UInt64) = (0, 0)
    private(set) var lastCall: Timestamp
    /// The bytes of events that the session may hold for its results, and again for those that it has sent.
    var allowance: Int = SentEvents.maximumBytes
    private let reads: LocalReads
    private let clock: any ClockPort
    /// The present order of each subscriber, until its result is sent.
    private var tickets: [FeedLink: UInt64] = [:]
    private var finished: [Finished] = []
    /// How many of the finished pages have each event.
    private var held: [SentEvents.Key: Int] = [:]
    private var heldBytes: Int = 0
    /// Reads whose pages found no room. They are made again as the reader collects.
    private var deferred: [(ticket: UInt64, read: FeedRead)] = []
    private var sent: SentEvents = SentEvents()
    private var firstLink: FeedLink?
    /// Whether the session has served a second subscriber. Before that, no event is needed twice.
    private var isShared: Bool = false
    private var collector: (scope: AccountScope, timer: TimerToken, respond: (SessionReply) -> Void)?
    private var isReplyScheduled: Bool = false

    init(id: UInt64, reads: LocalReads, clock: any ClockPort) {
        (self.id, self.reads, self.clock, lastCall) = (id, reads, clock, clock.now)
    }

    var isWaiting: Bool { collector != nil }

    /// The caller has checked that the node speaks for the subscribers.
    func ask(_ orders: [SessionCall.Order], refused: (FeedLink) -> FeedRefusal?) {
        (asks, lastCall) = (asks + 1, clock.now)
        for order in orders {
            guard let read = order.read else {
                tickets[order.link] = nil
                reads.cancelRead(on: order.link, for: self)
                continue
            }
            tickets[order.link] = order.ticket
            firstLink = firstLink ?? order.link
            isShared = isShared || firstLink != order.link
            guard let refusal = refused(order.link) else {
                begin(read, ticket: order.ticket)
                continue
            }
            finish(read, ticket: order.ticket, .failure(refusal))
        }
    }

    /// The orders and results that the session holds.
    var size: Int { max(tickets.count, finished.count + deferred.count) }

    /// Responds with the next results, as soon as there are some if `waits`.
    func collect(within scope: AccountScope, waits: Bool, respond: @escaping (SessionReply) -> Void) {
        assert(collector == nil)
        (collects, lastCall) = (collects + 1, clock.now)
        let timer: TimerToken = clock.schedule(after: Self.longestWait, for: .node) { [weak self] in
            self?.sent.trim(to: 0)
            self?.reply()
        }
        collector = (scope, timer, respond)
        let resumed: [(ticket: UInt64, read: FeedRead)] = Array(deferred.prefix(finished.isEmpty ? 64 : 4))
        deferred.removeFirst(resumed.count)
        for (ticket, read) in resumed where tickets[read.link] == ticket { begin(read, ticket: ticket) }
        if !finished.isEmpty { reply() } else if !waits { reply(.crowded) }
    }

    /// Cancels all reads, and answers a waiting call.
    func close() {
        for link in tickets.keys.sorted(by: { $0.subscriber < $1.subscriber }) { reads.cancelRead(on: link, for: self) }
        (tickets, finished, deferred) = ([:], [], [])
        reply(.unknown)
    }

    private func begin(_ read: FeedRead, ticket: UInt64) {
        reads.read(read, for: self) { [weak self] in self?.finish(read, ticket: ticket, $0) }
    }

    private func finish(_ read: FeedRead, ticket: UInt64, _ result: Result<FeedPage, FeedRefusal>) {
        guard tickets[read.link] == ticket else { return }
        let keys: [SentEvents.Key] = Self.events(in: result).map(SentEvents.Key.init)
        let added: Int = keys.reduce(0) { $0 + (held[$1] == nil ? $1.bytes : 0) }
        guard heldBytes == 0 || added <= Self.smallPageBytes || heldBytes + added <= allowance else {
            return deferred.append((ticket, read))
        }
        for key in keys { held[key, default: 0] += 1 }
        heldBytes += added
        finished.append(Finished(ticket: ticket, read: read, result: result))
        guard collector != nil, !isReplyScheduled else { return }
        isReplyScheduled = true
        // The other reads that the same events have woken end meanwhile.
        _ = clock.schedule(after: .milliseconds(1), for: .node) { [weak self] in
            guard let self else { return }
            isReplyScheduled = false
            if !finished.isEmpty { reply() }
        }
    }

    private static func events(in result: Result<FeedPage, FeedRefusal>) -> [RetainedEvent] {
        if case .success(let page) = result { page.events } else { [] }
    }

    private func reply(_ state: SessionReply.State = .open) {
        guard let (scope, timer, respond) = collector else { return }
        collector = nil
        lastCall = clock.now
        clock.cancel(timer)
        var reply: SessionReply = SessionReply(state: state)
        var (count, bytes): (Int, Int) = (0, 0)
        while count < finished.count, bytes < Self.replyBytes {
            bytes += add(finished[count], to: &reply, within: scope)
            count += 1
        }
        finished.removeFirst(count)
        sent.trim(to: isShared ? allowance : 0)
        reply.firstKept = sent.first
        respond(reply)
    }

    /// Returns about how many bytes the reply has grown by.
    private func add(_ item: Finished, to reply: inout SessionReply, within scope: AccountScope) -> Int {
        let (link, events): (FeedLink, [RetainedEvent]) = (item.read.link, Self.events(in: item.result))
        for key in events.map(SentEvents.Key.init) {
            held[key, default: 1] -= 1
            if held[key] == 0 { (held[key], heldBytes) = (nil, heldBytes - key.bytes) }
        }
        guard tickets[link] == item.ticket else { return 0 }
        // A policy may have changed while the result has waited. The read is then made again.
        if case .success(let page) = item.result, !events.isEmpty, !reads.feed.mayHandOver(page, on: link) {
            deferred.append((item.ticket, item.read))
            return 0
        }
        tickets[link] = nil
        var bytes: Int = 64 + 4 * events.count
        let allowed: Result<FeedPage, FeedRefusal> =
            scope.covers(link.subscriber.account) ? item.result : .failure(.uncovered(link.subscriber.account))
        let result: Result<SessionReply.Page, FeedRefusal> = allowed.map { page in
            var frame: FeedPage = page
            frame.events = []
            let numbers: [UInt64] = page.events.map { event in
                if let number = sent.number(of: event) { return number }
                reply.events.append(event)
                bytes += event.stored.count
                return sent.add(event)
            }
            return SessionReply.Page(frame: frame, events: numbers)
        }
        if case .failure(let refusal) = result { bytes += refusal.message.utf8.count }
        reply.outcomes.append(SessionReply.Outcome(ticket: item.ticket, result: result))
        return bytes
    }
}

extension FeedRefusal {
    static func uncovered(_ account: AccountID) -> FeedRefusal {
        FeedRefusal(.unavailable, "The certificate of the subscriber's cell does not speak for account \(account).")
    }
}
