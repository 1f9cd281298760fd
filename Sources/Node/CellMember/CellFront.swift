import SansIO

/// Answers the requests of clients on one listener of a member: by the node's own handlers while the member is active, else by
/// passing them to the active member.
///
/// The member answers only while no other one can have become active; see ``mayAnswer``. That is checked when a request comes
/// and again when its answer leaves, because an answer may come from memory that was read at any time between. If the time is
/// over when the answer is ready, it waits: once the same member may answer again, no other one was active meanwhile, so the
/// answer is still right. If the member loses its role instead, the client hears that the outcome is not known.
final class CellFront: HTTPRequestHandler {
    /// The listeners that have a front.
    enum Listener: UInt8, CaseIterable {
        case api
        case admin
    }

    /// Answers what each member answers itself, such as `/livez`; false for anything else. Calls of the API do not come here.
    /// A hand-over does not wait for these answers, so that it can be asked for here.
    var pages: ((HTTPRequest, any HTTPReply) -> Bool)?
    /// Relays a request to another cell while this member does not serve; false if the request is for the leader.
    var shortcut: ((HTTPRequest, any HTTPReply) -> Bool)?
    /// The handler of the node; nil unless the member is active.
    var own: (any HTTPRequestHandler)? {
        didSet {
            directory = own as? any HTTPSenderDirectory
            sendLateAnswers()
            relay.roleChanged()
        }
    }
    /// Whether the member may answer now; see ``Replica/leaseEnd``.
    var mayAnswer: () -> Bool = { true }
    /// The header field that tells workers of the other members.
    var workerHints: HTTPField?

    let listener: Listener
    private let relay: CellRelay
    /// The same handler as ``own``, if it knows the senders of requests.
    private var directory: (any HTTPSenderDirectory)?
    /// Requests that ``own`` has not answered yet.
    private(set) var underWay = 0
    private(set) var isHolding = false
    private var onRest: [() -> Void] = []
    /// The requests under way whose handlers only wait for something.
    private var polls: [ObjectIdentifier: Poll] = [:]
    /// Answers that wait until the member may answer again.
    private var lateAnswers: [(reply: FrontReply, response: HTTPResponse)] = []
    private var lateTimer: TimerToken?

    private static let lateInterval = Duration.milliseconds(20)

    private struct Poll {
        weak var reply: FrontReply?
    }

    init(_ listener: Listener, relay: CellRelay) {
        self.listener = listener
        self.relay = relay
        relay.join(self)
    }

    deinit { relay.leave(listener) }

    /// Whether requests are for ``own``, now or soon, and not for another member.
    var isOwn: Bool { own != nil || isHolding }

    /// Whether ``own`` may take a request now.
    var isServing: Bool { own != nil && !isHolding && mayAnswer() }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if let pages, mayBePage(request), pages(request, reply) { return }
        guard isServing else {
            if shortcut?(request, reply) != true { relay.pass(request, from: listener, reply) }
            return
        }
        if relay.hasWaiting { relay.goOn() }
        answer(request, reply)
    }

    /// The ``workerHints`` for a response. Only an authorized worker gets status 200.
    func hints(for target: String, status: Int) -> HTTPField? {
        target != "/" && target.hasPrefix("/busbar/functions/") && status == 200 ? workerHints : nil
    }

    /// Most calls of the API have the path `/`, which makes this cheap.
    private func mayBePage(_ request: HTTPRequest) -> Bool {
        listener == .admin
            || request.target != "/" && request.header("authorization") == nil && request.header("x-amz-target") == nil
    }

    /// Answers a request that has waited, or that another member has passed on. The caller knows that this member serves.
    func serve(_ request: HTTPRequest, _ reply: any HTTPReply) {
        // Only the active member's pages tell of all members and change them.
        if let pages, mayBePage(request), pages(request, reply) { return }
        answer(request, reply)
    }

    /// Has ``own`` answer a request.
    private func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        underWay += 1
        own?.handle(request, FrontReply(to: request, reply, front: self))
    }
}

extension CellFront {
    /// Holds new requests, and completes when those under way are answered, or after `limit`. The held ones go on with the next
    /// value of ``own`` or of ``CellRelay/active``. Those that other members pass on are refused, so that these members hold
    /// them.
    ///
    /// Requests that only wait for something, such as the next message of a queue, are answered at once.
    func hold(within limit: Duration, completion: @escaping () -> Void) {
        isHolding = true
        onRest.append(completion)
        _ = relay.clock.schedule(after: limit, for: .node) { [weak self] in self?.rest() }
        for poll in polls.values { poll.reply?.clientEnded() }
        restIfDone()
    }

