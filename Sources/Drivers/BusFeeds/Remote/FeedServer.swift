import Authorization
import EventModel
import Membership
import PeerProtocol
import RetainedModel
import Router
import RuleCatalog
import SansIO

/// Answers the subscribers of other cells. It checks that a calling cell speaks for them, and leaves all else to the local feed.
final class FeedServer {
    private struct Key: Hashable {
        let node: NodeIdentity
        let owner: AccountID
    }

    /// Waiting calls of one cell. Its links carry a few hundred calls, and others need them too.
    private static let waitingCallsPerCell: Int = 128
    /// A session without a call for this long is forgotten.
    private static let patience: Duration = .seconds(120)
    /// The memory that the allowances of all sessions add up to, unless there are very many.
    private static let totalBytes: Int = 128 << 20
    /// The orders of one session: the subscribers of ten full buses.
    private static let maximumOrders: Int = 100_000

    private let context: RouterContext
    private let reads: LocalReads
    private var sessions: [Key: ServedSession] = [:]
    private var waitingCalls: [CellIdentity: Int] = [:]

    init(_ router: EventRouter, reads: LocalReads) {
        (context, self.reads) = (router.context, reads)
        for method in RequestCall.Method.allCases {
            router.calls.register(method.rawValue) { [weak self] in self?.perform($0, as: method, respond: $1) }
        }
        router.calls.register(SessionCall.ask) { [weak self] in self?.ask($0, respond: $1) }
        router.calls.register(SessionCall.collect) { [weak self] in self?.collect($0, respond: $1) }
    }

    /// Ends all sessions, or those that read the buses of one account.
    func closeSessions(of owner: AccountID? = nil) {
        let keys: [Key] = sessions.keys.filter { owner == nil || $0.owner == owner }
        for key in keys.sorted(by: { ($0.owner, $0.node.uri) < ($1.owner, $1.node.uri) }) {
            sessions.removeValue(forKey: key)?.close()
        }
    }

    private func perform(_ call: IncomingCall, as method: RequestCall.Method, respond: @escaping (CallResponse) -> Void)
    {
        guard let decoded = RequestCall.decode(call.body), decoded.link.bus.account == call.account,
            decoded.link.subscriber.account == call.source
        else { return respond(.rejected("The request of the subscriber is malformed, or names another account.")) }
        if let refusal = refusal(ofHosted: decoded.link) {
            return respond(.success(RequestCall.encode(response: .failure(refusal), to: method)))
        }
        var request: FeedRequest = decoded.request
        if case .attach(var attachment, let start) = request, case .proven(let place) = call.organization {
            let author: Subscription = attachment.author
            attachment.author = Subscription(
                account: author.account,
                principal: author.principal,
                session: author.session,
                organization: place
            )
            request = .attach(attachment, start)
        }
        reads.feed.perform(request, on: decoded.link) {
            respond(.success(RequestCall.encode(response: $0, to: method)))
        }
    }

    private func ask(_ call: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        guard let (session, decoded) = session(of: call, respond: respond) else { return }
        guard decoded.asks == session.asks else { return respond(.success(SessionReply(state: .unknown).encoded)) }
        guard decoded.orders.allSatisfy({ $0.link.bus.account == call.account }),
            session.size + decoded.orders.count <= Self.maximumOrders
        else { return respond(.rejected("The reads name the bus of another account, or are too many.")) }
        let domain: String = context.settings.peers?.trustDomain ?? ""
        for order in decoded.orders where call.scope.covers(order.link.subscriber.account) {
            context.statedOrganizations.note(
                RemoteOrganization(order.organization, within: call.scope.organizations, trustDomain: domain),
                of: order.link.subscriber.account
            )
        }
        session.ask(decoded.orders) {
            call.scope.covers($0.subscriber.account) ? refusal(ofHosted: $0) : .uncovered($0.subscriber.account)
        }
        respond(.success(SessionReply().encoded))
    }

    /// The owner's subscribers need no grant, so no other cell may act for them. A move leads here for a moment.
    private func refusal(ofHosted link: FeedLink) -> FeedRefusal? {
        guard context.hosts(link.subscriber.account) else { return nil }
        let text: String =
            "The cell of the bus hosts account \(link.subscriber.account), so no other cell reads for it."
        return FeedRefusal(.unavailable, text)
    }

    private func collect(_ call: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        guard let (session, decoded) = session(of: call, respond: respond) else { return }
        guard decoded.collects == session.collects, decoded.asks <= session.asks, !session.isWaiting else {
            return respond(.success(SessionReply(state: .unknown).encoded))
        }
        let cell: CellIdentity = CellIdentity(of: call.node)
        waitingCalls[cell, default: 0] += 1
        let waits: Bool = waitingCalls[cell, default: 0] <= Self.waitingCallsPerCell && !context.isDraining
        session.allowance = min(SentEvents.maximumBytes, Self.totalBytes / 2 / sessions.count)
        session.collect(within: call.scope, waits: waits) { [self] reply in
            waitingCalls[cell, default: 1] -= 1
            if waitingCalls[cell] == 0 { waitingCalls[cell] = nil }
            respond(.success(reply.encoded))
        }
    }

    /// The session of a call. A node's first call of a new session ends its former one. Nil after a response.
    private func session(of call: IncomingCall, respond: (CallResponse) -> Void) -> (ServedSession, SessionCall)? {
        guard let decoded = SessionCall.decode(call.body) else {
            respond(.rejected("The reads of the subscribers are malformed."))
            return nil
        }
        let key: Key = Key(node: call.node, owner: call.account)
        if let session = sessions[key], session.id == decoded.session { return (session, decoded) }
        guard decoded.asks == 0, decoded.collects == 0 else {
            respond(.success(SessionReply(state: .unknown).encoded))
            return nil
        }
        let session: ServedSession = ServedSession(id: decoded.session, reads: reads, clock: context.clock)
        sessions.updateValue(session, forKey: key)?.close()
        watch(session, key)
        return (session, decoded)
    }

    private func watch(_ session: ServedSession, _ key: Key) {
        _ = context.clock.schedule(after: Self.patience, for: .node) { [weak self, weak session] in
            guard let self, let session, sessions[key] === session else { return }
            guard context.clock.now - session.lastCall >= Self.patience else { return watch(session, key) }
            sessions.removeValue(forKey: key)?.close()
        }
    }
}
