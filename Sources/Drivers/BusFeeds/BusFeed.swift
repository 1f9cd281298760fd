import RetainedModel
import SansIO

/// What subscribers ask of the owner of a retained bus.
///
/// The service that has the buses implements it for this cell, and ``FeedRouter`` for buses anywhere. Completions run on a later
/// turn.
package protocol BusFeed: AnyObject {
    func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>)

    /// Reads the events from a position on that the subscriber's filter matches, and that it may have.
    ///
    /// The read waits for as long as it has nothing to tell. It ends when it has events, a gap or a refusal, and some seconds after
    /// it has passed events that do not match. A subscriber has one read at a time: a further one cancels the first.
    func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>)

    /// Ends the read of a subscriber without calling its completion.
    func cancelRead(on link: FeedLink)

    /// Whether a subscriber may still hand out the events of a page that it has read ahead. If not, it reads them again.
    func mayStillUse(_ page: FeedPage, readAt: Timestamp, on link: FeedLink) -> Bool
}

/// The feed of the buses of this cell.
package protocol OwnerFeed: BusFeed {
    /// Whether a subscriber may still have a page that a read has returned in an earlier turn.
    func mayHandOver(_ page: FeedPage, on link: FeedLink) -> Bool
}

extension OwnerFeed {
    package func mayStillUse(_ page: FeedPage, readAt: Timestamp, on link: FeedLink) -> Bool {
        mayHandOver(page, on: link)
    }
}

package typealias FeedCompletion<Value> = (Result<Value, FeedRefusal>) -> Void

/// A subscriber with its bus.
package struct FeedLink: Hashable, Sendable {
    package let bus: RetainedBusARN
    package let subscriber: SubscriberARN

    package init(bus: RetainedBusARN, subscriber: SubscriberARN) {
        self.bus = bus
        self.subscriber = subscriber
    }
}

/// Why the owner's side does not answer a request or a read.
package struct FeedRefusal: Error, Equatable, Sendable {
    package enum Code: UInt8, Sendable {
        /// The bus does not exist.
        case noBus = 1
        /// The bus does not know the subscriber, as after a restore. The subscriber attaches again.
        case unattached
        /// The owner has revoked the subscriber, for ever.
        case revoked
        /// The policy of the bus or a guardrail does not allow the subscriber now.
        case denied
        /// The request is wrong, such as a time outside the window.
        case invalid
        /// The bus has as many subscribers as it may have.
        case limit
        /// The key of the bus cannot be used now.
        case key
        /// The owner is moving or suspended, its store fails, or its cell cannot be reached.
        case unavailable
    }

    package var code: Code
    /// For a person. It quotes no event.
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}
