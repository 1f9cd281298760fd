import TLS
import Testing
import Transport

/// What a store takes into use of changed files that are not all usable.
@Suite struct CertificatePartTests {
    private let clock = TestClock()
    private let root: TestAuthority

    init() throws {
        root = try TestAuthority(epoch: clock.now)
    }

    private func issue() throws -> TestCertificate {
        try root.issue(at: clock.now) { $0.names = [.uri("spiffe://example.com/cell/west/node/w1")] }
    }

    private func refusal(of certificate: TestCertificate, by store: CertificateStore) throws -> TLSError.Code? {
        do {
            _ = try ChainVerifier(store).verify(certificate.parsedChain, usage: .client, now: clock.now)
            return nil
        } catch {
            return error.code
        }
    }

    private func kinds(_ events: [CertificateEvent]) -> [String] {
        events.map { event in
            switch event {
            case .reloaded: "reloaded"
            case .reloadFailed: "failed"
            default: "other"
            }
        }
    }

    @Test func aListThatIsAddedLaterCountsAtOnce() throws {
        let stolen = try issue()
        let made = try CertificateFolder.store(issue(), authorities: [root], clock: clock)
        let context = try made.store.makeContext(role: .server, verification: .required)
        let generation = context.generation
        #expect(try refusal(of: stolen, by: made.store) == nil)
        try made.folder.write("crl.pem", root.revocationList(of: [stolen]))
        #expect(kinds(made.store.reload(from: made.folder.files(lists: true))) == ["reloaded"])
        #expect(try refusal(of: stolen, by: made.store) == .certificateRevoked)
        #expect(context.generation > generation, "open connections are verified again")
        #expect(made.store.poll().isEmpty)
        try made.folder.write("crl.pem", root.revocationList())
        #expect(made.store.poll().isEmpty && kinds(made.store.poll()) == ["reloaded"], "the new file is watched")
    }

    @Test func aCertificateWithoutItsKeyKeepsNoListBack() throws {
        let stolen = try issue()
        let made = try CertificateFolder.store(issue(), authorities: [root], lists: root.revocationList(), clock: clock)
        let next = try issue()
        try made.folder.write("node.pem", next.chainPEM)
        try made.folder.write("crl.pem", root.revocationList(of: [stolen]))
        #expect(made.store.poll().isEmpty, "the files may be half written")
        #expect(kinds(made.store.poll()) == ["reloaded", "failed"])
        #expect(try refusal(of: stolen, by: made.store) == .certificateRevoked)
        #expect(made.store.status.usesFormerFiles && made.store.poll().isEmpty)
        try made.folder.write("node.key", next.keyPEM)
        #expect(kinds(made.store.reload()) == ["reloaded"])
        #expect(made.store.ownChain.first?.der == next.parsedChain.first?.der)
        #expect(!made.store.status.usesFormerFiles)
    }

    @Test func anUnusableListKeepsNeitherTheCertificateNorAnotherListBack() throws {
        let stolen = try issue()
        let made = try CertificateFolder.store(issue(), authorities: [root], lists: root.revocationList(), clock: clock)
        var files = made.store.files
        files.revocationListFiles.append(made.folder.path("none.pem"))
        try made.folder.write(issue(), authorities: [root], lists: root.revocationList(of: [stolen]))
        #expect(kinds(made.store.reload(from: files)) == ["reloaded", "reloaded", "failed"])
        #expect(try refusal(of: stolen, by: made.store) == .certificateRevoked)
    }

    @Test func anAuthorityWaitsForItsLists() throws {
        let other = try TestAuthority("other", epoch: clock.now)
        let stranger = try other.issue(at: clock.now)
        let made = try CertificateFolder.store(issue(), authorities: [root], lists: root.revocationList(), clock: clock)
        try made.folder.write("ca.pem", root.certificate.pem + other.certificate.pem)
        try made.folder.write("crl.pem", "half a list")
        #expect(kinds(made.store.reload()) == ["failed"])
        #expect(try refusal(of: stranger, by: made.store) == .unknownAuthority)
    }
}
