import Dispatch
import HTTP2
import NIOCore
import SansIO
import Synchronization
import Testing

@testable import Transport

/// Deadlines of links that are slow, or whose name servers are.
@Suite(.timeLimit(.minutes(10))) struct SlowPeerTests {
    private static let hour = Duration.seconds(3_600)

    /// Name servers that respond when the test says so.
    private final class NameServers: Sendable {
        let gate = DispatchSemaphore(value: 0)
        let queries = Atomic(0)

        func lookUp(_ host: String) -> HostLookups.Answer {
            queries.add(1, ordering: .relaxed)
            gate.wait()
            return HostLookups.ask("127.0.0.1")
        }
    }

    /// Starts a request to a name, and moves the clock by an hour while its lookup hangs.
    private func askByName(lookupTimeout: Duration, timeout: Duration, responds: Bool) async throws -> PeerLinkError? {
        let (certificates, servers) = (try TestCertificates.shared.get(), NameServers())
        let peer = try await ScriptedPeer.start(tls: certificates.peerListener()) { connection, stream, _ in
            connection.answer(stream, "ok")
        }
        let links = try await TestLinks.make(certificates.peer()) {
            ($0.connectTimeout, $0.lookupTimeout) = (Self.hour / 2, lookupTimeout)
        }
        try await links.eventLoop.submit {
            links.links.value.pools.shard.lookups = HostLookups { servers.lookUp($0) }
        }.get()
        let endpoint = NodeEndpoint(host: "centre.example", port: peer.address.endpoint.port)
        async let failure = links.failure(
            with: PeerAddress(endpoint: endpoint, uri: peer.address.uri),
            timeout: timeout
        )
        try await Eventually.holds { servers.queries.load(ordering: .relaxed) == 1 }
        try await links.advanceClock(by: Self.hour)
        try await links.eventLoop.scheduleTask(in: .milliseconds(20)) {}.futureResult.get()
        if responds { servers.gate.signal() }
        let error = await failure
        servers.gate.signal()
        try await links.close()
        await peer.stop()
        return error
    }

    @Test func aSlowLookupDoesNotCountAgainstConnecting() async throws {
        #expect(try await askByName(lookupTimeout: Self.hour * 2, timeout: Self.hour * 2, responds: true) == nil)
    }

    @Test func aFailureNamesItsStep() async throws {
        let late = try await askByName(lookupTimeout: Self.hour / 2, timeout: Self.hour * 2, responds: false)
        #expect(late?.message.hasSuffix("the name lookup timed out after 1800.0 seconds") == true)
        let waiting = try await askByName(lookupTimeout: Self.hour * 2, timeout: Self.hour / 2, responds: false)
        #expect(waiting?.message.hasSuffix("the name lookup has not finished in time") == true)
        #expect([late, waiting].allSatisfy { $0?.code == .unreachable && $0?.mayHaveArrived == false })
    }

    @Test func theAddressesOfNodesOutlastAnOutageOfTheNameServers() throws {
        var plan = LookupPlan()
        let (name, week) = (LookupPlan.Name(account: 0, host: "centre.example"), UInt64(604_800_000_000_000))
        let addresses = [try SocketAddress(ipAddress: "192.0.2.7", port: 0)]
        _ = plan.ask(name, now: 0)
        _ = plan.ended(name, addresses, now: 0)
        _ = plan.ask(name, now: week)
        _ = plan.ended(name, nil, now: week)
        #expect(plan.formerAddresses(of: name, now: week) == addresses)
        guard case .refresh(addresses) = plan.ask(name, now: week) else {
            Issue.record("the next attempt waits for the lookup")
            return
        }
    }

    /// More pings than a listener accepts would end the connection.
    @Test func longBodiesCarryPingsWithinTheBudgetOfTheListener() async throws {
        let certificates = try TestCertificates.shared.get()
        let peer = try await ScriptedPeer.start(tls: certificates.peerListener()) { connection, stream, request in
            connection.answer(stream, "\(request.body.count)")
        }
        let links = try await TestLinks.make(certificates.peer()) { $0.connectionsPerPeer = 1 }
        for _ in 0..<2 {
            let reply = try await links.exchange([UInt8](repeating: 1, count: 2_000_000), with: peer.address).get()
            #expect(reply.body == Array("2000000".utf8))
        }
        #expect(peer.connections == 1)
        try await links.close()
        await peer.stop()
    }

    /// Each further request makes the peer send one more byte of the first response.
    @Test func aRequestOutlastsItsTimeoutWhileItsResponseArrives() async throws {
        let certificates = try TestCertificates.shared.get()
        let requests = RequestCount()
        let peer = try await ScriptedPeer.start(tls: certificates.peerListener()) { connection, stream, request in
            let first = connection.requests[0].stream
            if stream == first {
                _ = connection.session.beginResponse(to: first, with: HTTPResponse(status: 200), date: [])
            } else {
                connection.session.send([7], on: first)
                if connection.requests.count == 4 { connection.session.endBody(on: first) }
                connection.answer(stream, "")
            }
            requests.value.add(1, ordering: .relaxed)
        }
        let links = try await TestLinks.make(certificates.peer()) {
            ($0.connectionsPerPeer, $0.pingInterval, $0.idleTimeout) = (1, Self.hour * 24, Self.hour * 24)
        }
        async let slow = links.exchange(with: peer.address, timeout: Self.hour)
        try await Eventually.holds { requests.value.load(ordering: .relaxed) == 1 }
        for _ in 0..<3 {
            // The last check comes after the deadline, and before the last byte.
            try await links.eventLoop.flatSubmit {
                let done = links.eventLoop.makePromise(of: Void.self)
                links.links.value.pools.shard.clockOffset += (Self.hour * 0.45).clampedNanoseconds
                links.links.value.exchange([], path: "/p", with: peer.address, timeout: Self.hour) { _ in done.succeed()
                }
                (try? links.links.value.pools.pool(for: peer.address))?.checkDeadlines(
                    links.links.value.pools.shard.now
                )
                return done.futureResult
            }.get()
        }
        #expect(try await slow.get().body == [7, 7, 7])
        try await links.close()
        await peer.stop()
    }

    private final class RequestCount: Sendable {
        let value = Atomic(0)
    }

    @Test(arguments: [(16_384, false), (100, true)])
    func theTimeOfABodyStartsAgainOnlyWithRealProgress(bytes: Int, isLate: Bool) throws {
        var configuration = HTTPServerConfiguration()
        configuration.toleratesSlowLinks = true
        let session = try HTTP2Session(
            role: .server,
            settings: configuration.effectiveHTTP2,
            connection: SessionPair.info
        )
        let head = Make.magic + Make.settings((4, 0)) + Make.headers(1, Make.postBlock, end: false)
        head.withUnsafeBytes { _ = session.receive($0, now: 1) }
        Make.data(1, [UInt8](repeating: 1, count: bytes), end: false).withUnsafeBytes {
            _ = session.receive($0, now: 9)
        }
        #expect(session.incompleteStreams(openedBefore: 5) == (isLate ? [1] : []))
        #expect(session.incompleteStreams(openedBefore: 10) == [1])
    }
}
