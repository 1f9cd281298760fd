import HTTP2
import SansIO

/// One request of a client and its whole answer.
final class WholeExchange: ClientStream {
    /// Receives the answer with the names in the server's certificate, or why there is none.
    typealias Completion = (Result<HTTPResponse, ClientFailure>, CertificateIdentity?) -> Void

    private let pool: ConnectionPool
    private let needsFields: Bool
    private let completion: Completion
    /// The status of a success whose body has not ended. It counts whatever becomes of the body.
    private var announcedStatus: Int?

    init(
        _ request: ClientRequest,
        deadline: UInt64,
        pool: ConnectionPool,
        caller: UInt64? = nil,
        needsFields: Bool,
        completion: @escaping Completion
    ) {
        self.pool = pool
        self.needsFields = needsFields
        self.completion = completion
        super.init(request: request, deadline: deadline, caller: caller)
    }

    override var ignoresFields: Bool { !needsFields }

    func cancel() {
        guard !isDone else { return }
        isDone = true
        pool.cancel(self)
    }

    override func receive(_ response: HTTPResponse) { finish(.success(response)) }

    override func receiveHead(_ response: HTTPResponse) { announcedStatus = response.status }

    override func fail(_ error: ClientFailure) {
        var error: ClientFailure = error
        error.status = error.status ?? announcedStatus
        finish(.failure(error))
    }

    private func finish(_ result: Result<HTTPResponse, ClientFailure>) {
        guard !isDone else { return }
        isDone = true
        pool.ended(self)
        completion(result, connection?.identity)
    }
}
