import HTTP2
import NIOCore
import NIOHTTP1
import SansIO

/// HTTP/1.1 on one connection: gathers requests, hands them over one at a time, and answers them in order.
final class HTTP1Handler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    /// What is being received.
    private enum Stage {
        case betweenRequests
        /// The body of ``partial``.
        case body
        /// Everything that follows is ignored.
        case ended
    }

    /// What the server waits for.
    private enum Wait {
        case request
        case header
        case body
    }

    unowned let connection: ServerConnection
    private let info: HTTPConnectionInfo
    private var stage = Stage.betweenRequests
    /// The request whose body is being received. Nothing else may refer to it, so that its body grows in place: a client can
    /// send millions of small parts, and a copy for each would cost the square of the body's length.
    private(set) var partial: PartialRequest?
    private var queue = CircularBuffer<HTTP1Exchange>()
    private var wait = Wait.request
    private var waitingSince: UInt64
    private var isHandling = false
    private var isAdvancing = false
    private var awaitsNextPiece = false
    /// When the client ended its side, or when a handler got the present request if that was later; nil before.
    private var halfClosedSince: UInt64?
    private var discardedBytes = 0
    /// Bytes that were received since the header of the present request.
    private var wireBytes = 0

    /// Whether SwiftNIO's decoder reads the connection, instead of ``readCommonRequests(_:)``.
    private(set) var hasDecoder: Bool = false
    /// Nil again once no further request is read.
    private var decoder: (any RemovableChannelHandler)?
    private var decoderInput: DecoderInput
    /// The memory of the unfinished header or trailers in the decoder; nil if the connection's own is enough.
    private var heldFields: HeldBytes?

    /// What a field takes beside its bytes, as in HTTP/2 (RFC 7541 §4.1).
    private static let bytesPerField: Int = 32

    private let shard: ServerShard
    private var configuration: HTTPServerConfiguration { _read { yield shard.configuration } }

    init(connection: ServerConnection, info: HTTPConnectionInfo) {
        self.connection = connection
        self.info = info
        shard = connection.shard
        decoderInput = DecoderInput(connection.shard.configuration)
        waitingSince = NIODeadline.now().uptimeNanoseconds
    }

    /// Notes that bytes came, before the decoder gets them.
    func bytesReceived(_ count: Int) {
        switch stage {
        case .ended:
            discardedBytes += count
        case .body:
            // The decoder has the earlier bytes already, so what is no content now was overhead.
            if let partial, partial.isChunked,
                wireBytes > partial.body.count * 2 + configuration.maximumChunkOverheadBytes
            {
                shard.counters.hit(.chunkOverhead)
                refuse(400)
            }
            wireBytes += count
        case .betweenRequests:
            break
        }
        if wait == .request { waitFor(.header) }
    }

    private func waitFor(_ wait: Wait) {
        self.wait = wait
        waitingSince = NIODeadline.now().uptimeNanoseconds
    }

    /// True while enough requests wait, or while a client sends on after its request was refused.
    var mustPauseReading: Bool {
        queue.count > configuration.maximumPipelinedRequests || discardedBytes > configuration.lingerBytes
    }

    /// Takes the requests with a ``CommonHead``, and leaves the bytes from the first other one on.
    func readCommonRequests(_ bytes: inout ByteBuffer) {
        while bytes.readableBytes > 0 {
            if stage == .betweenRequests {
                let (size, count) = (configuration.maximumHeaderBytes, configuration.maximumHeaderCount)
                guard let head = CommonHead(bytes.readableBytesUInt8Span, maximumBytes: size, maximumFields: count)
                else { return }
                bytes.moveReaderIndex(forwardBy: head.length)
                headReceived(
                    PartialRequest("POST", head.target, head.fields, isVersion10: false, info),
                    length: head.length
                )
            }
            if let part = bytes.readSlice(length: min(missingBytes, bytes.readableBytes)), part.readableBytes > 0 {
                bodyReceived(part)
            }
            guard stage != .ended else { return bytes.moveReaderIndex(to: bytes.writerIndex) }
            if missingBytes == 0 { requestEnded() }
        }
    }

    /// What the body of ``partial`` lacks of its declared length.
    private var missingBytes: Int { (partial?.declaredBytes ?? 0) - (partial?.body.count ?? 0) }

    /// False once no further request is read. The decoder must get nothing then, because it would keep what it cannot use.
    var takesInput: Bool { stage != .ended }

    /// Notes that a decoder has been added to the pipeline.
    func use(_ decoder: any RemovableChannelHandler) {
        assert(!hasDecoder)
        self.decoder = decoder
        hasDecoder = true
    }

    /// Takes the bytes that the decoder reads next.
    func pieceForDecoder(from bytes: inout ByteBuffer) -> ByteBuffer {
        assert(takesInput)
        return decoderInput.next(from: &bytes)
    }

    /// Reserves memory for what the decoder keeps of the received bytes, or frees it if no further request is read.
    func bytesHandled() {
        guard let decoder, connection.phase != .closed else { return }
        heldFields = nil
        if takesInput, decoderInput.fieldBytes > ServerConnection.ownHeaderBytes {
            heldFields = connection.holdHeader(decoderInput.fieldBytes, nil)
            if heldFields == nil { refuseForMemory() }
        }
        guard !takesInput, connection.phase != .closed else { return }
        self.decoder = nil
        connection.context?.pipeline.syncOperations.removeHandler(decoder, promise: nil)
    }

    /// Notes that the decoder has read a piece.
    func pieceDecoded() {
        guard stage != .ended, decoderInput.hasExcessPadding else { return }
        shard.counters.hit(.header)
        refuse(431)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch (unwrapInboundIn(data), stage) {
        case (.head(let head), .betweenRequests):
            heldFields = nil
            headReceived(PartialRequest(head, info), length: decoderInput.fieldBytes)
            decoderInput.beginBody(declaredBytes: partial?.declaredBytes ?? 0, isChunked: partial?.isChunked ?? false)
        case (.body(let bytes), .body): bodyReceived(bytes)
        case (.end(let trailers), .body):
            decoderInput = DecoderInput(configuration)
            if let trailers {
                let fields = trailers.filter { configuration.mergedTrailers.contains($0.name.lowercased()) }
                    .map { HTTPField.written($0.name, $0.value) }
                partial?.request.headers += fields
            }
            requestEnded()
        default: break
        }
    }

    private func requestEnded() {
        stage = .betweenRequests
        waitFor(.request)
        if let finished = partial.take() { enqueue(finished) }
    }

    private func bodyReceived(_ bytes: ByteBuffer) {
        switch partial?.append(
            bytes,
            configuration,
            budget: connection.holdBody,
            uploadBudget: connection.uploadBudget
        ) {
        case .taken?, nil: break
        case .tooLong?:
            if let refused = partial.take() { refuseBody(refused) }
        case .noRoom?: refuseForMemory()
        case .tooManyChunks?:
            shard.counters.hit(.smallChunks)
            refuse(400)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case .ended = stage { return }
        if let error = error as? HTTPParserError, error == .headerOverflow {
            shard.counters.hit(.header)
            refuse(431)
        } else {
            shard.counters.protocolErrors.increment()
            refuse(400)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard let event = event as? ChannelEvent, event == .inputClosed else { return }
        if !hasDecoder, stage == .body { errorCaught(context: context, error: HTTPParserError.invalidEOFState) }
        // Over TLS both the closing alert and the socket's end come here.
        if halfClosedSince == nil { halfClosedSince = NIODeadline.now().uptimeNanoseconds }
        if isHandling { queue.first?.clientEnded() }
        advance()
    }

    private func headReceived(_ received: consuming PartialRequest?, length: Int) {
        waitFor(.body)
        wireBytes = 0
        guard let received = consume received else {
            shard.counters.protocolErrors.increment()
            refuse(400)
            return
        }
        let bytes: Int = length + ServerConnection.bytesPerRequest + Self.bytesPerField * received.request.headers.count
        let isShared: Bool = bytes > ServerConnection.ownHeaderBytes || !queue.isEmpty
        let held: HeldBytes? = isShared ? connection.holdHeader(bytes, received.request.headers) : nil
        if isShared, held == nil { return refuseForMemory() }
        if received.declaredBytes > configuration.maximumBodyBytes,
            received.declaredBytes > configuration.bodyLimit(received.request.method, received.request.target)
        {
            var refused: PartialRequest = received
            refused.heldHeader = held
            refuseBody(refused)
        } else {
            stage = .body
            partial = consume received
            partial?.heldHeader = held
            sendContinueIfDue()
        }
    }

    /// Asks for the body of a client that waits for that, once all earlier requests are answered.
    private func sendContinueIfDue() {
        guard partial?.expectsContinue == true, queue.isEmpty else { return }
        partial?.expectsContinue = false
        let text: StaticString = "HTTP/1.1 100 Continue\r\n\r\n"
        connection.send(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
        connection.scheduleDrain()
    }

    private func refuse(_ status: Int) {
        stage = .ended
        partial = nil
        queue.append(HTTP1Exchange(refusal: status))
        advance()
    }

    private func refuseForMemory() {
        shard.counters.hit(.sharedBufferedBytes)
        refuse(503)
    }

    private func refuseBody(_ partial: PartialRequest) {
        stage = .ended
        shard.counters.hit(.body)
        var partial = partial
        partial.closesAfter = true
        partial.body = []
        partial.request.fault = .bodyTooLarge(
            limit: configuration.bodyLimit(partial.request.method, partial.request.target)
        )
        enqueue(partial)
    }

    private func enqueue(_ partial: consuming PartialRequest) {
        partial.request.body = partial.body
        let exchange = HTTP1Exchange(
            request: partial.request,
            isVersion10: partial.isVersion10,
            closesAfter: partial.closesAfter,
            handler: self
        )
        exchange.heldBytes = partial.heldBytes
        exchange.heldHeader = partial.heldHeader
        if queue.count >= configuration.maximumPipelinedRequests {
            shard.counters.hit(.pipelinedRequests)
            exchange.closesAfter = true
        }
        if exchange.closesAfter { stage = .ended }
        queue.append(exchange)
        advance()
    }

    /// An exchange has its answer.
    func answered() {
        if !isAdvancing { connection.scheduleDrain() }
    }

    /// Sends answers that are ready, in order, and hands over the next request.
    func advance() {
        guard !isAdvancing else { return }
        isAdvancing = true
        defer { isAdvancing = false }
        let connection = connection
        while let exchange = queue.first, connection.phase == .http1 {
            if let response = exchange.response {
                isHandling = false
                // Writing may close the connection, which empties the queue.
                guard write(response, exchange), queue.popFirst() != nil else { return }
                // Idleness counts from the last answer.
                if wait == .request { waitFor(.request) }
                if exchange.closesAfter {
                    abandonQueue()
                    connection.closeGracefully()
                    return
                }
            } else if connection.isWritable, let request = exchange.request.take() {
                isHandling = true
                if halfClosedSince != nil {
                    halfClosedSince = NIODeadline.now().uptimeNanoseconds
                    exchange.clientEnded()
                }
                shard.counters.http1Requests.increment()
                shard.handler.handle(request, exchange)
            } else {
                return
            }
        }
        guard queue.isEmpty, connection.phase == .http1 else { return }
        sendContinueIfDue()
        if halfClosedSince != nil || isIdleInShutdown { connection.closeGracefully() }
    }

    private var isIdleInShutdown: Bool {
        guard connection.isShuttingDown, wait == .request, case .betweenRequests = stage else { return false }
        return true
    }

    /// Sends an answer, or goes on with it; false while a part of it is left.
    private func write(_ response: HTTPResponse, _ exchange: HTTP1Exchange) -> Bool {
        if exchange.sentBytes != nil { return writeBody(response.body, exchange) }
        if connection.isShuttingDown { exchange.closesAfter = true }
        shard.responseScratch.removeAll(keepingCapacity: true)
        let bodyFollows = HTTP1ResponseHead.append(
            response,
            for: exchange,
            date: shard.date,
            to: &shard.responseScratch
        )
        guard bodyFollows else {
            shard.responseScratch.withUnsafeBytes(connection.send)
            return true
        }
        // One record instead of two.
        let isShort = response.body.count <= 8192
        if isShort { shard.responseScratch.append(contentsOf: response.body) }
        shard.responseScratch.withUnsafeBytes(connection.send)
        return isShort || writeBody(response.body, exchange)
    }

    /// Sends the next piece of a body; true after the last one. To copy or encrypt many megabytes at once would hold up all other
    /// connections.
    private func writeBody(_ body: [UInt8], _ exchange: HTTP1Exchange) -> Bool {
        guard exchange.sentBytes == nil || connection.isWritable else { return false }
        var end = exchange.sentBytes ?? 0
        let pieceEnd = min(end + Self.pieceBytes, body.count)
        repeat {
            let start = end
            end = min(start + Self.sliceBytes, pieceEnd)
            exchange.sentBytes = end
            body[start..<end].withUnsafeBytes(connection.send)
        } while end < pieceEnd && connection.isWritable
        if end < body.count { drainAfterReading() }
        return end == body.count
    }

    /// Goes on when the event loop has read from its sockets. It does that only while nothing is due, so there is a short delay.
    private func drainAfterReading() {
        guard !awaitsNextPiece else { return }
        awaitsNextPiece = true
        _ = shard.eventLoop.assumeIsolated().scheduleTask(in: .microseconds(200)) { [self, connection] in
            awaitsNextPiece = false
            connection.drain()
        }
    }

    private static let pieceBytes = 1 << 20
    /// The output buffers of each connection grow to what is sent at once.
    private static let sliceBytes: Int = 64 << 10

    /// The size of the body that is being sent. Later requests have no response yet.
    var heldResponseBytes: Int { queue.first?.response?.body.count ?? 0 }

    /// Closes when nothing is being handled; otherwise the next answer is the last.
    func beginShutdown() {
        queue.first?.closesAfter = true
        advance()
    }

    /// Has the handler of the present request answer if it only waits for something.
    func endWait() {
        if isHandling { queue.first?.clientEnded() }
    }

    /// Since when nothing is being received or handled; nil when something is.
    var idleSince: UInt64? {
        guard queue.isEmpty, wait != .body else { return nil }
        return waitingSince
    }

    /// When an idle connection ends, and never for one whose request is being handled; nil if it has other deadlines.
    var restsUntil: UInt64? {
        guard wait == .request, halfClosedSince == nil, queue.first?.response == nil else { return nil }
        guard queue.isEmpty else { return isHandling ? .max : nil }
        return waitingSince + configuration.idleTimeout.clampedNanoseconds
    }

    /// Ends a wait that is too long.
    func checkDeadlines(_ now: UInt64) {
        guard connection.phase == .http1 else { return }
        // An answer that only waits for its turn to be sent is not given up.
        if let halfClosedSince, isHandling, queue.first?.response == nil,
            connection.hasPassed(configuration.halfCloseGrace, since: halfClosedSince, now)
        {
            giveUpOnClient()
            return
        }
        guard queue.isEmpty else { return }
        let limit: Duration
        switch wait {
        case .request: limit = configuration.idleTimeout
        case .header: limit = configuration.headerTimeout
        case .body: limit = configuration.bodyTimeout
        }
        guard connection.hasPassed(limit, since: waitingSince, now) else { return }
        if wait == .request {
            shard.counters.hit(.idleTime)
            connection.closeGracefully()
        } else {
            shard.counters.hit(wait == .header ? .headerTime : .bodyTime)
            refuse(408)
        }
    }

    /// Cancels the request that is being handled and closes: a client that ended its side has most likely gone.
    private func giveUpOnClient() {
        cancelAll()
        connection.closeGracefully()
    }

    /// The socket is gone.
    func connectionClosed() {
        heldFields = nil
        cancelAll()
    }

    private func cancelAll() {
        stage = .ended
        partial = nil
        let current = isHandling ? queue.first : nil
        isHandling = false
        abandonQueue()
        current?.cancel()
    }

    private func abandonQueue() {
        queue.removeAll()
    }
}
