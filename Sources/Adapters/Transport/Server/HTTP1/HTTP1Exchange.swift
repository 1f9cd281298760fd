import HTTP2
import SansIO

/// One HTTP/1.1 request and its answer, in the order of their arrival.
final class HTTP1Exchange: HTTPReply {
    /// The request; nil once it was handed over, or when the transport answers itself.
    var request: HTTPRequest?
    /// The bytes of the request's body in its client's budget, until the request is answered or released.
    var heldBytes: HeldBytes?
    /// The memory of the request's header, for as long; nil if the connection's own is enough.
    var heldHeader: HeldBytes?
    /// The answer, once there is one.
    private(set) var response: HTTPResponse?
    /// How much of a long answer's body is sent; nil before its header is.
    var sentBytes: Int?
    let isHead: Bool
    let isVersion10: Bool
    /// The connection closes after this answer.
    var closesAfter: Bool
    /// Nil after the response or the cancellation. A weak reference would slow down all reference counting of its target.
    private var connection: ServerConnection?
    private var state = ReplyState()
    private var clientHasEnded = false
    private var endAction: (() -> Void)?

    init(request: HTTPRequest, isVersion10: Bool, closesAfter: Bool, handler: HTTP1Handler) {
        self.request = request
        isHead = HeaderRules.equals(request.method, "head")
        self.isVersion10 = isVersion10
        self.closesAfter = closesAfter
        connection = handler.connection
    }

    /// Creates the transport's own answer to an invalid request. The connection closes after it.
    init(refusal status: Int) {
        response = HTTPResponse(status: status)
        isHead = false
        isVersion10 = false
        closesAfter = true
        _ = state.answer()
    }

    func send(_ response: HTTPResponse) {
        guard state.answer() else { return }
        self.response = response
        heldBytes = nil
        heldHeader = nil
        endAction = nil
        connection.take()?.http1?.answered()
    }

    var onCancel: (() -> Void)? {
        get { state.onCancel }
        set { state.setOnCancel(newValue)?() }
    }

    var carrier: (any HTTPConnection)? { connection }

    var onClientEnd: (() -> Void)? {
        get { endAction }
        set {
            endAction = newValue
            if clientHasEnded { clientEnded() }
        }
    }

    /// The client has ended its side of the connection.
    func clientEnded() {
        clientHasEnded = true
        let action = endAction
        endAction = nil
        if !state.isAnswered, !state.isCancelled { action?() }
    }

    /// The client has left.
    func cancel() {
        endAction = nil
        connection = nil
        state.cancel()?()
    }
}
