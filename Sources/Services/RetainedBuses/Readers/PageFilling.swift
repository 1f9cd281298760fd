import BusFeeds
import EventModel
import Router
import SansIO

/// Decides in one turn which of some events go into the page of a read.
struct PageFilling {
    private static let eventsPerTurn: Int = 2_048
    private static let bytesPerTurn: Int = 1 << 20
    private static let stepsPerTurn: Int = 1_000_000
    private static let decisionsPerTurn: Int = 64

    private(set) var page: FeedPage
    /// The size of the events that it has looked at.
    private var scannedBytes: Int = 0
    private var pageBytes: Int = 0
    private let read: FeedRead
    private var entitlement: Entitlement
    private let filter: SharedFilter
    private let head: BusHead
    private let work: WorkBudget

    init(
        _ page: FeedPage,
        for read: FeedRead,
        _ entitlement: Entitlement,
        _ filter: SharedFilter,
        _ head: BusHead,
        _ context: RouterContext
    ) {
        (self.page, self.read, self.entitlement, self.filter, self.head) = (page, read, entitlement, filter, head)
        work = context.work(about: read.link.subscriber.account)
        self.page.limits = entitlement.limits
    }

    private var isFull: Bool { page.events.count >= read.events || pageBytes >= min(read.bytes, FeedRead.maximumBytes) }

    private var hasTurnEnded: Bool {
        scannedBytes >= Self.bytesPerTurn || work.spent + entitlement.steps >= Self.stepsPerTurn
            || entitlement.decisions >= Self.decisionsPerTurn
    }

    /// Takes events from the position of the page on.
    mutating func take(_ events: ArraySlice<RetainedEvent>) throws(FeedRefusal) {
        for event in events.prefix(Self.eventsPerTurn) {
            assert(event.sequence >= page.next.next, "no event is looked at twice")
            if isFull || hasTurnEnded { return }
            if event.sequence > page.next.next { return pass(page.next.next..<event.sequence, before: event.time) }
            if let until = read.until, event.time > until { return page.isLast = true }
            scannedBytes += event.stored.count
            switch try verdict(on: event) {
            case .leaveOut: break
            // A filter can restrict what a subscriber may have, so an event that it cannot decide stays here.
            case .undecided: return pass(event.sequence..<event.sequence + 1, before: event.time)
            case .take(let taken):
                page.events.append(taken)
                pageBytes += taken.stored.count
            }
            page.next.next += 1
        }
    }

    /// A gap comes before the events of its page.
    private mutating func pass(_ sequences: Range<UInt64>, before time: Timestamp) {
        guard page.events.isEmpty else { return }
        page.gap = FeedGap(sequences: sequences, before: time + .milliseconds(1))
        page.next.next = sequences.upperBound
    }

    private enum Verdict {
        case take(RetainedEvent)
        case leaveOut
        case undecided
    }

    /// The owner decides first what the subscriber may see of an event, and the subscriber's filter gets only that.
    private mutating func verdict(on event: RetainedEvent) throws(FeedRefusal) -> Verdict {
        let isReplay: Bool = event.sequence < read.liveFrom.next
        let readsReplay: Bool = isReplay && filter.filter.systemMetadata != nil
        // The head has matched the event as it is in the log, so its verdict holds only while the filter would see the same.
        let known: Bool? = readsReplay || !page.limits.isEmpty ? nil : head.verdict(of: filter, on: event.sequence)
        guard known != false else { return .leaveOut }
        let view: EventView = try entitlement.view(of: event)
        guard let shown = view.event else { return view == .undecided ? .undecided : .leaveOut }
        let visible: RetainedEvent = readsReplay ? shown.replayed : shown
        guard let isMatch = known ?? head.match(visible, with: filter, work: work) else { return .undecided }
        guard isMatch, filter.filter.data == nil || Self.hasJSON(visible) else { return .leaveOut }
        return .take(isReplay ? visible.replayed : visible)
    }

    /// A pattern that only asks for absence would match the Base64 of other data.
    static func hasJSON(_ event: RetainedEvent) -> Bool {
        // Base64 is a string, so its quote stands before the last brace of the document.
        guard event.stored.count > 1, event.stored[event.stored.count - 2] == UInt8(ascii: "\"") else { return true }
        guard let document = event.document else { return false }
        return document.data.first != UInt8(ascii: "\"")
            || document[.contentType].map(RetainedDocument.isJSON(contentType:)) == true
    }
}
