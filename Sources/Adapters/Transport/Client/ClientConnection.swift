import HTTP2
import NIOCore
import NIOPosix
import SansIO
import TLS

/// The user of a ``ClientConnection``, which opens it and gives it streams.
protocol ClientConnectionOwner: AnyObject {
    /// Returns the data with which an earlier connection can be resumed. Each is returned once.
    func takeResumption() -> TLSResumption?

    /// Keeps data with which a later connection can be resumed.
    func keep(_ resumption: TLSResumption)

    /// The handshake is complete and the peer's identity is right: streams can start.
    func connectionOpened(_ connection: ClientConnection)

    /// No more streams start, by the peer's request (`sentAway`) or this side's decision. Open ones continue.
    func connectionIsLeaving(_ connection: ClientConnection, sentAway: Bool)

    /// A stream got the connection's first answer: the peer works.
    func connectionAnswered(_ connection: ClientConnection)

    /// A stream ended, or the peer allows more of them: another one can start.
    func connectionHasRoom(_ connection: ClientConnection)

    /// The connection has ended. Its streams fail after this call.
    func connectionEnded(_ connection: ClientConnection, _ error: ClientFailure)
}

/// One connection of a client, in one channel handler: TLS, the peer's identity, HTTP/2 or HTTP/1.1, streams and closing.
///
/// Like a server's connection, it handles bytes as they come, and gathers output that ``drain()`` sends once in each turn.
final class ClientConnection: ChannelInboundHandler, StreamCarrier {
    typealias InboundIn = ByteBuffer

    /// The stage of the connection's life.
    enum Phase {
        case connecting
        /// The TLS handshake.
        case handshake
        /// Waiting for the peer's first SETTINGS frame. Until then the peer can still refuse this side's certificate.
        case settling
        /// Takes streams.
        case open
        /// Takes no more streams, and ends when no stream is open.
        case leaving
        case closed
    }

    let shard: ClientShard
    let target: ClientTarget
    var phase = Phase.connecting
    /// Set while a tunnel through a proxy is being opened.
    var proxyDial: ProxyDial?
    /// Set while the name is being resolved and TCP connects.
    var hostDial: HostDial?
    /// The step of connecting that is under way, or was the last.
    var step: ConnectStep = .lookup {
        didSet { stepBeganAt = shard.now }
    }
    var progress: LinkProgress = LinkProgress()
    var probeBudget: RateBudget = RateBudget(capacity: ClientConnection.maximumProbes, window: .seconds(10))
    var context: ChannelHandlerContext?
    private var writer: SocketWriter?
    var tls: TLSSession?
    /// When the peer's certificate was found to be no longer valid, in monotonic nanoseconds.
    var distrustedAt: UInt64?
    var session: HTTP2Session?
    var http1: HTTP1Client?
    /// Output of HTTP/1.1 before encryption.
    private var plainOutput = ByteBuffer()
    /// Whether a request over HTTP/1.1 has not left yet, so that nothing can be its answer.
    var holdsRequest: Bool { plainOutput.readableBytes > 0 }
    /// The names in the peer's certificate, once it is verified.
    var identity = CertificateIdentity(uris: [], dnsNames: [])
    /// Open streams, in no order.
    private(set) var streams: [ClientStream] = []
    var owner: (any ClientConnectionOwner)?
    /// Why the connection ends, noted before its channel closes.
    var failure: ClientFailure?
    /// True once a stream was answered.
    var hasAnswered = false
    /// True when the peer has refused this node in the handshake, probably because of its certificate.
    var isRefusedByPeer = false
    /// True once a stream has started.
    private(set) var hasCarried = false
    /// True when the peer has ended an open connection with GOAWAY.
    var wasSentAway = false
    /// Whether the connection ended without an answer, and not by this side's decision. Does not apply when the peer ended an
    /// unused connection with GOAWAY.
    var hasFailed: Bool { !hasAnswered && !leftByItself && (hasCarried || !wasSentAway) }
    /// True when this side decided to end the connection.
    var leftByItself = false
    var isReading = false
    private var isDraining = false
    private var drainIsWanted = false
    private var drainIsScheduled = false
    /// The buffer for the next write. It is empty between writes and keeps its memory.
    private var outgoing = ByteBuffer()
    /// When ``step`` began, in monotonic nanoseconds like the following times.
    var stepBeganAt: UInt64 = 0
    /// How long the TLS handshake took: the first measure of the round trip.
    var handshakeTime: UInt64 = 0
    /// When bytes were last received.
    var lastReceivedAt: UInt64 = 0
    /// When the connection last had an open stream.
    var lastActiveAt: UInt64 = 0
    /// When a ping was sent; nil after anything was received.
    var pingSentAt: UInt64?

