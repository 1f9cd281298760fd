import SansIO

/// Why a client has no answer to a request. ``PeerLinks`` and ``HTTPSClient`` report it in their own terms.
struct ClientFailure: Error {
    enum Reason {
        case nameNotFound
        case addressNotAllowed
        /// Nothing listens on the port.
        case connectionRefused
        case connectTimedOut
        /// No connection could be made for another reason.
        case unreachable
        case handshake
        case wrongIdentity
        /// The server refused the request before it processed any of it.
        case refused
        /// The connection or the stream ended before the answer.
        case reset
        case timedOut
        /// The answer is invalid, incomplete or too large.
        case broken
        case overloaded
        case closed
    }

    var reason: Reason
    /// What happened, for an operator.
    var message: String
    /// False when the server surely did not process the request.
    var mayHaveArrived: Bool
    /// The status of an answer whose body was too large, or of a success without fields whose body did not end.
    var status: Int?

    init(_ reason: Reason, _ message: String, mayHaveArrived: Bool = false) {
        self.reason = reason
        self.message = message
        self.mayHaveArrived = mayHaveArrived
    }

    /// The failure as links between nodes report it.
    var peerLinkError: PeerLinkError {
        let code: PeerLinkError.Code =
            switch reason {
            case .nameNotFound, .addressNotAllowed, .connectionRefused, .connectTimedOut, .unreachable: .unreachable
            case .handshake: .handshake
            case .wrongIdentity: .wrongIdentity
            case .refused: .refused
            case .reset, .broken: .broken
            case .timedOut: .timedOut
            case .overloaded: .overloaded
            case .closed: .closed
            }
        return PeerLinkError(code, message, mayHaveArrived: mayHaveArrived)
    }

    /// The failure as an ``HTTPClientPort`` reports it.
    var httpClientFailure: HTTPClientFailure {
        let kind: HTTPClientFailure.Kind =
            switch reason {
            case .nameNotFound: .nameNotFound
            case .addressNotAllowed: .addressNotAllowed
            case .connectionRefused: .refused
            case .unreachable: .unreachable
            case .handshake, .wrongIdentity: .handshake
            case .refused, .reset: .reset
            case .connectTimedOut, .timedOut: .timedOut
            case .broken: .broken
            case .overloaded: .overloaded
            case .closed: .closed
            }
        return HTTPClientFailure(kind, message, mayHaveArrived: mayHaveArrived, status: status)
    }
}
