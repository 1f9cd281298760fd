import BusFeeds
import Delivery
import RetainedModel
import Router
import SansIO
import ServiceKit

/// Why a request about a subscriber fails.
package enum SubscriberError: ResourceFailure, Equatable {
    case notFound
    /// The account has a subscriber of this name in the region.
    case alreadyExists(SubscriberRecord)
    /// Another change of the subscriber is under way.
    case busy
    /// The owner has revoked the subscriber, so it can only be deleted.
    case revoked
    /// The change is wrong; the message for the client.
    case invalid(String)
    /// The owner's side has refused.
    case refused(FeedRefusal)
    case resource(ResourceError)

    package init(_ error: ResourceError) {
        if case .notFound = error { self = .notFound } else { self = .resource(error) }
    }
}

/// Where a subscriber is, and what holds it up. Times are those of the wall clock.
package struct SubscriberStatus: Equatable {
    /// Why the position does not advance.
    package enum Wait: Equatable {
        case stopped
        case revoked
        /// It has reached its `EndPoint`.
        case ended
        /// Its account is moving or suspended.
        case accountPaused
        case accountFull
        case owner(FeedRefusal)
        case target(DeliveryFailure)
    }

    /// The subscriber needs no event before it.
    package var position: BusPosition
    /// What the owner has told last; nil if nothing since this cell started.
    package var feed: FeedStatus?
    /// The events from the position to the head, matching or not.
    package var lagEvents: UInt64?
    /// The age of the event at the position; zero at the head.
    package var lag: Duration?
    /// False while the owner refuses or does not answer. The lag is then only what it has told last.
    package var isLagCurrent: Bool
    package var wait: Wait?
    /// Whether it reads events from before its creation or its latest rewind.
    package var isReplaying: Bool
    /// The deliveries in its retry queues, which the position has passed.
    package var retrying: UInt64
    /// The latest gaps, oldest first.
    package var gaps: [FeedGap]
    /// The sequence behind the newest event, as last heard.
    package var head: UInt64?
    /// Nil unless its target is a queue that exists.
    package var queue: SubscriberQueue?
}
