import EventModel
import RetainedModel
import Router
import RuleCatalog
import SansIO

/// What a subscriber asks besides events. Each can be repeated.
package enum FeedRequest: Equatable, Sendable {
    /// Makes the subscriber known, or changes what the owner knows. The bus's policy must allow a new subscriber or filter.
    case attach(FeedAttachment, FeedStart)
    /// Finds a point of the log, and holds the log from there. The subscriber may go there, as for a rewind.
    case seek(StartingPoint)
    /// Tells the position before which the subscriber needs nothing any more, and asks how far behind that is.
    case report(BusPosition)
    /// Asks what the filter makes of the event with an ID or a sequence, or else of the latest events that it does not match.
    case explain(String?)
    /// The subscriber is deleted.
    case detach
}

extension BusPosition {
    /// What a subscriber reports, or attaches at, once it has reached its end point. It then holds nothing, also of later events.
    /// No log has this epoch or reaches this sequence.
    package static let finished: BusPosition = BusPosition(epoch: 0, next: 1 << 49)
}

/// Where a subscriber that attaches is.
package enum FeedStart: Equatable, Sendable {
    /// For a new subscriber.
    case point(StartingPoint)
    case position(BusPosition)
}

/// What the owner of a bus knows of a subscriber.
package struct FeedAttachment: Equatable, Sendable {
    /// Who has created the subscriber or last changed its filter. The bus's policy must go on allowing that principal.
    package var author: Subscription
    package var filter: FeedFilter
    package var targetARN: String
    package var isOrdered: Bool
    package var isRunning: Bool
    /// The first fields that its expressions read, such as `Data.detail.total`. They need one of each list.
    package var readFields: [[TextKey]] = []
    /// A fingerprint of its expressions.
    package var expressionMark: UInt32 = 0

    package static let maximumReadFields: Int = 64

    package init(author: Subscription, filter: FeedFilter, targetARN: String, isOrdered: Bool, isRunning: Bool) {
        (self.author, self.filter, self.targetARN) = (author, filter, targetARN)
        (self.isOrdered, self.isRunning) = (isOrdered, isRunning)
    }
}

/// The patterns of a subscriber, by scope. An event must match all.
package struct FeedFilter: Hashable, Sendable {
    package var data: String?
    package var metadata: String?
    package var systemMetadata: String?

    package init(data: String? = nil, metadata: String? = nil, systemMetadata: String? = nil) {
        (self.data, self.metadata, self.systemMetadata) = (data, metadata, systemMetadata)
    }

    /// Compares bytes, as matching does. `String` would equate different spellings of one character.
    package static func == (left: FeedFilter, right: FeedFilter) -> Bool { left.keys == right.keys }

    package func hash(into hasher: inout Hasher) { hasher.combine(keys) }

    private var keys: [TextKey?] { [data, metadata, systemMetadata].map { $0.map { TextKey($0) } } }
}

/// Where a subscriber is in the log. Times are those of the wall clock.
package struct FeedStatus: Equatable, Sendable {
    /// The position that the request has named or found, in the present epoch.
    package var position: BusPosition
    /// The position behind the newest event. The difference is the lag in events, matching or not.
    package var head: BusPosition
    /// When the bus took the event at ``position``; nil at the head.
    package var oldestTime: Timestamp?
    /// When the retention deletes that event; nil if the log is held for the subscriber, or at the head.
    package var expiry: Timestamp?
    /// The retention that the owner has set; nil for the default, and if its cell does not tell.
    package var retentionDays: Int?
    /// The tenant's key of the bus; nil for none.
    package var key: FeedKey?
    /// When the bus took the latest event that the filter has matched.
    package var lastMatch: Timestamp?
    package var brokenFields: [BrokenField] = []
    /// The answer to ``FeedRequest/explain(_:)``, the newest event first.
    package var verdicts: [FeedVerdict] = []

    package init(position: BusPosition, head: BusPosition, oldestTime: Timestamp? = nil, expiry: Timestamp? = nil) {
        (self.position, self.head, self.oldestTime, self.expiry) = (position, head, oldestTime, expiry)
    }
}
