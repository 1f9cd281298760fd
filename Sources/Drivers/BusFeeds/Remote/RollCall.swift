import Cluster
import EventModel
import PeerProtocol
import RetainedModel
import Router
import SansIO

/// Lets the owner of a bus ask an account, in any cell, whether its subscribers still exist.
package struct RollCall {
    package enum Answer: Equatable {
        /// For each link, whether the account may have that subscriber.
        case exists([Bool])
        /// No cell hosts the account, and none that is away is known to do so.
        case unhosted
        /// The account is moving, suspended or out of reach.
        case unknown
    }

    /// The most links of one question.
    package static let maximumLinks: Int = 64
    private static let method: String = "feed.roll"

    private let context: RouterContext

    /// Also answers the owners of other cells.
    package init(_ router: EventRouter) {
        context = router.context
        router.calls.register(Self.method) { [subscribers = router.context.subscribers] call, respond in
            // An owner learns only of the subscribers of its own buses.
            guard let links = FeedDecoder.decode(call.body, { input in try input.list { try $0.link() } }),
                links.count <= Self.maximumLinks,
                links.allSatisfy({ $0.bus.account == call.source && $0.subscriber.account == call.account })
            else { return respond(.rejected("The question about subscribers is malformed, or names another account.")) }
            respond(.success(links.map { subscribers.mayExist($0.subscriber, $0.bus) ? 1 : 0 }))
        }
    }

    /// Asks about links of one owner with one subscribing account. It may complete inside the call.
    package func ask(about links: [FeedLink], completion: @escaping (Answer) -> Void) {
        precondition((1...Self.maximumLinks).contains(links.count), "the caller divides its links")
        let account: AccountID = links[0].subscriber.account
        switch context.accounts[account] {
        case .active: return completion(.exists(links.map { context.subscribers.mayExist($0.subscriber, $0.bus) }))
        case .moving, .suspended: return completion(.unknown)
        case .removed, .absent: break
        }
        guard let forwarder = context.forwarder else { return completion(.unhosted) }
        let body: [UInt8] = FeedEncoder.encode { output in output.write(list: links) { $0.write(link: $1) } }
        let call: CallFrame = CallFrame(method: Self.method, account: account, source: links[0].bus.account, body: body)
        forwarder.call(call, timeout: .seconds(10), isIdempotent: true) { [context] result in
            switch result {
            case .success(let flags):
                completion(flags.count == links.count ? .exists(flags.map { $0 != 0 }) : .unknown)
            case .failure(let failure):
                // An edge has no route while it is offline, and that may last for months.
                let mayBeAway: Bool = forwarder.mayBeAway(account) || context.edgeRetentions[account] != nil
                completion(failure.code == .noRoute && !mayBeAway ? .unhosted : .unknown)
            }
        }
    }
}
