import Authorization
import Cluster
import EventModel
import PeerProtocol
import RetainedModel
import Router
import SansIO

/// The subscribers' end of a session (``SessionCall``): all reads of this node from the buses of one account of another cell.
final class ReadingSession {
    private struct Waiting {
        let ticket: UInt64
        let read: FeedRead
        let completion: FeedCompletion<FeedPage>
    }

    private static let ordersPerCall: Int = 1_000
    /// Twice what the other end may keep.
    private static let maximumKeptBytes: Int = 2 * SentEvents.maximumBytes

    private let context: RouterContext
    private let forwarder: PeerForwarder
    private let owner: AccountID
    private let id: UInt64
    /// Called once. The reads have no result yet if the other end has only forgotten the session.
    private let onEnd: (_ unanswered: [(FeedRead, FeedCompletion<FeedPage>)]) -> Void
    private var waiting: [FeedLink: Waiting] = [:]
    private var links: [UInt64: FeedLink] = [:]
    private var unsent: [SessionCall.Order] = []
    private var lastTicket: UInt64 = 0
    private var (asks, collects): (UInt64, UInt64) = (0, 0)
    private var (isAsking, isCollecting, hasEnded): (Bool, Bool, Bool) = (false, false, false)
    /// The events that later replies can name, from the number `firstKept` on.
    private var kept: [RetainedEvent] = []
    private var firstKept: UInt64 = 0

    init(
        _ context: RouterContext,
        forwarder: PeerForwarder,
        owner: AccountID,
        onEnd: @escaping ([(FeedRead, FeedCompletion<FeedPage>)]) -> Void
    ) {
        (self.context, self.forwarder, self.owner, self.onEnd) = (context, forwarder, owner, onEnd)
        id = context.generator.next() >> 16
    }

    func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        assert(!hasEnded && read.link.bus.account == owner)
        forget(read.link)
        let ticket: UInt64 = order(read, on: read.link)
        waiting[read.link] = Waiting(ticket: ticket, read: read, completion: completion)
        links[ticket] = read.link
    }

    func cancelRead(on link: FeedLink) {
        if forget(link) != nil { order(nil, on: link) }
    }

    /// Ends the session without completing its reads.
    func stop() {
        (hasEnded, waiting, links, kept) = (true, [:], [:], [])
    }

    @discardableResult private func forget(_ link: FeedLink) -> Waiting? {
        guard let read = waiting.removeValue(forKey: link) else { return nil }
        links[read.ticket] = nil
        return read
    }

    @discardableResult private func order(_ read: FeedRead?, on link: FeedLink) -> UInt64 {
        lastTicket += 1
        let organization: OrganizationPlace? = context.decider.organization(of: link.subscriber.account)
        unsent.append(SessionCall.Order(ticket: lastTicket, link: link, read: read, organization: organization))
        if !isAsking {
            isAsking = true
            // The subscribers that an event has woken together ask again together.
            _ = context.clock.schedule(after: .zero, for: .node) { [self] in ask() }
        }
        return lastTicket
    }

    private func ask() {
        guard !hasEnded else { return }
        let orders: [SessionCall.Order] = Array(unsent.prefix(Self.ordersPerCall))
        unsent.removeFirst(orders.count)
        call(SessionCall.ask, orders, timeout: .seconds(15)) { [self] _ in
            asks += 1
            isAsking = !unsent.isEmpty
            if isAsking { ask() }
        }
        if !isCollecting { collect() }
    }

    private func collect() {
        guard !hasEnded else { return }
        isCollecting = true
        call(SessionCall.collect, [], timeout: ServedSession.longestWait + .seconds(15)) { [self] reply in
            collects += 1
            guard let results = results(in: reply) else { return end(.unreadable(owner)) }
            if reply.state == .crowded {
                _ = context.clock.schedule(after: .seconds(1), for: .node) { [self] in collect() }
            } else if results.isEmpty, waiting.isEmpty, !isAsking {
                end(nil)
            } else {
                collect()
            }
            for (ticket, result) in results {
                guard let account = links[ticket]?.subscriber.account else { continue }
                context.clock.turns.run(for: .account(account), as: "feeds") { [self] in
                    links[ticket].flatMap(forget)?.completion(result)
                }
            }
        }
    }

    /// Nil if the reply names events that it has not brought, or makes this node keep too many.
    private func results(in reply: SessionReply) -> [(UInt64, Result<FeedPage, FeedRefusal>)]? {
        kept += reply.events
        let numbers: Range<UInt64> = firstKept..<firstKept + UInt64(kept.count)
        var results: [(UInt64, Result<FeedPage, FeedRefusal>)] = []
        for outcome in reply.outcomes {
            if case .success(let page) = outcome.result, !page.events.allSatisfy(numbers.contains) { return nil }
            let result: Result<FeedPage, FeedRefusal> = outcome.result.map { page in
                var whole: FeedPage = page.frame
                whole.events = page.events.map { kept[Int($0 - firstKept)] }
                return whole
            }
            if case .success(let page) = result, !page.isInOrder { return nil }
            results.append((outcome.ticket, result))
        }
        guard (numbers.lowerBound...numbers.upperBound).contains(reply.firstKept) else { return nil }
        kept.removeFirst(Int(reply.firstKept - firstKept))
        firstKept = reply.firstKept
        return kept.reduce(0) { $0 + $1.stored.count } <= Self.maximumKeptBytes ? results : nil
    }

    private func call(
        _ method: String,
        _ orders: [SessionCall.Order],
        timeout: Duration,
        then proceed: @escaping (SessionReply) -> Void
    ) {
        let body: [UInt8] = SessionCall(session: id, asks: asks, collects: collects, orders: orders).encoded
        forwarder.call(CallFrame(method: method, account: owner, source: nil, body: body), timeout: timeout) {
            [self] result in
            guard !hasEnded else { return }
            switch result.map(SessionReply.decode) {
            case .failure(let failure): end(FeedRefusal(.unavailable, failure.message))
            case .success(nil): end(.unreadable(owner))
            case .success(let reply?) where reply.state != .unknown: proceed(reply)
            case .success:
                // A session that has never worked is not begun again at once.
                end(collects > 0 ? nil : FeedRefusal(.unavailable, "The cell of account \(owner) has ended the reads."))
            }
        }
    }

    private func end(_ refusal: FeedRefusal?) {
        let reads: [Waiting] = waiting.values.sorted { $0.ticket < $1.ticket }
        stop()
        guard let refusal else { return onEnd(reads.map { ($0.read, $0.completion) }) }
        onEnd([])
        for read in reads { read.completion(.failure(refusal)) }
    }
}

extension FeedRefusal {
    static func unreadable(_ owner: AccountID) -> FeedRefusal {
        FeedRefusal(.unavailable, "The response of the cell of account \(owner) cannot be read.")
    }
}

extension FeedPage {
    fileprivate var isInOrder: Bool {
        zip(events, events.dropFirst()).allSatisfy { $0.sequence < $1.sequence }
            && events.last.map { $0.sequence < next.next } ?? true
    }
}
