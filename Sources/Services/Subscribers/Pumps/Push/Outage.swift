import BusFeeds
import Delivery
import RetainedModel
import SansIO

/// The time from when the driver hands a subscriber's events back until one of them ends. One event at a time is tried.
///
/// Mostly that is the oldest. If it may be the cause of the failures itself, **scouts** from further on are tried in between.
struct Outage {
    private struct Search {
        var next: UInt64
        /// For a FIFO subscriber, the keys of the events that the search has passed.
        var keys: Set<UInt64> = []
        /// Whether it has passed events that could have been scouts.
        var hasSkipped: Bool = false
        var isAtHead: Bool = false
    }

    private static let longestWait: Duration = .seconds(30)
    private static let mostKeys: Int = 1_024

    let since: Timestamp
    /// The latest failure; nil while nothing was attempted.
    private(set) var failure: DeliveryFailure?
    /// When the oldest event is tried again.
    private(set) var retryAt: Timestamp = .zero
    /// Whether an event was offered since the latest stall.
    var isProbing: Bool = false
    private var retries: Int = 0
    private var search: Search?
    /// The search before the scout that is under way.
    private var formerSearch: Search?
    private var scoutAt: Timestamp = .zero
    private var scouts: Int = 0

    init(since: Timestamp) { self.since = since }

    /// When the next scout is looked for, and from where; nil if none is needed.
    var nextScout: (time: Timestamp, from: UInt64)? {
        search.flatMap { $0.keys.count < Self.mostKeys ? (scoutAt, $0.next) : nil }
    }

    /// `jitter` is from 0.5 to 1.
    mutating func note(_ stall: LogStall, position: UInt64, now: Timestamp, jitter: Double) {
        (failure, isProbing) = (stall.failure ?? failure, false)
        if let former = formerSearch {
            formerSearch = nil
            if stall.failure == nil { search = former } else { scouts += 1 }
            let wait: Duration = stall.failure == nil ? .seconds(1) : .milliseconds(50 << min(scouts, 7))
            scoutAt = now + wait * jitter
        } else if now >= retryAt {
            let isBusy: Bool = failure?.isOwn ?? true
            let wait: Duration = .milliseconds((isBusy ? 100 : 1_000) << min(retries, 6))
            retryAt = now + min(wait, failure?.retryWithin ?? Self.longestWait, Self.longestWait) * jitter
            retries += 1
            if search?.isAtHead == true && search?.hasSkipped == true || nextScout == nil { search = nil }
        }
        retryAt = max(retryAt, stall.until)
        if stall.isInDoubt {
            search = search ?? Search(next: position)
        } else if stall.failure != nil {
            search = nil
        }
    }

    mutating func retryNow() { (retryAt, retries) = (.zero, 0) }

    /// Chooses a scout of a page that was read for one. `key` is nil unless the subscriber is FIFO.
    mutating func chooseScout(
        of page: FeedPage,
        _ progress: Progress,
        key: ((RetainedEvent) -> UInt64)?,
        using generator: inout SeededGenerator
    ) -> RetainedEvent? {
        guard var advanced = search else { return nil }
        let candidates: [RetainedEvent] = page.events.filter { event in
            guard !progress.contains(event.sequence) else { return false }
            let isFirstOfKey: Bool = key.map { advanced.keys.insert($0(event)).inserted } ?? true
            return isFirstOfKey && event.sequence != progress.position.next
        }
        advanced.next = page.next.next
        advanced.hasSkipped = advanced.hasSkipped || candidates.count > 1
        advanced.isAtHead = page.isLast || page.next.next >= page.head
        // No further page comes, so the search rests until the oldest event has been tried again.
        if page.isLast { scoutAt = retryAt + .seconds(1) }
        formerSearch = candidates.isEmpty ? nil : search
        search = advanced
        return candidates.randomElement(using: &generator)
    }
}
