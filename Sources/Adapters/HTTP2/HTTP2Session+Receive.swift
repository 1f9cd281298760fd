import CNghttp2
import SansIO

// The handling of nghttp2's callbacks. All of it runs inside `receive` or `fill`, and nghttp2 must not be called from its own
// callbacks. The only exceptions are the functions that get and set a stream's user data.

private let endStream = UInt8(NGHTTP2_FLAG_END_STREAM.rawValue)
private let endHeaders = UInt8(NGHTTP2_FLAG_END_HEADERS.rawValue)
private let acknowledgement = UInt8(NGHTTP2_FLAG_ACK.rawValue)

extension HTTP2Session {
    func frameBegan(_ header: nghttp2_frame_hd) -> Int32 {
        switch UInt32(header.type) {
        case NGHTTP2_DATA.rawValue:
            if header.length == 0, header.flags & endStream == 0 { spend(.emptyFrames, \.emptyFrames) }
        case NGHTTP2_HEADERS.rawValue:
            if header.flags & endHeaders == 0 { blockSince = now }
            if role == .server { requestFrameBegan(header.stream_id) }
        case NGHTTP2_CONTINUATION.rawValue:
            if header.flags & endHeaders != 0 { blockSince = nil }
            // nghttp2 does not look at this frame's size (RFC 9113 §4.2).
            if header.length > maximumFrameBytes { refuseConnection(NGHTTP2_FRAME_SIZE_ERROR) }
            spend(.continuationFrames, \.continuationFrames)
        case NGHTTP2_WINDOW_UPDATE.rawValue:
            if windowCredit > 0 { windowCredit -= 1 } else { spend(.windowUpdates, \.windowUpdates) }
        case NGHTTP2_RST_STREAM.rawValue, NGHTTP2_SETTINGS.rawValue, NGHTTP2_PING.rawValue:
            break
        default:
            spend(.otherFrames, \.otherFrames)
        }
        // Frames behind the one that ended the session are not read.
        return failure == nil ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE.rawValue
    }

    /// Distinguishes new requests, trailers, and HEADERS frames that are neither (RFC 9113 §5.1 and §5.1.1).
    private func requestFrameBegan(_ id: Int32) {
        if id > history.last {
            history.opened(id)
        } else if history.wasEnded(id) {
            refuseConnection(NGHTTP2_STREAM_CLOSED)
        } else if history.wasSkipped(id) {
            refuseConnection(NGHTTP2_PROTOCOL_ERROR)
        } else if stream(id) == nil {
            // Trailers of a stream that this side has reset meanwhile. Nobody needs them, but reading them costs time.
            spend(.otherFrames, \.otherFrames)
        }
    }

    /// Gives received bytes to nghttp2, and handles the frames that nghttp2 ignores without a callback.
    func take(_ bytes: UnsafeRawBufferPointer) {
        var taken = 0
        var offset = 0
        func giveScanned(but rest: Int = 0) {
            if offset - rest > taken { give(UnsafeRawBufferPointer(rebasing: bytes[taken..<offset - rest])) }
            taken = offset
        }
        while failure == nil {
            switch scanner.scan(bytes, &offset) {
            case .data(let stream):
                // nghttp2 ignores data for closed streams; see StreamHistory.
                if history.wasEnded(stream) || history.wasSkipped(stream) {
                    giveScanned()
                    if error == nil { refuseConnection(NGHTTP2_STREAM_CLOSED) }
                } else if stream <= history.last, self.stream(stream) == nil {
                    giveScanned()
                    spend(.lateDataFrames, \.lateDataFrames)
                }
            case .unknown:
                giveScanned()
                if role == .server { spend(.otherFrames, \.otherFrames) }
            case .gap, .afterReset:
                giveScanned()
            case .header(let high, let last):
                taken = offset
                withUnsafeBytes(of: (high.bigEndian, last)) { give(UnsafeRawBufferPointer(rebasing: $0[..<9])) }
            case .end:
                giveScanned(but: scanner.headerBytes)
                return
            }
        }
    }