    /// Lets the held requests go on.
    func release() {
        isHolding = false
        relay.goOn()
    }

    private func restIfDone() {
        guard underWay == 0, !onRest.isEmpty else { return }
        _ = relay.clock.schedule(after: .zero, for: .node) { [weak self] in self?.rest() }
    }

    private func rest() {
        let completions = onRest
        onRest = []
        for completion in completions { completion() }
    }
}

extension CellFront {
    fileprivate var mayAnswerAtOnce: Bool { own != nil && lateAnswers.isEmpty && mayAnswer() }

    /// Sends an answer of the node's own handler as soon as the member may answer.
    fileprivate func answer(_ reply: FrontReply, _ response: HTTPResponse) {
        if mayAnswerAtOnce { return reply.answer(response) }
        lateAnswers.append((reply, response))
        sendLateAnswers()
    }

    private func sendLateAnswers() {
        guard !lateAnswers.isEmpty else { return }
        if own == nil || mayAnswer() {
            let answers = lateAnswers
            lateAnswers = []
            for (reply, response) in answers {
                reply.answer(own == nil ? relay.refusals.response(.outcomeUnknown, to: reply.head, listener) : response)
            }
        } else if lateTimer == nil {
            lateTimer = relay.clock.schedule(after: Self.lateInterval, for: .node) { [weak self] in
                self?.lateTimer = nil
                self?.sendLateAnswers()
            }
        }
    }

    fileprivate func ended() {
        underWay -= 1
        restIfDone()
    }

    fileprivate func notePoll(_ reply: FrontReply) { polls[ObjectIdentifier(reply)] = Poll(reply: reply) }

    fileprivate func forgetPoll(_ reply: ObjectIdentifier) { polls[reply] = nil }
}

extension CellFront: HTTPSenderDirectory {
    var knowsSenders: Bool { listener == .api }

    /// While another member is active, only it can verify signatures. Its answers tell whose they were.
    func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        directory?.sender(of: fields, claim: claim) ?? relay.senders.sender(of: fields, claim: claim)
    }
}

/// The reply to a request that the node's own handler answers. It counts the request until then.
private final class FrontReply: HTTPReply {
    private let method: String
    private let target: String
    private let headers: [HTTPField]
    private let base: any HTTPReply
    private let front: CellFront
    private var isAnswered = false
    private var hasEnded = false
    private var endAction: (() -> Void)?

    init(to request: HTTPRequest, _ base: any HTTPReply, front: CellFront) {
        method = request.method
        target = request.target
        headers = request.headers
        self.base = base
        self.front = front
    }

    /// What a refusal must know of the request.
    var head: HTTPRequest {
        let connection = HTTPConnectionInfo(remoteAddress: "", isSecure: false, majorVersion: 1)
        return HTTPRequest(method: method, target: target, headers: headers, body: [], connection: connection)
    }

    deinit {
        if endAction != nil { front.forgetPoll(ObjectIdentifier(self)) }
        if !hasEnded { front.ended() }
    }

    func send(_ response: HTTPResponse) {
        guard !isAnswered else { return }
        isAnswered = true
        forgetEnd()
        guard let hints = front.hints(for: target, status: response.status) else {
            return front.answer(self, response)
        }
        var response = response
        response.headers.append(hints)
        front.answer(self, response)
    }

    /// The content is decided within the lease, so rendering it later is like a delay in the network.
    func send(deferred response: DeferredResponse) {
        guard !isAnswered else { return }
        guard front.mayAnswerAtOnce else { return send(response.render()) }
        (isAnswered, hasEnded) = (true, true)
        forgetEnd()
        base.send(deferred: response)
        front.ended()
    }

    /// Sends the answer to the client.
    func answer(_ response: HTTPResponse) {
        hasEnded = true
        base.send(response)
        front.ended()
    }

    var onCancel: (() -> Void)? {
        get { base.onCancel }
        set { base.onCancel = newValue }
    }

    var carrier: (any HTTPConnection)? { base.carrier }

    var onClientEnd: (() -> Void)? {
        get { endAction }
        set {
            guard !isAnswered else { return }
            forgetEnd()
            guard let newValue else { return }
            if front.isHolding { return newValue() }
            endAction = newValue
            front.notePoll(self)
            base.onClientEnd = { [weak self] in self?.clientEnded() }
        }
    }

    func clientEnded() {
        let action = endAction
        forgetEnd()
        action?()
    }

    private func forgetEnd() {
        guard endAction != nil else { return }
        endAction = nil
        front.forgetPoll(ObjectIdentifier(self))
    }
}
