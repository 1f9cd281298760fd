import SansIO

/// A client's request that another member answers, or that waits.
final class RelayPassage {
    let number: UInt64
    let listener: CellFront.Listener
    let reply: any HTTPReply
    let size: Int
    /// The body of a large upload, which ``size`` leaves out.
    let uploadBytes: Int
    /// Until when it may be passed on, as the uptime in milliseconds.
    let limit: Int64
    private(set) var request: HTTPRequest
    /// Who works on it.
    var peer: PeerAddress?
    private(set) var isOver = false

    init(
        _ number: UInt64,
        _ request: HTTPRequest,
        from listener: CellFront.Listener,
        _ reply: any HTTPReply,
        limit: Int64
    ) {
        self.number = number
        self.listener = listener
        self.reply = reply
        self.limit = limit
        self.request = request
        uploadBytes = request.largeUploadBytes
        size = request.headers.reduce(request.body.count - uploadBytes + request.target.utf8.count) { sum, field in
            sum + field.name.utf8.count + field.value.utf8.count
        }
    }

    /// Lets go of the request, which the links may remember for long.
    func end() {
        isOver = true
        request.headers = []
        request.body = []
    }
}
