import SansIO
import TLS
import Testing

/// Clients of web servers accept what curl accepts. Peers do not.
@Suite struct WebServerVerificationTests {
    private let clock = TestClock()
    private let root: TestAuthority

    init() throws {
        root = try TestAuthority(epoch: clock.now)
    }

    private func refusal(
        of certificate: TestCertificate,
        trusting anchor: TestCertificate,
        name: String = "localhost",
        asPeer: Bool = false
    ) throws -> TLSError? {
        let server = try CertificateFolder.store(certificate, authorities: [root], clock: clock)
        try server.folder.write("anchor.pem", anchor.pem)
        var configuration = TLSConfiguration.web(authorityFile: server.folder.path("anchor.pem"))
        if asPeer { configuration.policy = .member }
        let client = try TLSContext(role: .client, configuration: configuration, clock: clock.read)
        let pair = try TLSPair(
            client: TLSSession(context: client, serverName: name),
            server: TLSSession(context: server.store.makeContext(role: .server, verification: .none))
        )
        #expect(pair.isComplete == (pair.clientError == nil))
        return pair.clientError
    }

    @Test func onlyAPresentExtendedKeyUsageRestricts() throws {
        let unrestricted = try root.issue { $0.usages = "" }
        #expect(try refusal(of: unrestricted, trusting: root.certificate) == nil)
        #expect(try refusal(of: unrestricted, trusting: root.certificate, asPeer: true)?.code == .wrongUsage)
        for usages in ["clientAuth", "emailProtection"] {
            #expect(try refusal(of: root.issue { $0.usages = usages }, trusting: root.certificate)?.code == .wrongUsage)
        }
    }

    @Test func anIntermediateOrTheLeafMayBeTheAnchor() throws {
        let site = try root.subordinate("site")
        let leaf = try site.issue()
        for anchor in [site.certificate, leaf] {
            #expect(try refusal(of: leaf, trusting: anchor) == nil)
            #expect(try refusal(of: leaf, trusting: anchor, asPeer: true) != nil)
        }
    }

    @Test func anIntermediateAnchorVouchesOnlyForItsOwnValidCertificates() throws {
        let site = try root.subordinate("site")
        let expired = try site.issue {
            $0.validFrom = .seconds(-7200)
            $0.validFor = .seconds(-3600)
        }
        for other in [
            try root.issue(), try root.subordinate("other").issue(), try root.subordinate("site").issue(), expired,
        ] {
            #expect(try refusal(of: other, trusting: site.certificate) != nil)
        }
        #expect(try refusal(of: site.issue(), trusting: site.certificate, name: "other.example") != nil)
    }
}