    private func give(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > 0 else { return }
        let taken = nghttp2_session_mem_recv(
            handle,
            bytes.baseAddress?.assumingMemoryBound(to: UInt8.self),
            bytes.count
        )
        if taken < 0, error == nil { refuse(Int32(taken)) }
    }

    /// Ends the session after an error of nghttp2, and tells the other side.
    private func refuse(_ nghttp2Error: Int32) {
        switch nghttp2Error {
        case NGHTTP2_ERR_TOO_MANY_CONTINUATIONS.rawValue:
            limitHits.append(.continuationFrames)
            fail(.limitExceeded(.continuationFrames))
            actions.append(.terminate(code: NGHTTP2_ENHANCE_YOUR_CALM.rawValue))
        case NGHTTP2_ERR_NOMEM.rawValue:
            fail(.protocolViolation(code: nghttp2Error))
            actions.append(.terminate(code: NGHTTP2_INTERNAL_ERROR.rawValue))
        default:
            fail(.protocolViolation(code: nghttp2Error))
            actions.append(.terminate(code: NGHTTP2_PROTOCOL_ERROR.rawValue))
        }
    }

    /// Ends the session because of a violation that nghttp2 accepts.
    private func refuseConnection(_ code: nghttp2_error_code) {
        fail(.protocolViolation(code: Int32(code.rawValue)))
        actions.append(.terminate(code: code.rawValue))
    }

    func headersBegan(_ header: nghttp2_frame_hd, isRequest: Bool) -> Int32 {
        if isRequest, role == .server {
            let slot = pool.open(id: header.stream_id, now: now)
            _ = nghttp2_session_set_stream_user_data(handle, header.stream_id, slot)
            current = slot
        } else {
            current = stream(header.stream_id)
        }
        return 0
    }

    func headerReceived(stream id: Int32, name: OpaquePointer, value: OpaquePointer) -> Int32 {
        guard let slot = current, slot.pointee.id == id else { return 0 }
        let nameBytes = nghttp2_rcbuf_get_buf(name)
        let valueBytes = nghttp2_rcbuf_get_buf(value)
        slot.pointee.headerBytes += nameBytes.len + valueBytes.len + 32
        slot.pointee.headerCount += 1
        if slot.pointee.headersRefused || slot.pointee.headerBytes > settings.maximumHeaderListBytes
            || slot.pointee.headerCount > settings.maximumHeaderCount
        {
            return headerOverLimit(slot)
        }
        // Trailers are counted, but not kept.
        if slot.pointee.headersDone { return 0 }
        let text: UnsafeBufferPointer<UInt8> = UnsafeBufferPointer(start: valueBytes.base, count: valueBytes.len)
        if CombiningMarks.exceedLimit(in: text.span) { return headerOverLimit(slot) }
        guard let first = nameBytes.base?.pointee else { return 0 }
        if first == UInt8(ascii: ":") {
            pseudoHeader(slot, name, value)
            return 0
        }
        if slot.pointee.ignoresFields, slot.pointee.status / 100 == 2 { return 0 }
        let field = strings.field(name, value)
        // Checking the first letter first saves the comparison for nearly all fields.
        if first == UInt8(ascii: "h"), role == .server, field.name == "host", !takeHost(slot, field.value) { return 0 }
        if first == UInt8(ascii: "e"), field.name == "expect", field.value.lowercased() == "100-continue" {
            slot.pointee.expectsContinue = true
        }
        slot.pointee.append(field)
        return 0
    }

    /// Checks a `host` field (RFC 9113 §8.3.1).
    ///
    /// - Returns: true when the request has no `:authority`, so that the field is kept.
    private func takeHost(_ slot: UnsafeMutablePointer<HTTP2Stream>, _ host: String) -> Bool {
        guard slot.pointee.hasAuthority else {
            if !Authority.isValid(host) { refuseMalformed(slot) }
            return true
        }
        if !HeaderRules.isSameHost(host, slot.pointee.headers.first?.value ?? "") { refuseMalformed(slot) }
        return false
    }

    /// Resets a request whose host is invalid or ambiguous (RFC 9113 §8.3.1), and does not hand it over.
    private func refuseMalformed(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        slot.pointee.discardsBody = true
        slot.pointee.delivered = true
        actions.append(.reset(stream: slot.pointee.id, code: NGHTTP2_PROTOCOL_ERROR.rawValue))
    }

