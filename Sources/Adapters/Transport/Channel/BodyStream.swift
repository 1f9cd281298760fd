import HTTP2
import SansIO

/// A connection of either role, which carries streams.
protocol StreamCarrier: AnyObject {
    /// The session; nil when the connection has ended.
    var session: HTTP2Session? { get }

    /// The value of the `date` field of responses; empty for none.
    var responseDate: [UInt8] { get }

    /// True when no more streams start on it, by either side's decision.
    var isRetired: Bool { get }

    /// Sends soon.
    func scheduleDrain()
}

/// One stream with bodies in parts, for both roles. It is the context of its stream in the session.
final class BodyStream: HTTPServerStream, HTTPClientStream {
    var onPart: (([UInt8]) -> Void)?
    var onEnd: (() -> Void)?
    var onClose: ((HTTPStreamEnd) -> Void)?
    var onDrained: (() -> Void)?
    var onLeaving: (() -> Void)?
    var onResponse: ((HTTPResponse) -> Void)?
    let identity: CertificateIdentity
    let id: Int32
    private let role: HTTP2Session.Role
    /// Runs when this side has ended its body.
    var onOwnEnd: (() -> Void)?
    /// Runs when ``isPaused`` has changed.
    var onPauseChanged: (() -> Void)?
    /// Nil once the stream has ended.
    private var carrier: (any StreamCarrier)?
    private var hasReceivedAll = false
    private var hasEnded = false

    init(
        carrier: any StreamCarrier,
        id: Int32,
        role: HTTP2Session.Role,
        identity: CertificateIdentity = CertificateIdentity(uris: [], dnsNames: [])
    ) {
        self.carrier = carrier
        self.id = id
        self.role = role
        self.identity = identity
    }

    var unsentBytes: Int { carrier?.session?.unsentBytes(on: id) ?? unsentAtEnd }
    private var unsentAtEnd = 0

    var isRetired: Bool { carrier?.isRetired ?? true }

    var isPaused = false {
        didSet {
            guard isPaused != oldValue else { return }
            carrier?.session?.setPaused(isPaused, on: id)
            carrier?.scheduleDrain()
            onPauseChanged?()
        }
    }

    func send(_ part: [UInt8]) {
        guard let carrier, carrier.session?.send(part, on: id) == true else { return }
        carrier.scheduleDrain()
    }

    func end() {
        hasEnded = true
        carrier?.session?.endBody(on: id)
        carrier?.scheduleDrain()
        onOwnEnd?()
    }

    func reset(code: UInt32) {
        carrier?.session?.reset(stream: id, code: code)
        carrier?.scheduleDrain()
    }

    func respond(_ response: HTTPResponse) {
        guard let carrier else { return }
        carrier.session?.respond(to: id, with: response, date: carrier.responseDate)
        carrier.scheduleDrain()
    }

    func begin(_ response: HTTPResponse) {
        guard let carrier else { return }
        _ = carrier.session?.beginResponse(to: id, with: response, date: carrier.responseDate)
        carrier.scheduleDrain()
    }

    // Called by the connection

    func receivedHead(_ response: HTTPResponse) {
        let action = onResponse
        onResponse = nil
        action?(response)
    }

    func received(_ part: [UInt8]) { onPart?(part) }

    func receivedEnd() {
        hasReceivedAll = true
        let action = onEnd
        onEnd = nil
        action?()
    }

    func drained() { onDrained?() }

    func connectionLeaves() {
        let action = onLeaving
        onLeaving = nil
        action?()
    }

    func closed(code: UInt32) {
        // A server that has ended its body resets the stream with NO_ERROR if it needs no more of the request (RFC 9113 §8.1).
        // For a client such a reset before the end of the answer means that the rest of the answer is lost.
        let isComplete = hasReceivedAll || (role == .server && hasEnded)
        closed(code == 0 && isComplete ? .complete : .reset(code: code))
    }

    func closed(_ end: HTTPStreamEnd) {
        guard carrier != nil else { return }
        // The session no longer knows a stream that was reset, so its unsent bytes count as zero.
        unsentAtEnd = unsentBytes
        carrier = nil
        let action = onClose
        // The callbacks usually hold this stream, so they must be released.
        onPart = nil
        onEnd = nil
        onClose = nil
        onDrained = nil
        onLeaving = nil
        onOwnEnd = nil
        onPauseChanged = nil
        onResponse = nil
        action?(end)
    }
}
