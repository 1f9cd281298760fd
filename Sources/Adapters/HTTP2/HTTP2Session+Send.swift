import CNghttp2
import SansIO

extension HTTP2Session {
    /// The open stream with this id, or nil.
    func stream(_ id: Int32) -> UnsafeMutablePointer<HTTP2Stream>? {
        // Most calls ask for the same stream as the one before.
        if let recent, recent.pointee.id == id, id > 0 { return recent }
        guard id > 0, let data = nghttp2_session_get_stream_user_data(handle, id) else { return nil }
        let slot = data.assumingMemoryBound(to: HTTP2Stream.self)
        // nghttp2 may keep a stream longer than the pool keeps its slot; see HTTP2StreamPool.
        guard slot.pointee.id == id else { return nil }
        recent = slot
        return slot
    }

    /// Attaches an object to the stream of a request. ``HTTP2Event/closed(stream:code:context:)`` returns it.
    ///
    /// - Returns: false when the stream is closed already, so that its request need not be handled.
    public func attach(_ context: AnyObject, to stream: Int32) -> Bool {
        guard let slot = self.stream(stream) else { return false }
        slot.pointee.context = context
        return true
    }

    /// Answers a request (server).
    ///
    /// - Parameters:
    ///   - id: the request's stream.
    ///   - response: the answer. The session adds `content-length` and leaves out fields about the connection.
    ///   - date: the value of the `date` field; empty for none.
    /// - Returns: false when the stream is closed or answered already.
    @discardableResult
    public func respond(to id: Int32, with response: HTTPResponse, date: [UInt8]) -> Bool {
        precondition(role == .server, "a client has nothing to answer")
        guard let slot = stream(id), !slot.pointee.answered else { return false }
        slot.pointee.answered = true
        // A body that is received in parts still goes to its context.
        if !slot.pointee.isReceivedInParts { slot.pointee.context = nil }
        releaseBuffered(slot)
        putHead(response, date)
        if response.status >= 200, response.status != 204, response.status != 304 {
            block.append("content-length", number: response.body.count)
        }
        let hasBody = !response.body.isEmpty && !HeaderRules.equals(slot.pointee.method, "head")
        let handle = handle
        let result: Int32
        if hasBody {
            startBody(slot, response.body[...])
            var provider = bodyProvider(slot)
            result = block.withPairs { nghttp2_submit_response(handle, id, $0, $1, &provider) }
        } else {
            result = block.withPairs { nghttp2_submit_response(handle, id, $0, $1, nil) }
        }
        if result != 0 { reset(stream: id, code: NGHTTP2_INTERNAL_ERROR.rawValue) }
        return result == 0
    }

    func putHead(_ response: HTTPResponse, _ date: [UInt8]) {
        block.removeAll()
        block.append(":status", number: max(0, response.status))
        for field in response.headers where date.isEmpty || !HeaderRules.equals(field.name, "date") {
            block.append(field)
        }
        if !date.isEmpty { block.append("date", date) }
    }

    /// Makes a request (client). The session holds it back while the server allows no more concurrent streams.
    ///
    /// - Parameters:
    ///   - request: method, target, headers and body; the `host` field becomes `:authority`.
    ///   - scheme: `https` or `http`.
    ///   - context: an object that the response's event returns, or ``HTTP2Event/closed(stream:code:context:)``.
    ///   - inParts: the body continues with ``send(_:on:)`` until ``endBody(on:)``, and the response comes in parts.
    /// - Returns: the stream of the response, or nil when the connection takes no more requests.
    public func submit(
        _ request: HTTPRequest,
        scheme: String,
        context: AnyObject? = nil,
        inParts: Bool = false
    ) -> Int32? {
        let fields = request.headers.filter { !HeaderRules.equals($0.name, "host") }
        let parts = ClientRequest(
            method: request.method,
            target: request.target,
            authority: request.header("host") ?? "",
            headers: fields,
            body: request.body[...]
        )
        return submit(parts, scheme: scheme, context: context, inParts: inParts, ignoresFields: false)
    }

    /// Makes a request (client) without a `host` field among its headers. With `ignoresFields`, a successful response comes without
    /// header fields.
    package func submit(
        _ request: ClientRequest,
        scheme: String,
        context: AnyObject?,
        inParts: Bool,
        ignoresFields: Bool
    ) -> Int32? {
        precondition(role == .client, "a server makes no requests")
        guard failure == nil else { return nil }
        let slot = pool.open(id: .max, now: now)
        slot.pointee.method = request.method
        slot.pointee.context = context
        slot.pointee.ignoresFields = ignoresFields
        slot.pointee.maximumBodyBytes = request.maximumResponseBytes
        block.begin(request, scheme: scheme)
        if !request.body.isEmpty, !inParts { block.append("content-length", number: request.body.count) }
        let handle = handle
        let id: Int32
        if request.body.isEmpty, !inParts {
            id = block.withPairs { nghttp2_submit_request(handle, nil, $0, $1, nil, slot) }
        } else {
            slot.pointee.isReceivedInParts = inParts
            slot.pointee.isSentInParts = inParts
            slot.pointee.outgoingIsOpen = inParts
            startBody(slot, request.body)
            var provider = bodyProvider(slot)
            id = block.withPairs { nghttp2_submit_request(handle, nil, $0, $1, &provider, slot) }
        }
        guard id > 0 else {
            unsentBytes -= slot.pointee.outgoing.count
            pool.close(slot)
            return nil
        }
        slot.pointee.id = id
        return id
    }