    /// Handles a header list over its limit. If it is moderately long, it is read to its end, so that the request gets an
    /// answer. If it is much longer, which compression can make from few bytes, its stream is reset.
    private func headerOverLimit(_ slot: UnsafeMutablePointer<HTTP2Stream>) -> Int32 {
        if !slot.pointee.headersRefused {
            slot.pointee.headersRefused = true
            slot.pointee.headers = []
            limitHits.append(.headers)
            if role == .client { slot.pointee.exceededLimit = .headers }
        }
        let isHopeless =
            slot.pointee.headerBytes / 4 > settings.maximumHeaderListBytes
            || slot.pointee.headerCount / 4 > settings.maximumHeaderCount
        return isHopeless ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE.rawValue : 0
    }

    private func pseudoHeader(
        _ slot: UnsafeMutablePointer<HTTP2Stream>,
        _ name: OpaquePointer,
        _ value: OpaquePointer
    ) {
        let bytes = nghttp2_rcbuf_get_buf(name)
        if role == .client {
            // nghttp2 accepts only three digits.
            let digits = nghttp2_rcbuf_get_buf(value)
            let status = UnsafeBufferPointer(start: digits.base, count: digits.len)
            slot.pointee.status = status.reduce(0) { $0 &* 10 &+ Int($1 &- UInt8(ascii: "0")) }
            return
        }
        let text = strings.value(value, of: name)
        // The length and the second byte identify each pseudo header; nghttp2 refuses unknown ones.
        switch (bytes.len, bytes.base?[1]) {
        case (7, UInt8(ascii: "m")):
            slot.pointee.method = text
        case (5, UInt8(ascii: "p")):
            slot.pointee.target = text
        case (10, UInt8(ascii: "a")):
            slot.pointee.hasAuthority = true
            let authority = nghttp2_rcbuf_get_buf(value)
            if !Authority.isValid(UnsafeBufferPointer(start: authority.base, count: authority.len)) {
                refuseMalformed(slot)
            }
            slot.pointee.append(HTTPField("host", text))
        default:
            break
        }
    }

    func dataReceived(stream id: Int32, _ bytes: UnsafeBufferPointer<UInt8>) -> Int32 {
        guard let slot = stream(id), !slot.pointee.discardsBody else { return 0 }
        if slot.pointee.isReceivedInParts {
            emit(.bodyPart(stream: id, Array(bytes), context: slot.pointee.context))
            return 0
        }
        let size = slot.pointee.body.count + bytes.count
        if size > settings.maximumBodyBytes, slot.pointee.uploadLimit == nil { beginUpload(slot) }
        let bodyLimit = slot.pointee.uploadLimit ?? settings.maximumBodyBytes
        if size > min(slot.pointee.maximumBodyBytes, bodyLimit) {
            slot.pointee.discardsBody = true
            releaseBuffered(slot)
            limitHits.append(.body)
            if role == .server {
                deliver(slot, fault: .bodyTooLarge(limit: bodyLimit))
            } else {
                slot.pointee.exceededLimit = .body
                actions.append(.reset(stream: id, code: NGHTTP2_CANCEL.rawValue))
            }
        } else if let limit = bufferLimit(bytes.count, slot) {
            slot.pointee.discardsBody = true
            slot.pointee.delivered = role == .server
            slot.pointee.body = []
            releaseBuffered(slot)
            limitHits.append(limit)
            if role == .client { slot.pointee.exceededLimit = limit }
            // No part of the request was processed, so the client may try again (RFC 9113 §8.7).
            let code = role == .server ? NGHTTP2_REFUSED_STREAM : NGHTTP2_CANCEL
            actions.append(.reset(stream: id, code: code.rawValue))
        } else {
            if let step = settings.bodyProgressBytes, size / step > slot.pointee.body.count / step {
                slot.pointee.openedAt = now
            }
            slot.pointee.body.append(contentsOf: bytes)
            guard slot.pointee.uploadLimit == nil else { return 0 }
            slot.pointee.bufferedBytes += bytes.count
            heldBytes += bytes.count
        }
        return 0
    }

