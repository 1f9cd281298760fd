import AWSWire
import Accounting
import NodeCluster
import SansIO

/// Answers requests that other members pass on, at `/cell/v1/requests` of the peer listener.
///
/// Status 200 means that a handler has answered; its answer is the body. With any other status no handler has seen the request.
final class RelayedRequests {
    /// The ``CellFront`` of each listener, so that a hand-over waits for these requests, too; nil while this member is not
    /// active.
    var handlers: ((CellFront.Listener) -> (any HTTPRequestHandler)?)?
    /// Returns a request of the admin API if it is permitted, and otherwise responds to it.
    var admitAdmin: (HTTPRequest, any HTTPReply) -> HTTPRequest? = { request, _ in request }

    static let path = "/cell/v1/requests"

    /// The requests that wait for their answers.
    private var underWay: [RelayMessage.ID: Waiting] = [:]
    private let backlog: RelayBacklog = RelayBacklog()

    private struct Waiting {
        weak var reply: RelayedReply?
    }

    private final class Prepared: Sendable {
        let message: RelayMessage

        init(_ message: RelayMessage) { self.message = message }
    }

    /// Decodes large uploads.
    private let side: any SidePort

    init(side: any SidePort = InlineWork()) { self.side = side }

    /// Computes `HTTPRequest.preparation` on an I/O loop of the peer listener. Only calls of clients that have signed before are
    /// hashed and parsed.
    static func prepare(_ request: HTTPRequest, with preparer: CallPreparer) -> (any AnyObject & Sendable)? {
        guard request.target == path, var message = RelayMessage(decoding: request.body) else { return nil }
        if case .request(var relayed) = message.content, relayed.listener == .api, relayed.account != nil {
            relayed.request.preparation = preparer.prepare(relayed.request)
            message.content = .request(relayed)
        }
        return Prepared(message)
    }

    /// Answers a request that another member has passed on. The caller has checked the member's certificate.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard request.fault == nil else { return reply.send(HTTPResponse(status: 413)) }
        if let prepared = request.preparation as? Prepared { return take(prepared.message, reply) }
        reply.carrier?.enablePreparation()
        guard request.body.count > Upload.largeBytes else { return take(RelayMessage(decoding: request.body), reply) }
        side.run({ RelayMessage(decoding: request.body) }) { [self] in take($0, reply) }
    }

    private func take(_ message: RelayMessage?, _ reply: any HTTPReply) {
        guard let message else { return reply.send(HTTPResponse(status: 400)) }
        switch message.content {
        case .request(let relayed):
            if !run(relayed, message.id, reply) { reply.send(HTTPResponse(status: 421)) }
        case .clientGone:
            underWay[message.id]?.reply?.clientGone()
            reply.send(HTTPResponse(status: 204))
        case .clientEnded:
            underWay[message.id]?.reply?.clientEnded()
            reply.send(HTTPResponse(status: 204))
        case .question:
            let handler = handlers?(.api)
            let isServing = (handler as? CellFront)?.isServing ?? (handler != nil)
            reply.send(HTTPResponse(status: isServing ? 204 : 421))
        }
    }

    /// False when this member is not active.
    private func run(_ relayed: RelayedRequest, _ id: RelayMessage.ID, _ base: any HTTPReply) -> Bool {
        guard let handler = handlers?(relayed.listener) else { return false }
        let front = handler as? CellFront
        guard front?.isServing ?? true else { return false }
        let connection = RelayedConnection()
        // The connection counts for the account again while it has a request here.
        let own = front?.own ?? handler
        if let account = relayed.account, let api = own as? APIFront ?? (own as? GatewayEntrance)?.front,
            case .success(let claim) = api.ledger[account].claimConnection()
        {
            connection.claim = claim
        }
        let reply = RelayedReply(base, connection, backlog) { [weak self] in self?.underWay[id] = nil }
        underWay[id] = Waiting(reply: reply)
        let admitted = relayed.listener == .admin ? admitAdmin(relayed.request, reply) : relayed.request
        guard let admitted else { return true }
        if let front { front.serve(admitted, reply) } else { handler.handle(admitted, reply) }
        return true
    }
}

/// The connection of a client to another member. Limits for connections count it while it has a request here; the other member
/// limits the rest.
private final class RelayedConnection: HTTPConnection {
    var claim: AnyObject?
    private(set) var endsSoon = false

    func endSoon() { endsSoon = true }
}

/// The reply to a request that another member has passed on.
private final class RelayedReply: HTTPReply {
    private let base: any HTTPReply
    private let connection: RelayedConnection
    private let backlog: RelayBacklog
    private let onEnd: () -> Void
    private var state = ReplyState()
    private var endAction: (() -> Void)?
    private var clientHasEnded = false

    init(_ base: any HTTPReply, _ connection: RelayedConnection, _ backlog: RelayBacklog, onEnd: @escaping () -> Void) {
        self.base = base
        self.connection = connection
        self.backlog = backlog
        self.onEnd = onEnd
        base.onCancel = { [weak self] in self?.cancel() }
    }

    deinit { onEnd() }

    func send(_ response: HTTPResponse) {
        guard state.answer() else { return }
        endAction = nil
        guard !state.isCancelled else { return }
        let account = (connection.claim as? ConnectionClaim)?.usage.account
        guard backlog.admit(bytes: response.body.count, of: account, to: base) else {
            // Without a body, the standby tells its client that the outcome is unknown.
            return base.send(HTTPResponse(status: 200))
        }
        let answer = RelayedResponse(response, endsConnection: connection.endsSoon, account: account)
        base.send(HTTPResponse(status: 200, body: answer.encoded))
    }

    func send(deferred response: DeferredResponse) {
        // The backlog needs the exact size of a larger one.
        guard response.estimatedBytes <= RelayBacklog.uncountedBytes else { return send(response.render()) }
        guard state.answer() else { return }
        endAction = nil
        guard !state.isCancelled else { return }
        let (account, ends) = ((connection.claim as? ConnectionClaim)?.usage.account, connection.endsSoon)
        let wrapped = DeferredResponse(estimatedBytes: response.estimatedBytes) {
            let answer = RelayedResponse(response.render(), endsConnection: ends, account: account)
            return HTTPResponse(status: 200, body: answer.encoded)
        }
        base.send(deferred: wrapped)
    }

    var onCancel: (() -> Void)? {
        get { state.onCancel }
        set { state.setOnCancel(newValue)?() }
    }

    var carrier: (any HTTPConnection)? { connection }

    var onClientEnd: (() -> Void)? {
        get { endAction }
        set {
            endAction = newValue
            if clientHasEnded { clientEnded() }
        }
    }

    private func cancel() {
        endAction = nil
        state.cancel()?()
    }

    /// The other member has told that its client is gone, and waits for no answer.
    func clientGone() {
        guard !state.isAnswered, !state.isCancelled else { return }
        cancel()
        base.send(HTTPResponse(status: 204))
    }

    func clientEnded() {
        clientHasEnded = true
        let action = endAction
        endAction = nil
        if !state.isAnswered, !state.isCancelled { action?() }
    }
}
