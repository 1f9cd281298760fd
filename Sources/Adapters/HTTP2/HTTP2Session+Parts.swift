import CNghttp2
import SansIO

// Bodies that both roles send and receive in parts. This costs more than whole messages, so nothing here runs for those.

extension HTTP2Session {
    /// Begins an answer whose body follows with ``send(_:on:)`` until ``endBody(on:)`` (server).
    ///
    /// - Parameters:
    ///   - id: the request's stream.
    ///   - response: status, fields, and the first part of the body.
    ///   - date: the value of the `date` field; empty for none.
    /// - Returns: false when the stream is gone or answered already.
    public func beginResponse(
        to id: Int32,
        with response: HTTPResponse,
        date: [UInt8]
    ) -> Bool {
        precondition(role == .server, "a client has nothing to answer")
        guard let slot = stream(id), !slot.pointee.answered else { return false }
        slot.pointee.answered = true
        slot.pointee.isSentInParts = true
        slot.pointee.outgoingIsOpen = true
        releaseBuffered(slot)
        putHead(response, date)
        startBody(slot, response.body[...])
        var provider = bodyProvider(slot)
        let handle = handle
        let result = block.withPairs { nghttp2_submit_response(handle, id, $0, $1, &provider) }
        if result != 0 { reset(stream: id, code: NGHTTP2_INTERNAL_ERROR.rawValue) }
        return result == 0
    }

    /// Adds to a body that is sent in parts. ``HTTP2Event/drained(stream:context:)`` follows once every byte is in a frame.
    ///
    /// - Returns: false when the stream is gone or its body has ended.
    @discardableResult
    public func send(_ bytes: [UInt8], on id: Int32) -> Bool {
        guard let slot = openSlot(id), slot.pointee.outgoingIsOpen else { return false }
        guard !bytes.isEmpty else { return true }
        let sent = slot.pointee.outgoingOffset
        if sent == slot.pointee.outgoing.count {
            slot.pointee.outgoing = bytes[...]
            slot.pointee.outgoingOffset = 0
        } else {
            slot.pointee.outgoing.removeFirst(sent)
            slot.pointee.outgoingOffset = 0
            slot.pointee.outgoing.append(contentsOf: bytes)
        }
        // The offset may now equal the one that the last check for stalled streams saw, although bytes were sent since.
        if sent > 0 { slot.pointee.stalledSince = 0 }
        unsentBytes += bytes.count
        resumeSending(slot)
        return true
    }

    /// Ends a body that is sent in parts, behind everything that was given to ``send(_:on:)``.
    public func endBody(on id: Int32) {
        guard let slot = openSlot(id), slot.pointee.outgoingIsOpen else { return }
        slot.pointee.outgoingIsOpen = false
        resumeSending(slot)
    }

    /// Bytes of a body sent in parts that are not in a frame yet; 0 when the stream is gone.
    public func unsentBytes(on id: Int32) -> Int {
        guard let slot = openSlot(id) else { return 0 }
        return slot.pointee.outgoing.count - slot.pointee.outgoingOffset
    }

    /// The whole size of the bodies that are not completely sent.
    package var heldOutgoingBytes: Int {
        unsentBytes == 0 ? 0 : pool.all.reduce(0) { $0 + ($1.pointee.id == 0 ? 0 : $1.pointee.outgoing.count) }
    }

    /// Stops or resumes enlarging the other side's window of a stream whose body is received in parts.
    ///
    /// After a pause at most ``HTTP2Settings/streamWindowBytes`` still arrive.
    public func setPaused(_ isPaused: Bool, on id: Int32) {
        guard let slot = openSlot(id), slot.pointee.isPaused != isPaused else { return }
        slot.pointee.isPaused = isPaused
        if stream(id) == nil {
            // A request that was not sent yet has no window; ``requestSent(_:)`` sets it.
            forgetLatePause(id)
            if isPaused { latePauses.append(id) }
        } else {
            applyPause(id)
        }
    }

    /// Runs inside nghttp2 when a client's request was sent.
    func requestSent(_ id: Int32) {
        guard latePauses.contains(id) else { return }
        forgetLatePause(id)
        actions.append(.applyPause(stream: id))
    }

    func forgetLatePause(_ id: Int32) {
        if hasLatePauses { latePauses = latePauses.filter { $0 != id } }
    }

    /// Runs inside nghttp2 when the other side has acknowledged this side's settings. They change the windows of all streams
    /// (RFC 9113 §6.9.2), paused ones included.
    func settingsTaken() {
        for slot in pool.all where slot.pointee.id != 0 && slot.pointee.isReceivedInParts {
            actions.append(.applyPause(stream: slot.pointee.id))
        }
    }

    /// Sets a stream's window, depending on whether the stream is paused.
    func applyPause(_ id: Int32) {
        guard let slot = stream(id) else { return }
        // With size zero nghttp2 sends no WINDOW_UPDATE, whatever was received. With the full size it makes up for all of it.
        let size = slot.pointee.isPaused ? 0 : settings.streamWindowBytes
        _ = nghttp2_session_set_local_window_size(handle, UInt8(NGHTTP2_FLAG_NONE.rawValue), id, size)
    }

    /// The object that is attached to a stream, if there is one.
    public func context(of id: Int32) -> AnyObject? {
        stream(id)?.pointee.context
    }

    /// The objects that are attached to open streams, by slot order.
    public var contexts: [AnyObject] { pool.all.compactMap(\.pointee.context) }

    /// Finds a stream, or a client's request that was not sent yet and therefore is no stream for nghttp2.
    private func openSlot(_ id: Int32) -> UnsafeMutablePointer<HTTP2Stream>? {
        guard id > 0 else { return nil }
        return stream(id) ?? (role == .client ? pool.all.first { $0.pointee.id == id } : nil)
    }

    private func resumeSending(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        guard slot.pointee.isDeferred else { return }
        slot.pointee.isDeferred = false
        _ = nghttp2_session_resume_data(handle, slot.pointee.id)
    }

    /// Runs inside nghttp2: the last part is in a frame.
    func partsDrained(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        slot.pointee.outgoing = []
        slot.pointee.outgoingOffset = 0
        emit(.drained(stream: slot.pointee.id, context: slot.pointee.context))
    }
}
