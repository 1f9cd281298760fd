import Cluster
import EventModel
import PeerProtocol
import RetainedModel
import Router
import SansIO

/// Leads subscribers to their buses, in this cell or another.
package final class FeedRouter: BusFeed {
    /// For how long a page of another cell stands for its owner's permission. With its way here, that is at most five seconds.
    private static let pageLifetime: Duration = .seconds(4)

    private let context: RouterContext
    private let local: LocalReads
    private let server: FeedServer
    /// By the owner of the buses.
    private var sessions: [AccountID: ReadingSession] = [:]

    /// `local` answers for the buses of this cell, also to the subscribers of other cells.
    package init(_ router: EventRouter, local: any OwnerFeed) {
        (context, self.local) = (router.context, LocalReads(local))
        server = FeedServer(router, reads: self.local)
        router.accountObservers.append { [weak self] account in
            guard let self, context.isPaused(account) else { return }
            server.closeSessions(of: account)
        }
        router.stopObservers.append { [weak self] in self?.stop() }
    }

    private func stop() {
        server.closeSessions()
        for session in sessions.values { session.stop() }
        sessions = [:]
        local.stop()
    }

    package func perform(_ request: FeedRequest, on link: FeedLink, completion: @escaping FeedCompletion<FeedStatus>) {
        perform(request, on: link, by: .withRetention, completion: completion)
    }

    private func perform(
        _ request: FeedRequest,
        on link: FeedLink,
        by method: RequestCall.Method,
        completion: @escaping FeedCompletion<FeedStatus>
    ) {
        let owner: AccountID = link.bus.account
        guard let forwarder = forwarder(to: owner) else {
            return local.feed.perform(request, on: link, completion: completion)
        }
        let body: [UInt8] = RequestCall(link: link, request: request).encoded
        let call: CallFrame = CallFrame(
            method: method.rawValue,
            account: owner,
            source: link.subscriber.account,
            body: body
        )
        forwarder.call(call, timeout: .seconds(10), isIdempotent: true) { [weak self] result in
            switch result {
            case .success(let body):
                completion(RequestCall.decode(response: body, to: method) ?? .failure(.unreadable(owner)))
            case .failure(let failure) where failure.code == .unsupported && method != .plain:
                self?.perform(request, on: link, by: .plain, completion: completion)
            case .failure(let failure):
                // For an existing subscriber, an account without a route is only out of reach.
                let isNew: Bool = if case .attach(_, .point) = request { true } else { false }
                completion(
                    .failure(FeedRefusal(isNew && failure.code == .noRoute ? .noBus : .unavailable, failure.message))
                )
            }
        }
    }

    package func read(_ read: FeedRead, completion: @escaping FeedCompletion<FeedPage>) {
        let owner: AccountID = read.link.bus.account
        guard let forwarder = forwarder(to: owner) else {
            sessions[owner]?.cancelRead(on: read.link)
            return local.read(read, for: self, completion: completion)
        }
        local.cancelRead(on: read.link, for: self)
        let session: ReadingSession =
            sessions[owner]
            ?? ReadingSession(context, forwarder: forwarder, owner: owner) { [weak self] unanswered in
                self?.sessions[owner] = nil
                for (read, completion) in unanswered { self?.read(read, completion: completion) }
            }
        sessions[owner] = session
        session.read(read, completion: completion)
    }

    package func cancelRead(on link: FeedLink) {
        local.cancelRead(on: link, for: self)
        sessions[link.bus.account]?.cancelRead(on: link)
    }

    package func mayStillUse(_ page: FeedPage, readAt: Timestamp, on link: FeedLink) -> Bool {
        guard forwarder(to: link.bus.account) != nil else { return local.feed.mayHandOver(page, on: link) }
        return context.clock.now - readAt < Self.pageLifetime
    }

    private func forwarder(to owner: AccountID) -> PeerForwarder? { context.isRemote(owner) ? context.forwarder : nil }
}
