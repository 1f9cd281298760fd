import EventModel
import Explain
import Foundation
import SansIO
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import NodeSupport
@testable import Trust

@Suite struct EdgeCertificateTests {
    private struct Hub {
        let folder: String
        var settings: NodeConfiguration.Enrollment
        let peers: CertificateStore
        private(set) var signer: Signer
        let port = OpenSSLCertificates()
        let proof = Result { try OpenSSLCertificates().request(forKey: SigningRequest.makeKey()) }

        init() throws {
            folder = try TemporaryFolders.make("busbar-edge-ca").path
            let script =
                #""$0/make-cluster-certs" . 'hub/h=*' && "$0/make-edge-authority" ca.pem ca.key busbar.local . all"#
            try #require(
                Subprocess.run(["bash", "-c", script, TestNodeFiles.root.path + "/certs"], in: folder).status == 0
            )
            settings = .init(
                listener: .init(host: "", port: 1),
                certificate: folder + "/edge-ca.pem",
                key: folder + "/edge-ca.key"
            )
            peers = try CertificateStore(
                files: .init(
                    certificateChainFile: folder + "/h.pem",
                    privateKeyFile: folder + "/h.key",
                    authorityFiles: [folder + "/ca.pem"]
                )
            )
            signer = try settings.signer(.edge, peers: peers, trustDomain: "busbar.local")
        }