    /// Ends a stream at once; an open exchange ends with ``HTTP2Event/closed(stream:code:context:)``.
    public func reset(stream id: Int32, code: UInt32) {
        _ = nghttp2_submit_rst_stream(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, code)
    }

    /// As a server, asks the client to open no more streams; as a client, announces that it opens none. Open streams continue
    /// (RFC 9113 §6.8).
    public func announceShutdown() {
        switch role {
        case .server: _ = nghttp2_submit_shutdown_notice(handle)
        case .client:
            // The last stream is 0, because a server opens none.
            _ = nghttp2_submit_goaway(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), 0, NGHTTP2_NO_ERROR.rawValue, nil, 0)
        }
    }

    /// Sends a PING frame (RFC 9113 §6.7). The answer causes no event; ``answeredPings`` counts it.
    public func ping() {
        _ = nghttp2_submit_ping(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), nil)
    }

    /// A number that changes while a stream's message is being framed, or the other side's is being received.
    package func position(of id: Int32) -> Int { (stream(id)?.pointee.body.count ?? 0) - unsentBytes(on: id) }

    /// Ends the session: it sends a last GOAWAY frame and ignores everything that it receives afterwards.
    public func terminate(code: UInt32 = 0) {
        _ = nghttp2_session_terminate_session(handle, code)
    }

    /// Streams whose message is incomplete, and that were opened or last made progress before `instant`, by slot order.
    ///
    /// - Parameter instant: monotonic nanoseconds.
    /// - Returns: their ids.
    public func incompleteStreams(openedBefore instant: UInt64) -> [Int32] {
        var found: [Int32] = []
        for slot in pool.all where slot.pointee.isIncomplete && slot.pointee.openedAt < instant {
            found.append(slot.pointee.id)
        }
        return found
    }

    /// Streams with bytes to send of which none were sent for longer than `limit`, by slot order.
    ///
    /// Call it regularly: the time starts with the first call that sees a stream stand still, and again when it is reported.
    ///
    /// - Parameters:
    ///   - now: monotonic nanoseconds.
    ///   - limit: nanoseconds.
    /// - Returns: their ids.
    public func stalledStreams(now: UInt64, limit: UInt64) -> [Int32] {
        var found: [Int32] = []
        for slot in pool.all where slot.pointee.id != 0 {
            if slot.pointee.outgoingOffset == slot.pointee.outgoing.count {
                slot.pointee.stalledSince = 0
            } else if slot.pointee.stalledSince == 0 || slot.pointee.outgoingOffset != slot.pointee.stalledOffset {
                slot.pointee.stalledSince = max(1, now)
                slot.pointee.stalledOffset = slot.pointee.outgoingOffset
            } else if now > slot.pointee.stalledSince, now - slot.pointee.stalledSince > limit {
                found.append(slot.pointee.id)
                slot.pointee.stalledSince = now
            }
        }
        return found
    }

    /// Removes and returns the objects that are attached to open streams. For a connection that is lost.
    public func takeContexts() -> [AnyObject] {
        var contexts: [AnyObject] = []
        for slot in pool.all {
            releaseBuffered(slot)
            guard let context = slot.pointee.context else { continue }
            contexts.append(context)
            slot.pointee.context = nil
        }
        return contexts
    }

    func sendContinue(_ id: Int32) {
        guard let slot = stream(id), !slot.pointee.answered, !slot.pointee.remoteEnded else { return }
        block.removeAll()
        block.append(":status", number: 100)
        let handle = handle
        _ = block.withPairs {
            nghttp2_submit_headers(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, nil, $0, $1, nil)
        }
    }

    func releaseBuffered(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        giveBack(slot.pointee.bufferedBytes)
        slot.pointee.bufferedBytes = 0
        slot.pointee.sharedBytes = nil
    }

    /// Passes the responsibility for the bytes that a stream's body takes from the budgets to the caller, who has the body now.
    /// The end of the stream does not free them; the caller must call ``giveBack(_:)``, and release the shared ones.
    ///
    /// - Returns: how many bytes, and the same bytes in the shared budget; none for a stream that is closed.
    package func leaveBuffered(of id: Int32) -> (count: Int, shared: HeldBytes?) {
        guard let slot = stream(id) else { return (0, nil) }
        defer {
            slot.pointee.bufferedBytes = 0
            slot.pointee.sharedBytes = nil
        }
        return (slot.pointee.bufferedBytes, slot.pointee.sharedBytes)
    }

    /// Returns bytes that a body took from the session's own budget.
    package func giveBack(_ count: Int) { heldBytes -= count }

    func startBody(_ slot: UnsafeMutablePointer<HTTP2Stream>, _ body: ArraySlice<UInt8>) {
        slot.pointee.outgoing = body
        slot.pointee.outgoingOffset = 0
        unsentBytes += body.count
    }

    func bodyProvider(_ slot: UnsafeMutablePointer<HTTP2Stream>) -> nghttp2_data_provider {
        nghttp2_data_provider(source: nghttp2_data_source(ptr: UnsafeMutableRawPointer(slot)), read_callback: readBody)
    }
}