    /// Moves a body to the budget of uploads, if its route allows that.
    private func beginUpload(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        guard let (limit, budget) = uploads?(slot.pointee.method, slot.pointee.target, slot.pointee.headers),
            limit > settings.maximumBodyBytes
        else { return }
        releaseBuffered(slot)
        slot.pointee.uploadLimit = limit
        let held = HeldBytes(budget)
        guard held.add(slot.pointee.body.count) else { return }
        slot.pointee.sharedBytes = held
        // Growing by steps would copy tens of megabytes on the event loop.
        slot.pointee.body.reserveCapacity(limit)
    }

    /// Reserves memory for more of a body.
    ///
    /// - Returns: nil, or the limit that does not allow it.
    private func bufferLimit(_ count: Int, _ slot: UnsafeMutablePointer<HTTP2Stream>) -> HTTP2Limit? {
        if slot.pointee.uploadLimit != nil { return slot.pointee.sharedBytes?.add(count) == true ? nil : .sharedBytes }
        if heldBytes + count > settings.maximumBufferedBytes { return .bufferedBytes }
        if responseBudget != nil { return holdResponse(slot, adding: count) ? nil : .sharedBytes }
        if slot.pointee.sharedBytes == nil, let holdBody {
            slot.pointee.sharedBytes = holdBody(slot.pointee.headers)
        }
        return slot.pointee.sharedBytes?.add(count) ?? true ? nil : .sharedBytes
    }

    private func holdResponse(_ slot: UnsafeMutablePointer<HTTP2Stream>, adding count: Int) -> Bool {
        let bytes: Int = slot.pointee.headerBytes + slot.pointee.body.count + count
        return responseBudget?.holdResponse(of: bytes, in: &slot.pointee.sharedBytes) ?? true
    }

    /// Counts DATA frames that cost more than their content.
    private func countSmallFrame(_ header: nghttp2_frame_hd, padding: Int) {
        guard header.flags & endStream == 0 else { return }
        if header.length == padding {
            // Frames without padding were counted when they began.
            if padding > 0 { spend(.emptyFrames, \.emptyFrames) }
        } else if header.length - padding < 64, role == .server, let slot = stream(header.stream_id),
            !slot.pointee.isReceivedInParts
        {
            spend(.smallFrames, \.smallFrames)
        }
    }

    func frameReceived(_ frame: UnsafePointer<nghttp2_frame>) -> Int32 {
        let header = frame.pointee.hd
        switch UInt32(header.type) {
        case NGHTTP2_DATA.rawValue:
            countSmallFrame(header, padding: frame.pointee.data.padlen)
            if header.flags & endStream != 0, let slot = stream(header.stream_id) { finish(slot) }
        case NGHTTP2_HEADERS.rawValue:
            headersReceived(header)
        case NGHTTP2_RST_STREAM.rawValue:
            if role == .server {
                spend(.resetsReceived, \.resetsReceived)
                if let slot = stream(header.stream_id) { slot.pointee.remoteEnded = true }
            }
        case NGHTTP2_PING.rawValue:
            if header.flags & acknowledgement == 0 { spend(.pings, \.pings) } else { answeredPings += 1 }
        case NGHTTP2_SETTINGS.rawValue:
            if header.flags & acknowledgement == 0 {
                spend(.settingsFrames, \.settingsFrames)
                hasPeerSettings = true
            } else {
                settingsTaken()
            }
        case NGHTTP2_GOAWAY.rawValue:
            let goAway = frame.pointee.goaway
            emit(.goingAway(lastStream: goAway.last_stream_id, code: goAway.error_code))
        default:
            break
        }
        return failure == nil ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE.rawValue
    }

