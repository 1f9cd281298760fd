import HTTP2
import NIOCore
import NIOHTTP1
import SansIO
import Synchronization
import TLS

/// One connection of a server, in one channel handler: TLS, the choice of protocol, HTTP/2, deadlines and closing. For HTTP/1.1
/// it adds an ``HTTP1Handler`` behind itself, with NIO's decoder once a request needs that, and sends their output.
///
/// It handles bytes as they come, and gathers output that ``drain()`` sends once in each turn.
final class ServerConnection: ChannelDuplexHandler, StreamCarrier {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer

    /// The stage of the connection's life.
    enum Phase {
        /// Waiting for the header of the PROXY protocol.
        case proxyHeader
        /// The TLS handshake.
        case handshake
        /// Waiting for enough bytes to distinguish HTTP/2 from HTTP/1.1 without TLS.
        case sniff
        case http1
        case http2
        /// Everything is sent; waiting until the client closes.
        case closing
        case closed
    }

    let shard: ServerShard
    /// The connection's index in its shard; -1 when it is not there.
    var shardIndex = -1
    var phase = Phase.sniff
    var context: ChannelHandlerContext?
    private var writer: SocketWriter?
    var tls: TLSSession?
    var session: HTTP2Session?
    var http1: HTTP1Handler?
    /// Output of a connection without TLS.
    var plainOutput = ByteBuffer()
    /// The buffer for the next write. It is empty between writes, and keeps its memory with TLS.
    private var outgoing = ByteBuffer()
    /// The first bytes, while they are too few to choose the protocol or wait for their ``handshakeTurn``.
    var sniffed = ByteBuffer()
    var handshakeTurn: HandshakeTurn = .notTaken
    /// Whether the sweeps of the shard pass over the connection (``restsUntil``).
    var isResting: Bool = false
    /// The client and its budget for bodies; nil until the protocol is chosen.
    var client: (key: String, budget: ByteBudget)?
    /// The budget of the latest body, which the next one probably needs too.
    var lastBudget: (sender: HTTPSender, budget: ByteBudget)?
    /// Set while the connection's requests go to a handler on another loop.
    var link: ConnectionLink?
    /// Names the client's address.
    var address = ""
    /// Set if the connection is that of a proxy that names its clients in headers.
    private(set) var headerProxies: TrustedProxies?
    /// The client of the latest body on such a connection.
    var forwardedClient: String?
    /// What the header of the PROXY protocol has said.
    var proxyReport: ProxyReport?
    /// When the connection was opened, as long as nobody has signed a request on it; nil where requests are not signed.
    var unsignedSince: UInt64?
    /// Requests that handlers hold, including those of streams that have ended.
    var inFlight = 0
    /// True during a read. Output waits for the end of the read.
    var isReading = false
    private var isDraining = false
    private var isFlushing = false
    /// True when ``drain()`` was called while that was not possible.
    private var drainIsWanted = false
    private var drainIsScheduled = false
    private(set) var readIsHeld = false
    /// Whether ``SharedLimits/unsent`` counts bytes of this connection.
    private(set) var hasUnsent: Bool = false
    /// When the present phase began, in monotonic nanoseconds.
    var phaseStartedAt: UInt64 = 0
    /// When the socket last accepted enough of the waiting output; nil when none waits.
    var stalledSince: UInt64?
    /// How much output waited at that time.
    var stalledBytes = Int.max
    /// How much data an HTTP/2 client had accepted when that was last enough, and when that was; nil when no answer waits.
    var progress: (sentBytes: UInt64, since: UInt64)?
    /// True once this side's half of a closing connection has ended.
    var outputHasEnded = false
    /// When an HTTP/2 connection last had an open stream.
    var lastActiveAt: UInt64 = 0
    /// True when a stream was open since ``lastActiveAt`` was set, even if the stream has ended meanwhile.
    var hadOpenStream = false
    /// When the client's certificate was found to be no longer valid, in monotonic nanoseconds.
    var distrustedAt: UInt64?
    /// True once the client was asked to make a new connection because this node's certificate was replaced.
    var hasLeftForNewCertificate = false
    /// True once the client has announced that it opens no more streams.
    var clientLeaves = false
    var discardedBytes = 0
    /// OpenSSL consumes nothing after the client's `close_notify`, so later bytes would pile up in the session.
    var hasReceivedCloseNotify: Bool = false
    var isShuttingDown = false
    /// What the handler of the requests knows of the client. It exists once a signed request was valid.
    var claim: AnyObject? {
        didSet { if claim != nil { shard.endUnsigned(self) } }
    }

