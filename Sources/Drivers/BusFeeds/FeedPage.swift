import AccessPolicy
import RetainedModel
import SansIO

/// A subscriber's request for its next events.
package struct FeedRead: Equatable, Sendable {
    /// The most bytes that a read can ask for.
    package static let maximumBytes: Int = 1 << 20

    package let link: FeedLink
    package var from: BusPosition
    /// Earlier events are filtered and returned as ``RetainedEvent/replayed``. Its epoch may be older than the read's.
    package var liveFrom: BusPosition
    /// The subscriber wants no event that the bus took after this time.
    package var until: Timestamp?
    package var events: Int
    /// The page ends with the event that reaches this size.
    package var bytes: Int

    package init(link: FeedLink, from: BusPosition, liveFrom: BusPosition, until: Timestamp?, events: Int, bytes: Int) {
        (self.link, self.from, self.liveFrom, self.until) = (link, from, liveFrom, until)
        (self.events, self.bytes) = (events, bytes)
    }
}

/// The next events of a subscriber, in the order of their sequences.
package struct FeedPage: Equatable, Sendable {
    package var events: [RetainedEvent]
    /// Where the next read begins. If the epoch is not that of the read, the owner was restored, and the sequences of this page may
    /// be lower than the position that was read from.
    package var next: BusPosition
    /// The sequence behind the newest event of the bus.
    package var head: UInt64
    /// What the retention had deleted, or the store had lost, before the first event of the page.
    package var gap: FeedGap?
    /// Whether the page has reached ``FeedRead/until``.
    package var isLast: Bool
    /// The limits under which the events were taken. They stay in the owner's cell.
    package var limits: [EventLimit] = []

    package init(events: [RetainedEvent], next: BusPosition, head: UInt64, gap: FeedGap? = nil, isLast: Bool = false) {
        (self.events, self.next, self.head, self.gap, self.isLast) = (events, next, head, gap, isLast)
    }
}

/// Events that a subscriber can no longer read. It is not known which of them it would have matched.
package struct FeedGap: Equatable, Sendable {
    package var sequences: Range<UInt64>
    /// They were all taken before this wall time.
    package var before: Timestamp

    package init(sequences: Range<UInt64>, before: Timestamp) {
        self.sequences = sequences
        self.before = before
    }
}
