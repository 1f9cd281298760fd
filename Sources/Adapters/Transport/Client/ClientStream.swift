import HTTP2
import SansIO

/// One request of a client, from its start or its place in a queue to its end. Subclasses handle the result.
///
/// It ends exactly once, with ``receive(_:)`` or ``fail(_:)``. Everything after that is ignored.
class ClientStream {
    private(set) final var request: ClientRequest
    /// The length of the request's body.
    final let bodyBytes: Int
    /// When the request times out, in monotonic nanoseconds; `.max` for never.
    final var deadline: UInt64 {
        didSet { wait = nil }
    }
    /// How long a request to a node may make no progress; nil if the deadline is fixed.
    final var patience: Duration?
    /// Set while the request continues beyond its deadline.
    final var wait: LinkProgress.Wait?
    /// Which caller of the pool's account the request is for; nil if the callers share nothing.
    final let caller: UInt64?
    /// Whether the request counts as started for its caller.
    final var hasStarted = false
    /// The connection that the stream started on. The reference cycle ends with the stream, when the connection removes it.
    final var connection: ClientConnection?
    /// The stream's id on that connection.
    final var id: Int32 = 0
    /// The stream's index in its connection; -1 when it is not there.
    final var index = -1
    final var isDone = false

    init(request: ClientRequest, deadline: UInt64, caller: UInt64? = nil) {
        self.caller = caller
        self.request = request
        bodyBytes = request.body.count
        self.deadline = deadline
    }

    /// True when request and response have bodies in parts.
    var isInParts: Bool { false }

    /// True when nobody needs the header fields of a successful answer.
    var ignoresFields: Bool { false }

    /// Releases the request's body. The session has it now and frees it once it is sent.
    final func forgetBody() { request.body = [] }

    /// A connection has taken the request.
    func started() {}

    /// The whole answer has come.
    func receive(_ response: HTTPResponse) {}

    /// The head of an answer in parts has come. With ``ignoresFields``, also that of a success whose body is incomplete so far.
    func receiveHead(_ response: HTTPResponse) {}

    /// A part of an answer has come.
    func receivePart(_ bytes: [UInt8]) {}

    /// An answer in parts is complete.
    func receiveEnd() {}

    /// Everything that was given for a body in parts is sent.
    func drained() {}

    /// The connection waits for this stream to end.
    func leave() {}

    /// The stream ended; `error` describes the reason in case that was too early.
    func closed(code: UInt32, _ error: ClientFailure) { fail(error) }

    /// There will be no answer.
    func fail(_ error: ClientFailure) {}
}