    /// How much encrypted output is handed to the channel at a time.
    private static let flushBytes = 64 << 10

    init(shard: ServerShard) {
        self.shard = shard
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        writer = SocketWriter(context)
        if context.channel.isActive { start(context) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        tearDown()
        self.context = nil
        writer = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        start(context)
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        tearDown()
        context.fireChannelInactive()
    }

    private func start(_ context: ChannelHandlerContext) {
        guard shardIndex < 0, phase != .closed else { return }
        phaseStartedAt = NIODeadline.now().uptimeNanoseconds
        address = context.channel.remoteAddress?.clientName ?? ""
        shard.add(self)
        if shard.isShuttingDown {
            closeNow()
            return
        }
        shard.countUnsigned(self)
        guard phase != .closed else { return }
        if let proxies = shard.configuration.trustedProxies, let peer = context.channel.remoteAddress,
            proxies.trusts(peer)
        {
            guard proxies.usesHeaders else { return begin(.proxyHeader) }
            headerProxies = proxies
        }
        awaitClient()
    }

    /// Prepares for the first bytes of TLS or HTTP.
    func awaitClient() {
        phase = .sniff
        guard let tlsContext = shard.tls else { return }
        phase = .handshake
        do {
            tls = try TLSSession(context: tlsContext)
            tls?.limitMessages(shard.configuration.handshakeMessages, within: shard.http2Settings.budgetWindow)
        } catch {
            shard.counters.handshakeFailures.increment()
            closeNow()
        }
    }

    private func tearDown() {
        guard phase != .closed else { return }
        phase = .closed
        if case .waiting(let ticket) = handshakeTurn { shard.handshakes.cancel(ticket) }
        http1?.connectionClosed()
        http1 = nil
        if let session {
            for context in session.takeContexts() {
                (context as? HTTP2Reply)?.cancel()
                (context as? BodyStream)?.closed(.connectionLost)
            }
        }
        session = nil
        if let client { shard.limits.budgets.withLock { $0.leave(client.key) } }
        if let link = link.take() { shard.loopEnd?.remove(link) }
        client = nil
        claim = nil
        countUnsent()
        // Last, because it may complete a shutdown, and then all replies must be cancelled.
        shard.remove(self)
    }

    // Reading

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isReading = true
        endRest()
        shard.refreshDate()
        let bytes = unwrapInboundIn(data)
        if phase == .closing || hasReceivedCloseNotify {
            discard(bytes.readableBytes)
        } else if tls != nil {
            encryptedReceived(bytes)
        } else {
            plainReceived(bytes)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        // SwiftNIO also calls this at the end of the input, where it does not expect a failed write to close the channel.
        // `inputClosed()` follows, and sends the output.
        guard isReading else { return }
        isReading = false
        if phase == .http1, http1?.hasDecoder == true { context.fireChannelReadComplete() }
        drain()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let event = event as? ChannelEvent, event == .inputClosed {
            inputClosed()
        } else {
            context.fireUserInboundEventTriggered(event)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        closeNow()
    }

    /// The client sends no more.
    func inputClosed() {
        endRest()
        switch phase {
        case .http1:
            context?.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
            if !isReading { drain() }
        case .sniff where sniffed.readableBytes > 0:
            // Too few bytes for either protocol. The HTTP/1.1 handler answers with an error.
            startHTTP1(sniffed)
            inputClosed()
        case .proxyHeader, .handshake, .sniff, .http2, .closing:
            closeNow()
        case .closed:
            break
        }
    }

    private func discard(_ count: Int) {
        discardedBytes += count
        if discardedBytes > shard.configuration.lingerBytes { closeNow() }
    }

    /// Stops reading while the socket accepts no output or handlers hold too many requests.
    func read(context: ChannelHandlerContext) {
        guard mustPauseReading else {
            context.read()
            return
        }
        if !readIsHeld, handlersAreBusy { shard.counters.hit(.requestsInFlight) }
        readIsHeld = true
    }

    private var handlersAreBusy: Bool { inFlight >= shard.configuration.maximumRequestsInFlight }

    private var mustPauseReading: Bool {
        guard let context, phase != .closing, phase != .closed else { return false }
        if !context.channel.isWritable { return true }
        if handlersAreBusy || hasEnoughForHandshake || link?.isWaitingForShard == true { return true }
        return http1?.mustPauseReading ?? false
    }

    func resumeReading() {
        guard readIsHeld, !mustPauseReading, let context else { return }
        readIsHeld = false
        context.read()
    }

    // Writing

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            stalledSince = nil
            drain()
        } else {
            noteStall(NIODeadline.now().uptimeNanoseconds)
        }
        context.fireChannelWritabilityChanged()
    }