    /// How much encrypted output is handed to the channel at a time: more than the usual window of 64 KB with its headers, so that
    /// a server gets these at once.
    private static let flushBytes = 96 << 10
    private static let keptBufferBytes: Int = 16 << 10

    init(shard: ClientShard, target: ClientTarget, owner: any ClientConnectionOwner) {
        self.shard = shard
        self.target = target
        self.owner = owner
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        writer = SocketWriter(context)
        begin()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end()
        self.context = nil
        writer = nil
    }

    func channelInactive(context: ChannelHandlerContext) {
        if target.isPlain { inputEnded() }
        end()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let cause: String = ConnectFailure.words(error) + (tls?.cipherAdvice ?? "")
        close(lost("the connection to \(target.endpoint) failed: \(cause)"))
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isReading = true
        let bytes = unwrapInboundIn(data)
        shard.socketBytes.received += UInt64(bytes.readableBytes)
        socketReceived(bytes)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        isReading = false
        // Requests over HTTP/1.1 that follow the answers of one round leave together, which wakes their servers less often.
        if holdsRequest { scheduleDrain() } else { drain() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        // On a later turn, because NIO may call this inside a write.
        if context.channel.isWritable { scheduleDrain() }
    }

    // Streams

    var responseDate: [UInt8] { [] }

    var isRetired: Bool { phase != .open }

    /// How many more streams can start, with at most `limit` at a time.
    func room(limit: Int) -> Int {
        guard phase == .open else { return 0 }
        guard let session else { return streams.isEmpty ? 1 : 0 }
        return max(0, min(limit, session.peerConcurrentStreams) - streams.count)
    }

    /// True while it carries no request over HTTP/1.1. Such a connection is as good as any other, because it takes only one.
    var isFree: Bool { phase == .open && http1 != nil && streams.isEmpty }

    /// Whether the peer's window has room for a further body behind what waits to be sent, or for the first frame of a long one.
    /// What is cut at the end of the window needs packets of its own later.
    func hasWindow(for bodyBytes: Int) -> Bool {
        guard let session else { return true }
        return session.unsentBodyBytes + min(bodyBytes, 16 << 10) < session.sendWindow
    }

    /// True until ``drain()`` sends what was gathered in this turn.
    var isAboutToSend: Bool { isReading || drainIsScheduled }

    /// Starts a stream.
    ///
    /// - Returns: false when the connection takes none.
    func start(_ stream: ClientStream) -> Bool {
        guard phase == .open else { return false }
        if let session {
            let id = session.submit(
                stream.request,
                scheme: "https",
                context: stream,
                inParts: stream.isInParts,
                ignoresFields: stream.ignoresFields
            )
            guard let id else {
                retire(session)
                return false
            }
            stream.id = id
            stream.forgetBody()
        }
        hasCarried = true
        stream.connection = self
        stream.index = streams.count
        streams.append(stream)
        stream.started()
        http1?.send(stream, on: self)
        scheduleDrain()
        return true
    }

    /// Leaves because the session takes no more streams: its stream ids have run out (RFC 9113 §5.1.1), or it has failed.
    private func retire(_ session: HTTP2Session) {
        phase = .leaving
        if session.error == nil { leftByItself = true }
        scheduleDrain()
    }

    /// Removes a stream that has ended. Whoever has just read the clock gives the time.
    func forget(_ stream: ClientStream, at time: UInt64? = nil) {
        let index = stream.index
        guard index >= 0 else { return }
        stream.index = -1
        let last = streams.count - 1
        if index < last {
            streams.swapAt(index, last)
            streams[index].index = index
        }
        _ = streams.popLast()
        if streams.isEmpty { lastActiveAt = time ?? shard.now }
    }

    /// Removes and returns all streams, when the connection has ended.
    func takeStreams() -> [ClientStream] {
        defer { streams = [] }
        for stream in streams { stream.index = -1 }
        return streams
    }

    /// Ends a stream whose answer nobody needs any more.
    func cancel(_ stream: ClientStream) {
        forget(stream)
        if let session {
            session.reset(stream: stream.id, code: 0x8)
            scheduleDrain()
        } else {
            // With HTTP/1.1 there is no other way to refuse an answer.
            leftByItself = true
            close(lost("a request to \(target.endpoint) was cancelled"))
        }
    }

    /// A stream with HTTP/1.1 has its answer.
    func answered(_ stream: ClientStream, _ response: HTTPResponse, isLast: Bool) {
        forget(stream, at: lastReceivedAt)
        noteAnswer()
        if isLast, phase == .open { phase = .leaving }
        stream.receive(response)
        owner?.connectionHasRoom(self)
    }

    /// Reports the first answer to the owner.
    func noteAnswer() {
        guard !hasAnswered else { return }
        hasAnswered = true
        owner?.connectionAnswered(self)
    }

    // Writing

    /// Takes a request over HTTP/1.1, which ``drain()`` sends.
    func send(_ header: [UInt8], _ body: ArraySlice<UInt8>) {
        plainOutput.reserveCapacity(minimumWritableBytes: header.count + body.count)
        plainOutput.writeBytes(header)
        plainOutput.writeBytes(body)
    }

    /// Sends soon: at the end of the present read, or in the loop's next turn.
    func scheduleDrain() {
        guard phase != .closed, !isReading, !drainIsScheduled else { return }
        if isDraining {
            drainIsWanted = true
            return
        }
        drainIsScheduled = true
        shard.drainSoon(self)
    }

    /// Sends what was gathered since ``scheduleDrain()``.
    func drainAsScheduled() {
        drainIsScheduled = false
        drain()
    }

    /// Sends output while the channel takes it.
    func drain() {
        guard context != nil, !isDraining else { return }
        isDraining = true
        while let session, let tls, context?.channel.isWritable == true, !awaitsProbes {
            let count = session.fill(into: shard.writeScratch)
            // Before any event: its receiver may make another connection use the same scratch memory.
            if count > 0, let error = tls.write(UnsafeRawBufferPointer(rebasing: shard.writeScratch[..<count])) {
                close(lost("cannot write to \(target.endpoint): \(error)"))
                break
            }
            takeEvents()
            guard count > 0 else { break }
            if count == shard.writeScratch.count { markOutput() }
            if tls.outputBytes >= Self.flushBytes { flushOutput() }
        }
        flushHTTP1()
        flushOutput()
        isDraining = false
        if session?.isFinished == true || (phase == .leaving && streams.isEmpty) { closeGracefully() }
        if drainIsWanted {
            drainIsWanted = false
            scheduleDrain()
        }
    }

    /// Encrypts the output of HTTP/1.1, or writes it if the connection is a plain one.
    private func flushHTTP1() {
        guard plainOutput.readableBytes > 0, phase != .closed else { return }
        guard let tls else {
            writer?.write(plainOutput)
            Self.empty(&plainOutput)
            return
        }
        let error = plainOutput.withUnsafeReadableBytes { tls.write($0) }
        Self.empty(&plainOutput)
        if let error { close(lost("cannot write to \(target.endpoint): \(error)")) }
    }

    /// Writes the encrypted output. The buffers keep their memory if the socket takes everything at once.
    func flushOutput() {
        guard let writer, let tls, tls.outputBytes > 0 else { return }
        tls.swapOutput(with: &outgoing)
        shard.socketBytes.sent += UInt64(outgoing.readableBytes)
        writer.write(outgoing)
        if target.isPeer || streams.count > 1 { outgoing.clear() } else { Self.empty(&outgoing) }
    }

    /// Thousands of connections must not each keep the memory of their largest request.
    private static func empty(_ buffer: inout ByteBuffer) {
        if buffer.capacity > keptBufferBytes { buffer = ByteBuffer() } else { buffer.clear() }
    }
}