    private func headersReceived(_ header: nghttp2_frame_hd) {
        guard let slot = current, slot.pointee.id == header.stream_id else { return }
        current = nil
        let isLast = header.flags & endStream != 0
        if !slot.pointee.headersDone {
            if role == .client, slot.pointee.status < 200, !isLast {
                // An interim response; the final one follows.
                slot.pointee.headers = []
                slot.pointee.status = 0
                return
            }
            slot.pointee.headersDone = true
            countHeader(slot)
            if slot.pointee.headersRefused {
                refuseHeaders(slot)
            } else if role == .client, !isLast, !holdResponse(slot, adding: 0) {
                slot.pointee.exceededLimit = .sharedBytes
                slot.pointee.headers = []
                refuseHeaders(slot)
            } else if !slot.pointee.delivered {
                if slot.pointee.expectsContinue, !isLast {
                    actions.append(.continueRequest(stream: header.stream_id))
                }
                if isTakenInParts(slot) {
                    deliverHead(slot)
                } else if !isLast, slot.pointee.ignoresFields, slot.pointee.status / 100 == 2 {
                    let head: HTTPResponse = HTTPResponse(status: slot.pointee.status)
                    emit(.responseHead(stream: slot.pointee.id, head, context: slot.pointee.context))
                }
            }
        } else if slot.pointee.headersRefused, !slot.pointee.delivered {
            refuseHeaders(slot)
        }
        if isLast { finish(slot) }
    }

    private func refuseHeaders(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        slot.pointee.discardsBody = true
        slot.pointee.delivered = role == .server
        slot.pointee.body = []
        releaseBuffered(slot)
        let id = slot.pointee.id
        if slot.pointee.lacksRoom { return actions.append(.reset(stream: id, code: NGHTTP2_REFUSED_STREAM.rawValue)) }
        actions.append(
            role == .server ? .refuseHeaders(stream: id) : .reset(stream: id, code: NGHTTP2_CANCEL.rawValue)
        )
    }

    private func finish(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        slot.pointee.remoteEnded = true
        if slot.pointee.isReceivedInParts, slot.pointee.delivered {
            emit(.bodyEnd(stream: slot.pointee.id, context: slot.pointee.context))
        } else if !slot.pointee.delivered, slot.pointee.exceededLimit == nil {
            deliver(slot, fault: nil)
        }
    }

    private func deliver(_ slot: UnsafeMutablePointer<HTTP2Stream>, fault: HTTPRequestFault?) {
        if role == .server, unsentBodyBytes > settings.maximumUnsentBytes {
            // The request was not processed, so the client may try again (RFC 9113 §8.7).
            slot.pointee.discardsBody = true
            slot.pointee.delivered = true
            limitHits.append(.unsentBytes)
            actions.append(.reset(stream: slot.pointee.id, code: NGHTTP2_REFUSED_STREAM.rawValue))
            return
        }
        slot.pointee.delivered = true
        var headers: [HTTPField] = []
        var body: [UInt8] = []
        swap(&headers, &slot.pointee.headers)
        swap(&body, &slot.pointee.body)
        guard role == .server else {
            releaseBuffered(slot)
            emit(
                .response(
                    stream: slot.pointee.id,
                    HTTPResponse(status: slot.pointee.status, headers: headers, body: body),
                    context: slot.pointee.context
                )
            )
            return
        }
        let request = HTTPRequest(
            method: slot.pointee.method,
            target: slot.pointee.target,
            headers: headers,
            body: fault == nil ? body : [],
            connection: connection,
            fault: fault
        )
        // The stream can outlast the reservation of its header.
        slot.pointee.dropHeader()
        emit(.request(stream: slot.pointee.id, request))
    }

    private func isTakenInParts(_ slot: UnsafeMutablePointer<HTTP2Stream>) -> Bool {
        guard role == .server else { return slot.pointee.isReceivedInParts }
        guard let partsRule else { return false }
        return partsRule(slot.pointee.method, slot.pointee.target)
    }

    /// Hands a message over whose body will follow in parts.
    private func deliverHead(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        slot.pointee.isReceivedInParts = true
        slot.pointee.delivered = true
        var headers: [HTTPField] = []
        swap(&headers, &slot.pointee.headers)
        let id = slot.pointee.id
        guard role == .server else {
            let response = HTTPResponse(status: slot.pointee.status, headers: headers)
            emit(.responseHead(stream: id, response, context: slot.pointee.context))
            return
        }
        let request = HTTPRequest(
            method: slot.pointee.method,
            target: slot.pointee.target,
            headers: headers,
            body: [],
            connection: connection
        )
        emit(.requestHead(stream: id, request))
    }

