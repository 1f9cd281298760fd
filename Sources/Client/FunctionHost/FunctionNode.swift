import ClientCredentials
import ClientSettings
import EventModel
import NIOCore
import SansIO
import TLS
import Transport

/// The cell that has the events of a function, for the workers on one event loop.
final class FunctionNode {
    struct Failure: Error, CustomStringConvertible {
        var description: String
        /// The HTTP status; nil when there was no answer.
        var status: Int?

        /// Whether the same request would fail again: the node refuses it.
        var isPermanent: Bool { status.map { (400..<500).contains($0) && $0 != 408 && $0 != 429 } ?? false }

        /// A failure at the worker that another attempt would not mend.
        static func permanent(_ description: String) -> Failure { Failure(description: description, status: 400) }
    }

    private let client: CellClient
    private let clock: EventLoopClock
    private let function: String
    private let credentials: RenewingCredentials
    private var signer: ClientSigner
    /// The retries that wait, by their numbers.
    private var retries: [UInt64: () -> Void] = [:]
    private var lastRetry: UInt64 = 0
    /// Bytes of an answer: an event in JSON, which may need two bytes for one.
    private static let maximumAnswerBytes = 16 << 20

    /// - Parameters:
    ///   - settings: the region and the endpoint.
    ///   - credentials: the access key.
    ///   - function: the name of the function.
    ///   - workers: how many workers wait at the same time.
    ///   - eventLoop: the loop that everything runs on.
    /// - Throws: a `TLSError` if the authority's file cannot be used, or ``AWSSettings/Missing`` for a wrong endpoint.
    init(
        _ settings: AWSSettings,
        credentials: RenewingCredentials,
        function: String,
        workers: Int,
        eventLoop: any EventLoop
    ) throws {
        var limits = HTTPSClientSettings()
        // Each worker has one call for its events, and one for its output.
        limits.connectionsPerHost = 2 * workers + 2
        limits.maximumResponseBytes = Self.maximumAnswerBytes
        limits.maximumPendingBytes = 256 << 20
        limits.proxy = settings.proxy.forConfiguredServers
        let tls = try TLSContext.forClient(of: [settings.endpoint], authority: settings.authority)
        clock = EventLoopClock(eventLoop: eventLoop)
        self.function = "\(settings.endpoint)/busbar/functions/\(function)"
        self.credentials = credentials
        signer = ClientSigner(region: settings.region, service: "lambda")
        guard HTTPClientRequest(method: "POST", url: self.function) != nil,
            let client = CellClient(url: settings.endpoint, tls: tls, settings: limits, eventLoop: eventLoop)
        else {
            throw AWSSettings.Missing(description: AWSSettings.wrongEndpoint)
        }
        self.client = client
        if settings.stsEndpoint == settings.endpoint { credentials.use(Self.transport(client, on: eventLoop)) }
        client.onRecovery = { [weak self] in
            for number in self?.retries.keys.sorted() ?? [] { self?.retries.removeValue(forKey: number)?() }
        }
    }

    /// Renews sessions through whichever member of the cell responds.
    private static func transport(_ client: CellClient, on eventLoop: any EventLoop) -> STSTransport {
        let client = NIOLoopBound(client, eventLoop: eventLoop)
        return { request in
            try eventLoop.flatSubmit {
                let response = eventLoop.makePromise(of: HTTPResponse.self)
                _ = client.value.send(request, timeout: .seconds(15), expectsHints: false) { result in
                    response.completeWith(result.mapError { $0 as any Error })
                }
                return response.futureResult
            }.wait()
        }
    }

    /// Runs an action after a pause, or as soon as the cell responds again.
    func retry(after pause: Duration, _ action: @escaping () -> Void) {
        lastRetry += 1
        retries[lastRetry] = action
        _ = clock.schedule(after: pause, for: .node) { [self, number = lastRetry] in
            retries.removeValue(forKey: number)?()
        }
    }

    /// Whether a failure makes the credentials renew, so that the request may soon succeed.
    func renews(after failure: Failure) -> Bool { failure.status == 403 && credentials.isRenewable }

    /// Calls an operation for workers. With a `payload`, that is the body, and the texts of `input` are in the query string.
    @discardableResult
    func call(
        _ operation: String,
        _ input: JSONObject,
        payload: [UInt8]? = nil,
        timeout: Duration = .seconds(10),
        completion: @escaping (Result<JSONObject, Failure>) -> Void
    ) -> HTTPExchangeToken? {
        var url = "\(function)/\(operation)"
        if payload != nil {
            url +=
                "?"
                + input.members.map { "\($0.key)=\(PercentEncoding.encode($0.value.string ?? ""))" }.joined(
                    separator: "&"
                )
        }
        let body = payload ?? JSONValue.object(input).bytes
        guard var request = HTTPClientRequest(method: "POST", url: url, body: body) else {
            preconditionFailure("the address was checked")
        }
        request.headers = [HTTPField("content-type", payload == nil ? "application/json" : "application/octet-stream")]
        switch credentials.current {
        case .success(let key): signer.sign(&request, with: key, at: clock.now)
        case .failure(let failure):
            let result = Failure(description: failure.description, status: failure.isTemporary ? nil : 403)
            _ = clock.schedule(after: .zero, for: .node) { completion(.failure(result)) }
            return nil
        }
        return client.send(request, timeout: timeout) { [credentials] result in
            if case .success(let response) = result, response.status == 403 { credentials.noteRefusal() }
            completion(Self.read(result))
        }
    }

    private static func read(_ result: Result<HTTPResponse, HTTPClientFailure>) -> Result<JSONObject, Failure> {
        switch result {
        case .failure(let failure): return .failure(Failure(description: failure.message, status: nil))
        case .success(let response):
            let object = (try? JSONValue(parsing: response.body))?.object
            if response.status == 200, let object { return .success(object) }
            let strange = "it responds with status \(response.status); is it the API listener of a node?"
            let text = object?["Message"]?.string ?? strange
            return .failure(Failure(description: text, status: response.status))
        }
    }

    func cancel(_ token: HTTPExchangeToken) { client.cancel(token) }

    func close() -> EventLoopFuture<Void> {
        credentials.use { _ in throw HTTPClientFailure(.closed, "the worker is stopping") }
        return client.close()
    }
}
