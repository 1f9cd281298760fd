import NIOPosix
import SansIO
import TLS
import Testing

@testable import Transport

/// Sweeps leave out the hosts without a deadline that is due. Here, nothing else makes a sweep check a host.
@Suite(.timeLimit(.minutes(10))) struct PoolChecksTests {
    private static let protocols = [TLSConfiguration.ApplicationProtocols.http2, .http1]

    /// Runs `body` with the address of a server that answers only requests for `/answer`.
    private func use(
        _ protocols: TLSConfiguration.ApplicationProtocols,
        idleTimeout: Duration = TestTime.ample,
        _ body: (TestHTTPSClient, String, HeldReplies) async throws -> Void
    ) async throws {
        let certificates = try TestCertificates.shared.get()
        let held = HeldReplies()
        let server = try await HTTPServer.answering(tls: certificates.server(protocols: protocols)) { request, reply in
            if request.target == "/answer" { reply.send(HTTPResponse(status: 200)) } else { held.hold(request, reply) }
        }
        try await server.use { server in
            try await TestHTTPSClient.use(authority: certificates.authority) { settings in
                settings.longestCheckInterval = TestTime.ample
                settings.pingInterval = TestTime.ample
                settings.idleTimeout = idleTimeout
            } _: { client in
                try await body(client, "https://localhost:\(server.port)", held)
            }
        }
    }

    @Test(arguments: protocols)
    func aHostThatHangsIsLeftOutUntilItsDeadline(protocols: TLSConfiguration.ApplicationProtocols) async throws {
        try await use(protocols) { client, host, held in
            async let hanging = client.text("GET", host + "/hang")
            try await held.wait(count: 1)
            try await Eventually.holds { try await client.hostsToCheck(after: .seconds(1)) == 0 }
            #expect(try await client.hostsToCheck(after: TestTime.ample) == 1)
            // A later request has an earlier deadline.
            #expect(try await client.text("GET", host + "/short", timeout: .milliseconds(200)).hasPrefix("timedOut: "))
            try await held.answer("/hang")
            let answer = try await hanging
            #expect(answer == "200 /hang")
        }
    }

    @Test(arguments: protocols)
    func aConnectionClosesWhenItsLateAnswerIsOld(protocols: TLSConfiguration.ApplicationProtocols) async throws {
        try await use(protocols, idleTimeout: .milliseconds(300)) { client, host, held in
            async let late = client.text("GET", host + "/late")
            try await held.wait(count: 1)
            try await Eventually.holds { try await client.hostsToCheck(after: .zero) == 0 }
            try await held.answer("/late")
            let answer = try await late
            #expect(answer == "200 /late")
            try await Eventually.holds { try await client.counters.connectionsEnded == 1 }
            // Without a connection, the host has no deadline.
            try await Eventually.holds { try await client.hostsToCheck(after: TestTime.ample * 2) == 0 }
            #expect(try await client.text("GET", host + "/answer") == "200 ")
            try await Eventually.holds { try await client.counters.connectionsEnded == 2 }
        }
    }

    @Test func poolsKeepTheirTimesWhenOthersAreRemoved() throws {
        let authority = try TestCertificates.shared.get().authority
        let tls = try TLSContext(role: .client, configuration: .web(authorityFile: authority))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let owner = ConnectionPools(eventLoop: loop, tls: tls, settings: PeerLinkSettings(), seed: 1)
        let request = try #require(HTTPClientRequest(method: "GET", url: "https://localhost/"))
        let target = ClientTarget(request)
        let pools = (0..<3).map { _ in ConnectionPool(target: target, pools: owner, shard: owner.shard) }
        var checks = PoolChecks()
        for pool in pools { checks.add(pool) }
        #expect(checks.isEmpty)
        for (pool, time) in zip(pools, [10, 30, 20] as [UInt64]) { checks.set(time, for: pool) }
        checks.removeAll { $0 === pools[0] }
        checks.set(0, for: pools[0])
        #expect(checks.due(at: 19).isEmpty)
        #expect(checks.due(at: 20).map(ObjectIdentifier.init) == [ObjectIdentifier(pools[2])])
        checks.set(PoolChecks.never, for: pools[2])
        #expect(checks.due(at: 99).map(ObjectIdentifier.init) == [ObjectIdentifier(pools[1])])
    }
}
