import HTTP2
import NIOCore
import NIOPosix
import SansIO
import Synchronization
import Testing

@testable import Transport

private final class Marker: Sendable {
    let loop = MultiThreadedEventLoopGroup.currentEventLoop
    private let onRelease: @Sendable () -> Void

    init(onRelease: @escaping @Sendable () -> Void = {}) { self.onRelease = onRelease }

    deinit { onRelease() }
}

/// A listener with its connections on I/O loops, and its handler on the shard.
@Suite(.timeLimit(.minutes(10))) struct HandoverTests {
    private static let shard = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()
    private static let loops = MultiThreadedEventLoopGroup(numberOfThreads: 3)

    private func start(
        _ handler: @escaping @Sendable (HTTPRequest, any HTTPReply) -> Void
    ) async throws -> HTTPServer {
        try await HTTPServer.start(
            shard: Self.shard,
            loops: Self.loops,
            host: "127.0.0.1",
            port: 0,
            tls: nil,
            configuration: .patient,
            prepare: { _ in Marker() },
            makeHandler: { _ in TestHandler(handler) }
        )
    }

    private func post(_ body: String = "") -> [UInt8] {
        Array("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)".utf8)
    }

    private func request(_ body: [UInt8]) -> HTTPRequest {
        let info = HTTPConnectionInfo(remoteAddress: "", isSecure: false, majorVersion: 2)
        return HTTPRequest(method: "POST", target: "/", headers: [HTTPField("host", "h")], body: body, connection: info)
    }

    @Test func loopsPrepareOnceEnabledAndRender() async throws {
        try await start { request, reply in
            Self.shard.preconditionInEventLoop()
            reply.carrier?.enablePreparation()
            let loop = (request.preparation as? Marker)?.loop
            let response = DeferredResponse(estimatedBytes: 0) {
                HTTPResponse(status: Self.shard.inEventLoop ? 500 : loop?.inEventLoop == true ? 201 : 200)
            }
            reply.send(deferred: response)
        }.use { server in
            let client = try await RawClient.connect(to: server.port, sending: post() + post() + post())
            for status in [200, 201, 201] { #expect(await client.receiveResponse().status == status) }
        }
    }

    /// The larger bodies exceed a round, so they wait for turns in both directions.
    @Test func concurrentClientsGetTheirOwnResponses() async throws {
        try await start { request, reply in
            reply.carrier?.enablePreparation()
            let body = request.body
            reply.send(deferred: DeferredResponse(estimatedBytes: body.count) { HTTPResponse(status: 200, body: body) })
        }.use { server in
            try await withThrowingDiscardingTaskGroup { tasks in
                for number in 0..<UInt8(9) {
                    tasks.addTask {
                        let client = try await HTTP2TestClient.connect(to: server.port, tls: nil)
                        for size in [10, 200_000, 0, 60_000, 1] {
                            let body = [UInt8](repeating: number, count: size)
                            #expect(try await client.exchange(request(body)).body == body)
                        }
                    }
                }
            }
            #expect(try await server.load().bufferedBytes == 0)
        }
    }

    @Test(arguments: [false, true]) func aWaitEndsWithItsClientOrTheServer(stops: Bool) async throws {
        try await start { _, reply in reply.onClientEnd = { reply.send(HTTPResponse(status: 202)) } }.use { server in
            let client = try await RawClient.connect(to: server.port, sending: post())
            try await server.wait { $0.http1Requests == 1 }
            let stopping = stops ? Task { await server.shutdown(within: TestTime.ample, endsWaits: true) } : nil
            if !stops { try await client.finishSending() }
            #expect(await client.receiveResponse().status == 202)
            await client.close()
            await stopping?.value
        }
    }

    @Test(arguments: [false, true]) func aCancelledBodyCountsUntilItsHandlerLetsGo(responds: Bool) async throws {
        let held = Mutex<NIOLoopBound<any HTTPReply>?>(nil)
        try await start { _, reply in
            reply.onCancel = {
                let bound = NIOLoopBound(reply, eventLoop: Self.shard)
                held.withLock { $0 = bound }
            }
        }.use { server in
            let client = try await HTTP2TestClient.connect(to: server.port, tls: nil)
            let stream = try #require(try await client.start(request([1, 2, 3])))
            try await server.wait { $0.http2Requests == 1 }
            client.session.reset(stream: stream, code: 8)
            try await client.flush()
            try await Eventually.holds { held.withLock { $0 != nil } }
            #expect(try await server.load().bufferedBytes == 3)
            held.withLock { if responds { $0?.run { $0.send(HTTPResponse(status: 200)) } } else { $0 = nil } }
            try await Eventually.holds { try await server.load().bufferedBytes == 0 }
        }
    }

    @Test func shutdownReturnsAfterTheCancellations() async throws {
        let held = HeldReplies()
        let server = try await start { held.hold($0, $1) }
        let client = try await RawClient.connect(to: server.port, sending: post())
        try await held.wait(count: 1)
        await server.shutdown(within: .zero)
        #expect(held.cancelled == ["/"])
        await client.close()
    }

    @Test func aClaimIsReleasedOnTheShardWhenItsConnectionEnds() async throws {
        let releases = Mutex<[Bool]>([])
        try await start { _, reply in
            reply.carrier?.claim = Marker { releases.withLock { $0.append(Self.shard.inEventLoop) } }
            reply.carrier?.endSoon()
            reply.send(HTTPResponse(status: 429))
        }.use { server in
            let client = try await RawClient.connect(to: server.port, sending: post())
            #expect(await client.receiveToEnd().contains("connection: close"))
            await client.close()
            try await Eventually.holds { releases.withLock { !$0.isEmpty } }
            #expect(releases.withLock { $0 } == [true])
        }
    }

    @Test func aMailboxThatIsNeverEmptyLetsItsLoopReadSockets() async throws {
        let mailbox = try Mailbox<Int>()
        try await mailbox.open(on: Self.shard) { mailbox.post($0) }
        mailbox.post([1])
        try await start(TestHandler.echo).use { server in
            let client = try await RawClient.connect(to: server.port, sending: post())
            #expect(await client.receiveResponse().status == 200)
        }
        await mailbox.close()
    }

    @Test func aLoopThatIsBehindGetsNothingMoreToRender() {
        let backlog = RenderBacklog()
        let response = DeferredResponse(estimatedBytes: 10 << 20) { HTTPResponse(status: 200) }
        var waiting = (0..<5).compactMap { _ in backlog.admit(response) }
        #expect(waiting.count == 2)
        waiting.removeLast()
        #expect(backlog.admit(response)?.render().status == 200)
    }

    @Test func aQuietAccountPassesAFlood() {
        let turns = LoopTurns()
        #expect((0..<100).count { turns.admit($0, bytes: 30 << 10, account: 1) } == 4)
        #expect(!turns.admit(100, bytes: 100, account: 2))
        turns.endRound()
        #expect(Array(AnyIterator { turns.next { $0 != 5 } }) == [4, 100, 6, 7, 8])
        turns.endRound()
        #expect(turns.next { _ in false } == nil && !turns.hasWaiting)
    }

    @Test func threadsTogetherStayWithinABudget() async {
        let total = ByteBudget(limit: 1_000)
        let granted = Atomic(0)
        let work: @Sendable () -> Void = {
            for _ in 0..<5_000 {
                let bytes = HeldBytes(total.part(1, limit: 100, assured: 100))
                guard bytes.add(60) else { continue }
                if granted.add(1, ordering: .relaxed).newValue > 1 { Issue.record("over the limit") }
                withExtendedLifetime(bytes) { _ = granted.subtract(1, ordering: .relaxed) }
            }
        }
        await withDiscardingTaskGroup { tasks in
            for _ in 0..<4 { tasks.addTask { work() } }
        }
        #expect(total.held == 0)
    }

    @Test func bytesOnCreditCountOnceTheirBudgetIsKnown() {
        let (budget, first, second) = (ByteBudget(limit: 100), HeldBytes(), HeldBytes())
        #expect(first.add(70) && second.add(70))
        #expect(first.assign(to: budget) && !second.assign(to: budget))
        #expect(budget.held == 70 && !second.add(1) && first.add(30))
    }
}
