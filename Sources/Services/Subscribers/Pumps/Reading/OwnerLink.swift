import BusFeeds
import RetainedModel
import SansIO

/// What a subscriber and the owner of its bus know of each other.
struct OwnerLink {
    private(set) var status: FeedStatus?
    /// When ``status`` or ``refusal`` came.
    private(set) var heardAt: Timestamp = .zero
    private(set) var refusal: FeedRefusal?
    private(set) var refusedSince: Timestamp?
    /// Nothing is read before this time.
    private(set) var retryAt: Timestamp = .zero
    /// The sequence behind the newest event, as last heard.
    private(set) var head: UInt64 = 0
    /// The position that the owner was told last.
    var reported: BusPosition?
    /// Whether the bus had new events before the latest status. The owner may not have sampled them by then.
    private(set) var isStatusEarly: Bool = false
    private var eventsHeardAt: Timestamp?
    private var refusals: Int = 0

    private static let samplingTime: Duration = .seconds(10)

    mutating func note(_ status: FeedStatus, now: Timestamp) {
        if let former = self.status, former.head != status.head { eventsHeardAt = now }
        isStatusEarly = eventsHeardAt.map { now - $0 < Self.samplingTime } ?? false
        (self.status, heardAt, head) = (status, now, status.head.next)
    }

    mutating func note(_ page: FeedPage) {
        head = page.head
        clearRefusal()
    }

    mutating func clearRefusal() { (refusal, refusedSince, refusals, retryAt) = (nil, nil, 0, .zero) }

    /// Stops showing a refusal that a read has not repeated. The next wait is still a long one.
    mutating func doubtRefusal() { (refusal, refusedSince) = (nil, nil) }

    /// `jitter` is from 0.5 to 1.
    mutating func note(_ refusal: FeedRefusal, now: Timestamp, jitter: Double) {
        (self.refusal, refusedSince, heardAt) = (refusal, refusedSince ?? now, now)
        let longest: Duration = .seconds(refusal.code == .noBus ? 60 : 10)
        retryAt = now + min(longest, .milliseconds(250 << min(refusals, 8))) * jitter
        refusals += 1
    }
}
