import SansIO

/// The memory of the headers of requests. A compressed header of a few bytes can stand for tens of kilobytes.
extension HTTP2Session {
    /// Reserves so many bytes for a header, or returns nil. It gets no fields while the header is unfinished.
    package typealias HeaderHolder = (_ bytes: Int, _ fields: [HTTPField]?) -> HeldBytes?

    /// Counts the headers of requests. `hold` runs inside ``receive(_:now:)``, and must not use the session.
    package func countHeaders(with hold: @escaping HeaderHolder) { holdHeader = hold }

    /// Passes the reservation of a request's header to the caller, who has the request now.
    package func leaveHeader(of id: Int32) -> HeldBytes? { stream(id)?.pointee.heldHeader.take() }

    /// Counts the header that the received bytes have left unfinished, if there is one.
    func countUnfinishedHeader() {
        guard let slot = current, !slot.pointee.headersDone else { return }
        countHeader(slot)
    }

    /// Reserves memory for the header of a stream as it is now, or refuses the stream and drops the header.
    func countHeader(_ slot: UnsafeMutablePointer<HTTP2Stream>) {
        guard let holdHeader else { return }
        assert(role == .server, "the headers of responses count with their bodies")
        slot.pointee.heldHeader = nil
        if !slot.pointee.headersRefused {
            // A malformed request is being reset.
            if slot.pointee.delivered, slot.pointee.headersDone { return slot.pointee.dropHeader() }
            let fields: [HTTPField]? = slot.pointee.headersDone ? slot.pointee.headers : nil
            slot.pointee.heldHeader = holdHeader(slot.pointee.headerBytes, fields)
            guard slot.pointee.heldHeader == nil else { return }
            slot.pointee.headersRefused = true
            slot.pointee.lacksRoom = true
            limitHits.append(.sharedBytes)
        }
        slot.pointee.dropHeader()
    }
}

extension HTTP2Stream {
    mutating func dropHeader() {
        headers = []
        target = ""
        if method.utf8.count > Self.longestKeptMethod { method = "" }
    }

    /// The response to a refused request still depends on whether its method is HEAD.
    private static let longestKeptMethod: Int = 15
}
