import NIOCore
import NIOPosix
import SansIO
import Synchronization
import TLS
import Testing
import Transport

@Suite(.timeLimit(.minutes(10))) struct DetachedHTTPClientTests {
    /// Makes a client with different loops for itself and its connections, and runs `body` on the shard.
    private static func withClient<Value: Sendable>(
        _ body: @escaping @Sendable (DetachedHTTPClient, EventLoopPromise<Value>) throws -> Void
    ) async throws -> Value {
        let authority = try TestCertificates.shared.get().authority
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        let (shard, other) = (group.next(), group.next())
        let promise = shard.makePromise(of: Value.self)
        let client = try await shard.submit {
            let tls = try TLSContext(role: .client, configuration: .web(authorityFile: authority))
            var settings = HTTPSClientSettings()
            settings.connectTimeout = TestTime.ample
            let client = DetachedHTTPClient(
                shard: shard,
                clock: EventLoopClock(eventLoop: shard),
                on: other,
                tls: tls,
                settings: settings,
                seed: 1
            )
            try body(client, promise)
            return NIOLoopBound(client, eventLoop: shard)
        }.get()
        let value = try await promise.futureResult.get()
        try await shard.flatSubmit { client.value.close(within: .zero) }.get()
        try await group.shutdownGracefully()
        return value
    }

    private static func request(_ url: String) throws -> HTTPClientRequest {
        try #require(HTTPClientRequest(method: "GET", url: url))
    }

    @Test(arguments: [false, true]) func aConnectionServesOnePermitUntilItIsClosed(closes: Bool) async throws {
        try await HTTPServer.forTest().use { server in
            var made = try Self.request("http://127.0.0.1:\(server.port)/")
            made.caller = HTTPCaller(account: 7, number: 1)
            let request = made
            let open = ConnectionPermit(number: 1) { _ in true }
            let permits = [open, ConnectionPermit(number: 2) { _ in false }, open]
            let results: [String] = try await Self.withClient { client, promise in
                func next(_ seen: [String]) {
                    guard seen.count < permits.count else { return promise.succeed(seen) }
                    client.closeConnections(of: [closes ? 7 : 8])
                    let permit = permits[seen.count]
                    _ = client.send(request, under: permit, timeout: TestTime.ample, maximumResponseBytes: 999) {
                        switch $0 {
                        case .success(let response): next(seen + ["\(response.status)"])
                        case .failure(let failure): next(seen + [failure.kind.rawValue])
                        }
                    }
                }
                next([])
            }
            #expect(results == ["200", "addressNotAllowed", "200"])
            #expect(server.counters.connectionsAccepted == (closes ? 2 : 1))
        }
    }

    @Test func everyRequestGetsItsOwnAnswerOnTheShard() async throws {
        let refusing = try RefusingPort()
        defer { withExtendedLifetime(refusing) {} }
        let refusingPort = refusing.number
        try await HTTPServer.forTest().use { server in
            let port = server.port
            let texts = try await Self.withClient { (client, promise: EventLoopPromise<[String]>) in
                var texts: [String] = []
                for number in 0..<100 {
                    let port = number % 10 == 0 ? refusingPort : port
                    let request = try Self.request("http://127.0.0.1:\(port)/\(number)")
                    client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { result in
                        promise.futureResult.eventLoop.preconditionInEventLoop()
                        switch result {
                        case .success(let answer): texts.append(String(decoding: answer.body, as: UTF8.self))
                        case .failure(let failure): texts.append("\(number) \(failure.kind)")
                        }
                        if texts.count == 100 { promise.succeed(texts) }
                    }
                }
            }
            #expect(Set(texts) == Set((0..<100).map { $0 % 10 == 0 ? "\($0) refused" : "GET /\($0) 0 " }))
        }
    }

    /// Most of them differ only in their bodies, and cross to the other loop together.
    @Test func copiesOfARequestHaveTheirOwnBodiesAndFields() async throws {
        let server = try await HTTPServer.answering { request, reply in
            let text = "\(request.header("x-part") ?? "") \(String(decoding: request.body, as: UTF8.self))"
            reply.send(HTTPResponse(status: 200, body: Array(text.utf8)))
        }
        try await server.use { server in
            let port = server.port
            let texts = try await Self.withClient { (client, promise: EventLoopPromise<[Int: String]>) in
                let request = try #require(HTTPClientRequest(method: "POST", url: "http://127.0.0.1:\(port)/"))
                var texts: [Int: String] = [:]
                for number in 0..<20 {
                    var copy = request
                    copy.body = Array("\(number)".utf8)
                    if number % 5 == 4 { copy.headers = [HTTPField("x-part", "\(number)")] }
                    client.send(copy, timeout: TestTime.ample, maximumResponseBytes: 99) { result in
                        texts[number] = (try? result.get()).map { String(decoding: $0.body, as: UTF8.self) } ?? "none"
                        if texts.count == 20 { promise.succeed(texts) }
                    }
                }
            }
            for number in 0..<20 {
                let part = number % 5 == 4 ? "\(number)" : ""
                #expect(texts[number] == "\(part) \(number)")
            }
        }
    }

    /// One line for each request that an answer tells of.
    private static func lines(of answer: HTTPBatchAnswer) -> [String] {
        switch answer {
        case .succeeded(let indices): indices.map { "\($0) succeeded" }
        case .ended(let index, .failure(let failure)): ["\(index) \(failure.kind)"]
        case .ended(let index, .success(let response)):
            ["\(index) \(response.status) \(String(decoding: response.body, as: UTF8.self))"]
        }
    }

    /// A small batch crosses at the end of the turn, and a large one at once. Two of them are in flight together.
    @Test(arguments: [4, 40]) func eachRequestOfABatchIsReportedOnce(count: Int) async throws {
        let server = try await HTTPServer.answering { request, reply in
            reply.send(HTTPResponse(status: request.header("x-status").flatMap { Int($0) } ?? 200, body: request.body))
        }
        try await server.use { server in
            let port = server.port
            let lines = try await Self.withClient { (client, promise: EventLoopPromise<[String]>) in
                var request = try #require(HTTPClientRequest(method: "POST", url: "http://127.0.0.1:\(port)/"))
                request.caller = HTTPCaller(account: 7, number: 1)
                var lines: [String] = []
                for name in ["a", "b"] {
                    let requests = (0..<count).map { number in
                        var copy = request
                        copy.body = Array("\(name)\(number)".utf8)
                        if number % 4 == 1 { copy.headers = [HTTPField("x-status", "302")] }
                        return copy
                    }
                    client.send(batch: requests, timeout: TestTime.ample, maximumResponseBytes: 99) { answer in
                        promise.futureResult.eventLoop.preconditionInEventLoop()
                        lines += Self.lines(of: answer).map { "\(name) \($0)" }
                        if lines.count >= 2 * count { promise.succeed(lines) }
                    }
                }
            }
            let expected = ["a", "b"].flatMap { name in
                (0..<count).map { $0 % 4 == 1 ? "\(name) \($0) 302 \(name)\($0)" : "\(name) \($0) succeeded" }
            }
            #expect(lines.sorted() == expected.sorted())
        }
    }

    @Test func aRequestThatHangsHoldsUpNoOtherOfItsBatch() async throws {
        let listener = try await SilentListener.start()
        let silentPort = listener.port
        try await HTTPServer.forTest().use { server in
            let ports = [silentPort, server.port]
            let lines = try await Self.withClient { (client, promise: EventLoopPromise<[String]>) in
                var lines: [String] = []
                let requests = try ports.map { try Self.request("http://127.0.0.1:\($0)/") }
                client.send(batch: requests, timeout: TestTime.ample, maximumResponseBytes: 99) { answer in
                    lines += Self.lines(of: answer)
                    guard lines.count == 1 else { return }
                    client.close(within: .zero).assumeIsolated().whenComplete { _ in promise.succeed(lines) }
                }
            }
            #expect(lines == ["1 succeeded", "0 closed"])
        }
        await listener.stop()
    }

    /// No handshake ends, so all requests wait for a connection.
    @Test func onlyTheWaitingRequestsOfOneCallerAreWithdrawn() async throws {
        let listener = try await SilentListener.start()
        let url = "https://127.0.0.1:\(listener.port)/"
        let callers = [(7, 2), (8, 1), (7, 1), (7, 1)].map { HTTPCaller(account: $0.0, number: $0.1) }
        let lines = try await Self.withClient { (client, promise: EventLoopPromise<[String]>) in
            var lines: [String] = []
            for (index, caller) in callers.enumerated() {
                var request = try Self.request(url)
                request.caller = caller
                client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { result in
                    guard case .failure(let failure) = result else { return }
                    let cause = failure.message.contains("while the request waited") ? "withdrawn" : "other"
                    lines.append("\(index) \(failure.kind) \(cause) \(failure.mayHaveArrived)")
                    guard lines.count == 2 else { return }
                    client.close(within: .zero).assumeIsolated().whenComplete { _ in promise.succeed(lines.sorted()) }
                }
            }
            client.withdrawWaiting(of: callers[2])
        }
        #expect(
            lines == [
                "0 closed other false", "1 closed other false", "2 closed withdrawn false", "3 closed withdrawn false",
            ]
        )
        await listener.stop()
    }

    /// The batches cross together, and their requests are copies of each other.
    @Test func eachBatchHasItsOwnPermit() async throws {
        try await HTTPServer.forTest().use { server in
            var made = try Self.request("http://127.0.0.1:\(server.port)/")
            made.caller = HTTPCaller(account: 7, number: 1)
            let requests = [made, made]
            let lines = try await Self.withClient { (client, promise: EventLoopPromise<[String]>) in
                var lines: [String] = []
                for permit in [ConnectionPermit(number: 1) { _ in true }, ConnectionPermit(number: 2) { _ in false }] {
                    client.send(batch: requests, under: permit, timeout: TestTime.ample, maximumResponseBytes: 99) {
                        lines += Self.lines(of: $0)
                        if lines.count == 4 { promise.succeed(lines.sorted()) }
                    }
                }
            }
            #expect(lines == ["0 addressNotAllowed", "0 succeeded", "1 addressNotAllowed", "1 succeeded"])
        }
    }

    @Test func aCancelledRequestHasNoCompletion() async throws {
        try await HTTPServer.forTest().use { server in
            let port = server.port
            let completed = try await Self.withClient { (client, promise: EventLoopPromise<[Int]>) in
                var completed: [Int] = []
                let request = try Self.request("http://127.0.0.1:\(port)/")
                for number in 0..<10 {
                    let token = client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { _ in
                        completed.append(number)
                        if completed.count == 5 { promise.succeed(completed.sorted()) }
                    }
                    if number % 2 == 0 { client.cancel(token) }
                }
            }
            #expect(completed == [1, 3, 5, 7, 9])
        }
    }

    @Test func theTokenOfACompleteRequestCancelsNoLaterOne() async throws {
        try await HTTPServer.forTest().use { server in
            let port = server.port
            let isAnswered = try await Self.withClient { (client, promise: EventLoopPromise<Bool>) in
                let request = try Self.request("http://127.0.0.1:\(port)/")
                var former: HTTPExchangeToken?
                former = client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { _ in
                    client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { result in
                        promise.succeed((try? result.get()) != nil)
                    }
                    if let former { client.cancel(former) }
                }
            }
            #expect(isAnswered)
        }
    }

    /// What a client says of one request and of its closing, in this order. It closes after `wait`, or at once.
    private static func closing(port: Int, after wait: EventLoopFuture<Void>? = nil) async throws -> [String] {
        try await withClient { (client, promise: EventLoopPromise<[String]>) in
            var order: [String] = []
            let request = try request("http://127.0.0.1:\(port)/")
            client.send(request, timeout: TestTime.ample, maximumResponseBytes: 99) { result in
                if case .failure(let failure) = result { order.append("\(failure.kind)") }
            }
            let eventLoop = promise.futureResult.eventLoop
            let mayClose = wait?.hop(to: eventLoop) ?? eventLoop.makeSucceededVoidFuture()
            mayClose.assumeIsolated().whenComplete { _ in
                client.close(within: .zero).assumeIsolated().whenComplete { _ in promise.succeed(order + ["end"]) }
            }
        }
    }

    @Test func whatIsUnderWayFailsBeforeTheClientIsClosed() async throws {
        let listener = try await SilentListener.start(reads: true)
        let order = try await Self.closing(port: listener.port, after: listener.received)
        #expect(order == ["closed", "end"])
        await listener.stop()
    }

    @Test func whatHasNoConnectionYetFailsBeforeTheClientIsClosed() async throws {
        let listener = try await SilentListener.start()
        let order = try await Self.closing(port: listener.port)
        #expect(order == ["closed", "end"])
        await listener.stop()
    }
}
