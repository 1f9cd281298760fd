import HTTP2
import SansIO

/// A request to a peer with bodies in parts.
final class PeerStream: ClientStream {
    private let pool: ConnectionPool
    private let answerTimeout: UInt64
    private let later: (@escaping () -> Void) -> Void
    private var completion: ((Result<any HTTPClientStream, PeerLinkError>) -> Void)?
    /// True once this side has ended its body. From then on the peer must continue within ``answerTimeout``.
    private var ownBodyEnded = false
    private var hasHead = false
    /// Why the stream ended before it was handed over.
    private var earlyEnd: ClientFailure?
    /// The stream for its user, once it has started.
    private var body: BodyStream?

    init(
        _ request: ClientRequest,
        pool: ConnectionPool,
        answerTimeout: UInt64,
        later: @escaping (@escaping () -> Void) -> Void,
        completion: @escaping (Result<any HTTPClientStream, PeerLinkError>) -> Void
    ) {
        self.pool = pool
        self.answerTimeout = answerTimeout
        self.later = later
        self.completion = completion
        // It waits for a connection without a limit.
        super.init(request: request, deadline: .max)
        patience = .nanoseconds(answerTimeout)
    }

    override var isInParts: Bool { true }

    override func started() {
        guard let connection, !isDone else { return }
        isDone = true
        pool.ended(self)
        deadline = connection.shard.now + answerTimeout
        let body = BodyStream(carrier: connection, id: id, role: .client, identity: connection.identity)
        self.body = body
        // Without a deadline a peer could keep the stream open for ever.
        body.onOwnEnd = { [unowned self] in
            ownBodyEnded = true
            if hasHead { boundSilence() }
        }
        body.onPauseChanged = { [unowned self] in
            if hasHead { boundSilence() }
        }
        // The request is sent later than this, so the user's callbacks are set before an answer comes.
        later { [self] in handOver(body) }
    }

    private func handOver(_ body: BodyStream) {
        let completion = completion
        self.completion = nil
        // If the stream has ended already, its user could not notice it.
        if let earlyEnd { completion?(.failure(earlyEnd.peerLinkError)) } else { completion?(.success(body)) }
    }

    /// Starts the peer's time again after each part of its answer. There is no limit while this side's body is incomplete or
    /// this side has paused reading.
    private func boundSilence() {
        guard let connection, ownBodyEnded, body?.isPaused == false else {
            deadline = .max
            return
        }
        deadline = connection.shard.now + answerTimeout
    }

    override func receiveHead(_ response: HTTPResponse) {
        hasHead = true
        boundSilence()
        body?.receivedHead(response)
    }

    override func receivePart(_ bytes: [UInt8]) {
        boundSilence()
        body?.received(bytes)
    }

    override func receiveEnd() { body?.receivedEnd() }

    override func drained() { body?.drained() }

    override func leave() { body?.connectionLeaves() }

    override func closed(code: UInt32, _ error: ClientFailure) {
        guard let body else {
            fail(error)
            return
        }
        if completion != nil { earlyEnd = error }
        body.closed(code: code)
    }

    override func fail(_ error: ClientFailure) {
        if let body {
            if completion != nil { earlyEnd = error }
            body.closed(error.reason == .timedOut ? .timedOut : .connectionLost)
        }
        guard !isDone else { return }
        isDone = true
        pool.ended(self)
        completion?(.failure(error.peerLinkError))
        completion = nil
    }
}