    func frameSent(_ frame: UnsafePointer<nghttp2_frame>) -> Int32 {
        let header = frame.pointee.hd
        switch UInt32(header.type) {
        case NGHTTP2_RST_STREAM.rawValue:
            resetSent(frame.pointee.rst_stream.error_code)
        case NGHTTP2_GOAWAY.rawValue:
            let code = frame.pointee.goaway.error_code
            // nghttp2 has found a violation itself.
            if code != NGHTTP2_NO_ERROR.rawValue, code != NGHTTP2_ENHANCE_YOUR_CALM.rawValue {
                fail(.protocolViolation(code: Int32(bitPattern: code)))
            }
        case NGHTTP2_DATA.rawValue, NGHTTP2_HEADERS.rawValue:
            earnWindowCredit(header)
            if hasLatePauses { requestSent(header.stream_id) }
            guard role == .server, header.flags & endStream != 0, let slot = stream(header.stream_id) else { break }
            // The answer was sent before the request was complete, so the rest of the request is not needed (RFC 9113 §8.1).
            if !slot.pointee.remoteEnded {
                actions.append(.reset(stream: header.stream_id, code: NGHTTP2_NO_ERROR.rawValue))
            }
        default:
            break
        }
        return 0
    }

    /// Counts a reset that this side sent because of the other side's behaviour.
    private func resetSent(_ code: UInt32) {
        switch code {
        case NGHTTP2_NO_ERROR.rawValue:
            return
        case NGHTTP2_PROTOCOL_ERROR.rawValue, NGHTTP2_FLOW_CONTROL_ERROR.rawValue, NGHTTP2_STREAM_CLOSED.rawValue,
            NGHTTP2_FRAME_SIZE_ERROR.rawValue:
            protocolErrors += 1
        default:
            break
        }
        if role == .server { spend(.resetsSent, \.resetsSent) }
    }

    /// Allows the WINDOW_UPDATE frames that are normal for a sent frame: four for each message, and one for each kilobyte of
    /// data. Small DATA frames allow none, so a client that opens its window byte by byte uses up its budget.
    private func earnWindowCredit(_ header: nghttp2_frame_hd) {
        let isData = UInt32(header.type) == NGHTTP2_DATA.rawValue
        windowCredit = min(windowCredit + (isData ? header.length >> 10 : 4), 8192)
        if isData { dataBytes += UInt64(header.length) }
    }

    func frameNotSent(_ frame: UnsafePointer<nghttp2_frame>) -> Int32 {
        guard role == .client, UInt32(frame.pointee.hd.type) == NGHTTP2_HEADERS.rawValue else { return 0 }
        // nghttp2 has no stream for a request that was never sent, so it reports no end of it.
        let id = frame.pointee.hd.stream_id
        forgetLatePause(id)
        if let slot = pool.all.first(where: { $0.pointee.id == id }), stream(id) == nil {
            close(slot, code: NGHTTP2_REFUSED_STREAM.rawValue)
        }
        return 0
    }

    func streamClosed(_ id: Int32, code: UInt32) -> Int32 {
        if let slot = stream(id) { close(slot, code: code) }
        return 0
    }

    private func close(_ slot: UnsafeMutablePointer<HTTP2Stream>, code: UInt32) {
        let isOpenExchange =
            role == .server ? slot.pointee.context != nil && !slot.pointee.answered : !slot.pointee.delivered
        if isOpenExchange || slot.pointee.isReceivedInParts || slot.pointee.isSentInParts {
            let (id, context) = (slot.pointee.id, slot.pointee.context)
            if let limit = slot.pointee.exceededLimit {
                emit(.overLimit(stream: id, limit, status: slot.pointee.status, context: context))
            } else {
                emit(.closed(stream: id, code: code, context: context))
            }
        }
        if slot.pointee.remoteEnded, role == .server { history.closedAfterEnd(slot.pointee.id) }
        releaseBuffered(slot)
        unsentBytes -= slot.pointee.outgoing.count - slot.pointee.outgoingOffset
        if current == slot { current = nil }
        // The next stream of the slot may be a request that nghttp2 does not know yet.
        if recent == slot { recent = nil }
        pool.close(slot)
    }
}
