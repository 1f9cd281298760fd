import NIOCore
import NIOPosix
import SansIO
import TLS
import Testing

@testable import Transport

/// A caller of an ``HTTPSClient`` whose requests hang leaves connections to the others.
@Suite(.timeLimit(.minutes(10))) struct CallerShareTests {
    @Test(arguments: [(perHost: 4, ofAll: 100, mostHeld: 2), (perHost: 100, ofAll: 4, mostHeld: 3)])
    func requestsThatHangLeaveConnectionsToOthers(perHost: Int, ofAll: Int, mostHeld: Int) async throws {
        let held = HeldReplies()
        let server = try await HTTPServer.answering { request, reply in
            if request.target == "/hang" { held.hold(request, reply) } else { reply.send(HTTPResponse(status: 204)) }
        }
        try await server.use { server in
            let url = "http://localhost:\(server.port)"
            let client = try await TestHTTPSClient.make(authority: TestCertificates.shared.get().authority) {
                $0.connectionsPerHost = perHost
                $0.maximumConnections = ofAll
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<10 {
                    group.addTask {
                        let hanging = HTTPCaller(account: 1, number: 1)
                        _ = try await client.send("GET", "\(url)/hang", caller: hanging)
                    }
                }
                try await held.wait(count: 2)
                for caller in [HTTPCaller(account: 1, number: 2), HTTPCaller(account: 2, number: 3)] {
                    let status = try await client.send("GET", "\(url)/good", caller: caller).get().status
                    #expect(status == 204)
                }
                #expect(held.targets.count <= mostHeld)
                try await client.close()
                try await group.waitForAll()
            }
        }
    }

    @Test func aHostThatBreaksConnectionsOfOneCallerStaysOpenForOthers() async throws {
        let server = try await PlainTLSServer.start(tls: nil) { request in
            request.contains("/bad") ? .bytesAndClose("") : .bytes("HTTP/1.1 204 No Content\r\n\r\n")
        }
        try await TestHTTPSClient.use(authority: TestCertificates.shared.get().authority) { client in
            for _ in 0..<20 {
                let bad = HTTPCaller(account: 1, number: 1)
                guard case .failure(let failure) = try await client.send("GET", "\(server.url)/bad", caller: bad) else {
                    Issue.record("the server closes the connection without an answer")
                    break
                }
                #expect(failure.kind == .reset)
            }
            // After as many failures to connect, the next attempt would wait for seconds.
            let good = HTTPCaller(account: 1, number: 2)
            let status = try await client.send("GET", "\(server.url)/good", caller: good).get()
                .status
            #expect(status == 204)
            let failures = try await client.counters.connectionFailures
            #expect(failures == 0)
        }
        await server.stop()
    }

    @Test func eachHasHalfOfWhatTheOthersLeaveAndAlwaysOne() {
        var shares = AccountShares()
        var counts: [Int] = []
        for account in UInt64(1)...8 {
            while shares.allows(account, limit: 64) { shares.take(account) }
            counts.append(shares.count(of: account))
        }
        #expect(counts == [32, 16, 8, 4, 2, 1, 1, 1])
        while shares.count(of: 1) > 0 { shares.give(1) }
        #expect(shares.total == 33)
        #expect(shares.allows(8, limit: 64))
    }

    /// An account can have more targets than the system has sockets.
    @Test func urgentConnectionsHaveALimitToo() throws {
        let authority = try TestCertificates.shared.get().authority
        let tls = try TLSContext(role: .client, configuration: .web(authorityFile: authority))
        var settings = PeerLinkSettings()
        settings.maximumConnections = 8
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let pools = ConnectionPools(eventLoop: loop, tls: tls, settings: settings, seed: 1)
        var taken: [Int] = []
        for (account, isUrgent) in [(1, false), (1, true), (2, true), (3, true)] as [(UInt64, Bool)] {
            var count = 0
            while count < 20, pools.takeConnection(for: account, isUrgent: isUrgent) { count += 1 }
            taken.append(count)
        }
        #expect(taken == [4, 4, 4, 2])
    }

    @Test func aCallerWithoutARequestUnderWayIsKnown() {
        var callers = CallerShares()
        callers.add(1, bytes: 10)
        #expect(callers.hasUnserved)
        callers.start(1)
        #expect(!callers.hasUnserved && callers.started == 1)
        callers.add(2, bytes: 5)
        #expect(callers.hasUnserved && callers.count == 2)
        callers.remove(2, bytes: 5)
        callers.stop(1)
        #expect(callers.hasUnserved && callers.use(of: 1).bytes == 10)
        callers.remove(1, bytes: 10)
        #expect(!callers.hasUnserved && callers.count == 0 && callers.started == 0)
    }
}
