import NIOCore
import NIOPosix
import SansIO
import TLS

@testable import Transport

/// An HTTPS client on an event loop, for tests that run on other threads.
final class TestHTTPSClient: Sendable {
    private let eventLoop: any EventLoop
    private let client: NIOLoopBound<HTTPSClient>

    private init(_ eventLoop: any EventLoop, _ client: NIOLoopBound<HTTPSClient>) {
        self.eventLoop = eventLoop
        self.client = client
    }

    static func make(
        authority: String,
        _ adjust: (inout HTTPSClientSettings) -> Void = { _ in }
    ) async throws -> TestHTTPSClient {
        var settings = HTTPSClientSettings()
        settings.sweepInterval = .milliseconds(5)
        settings.connectTimeout = TestTime.ample
        settings.pingInterval = TestTime.ample
        settings.idleTimeout = TestTime.ample
        adjust(&settings)
        let chosen = settings
        let tls = try TLSContext(role: .client, configuration: .web(authorityFile: authority))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let client = try await loop.submit {
            NIOLoopBound(HTTPSClient(eventLoop: loop, tls: tls, settings: chosen, seed: 1), eventLoop: loop)
        }.get()
        return TestHTTPSClient(loop, client)
    }

    /// Makes a client, runs `body` and closes the client.
    static func use(
        authority: String,
        _ adjust: (inout HTTPSClientSettings) -> Void = { _ in },
        _ body: (TestHTTPSClient) async throws -> Void
    ) async throws {
        let client = try await make(authority: authority, adjust)
        try await body(client)
        try await client.close()
    }

    func close() async throws {
        try await eventLoop.flatSubmit { [client] in client.value.close(within: .zero) }.get()
    }

    func send(
        _ method: String,
        _ url: String,
        headers: [HTTPField] = [],
        body: [UInt8] = [],
        timeout: Duration = TestTime.ample,
        maximumResponseBytes: Int = .max,
        caller: HTTPCaller? = nil,
        needsFields: Bool = true
    ) async throws -> Result<HTTPResponse, HTTPClientFailure> {
        guard var request = HTTPClientRequest(method: method, url: url, headers: headers, body: body) else {
            throw ChannelError.unknownLocalAddress
        }
        request.caller = caller
        request.needsFields = needsFields
        return await withCheckedContinuation { continuation in
            eventLoop.execute { [client, request] in
                client.value.send(request, timeout: timeout, maximumResponseBytes: maximumResponseBytes) {
                    continuation.resume(returning: $0)
                }
            }
        }
    }

    /// Sends a request and cancels it once `condition` holds.
    ///
    /// - Returns: whether the completion has run, also after another request was answered.
    func cancel(_ url: String, when condition: () async throws -> Void, then other: String) async throws -> Bool {
        guard let request = HTTPClientRequest(method: "GET", url: url) else { throw ChannelError.unknownLocalAddress }
        let hasCompleted = NIOLoopBoundBox.makeBoxSendingValue(false, eventLoop: eventLoop)
        let token = try await eventLoop.submit { [client] in
            client.value.send(request, timeout: TestTime.ample, maximumResponseBytes: 0) { _ in
                hasCompleted.value = true
            }
        }.get()
        try await condition()
        try await eventLoop.submit { [client] in client.value.cancel(token) }.get()
        _ = try await send("GET", other)
        return try await eventLoop.submit { hasCompleted.value }.get()
    }

    /// Status and body as text, or the error.
    func text(_ method: String, _ url: String, body: [UInt8] = [], timeout: Duration = TestTime.ample) async throws
        -> String
    {
        switch try await send(method, url, body: body, timeout: timeout) {
        case .success(let response): "\(response.status) \(String(decoding: response.body, as: UTF8.self))"
        case .failure(let error): error.description
        }
    }

    /// How many hosts a sweep would check if it came after this time.
    func hostsToCheck(after time: Duration) async throws -> Int {
        try await eventLoop.submit { [client] in
            let pools = client.value.pools
            return pools.checks.due(at: pools.shard.instant(after: time)).count
        }.get()
    }

    var counters: PeerLinkCounters {
        get async throws { try await eventLoop.submit { [client] in client.value.counters }.get() }
    }
}
