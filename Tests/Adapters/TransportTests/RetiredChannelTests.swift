import NIOCore
import NIOPosix
import SansIO
import TLS
import Testing
import Transport

/// A channel outlives the certificates that its connection was made with; both ends can tell.
@Suite(.timeLimit(.minutes(10))) struct RetiredChannelTests {
    private struct Node {
        let name: String
        let authority: TestAuthority
        let store: CertificateStore
        let folder: CertificateFolder

        init(_ name: String, of authority: TestAuthority, clock: TestClock) throws {
            self.name = name
            self.authority = authority
            let certificate = try Self.certificate(name, authority)
            (store, folder) = try CertificateFolder.store(certificate, authorities: [authority], clock: clock)
        }

        private static func certificate(_ name: String, _ authority: TestAuthority) throws -> TestCertificate {
            try authority.issue {
                $0.subject = name
                $0.names = [.uri("spiffe://example.com/cell/\(name)/node/n1")]
            }
        }

        func context(_ role: TLSContext.Role) throws -> TLSContext {
            try store.makeContext(
                role: role,
                verification: .required,
                minimumVersion: .tls13,
                applicationProtocols: .http2
            )
        }

        func renew() throws {
            try folder.write(Self.certificate(name, authority), authorities: [authority])
            #expect(store.reload().contains { if case .reloaded = $0 { true } else { false } })
        }
    }

    @Test(arguments: ["server", "client"]) func bothEndsSeeThatOneHasAnotherCertificate(renewed: String) async throws {
        let clock = TestClock()
        let authority = try TestAuthority("root", epoch: clock.now)
        let server = try Node("server", of: authority, clock: clock)
        let client = try Node("client", of: authority, clock: clock)
        let accepted = TestAcceptor.Accepted()
        let listener = try await HTTPServer.start(
            group: MultiThreadedEventLoopGroup.singleton,
            host: "127.0.0.1",
            port: 0,
            tls: server.context(.server),
            configuration: .patient
        ) { loop in
            PeerChannelHandler(
                paths: ["/up"],
                acceptor: TestAcceptor(accepted, loop, listens: true),
                otherwise: TestHandler(TestHandler.echo),
                clock: EventLoopClock(eventLoop: loop)
            )
        }
        try await listener.use { listener in
            let links = try await TestLinks.make(client.context(.client))
            let peer = TestLinks.address(listener.port, uri: "spiffe://example.com/cell/server/node/n1")
            let mine = try await links.openChannel("/up", with: peer)
            let theirs = try await accepted.wait()
            #expect(try await !mine.run { $0.isRetired })
            #expect(try await !theirs.run { $0.isRetired })
            try (renewed == "server" ? server : client).renew()
            for end in [mine, theirs] { try await Eventually.holds { try await end.run { $0.isRetired } } }
            // It goes on all the same, beside one that takes its place.
            let next = try await links.openChannel("/up", with: peer)
            let accepting = try await accepted.wait(count: 2)
            for end in [next, accepting] { #expect(try await !end.run { $0.isRetired }) }
            for end in [mine, theirs] { try await end.send([1, 2, 3]) }
            for end in [mine, theirs] { try await end.waitForMessages(1) }
            #expect(try await mine.run { $0.receivedBytes } == 7)
            try await mine.run { $0.close() }
            #expect(try await theirs.waitForClose() == nil)
            #expect(next.heard.closes.isEmpty)
            try await links.close()
        }
    }
}
