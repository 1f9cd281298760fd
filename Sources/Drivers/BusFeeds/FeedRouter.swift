import RetainedModel
import Router

/// Leads subscribers to their buses, in this cell or another.
package final class FeedRouter: BusFeed {
    private let local: any BusFeed

    /// `local` answers for the buses of this cell, also to the subscribers of other cells.
    package init(_ router: EventRouter, local: any BusFeed) { self.local = local }

    package func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        local.perform(request, on: link, completion: completion)
    }

    package func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        local.read(read, completion: completion)
    }

    package func cancelRead(on link: FeedLink) { local.cancelRead(on: link) }
}
