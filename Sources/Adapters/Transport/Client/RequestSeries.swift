import HTTP2
import SansIO

/// Requests that begin in one turn and differ only in their bodies, as most requests to an endpoint do.
final class RequestSeries {
    let target: ClientTarget
    /// Which caller of its account the requests are for.
    let caller: UInt64?
    let needsFields: Bool
    /// When the requests time out, in monotonic nanoseconds.
    let deadline: UInt64
    /// The requests without their bodies.
    private let common: ClientRequest

    init(
        _ request: HTTPClientRequest,
        under permit: ConnectionPermit? = nil,
        maximumResponseBytes: Int,
        deadline: UInt64
    ) {
        target = ClientTarget(request, under: permit)
        caller = request.caller?.number
        needsFields = request.needsFields
        self.deadline = deadline
        let isHost = { (field: HTTPField) in HeaderRules.equals(field.name, "host") }
        common = ClientRequest(
            method: request.method,
            target: request.target,
            authority: request.authority,
            headers: request.headers.contains(where: isHost) ? request.headers.filter { !isHost($0) } : request.headers,
            spellings: request.spellings,
            maximumResponseBytes: maximumResponseBytes
        )
    }

    /// The request with this body.
    func request(with body: ArraySlice<UInt8>) -> ClientRequest {
        var request = common
        request.body = body
        return request
    }
}
