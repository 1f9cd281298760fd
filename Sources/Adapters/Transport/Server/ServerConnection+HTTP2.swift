import HTTP2
import NIOCore
import SansIO

extension ServerConnection {
    func startHTTP2() {
        do {
            let info = connectionInfo(majorVersion: 2)
            session = try HTTP2Session(role: .server, settings: shard.http2Settings, connection: info)
            joinClient(info)
            session?.countBodies { [unowned self] in holdBody($0) }
            if let session { countHeaders(of: session) }
            session?.uploads = { [unowned self] in (shard.configuration.bodyLimit($0, $1), uploadBudget($2)) }
            if let streamHandler = shard.streamHandler {
                session?.takesInParts = { streamHandler.takesInParts(method: $0, target: $1) }
            } else if let channels = shard.loopEnd?.channels, !channels.isEmpty {
                session?.takesInParts = { method, target in method == "POST" && channels.contains { $0.path == target }
                }
            }
            begin(.http2)
        } catch {
            closeNow()
        }
    }

    var responseDate: [UInt8] { shard.date }

    func http2Received(_ bytes: UnsafeRawBufferPointer) {
        guard let session else { return }
        _ = session.receive(bytes, now: NIODeadline.now().uptimeNanoseconds)
        takeEvents(session)
    }

    /// Hands requests over and reports ended streams to handlers, also when the connection has ended meanwhile.
    func takeEvents(_ session: HTTP2Session) {
        while takeEvent(session) {}
        for limit in session.takeLimitHits() { shard.counters.hit(HTTPLimit(limit)) }
        let violations = session.takeProtocolErrors()
        if violations > 0 { shard.counters.protocolErrors.add(UInt64(violations)) }
    }

    /// Takes one event. The event is not bound to a name, so that its request is moved and not copied.
    ///
    /// - Returns: false when there was none.
    private func takeEvent(_ session: HTTP2Session) -> Bool {
        switch session.nextEvent() {
        case .request(let stream, let request)?:
            handle(request, stream, session)
        case .closed(_, let code, let context)?:
            (context as? HTTP2Reply)?.cancel()
            (context as? BodyStream)?.closed(code: code)
        case .requestHead(let stream, let request)?:
            handleHead(request, stream, session)
        case .bodyPart(let stream, let bytes, _)?:
            (session.context(of: stream) as? BodyStream)?.received(bytes)
        case .bodyEnd(let stream, _)?:
            (session.context(of: stream) as? BodyStream)?.receivedEnd()
        case .drained(let stream, _)?:
            (session.context(of: stream) as? BodyStream)?.drained()
        case .goingAway?:
            clientLeaves = true
        case .response?, .responseHead?, .overLimit?:
            break
        case nil:
            return false
        }
        return true
    }

    private func handle(_ request: HTTPRequest, _ stream: Int32, _ session: HTTP2Session) {
        let reply = HTTP2Reply(connection: self, stream: stream)
        // Ignores requests that were reset in the same read, and those of a connection that has ended, because their handlers
        // would not be told that the client has left.
        guard phase != .closed, session.attach(reply, to: stream) else { return }
        hadOpenStream = true
        inFlight += 1
        reply.isCounted = true
        (reply.heldBytes, reply.sharedBytes) = session.leaveBuffered(of: stream)
        reply.heldHeader = session.leaveHeader(of: stream)
        shard.counters.http2Requests.increment()
        shard.handler.handle(request, reply)
    }

    /// Hands over a request with a body in parts.
    private func handleHead(_ request: HTTPRequest, _ stream: Int32, _ session: HTTP2Session) {
        let body = BodyStream(carrier: self, id: stream, role: .server)
        guard phase != .closed, session.attach(body, to: stream) else { return }
        hadOpenStream = true
        shard.counters.http2Requests.increment()
        // A channel carries many requests, so it must not begin between a revocation and the next regular check.
        guard verifyClient() else {
            return body.respond(HTTPResponse(status: 503, body: Array("the certificate is no longer valid\n".utf8)))
        }
        if let link { link.open(request, body) } else { shard.streamHandler?.handle(request, body) }
    }

    func respondHTTP2(_ stream: Int32, _ response: HTTPResponse) {
        guard let session, phase == .http2 else { return }
        session.respond(to: stream, with: response, date: shard.date)
        scheduleDrain()
    }

    /// Notes when the connection was last active. During a shutdown, ends it when no stream is open.
    func updateHTTP2Progress() {
        guard let session, phase == .http2 else { return }
        if hadOpenStream || session.openStreams > 0 { lastActiveAt = NIODeadline.now().uptimeNanoseconds }
        hadOpenStream = session.openStreams > 0
        if isShuttingDown, session.openStreams == 0, session.error == nil, !session.isFinished {
            session.terminate()
            let count = session.fill(into: shard.writeScratch)
            if count > 0 { send(UnsafeRawBufferPointer(rebasing: shard.writeScratch[..<count])) }
        }
    }
}

/// Answers one HTTP/2 request.
final class HTTP2Reply: HTTPReply, WatchableReply {
    private var connection: ServerConnection?
    private let stream: Int32
    private var state = ReplyState()
    /// True while the connection counts this request as being handled.
    var isCounted = false
    /// The bytes of the request's body in the session's budget, until the request is answered or released.
    var heldBytes = 0
    /// The same bytes in the budget of the sender. Handlers can hold a body after the end of the session.
    var sharedBytes: HeldBytes?
    /// The memory of the request's header, for as long.
    var heldHeader: HeldBytes?

    init(connection: ServerConnection, stream: Int32) {
        self.connection = connection
        self.stream = stream
    }

    deinit {
        if isCounted { connection?.inFlight -= 1 }
        if heldBytes > 0 { connection?.session?.giveBack(heldBytes) }
    }

    func send(_ response: HTTPResponse) {
        guard state.answer(), let connection else { return }
        self.connection = nil
        heldHeader = nil
        if isCounted {
            isCounted = false
            connection.inFlight -= 1
        }
        if heldBytes > 0 {
            connection.session?.giveBack(heldBytes)
            heldBytes = 0
            sharedBytes = nil
        }
        if state.isCancelled { connection.scheduleDrain() } else { connection.respondHTTP2(stream, response) }
    }

    var onCancel: (() -> Void)? {
        get { state.onCancel }
        set { state.setOnCancel(newValue)?() }
    }

    var carrier: (any HTTPConnection)? { connection }

    func watchResponse() -> () -> Bool {
        { [weak connection, stream] in (connection?.session?.unsentBytes(on: stream) ?? 0) > 0 }
    }

    /// The client has left. The request counts until its handler releases it.
    func cancel() { state.cancel()?() }
}