    /// True while the channel takes output.
    var isWritable: Bool { context?.channel.isWritable ?? false }

    /// Sends soon: at the end of the present read, or in the loop's next turn.
    func scheduleDrain() {
        guard !isReading, !drainIsScheduled, phase != .closed else { return }
        if isDraining {
            drainIsWanted = true
            return
        }
        drainIsScheduled = true
        shard.drainSoon(self)
    }

    /// Does what ``scheduleDrain()`` has asked for.
    func drainAsScheduled() {
        drainIsScheduled = false
        drain()
    }

    /// Sends output while the channel takes it.
    func drain() {
        guard context != nil, phase != .closed else { return }
        endRest()
        guard !isDraining, !isFlushing else {
            drainIsWanted = true
            return
        }
        isDraining = true
        if phase == .http1 { http1?.advance() }
        if phase == .http2 { drainHTTP2() }
        flushOutput()
        isDraining = false
        if phase == .http2, session?.isFinished ?? true, pendingOutputIsEmpty { closeGracefully() }
        countUnsent()
        if session != nil { link?.reportOutput() }
        resumeReading()
        drainIfWanted()
    }

    /// Reports the memory of responses that the socket has not taken. A body is in memory until its last byte is sent.
    func countUnsent() {
        let bodies = http1?.heldResponseBytes ?? session?.heldOutgoingBytes ?? 0
        let bytes = phase == .closed ? 0 : bodies + (writer?.queuedBytes ?? 0)
        guard bytes > 0 || hasUnsent else { return }
        hasUnsent = bytes > 0
        shard.limits.unsent?.update(self, bytes: bytes, writtenBytes: writer?.writtenBytes ?? 0)
    }

    /// Frees empty buffers that a large response has grown.
    func releaseOutputBuffers() {
        if outgoing.readableBytes == 0, outgoing.capacity >= Self.flushBytes { outgoing = ByteBuffer() }
    }

    private func drainIfWanted() {
        guard drainIsWanted, !isDraining, !isFlushing else { return }
        drainIsWanted = false
        scheduleDrain()
    }

    private var pendingOutputIsEmpty: Bool { plainOutput.readableBytes == 0 && (tls?.outputBytes ?? 0) == 0 }

    private func drainHTTP2() {
        while isWritable, let session, phase == .http2 {
            let count = session.fill(into: shard.writeScratch)
            // Before any event: its receiver may make another connection use the same scratch memory.
            if count > 0 { send(UnsafeRawBufferPointer(rebasing: shard.writeScratch[..<count])) }
            takeEvents(session)
            guard count > 0 else { break }
        }
        updateHTTP2Progress()
    }

    /// Encrypts bytes for the client, and writes them when there are enough.
    func send(_ bytes: UnsafeRawBufferPointer) {
        guard context != nil, phase != .closed else { return }
        if let tls {
            if tls.write(bytes) != nil {
                closeNow()
                return
            }
            if tls.outputBytes >= Self.flushBytes { flushOutput() }
        } else {
            if plainOutput.capacity == 0 { swap(&plainOutput, &shard.spareOutput) }
            plainOutput.writeBytes(bytes)
            if plainOutput.readableBytes >= Self.flushBytes { flushOutput() }
        }
    }

    /// Writes the gathered output. The buffers keep their memory if the socket takes everything at once.
    ///
    /// The channel may report a change of its writability during the write, which can lead to another call. So the gathered output
    /// is moved to another buffer first; otherwise it would be sent twice.
    func flushOutput() {
        guard !isFlushing else { return }
        isFlushing = true
        if let tls, tls.outputBytes > 0 {
            tls.swapOutput(with: &outgoing)
        } else if plainOutput.readableBytes > 0 {
            swap(&plainOutput, &outgoing)
        }
        if outgoing.readableBytes > 0 {
            writer?.write(outgoing)
            outgoing.clear()
            if tls == nil { (shard.spareOutput, outgoing) = (outgoing, ByteBuffer()) }
        }
        isFlushing = false
        drainIfWanted()
    }
}