        /// Runs scripts of `certs`, which is `$0`, and loads what they have written.
        mutating func change(_ script: String) throws {
            try #require(
                Subprocess.run(["bash", "-c", script, TestNodeFiles.root.path + "/certs"], in: folder).status == 0
            )
            _ = peers.reload()
            signer = try settings.signer(.edge, peers: peers, trustDomain: "busbar.local")
        }

        func refusal(of record: Enrollee, at time: Timestamp) throws -> TLSError.Code? {
            let chain = try X509Certificate.parse(signer.credentials(for: record).peers.chain, name: "")
            do throws(TLSError) {
                _ = try ChainVerifier(peers).verify(chain, usage: .client, now: time)
                return nil
            } catch {
                return error.code
            }
        }

        func day(_ number: Int) -> Timestamp {
            signer.key.certificate.notBefore + .seconds(number * 86_400)
        }

        func enroll(
            _ name: String = "shop",
            accounts: [String] = ["111122223333"],
            organization: String? = nil,
            cutoff: Timestamp? = nil
        ) throws -> Enrollee {
            var edge = EdgeInvitation(name: name, accounts: accounts, organization: organization, seeds: [])
            edge.trustDomain = "busbar.local"
            var set = RevocationSet(using: port)
            if let cutoff {
                let uri = try signer.identity(cell: name, node: name).uri
                try set.sign(adding: AuthorityRevocations.entry(for: uri, cutoff: cutoff), by: signer.key, now: day(0))
            }
            let application = Application(
                role: .edge,
                cell: name,
                node: name,
                peer: try proof.get(),
                ownNames: edge.dnsNames
            )
            return try policy(day: 0, set).enroll(application, known: nil, names: nil)
        }

        func policy(day number: Int, _ set: RevocationSet? = nil) -> IssuancePolicy {
            IssuancePolicy(
                signer: signer,
                revocations: AuthorityRevocations(set ?? RevocationSet(using: port), of: signer),
                trust: NodeTrustStore(peers),
                grace: settings.grace,
                loaded: day(-1),
                now: day(number)
            )
        }

        private func request(showing certificate: String) throws -> RenewalProof {
            try RenewalProof(
                EnrollmentRequest(signingRequest: proof.get().pem),
                certificate: certificate,
                certificates: port
            )
        }

        /// The record of an edge that shows a certificate.
        func recognize(_ known: Enrollee?, from certificate: String, day: Int = 1) throws -> Enrollee {
            try policy(day: day).recognize(request(showing: certificate), known: known) { _ in
                Issue.record("an edge has no grants")
            }
        }

        func renew(_ known: Enrollee, day: Int) throws -> Enrollee {
            let record = try recognize(known, from: known.peer.pem, day: day)
            return try policy(day: day).renew(record, request(showing: known.peer.pem), names: nil)
        }

        func revoke(_ keys: [UInt8], in set: RevocationSet? = nil, day number: Int = 0) throws
            -> RevocationSet
        {
            var set = set ?? RevocationSet(using: port)
            let serials = keys.map {
                EdgeSerial(key: Digest.keyID([$0]), issued: day(number), lifetime: settings.lifetime)
            }
            try set.sign(adding: serials, by: signer.key, now: day(number))
            return set
        }
    }

    @Test func onlyAConstrainedAuthorityIssuesAndOnlyItsNames() throws {
        var hub = try Hub()
        #expect(throws: JoinFailure.self) { try hub.enroll(organization: "o-a1b2c3") }
        #expect(throws: JoinFailure.self) {
            try hub.settings.signer(.edge, peers: Hub().peers, trustDomain: "busbar.local")
        }
        (hub.settings.certificate, hub.settings.key) = (hub.folder + "/ca.pem", hub.folder + "/ca.key")
        #expect(throws: JoinFailure.self) {
            try hub.settings.signer(.edge, peers: hub.peers, trustDomain: "busbar.local")
        }
    }

    @Test func anAuthorityForARangeServesManyEdgesAndNoOtherAccount() throws {
        var hub = try Hub()
        let earlier = try hub.enroll(accounts: ["700000000001", "111122223333"])
        try hub.change(#""$0/make-edge-authority" ca.pem ca.key busbar.local . 7000xxxxxxxx 111122223333"#)
        func leaf(_ record: Enrollee) throws -> X509Certificate {
            try X509Certificate.parse(record.peer.pem, name: "")[0]
        }
        for account in stride(from: 700_000_000_000, through: 700_099_999_999, by: 990_001).map({ "\($0)" }) {
            let scope = try AccountScope(leaf(hub.enroll(accounts: [account])).identity, trustDomain: "busbar.local")
            #expect(scope.accounts.map(\.description) == [account])
        }
        for account in ["699999999999", "700100000000", "170000000000"] {
            #expect(throws: JoinFailure.self) { try hub.enroll(accounts: [account]) }
        }
        // An edge of the former CA follows, also if the cell has lost its record.
        let renewed = try hub.renew(earlier, day: 0)
        #expect(
            try leaf(renewed).identity.dnsNames
                == ["700000000001.7000.account.busbar.local", "111122223333.account.busbar.local"]
        )
        #expect(try hub.recognize(nil, from: renewed.peer.pem).ownNames == earlier.ownNames)

        let former = try #require(EnrollmentRequest(json: Array(#"{"signingRequest": ""}"#.utf8)))
        try hub.signer.checkRelease(of: former, accounts: ["111122223333"])
        #expect(throws: JoinFailure.self) { try hub.signer.checkRelease(of: former, accounts: renewed.accounts) }
        try hub.signer.checkRelease(of: EnrollmentRequest(signingRequest: ""), accounts: renewed.accounts)
    }

    @Test func renewalsLastFromAThirdOfTheLifetimeToTheEndOfTheGracePeriod() throws {
        let hub = try Hub()
        let first = try hub.enroll()
        func renew(_ day: Int) throws -> Enrollee { try hub.renew(first, day: day) }
        #expect(try renew(9).peer == first.peer)
        #expect(try Set(renew(10).serials).count == 2)
        #expect(try renew(120).peer.end == hub.day(150).milliseconds)
        #expect(throws: JoinFailure.self) { try renew(121) }
    }

    @Test func forgottenSerialNumbersCanBeComputed() throws {
        let hub = try Hub()
        var record = try hub.enroll()
        let leaf = try X509Certificate.parse(record.peer.pem, name: "")[0]
        for day in 0...30 {
            let serials = EdgeSerial.possible(for: record.peer.key, now: hub.day(day), lifetime: hub.settings.lifetime)
            #expect(serials.map(\.bytes).contains(leaf.serial))
        }
        // A certificate does not tell which certificate the CA had.
        record.peer.authority = ""
        #expect(try hub.recognize(nil, from: leaf.pem) == record)
        let stranger = try Hub()
        let proof = try RenewalProof(
            EnrollmentRequest(signingRequest: hub.proof.get().pem),
            certificate: leaf.pem,
            certificates: hub.port
        )
        #expect(throws: JoinFailure.self) { try stranger.policy(day: 1).recognize(proof, known: nil) { _ in } }
    }

    @Test func aRevokedNameCoversForgottenKeysButNoLaterCertificate() throws {
        let hub = try Hub()
        let (forgotten, other) = (try hub.enroll(), try hub.enroll("plant"))
        let renewed = try hub.renew(forgotten, day: 10)
        func revoke(day: Int) throws -> NameRevocation {
            let entries = hub.policy(day: day).entries(revokingName: forgotten.identity, nil)
            let entry = try #require(NameRevocation(serial: entries[0].bytes))
            var set = RevocationSet(using: hub.port)
            try set.sign(
                adding: entries,
                by: hub.signer.key,
                now: hub.day(day)
            )
            #expect(set.lists[0].names.cutoff(for: forgotten.uri) == entry.cutoff)
            try NodeTrustStore(hub.peers).enforce(relayed: set.inForce)
            return entry
        }
        let again = try hub.enroll(cutoff: revoke(day: 0).cutoff)
        #expect(
            try [forgotten, again, other].map { try hub.refusal(of: $0, at: hub.day(1)) } == [
                .certificateRevoked, nil, nil,
            ]
        )
        #expect(try hub.refusal(of: renewed, at: hub.day(11)) == nil)
        let later = try revoke(day: 11)
        #expect(try hub.refusal(of: renewed, at: hub.day(11)) == .certificateRevoked)
        #expect(throws: JoinFailure.self) { try hub.enroll(cutoff: later.cutoff) }
        #expect(EdgeSerial(later.serial)?.isObsolete(at: hub.day(11 + 366 + 365)) == false)
    }

    @Test func eachStepOfAChangeOfTheRootShowsAndGivesANewCertificate() throws {
        var hub = try Hub()
        var (record, lists) = (try hub.enroll(), try hub.revoke([1]))
        record.anchors = hub.signer.anchors
        #expect(hub.signer.trust(of: record) == .current)
        try hub.change(#""$0/rotate-authority" . begin"#)
        #expect(hub.signer.trust(of: record) == .outdated && !hub.signer.isUnderFormerRoot)
        record.anchors = hub.signer.anchors
        try hub.change(#"rm h.pem && "$0/make-cluster-certs" . 'hub/h=*'"#)
        #expect(hub.signer.trust(of: record) == .outdated && hub.signer.isUnderFormerRoot)
        try hub.change(#""$0/make-edge-authority" ca.pem ca.key busbar.local . all"#)
        #expect(hub.signer.trust(of: record) == .outdated && !hub.signer.isUnderFormerRoot)
        let renewed = try hub.renew(record, day: 1)
        #expect(renewed.peer != record.peer && hub.signer.due(renewed.peer, now: hub.day(1)) > hub.day(1))
        var signedAgain = try hub.revoke([], in: lists)
        try hub.change(#""$0/rotate-authority" . end"#)
        #expect(try hub.refusal(of: renewed, at: hub.day(1)) == nil)
        lists.follow(roots: hub.signer.roots)
        signedAgain.follow(roots: hub.signer.roots)
        // A node that still has the former root offers the retired list, which is no error.
        try lists.receive(lists.lists[0].text, roots: hub.signer.roots, now: hub.day(1))
        #expect(lists.digests.isEmpty && lists.inForce.count == 1 && signedAgain.current.map(\.keys.count) == [1])
    }

    @Test func onlyTheOwnEdgeCAVouchesForRootsAndOnlyOnce() throws {
        let (hub, stranger, request) = (try Hub(), try Hub(), SignedRoots.Request(nonce: 7))
        let (issuer, file) = (hub.signer.key, hub.folder + "/ca.pem")
        var signer = hub.signer
        signer.common.roots = stranger.signer.common.roots
        var roots = try SignedRoots(for: request, by: signer)
        #expect(roots.isSigned(by: issuer.certificate, for: request, using: hub.port))
        #expect(!roots.isSigned(by: issuer.certificate, for: .init(nonce: 8), using: hub.port))
        #expect(!roots.isSigned(by: stranger.signer.key.certificate, for: request, using: hub.port))
        signer.former = [stranger.signer.key]
        let missed = SignedRoots.Request(nonce: 8, key: stranger.signer.key.certificate.keyID)
        #expect(
            try SignedRoots(for: missed, by: signer).isSigned(
                by: stranger.signer.key.certificate,
                for: missed,
                using: hub.port
            )
        )
        #expect(try [1, 2].map { _ in try EdgeCredentials.add(roots: roots.roots, to: file) } == [true, false])
        #expect(try TextFile.read(file) == roots.roots + hub.signer.common.roots)
        roots.roots += hub.signer.common.roots
        #expect(!roots.isSigned(by: issuer.certificate, for: request, using: hub.port))
    }

    @Test func anAccountThatIsGivenAwayLeavesTheCertificateAlsoAfterARestore() throws {
        let hub = try Hub()
        let (kept, given) = ("111122223333", "444455556666")
        let backedUp = try hub.enroll(accounts: [kept, given])
        var (record, registry) = (backedUp, try Registry(trustDomain: "busbar.local", certificates: hub.port))
        _ = registry.set(record)
        let releases = [1, 2].map { _ in record.release { $0.description == given } }
        #expect(releases == [true, false])
        record = try hub.renew(record, day: 1)
        let leaf = try hub.signer.leaf(record.peer)
        #expect(leaf.identity.dnsNames == ["\(kept).account.busbar.local"])
        _ = registry.set(record)
        try registry.checkRoom(forEdge: "plant", accounts: [given], key: nil)
        let restored = try hub.renew(hub.recognize(backedUp, from: leaf.pem), day: 2)
        #expect(try hub.signer.leaf(restored.peer).identity == leaf.identity)
        #expect(try hub.recognize(record, from: backedUp.peer.pem).accounts == [kept])
    }

    @Test func anObstacleIsFoundAmongOtherLines() {
        let obstacle = LinkObstacle("the edge shop is revoked", remedy: "enroll it again")
        #expect(
            ["", "its uplink to this node is open", obstacle.line].compactMap(LinkObstacle.init(line:)) == [obstacle]
        )
    }

    @Test func aRestoredCellTakesNoRevocationBack() throws {
        let hub = try Hub()
        var other = try hub.revoke([1])
        let original = other.lists[0]
        var restored = try hub.revoke([3], in: hub.revoke([2]), day: 1)
        other.insert(restored.lists[0])
        #expect(other.inForce == [original.list] && other.lists.count == 2)
        restored.insert(original)
        other.insert(try hub.revoke([], in: restored, day: 1).lists[0])
        other.insert(original)
        #expect(other.lists.map(\.keys.count) == [3])
        other.insert(try hub.revoke([], in: other, day: 500).lists[0])
        #expect(other.lists.map(\.keys.count) == [0])
    }

    @Test func foreignFutureAndMutatedInputIsRefused() throws {
        let hub = try Hub()
        let genuine = try hub.revoke([1]).lists[0]
        var (set, random) = (RevocationSet(using: hub.port), SeededGenerator(seed: 41))
        let foreign = try Hub().revoke([1]).lists[0]
        for text in [
            foreign.text, genuine.issuer.pem + foreign.list.pem, try hub.revoke([1], day: 2).lists[0].text, "",
        ] {
            #expect(throws: (any Error).self) { try set.receive(text, roots: hub.signer.roots, now: hub.day(1)) }
        }
        func mutated(_ text: String) -> String {
            var bytes = Array(text.utf8)
            bytes[Int.random(in: bytes.indices, using: &random)] = .random(in: 0x2B...0x7A, using: &random)
            return String(decoding: bytes, as: UTF8.self)
        }
        let request = try SigningRequest.make(key: SigningRequest.makeKey())
        let key = try SigningRequest(pem: request).publicKeyDER
        for _ in 0..<TestScale.count(200, long: 5_000) {
            try? set.receive(mutated(genuine.text), roots: hub.signer.roots, now: hub.day(1))
            #expect(set.lists.allSatisfy { $0.serials == genuine.serials })
            if let parsed = try? SigningRequest(pem: mutated(request)) { #expect(parsed.publicKeyDER == key) }
        }
    }
}
