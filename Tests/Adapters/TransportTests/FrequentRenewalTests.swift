import SansIO
import TLS
import Testing
import Transport

/// Each new tenant brings a certificate, and acts in other cells only over a connection that shows it.
@Suite(.timeLimit(.minutes(10))) struct FrequentRenewalTests {
    private let root: TestAuthority
    private let server: (store: CertificateStore, folder: CertificateFolder)
    private let client: (store: CertificateStore, folder: CertificateFolder)
    private let held = HeldReplies()

    init() throws {
        let clock = TestClock()
        root = try TestAuthority("root", epoch: clock.now)
        server = try CertificateFolder.store(Self.leaf("server", 0, root), authorities: [root], clock: clock)
        client = try CertificateFolder.store(Self.leaf("client", 0, root), authorities: [root], clock: clock)
    }

    private static func leaf(_ node: String, _ number: Int, _ root: TestAuthority) throws -> TestCertificate {
        try root.issue {
            $0.subject = node
            $0.names = [.uri("spiffe://example.com/cell/\(node)/node/n1"), .dns("r\(number).example.com")]
        }
    }

    private static func context(_ store: CertificateStore, _ role: TLSContext.Role) throws -> TLSContext {
        try store.makeContext(role: role, verification: .required, minimumVersion: .tls13, applicationProtocols: .http2)
    }

    private static func address(_ port: Int) -> PeerAddress {
        TestLinks.address(port, uri: "spiffe://example.com/cell/server/node/n1")
    }

    private func renew(_ number: Int) throws {
        try client.folder.write(Self.leaf("client", number, root), authorities: [root])
        try #require(client.store.reload().contains { if case .reloaded = $0 { true } else { false } })
    }

    /// Responds with the client's DNS name.
    private func listener() async throws -> HTTPServer {
        try await HTTPServer.answering(tls: Self.context(server.store, .server)) { [held] request, reply in
            if request.target == "/held" { return held.hold(request, reply) }
            let names = request.connection.clientIdentity?.dnsNames.joined() ?? "nobody"
            reply.send(HTTPResponse(status: 200, body: Array(names.utf8)))
        }
    }

    private static func shows(_ number: Int, _ links: TestLinks, to peer: PeerAddress) async throws -> Bool {
        try await links.exchange(with: peer).get().body == Array("r\(number).example.com".utf8)
    }

    @Test func connectionsThatAreOutdatedWhenTheyOpenDoNotFillThePool() async throws {
        try await listener().use { listener in
            let relay = try await TestRelay.start(to: listener.port, holdsHandshakes: true)
            let peer = Self.address(relay.port)
            let links = try await TestLinks.make(Self.context(client.store, .client))
            async let first = Self.shows(0, links, to: peer)
            try await relay.finishHandshake()
            #expect(try await first)
            try renew(1)
            for number in 2...12 {
                try await relay.finishHandshake { try renew(number) }
                try await Eventually.holds { try await links.counters.connectionsOpened == UInt64(number) }
                try #require(try await links.formerConnections == 1)
                #expect(try await Self.shows(number - 1, links, to: peer))
            }
            try await relay.finishHandshake()
            try await Eventually.holds { try await links.formerConnections == 0 }
            #expect(try await Self.shows(12, links, to: peer))
            try await links.close()
            try await relay.stop()
        }
    }

    /// A gateway relays long polls, each of which keeps its connection for up to 20 seconds.
    @Test func longRequestsOnFormerConnectionsDoNotHoldUpTheNextOne() async throws {
        try await listener().use { listener in
            let peer = Self.address(listener.port)
            let links = try await TestLinks.make(Self.context(client.store, .client))
            var polls: [Task<Int, any Error>] = []
            for number in 1...30 {
                polls.append(Task { try await links.exchange(path: "/held", with: peer).get().status })
                try await held.wait(count: number)
                try renew(number)
                try await Eventually.holds { try await links.formerConnections == 0 }
                #expect(try await Self.shows(number, links, to: peer))
            }
            try await held.answerAll()
            for poll in polls { #expect(try await poll.value == 200) }
            try await Eventually.holds { try await links.openConnections == 1 }
            try await links.close()
        }
    }
}
