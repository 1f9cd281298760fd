import Authorization
import EventModel
import RetainedModel
import Router
import SansIO

/// Applies the guardrails of subscribers' accounts to what they read. Only their own cell can, wherever the bus is.
package final class GuardedFeed: BusFeed {
    private let context: RouterContext
    private let feed: any BusFeed

    package init(_ router: EventRouter, _ feed: any BusFeed) { (context, self.feed) = (router.context, feed) }

    package func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        feed.perform(request, on: link) { [weak context] result in
            guard let context, case .success(let status) = result, context.decider.isGuarded(link.subscriber.account),
                !status.verdicts.isEmpty || !status.brokenFields.isEmpty
            else { return completion(result) }
            completion(.success(Self.admitted(status, on: link, in: context)))
        }
    }

    package func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        feed.read(read) { [weak context] result in
            guard let context, case .success(let page) = result, context.decider.isGuarded(read.link.subscriber.account)
            else { return completion(result) }
            completion(Result { () throws(FeedRefusal) in try Self.admitted(page, on: read.link, in: context) })
        }
    }

    package func cancelRead(on link: FeedLink) { feed.cancelRead(on: link) }

    package func mayStillUse(_ page: FeedPage, readAt: Timestamp, on link: FeedLink) -> Bool {
        guard feed.mayStillUse(page, readAt: readAt, on: link) else { return false }
        guard context.decider.isGuarded(link.subscriber.account) else { return true }
        do throws(FeedRefusal) {
            return try Self.admitted(page, on: link, in: context).events.count == page.events.count
        } catch {
            // The next read tells the subscriber why.
            return false
        }
    }

    /// A status without what it says of events that the guardrails keep out.
    private static func admitted(_ status: FeedStatus, on link: FeedLink, in context: RouterContext) -> FeedStatus {
        let hop: FeedHop = FeedHop(link, in: context)
        let work: WorkBudget = context.work(about: link.subscriber.account)
        var admitted: FeedStatus = status
        admitted.verdicts.removeAll { hop.refusalToEnter($0.kind, work: work) != nil }
        admitted.brokenFields.removeAll {
            hop.refusalToEnter(.kind(source: $0.kind.source, detailType: $0.kind.detailType), work: work) != nil
        }
        return admitted
    }

    private static func admitted(_ page: FeedPage, on link: FeedLink, in context: RouterContext) throws(FeedRefusal)
        -> FeedPage
    {
        let hop: FeedHop = FeedHop(link, in: context)
        let work: WorkBudget = context.work(about: link.subscriber.account)
        var entitlement: Entitlement = try Entitlement(work: work, question: hop.refusalToEnter)
        var admitted: FeedPage = page
        admitted.events = []
        for event in page.events where try entitlement.includes(event) { admitted.events.append(event) }
        return admitted
    }
}
