import Foundation
import SansIO
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import NodeSupport

@Suite struct EdgeCertificateTests {
    private struct Hub {
        let folder: String
        var settings: NodeConfiguration.Enrollment
        let peers: CertificateStore
        let signer: EdgeSigner
        let proof = Result { try SigningRequest(pem: SigningRequest.make(key: SigningRequest.makeKey())) }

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
            signer = try EdgeSigner(
                EdgeAuthority(settings, peers: peers, trustDomain: "busbar.local"),
                settings,
                peers: peers
            )
        }

        func day(_ number: Int) -> Timestamp {
            signer.authority.issuer.certificate.notBefore + .seconds(number * 86_400)
        }

        func enroll(organization: String? = nil) throws -> EdgeRecord {
            var edge = EdgeInvitation(name: "shop", accounts: ["111122223333"], organization: organization, seeds: [])
            edge.trustDomain = "busbar.local"
            return try signer.enroll(edge, proof.get(), now: day(0))
        }

        func revoke(_ keys: [UInt8], in set: RevocationSet = RevocationSet(), day number: Int = 0) throws
            -> RevocationSet
        {
            var set = set
            let serials = keys.map {
                EdgeSerial(key: EdgeSerial.keyID([$0]), issued: day(number), lifetime: settings.lifetime)
            }
            try set.sign(adding: serials, by: signer.authority.issuer, roots: peers.authorities, now: day(number))
            return set
        }
    }

    @Test func onlyAConstrainedAuthorityIssuesAndOnlyItsNames() throws {
        var hub = try Hub()
        #expect(throws: JoinFailure.self) { try hub.enroll(organization: "o-a1b2c3") }
        #expect(throws: JoinFailure.self) {
            try EdgeAuthority(hub.settings, peers: Hub().peers, trustDomain: "busbar.local")
        }
        (hub.settings.certificate, hub.settings.key) = (hub.folder + "/ca.pem", hub.folder + "/ca.key")
        #expect(throws: JoinFailure.self) {
            try EdgeAuthority(hub.settings, peers: hub.peers, trustDomain: "busbar.local")
        }
    }

    @Test func renewalsLastFromAThirdOfTheLifetimeToTheEndOfTheGracePeriod() throws {
        let hub = try Hub()
        let first = try hub.enroll()
        func renew(_ day: Int) throws -> EdgeRecord { try hub.signer.renew(first, hub.proof.get(), now: hub.day(day)) }
        #expect(try renew(9).certificate == first.certificate)
        #expect(try Set(renew(10).serials).count == 2)
        #expect(try renew(120).expires == hub.day(150).milliseconds)
        #expect(throws: JoinFailure.self) { try renew(121) }
    }

    @Test func forgottenSerialNumbersCanBeComputed() throws {
        let hub = try Hub()
        let record = try hub.enroll()
        let leaf = try X509Certificate.parse(record.certificate, name: "")[0]
        for day in 0...30 {
            let serials = EdgeSerial.possible(for: record.key, now: hub.day(day), lifetime: hub.settings.lifetime)
            #expect(serials.map(\.bytes).contains(leaf.serial))
        }
        #expect(hub.signer.recover(nil, from: leaf)?.jsonBytes == record.jsonBytes)
        #expect(try Hub().signer.recover(nil, from: leaf) == nil)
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
        var (set, random) = (RevocationSet(), SeededGenerator(seed: 41))
        let foreign = try Hub().revoke([1]).lists[0]
        for text in [
            foreign.text, genuine.issuer.pem + foreign.list.pem, try hub.revoke([1], day: 2).lists[0].text, "",
        ] {
            #expect(throws: (any Error).self) { try set.receive(text, roots: hub.peers.authorities, now: hub.day(1)) }
        }
        func mutated(_ text: String) -> String {
            var bytes = Array(text.utf8)
            bytes[Int.random(in: bytes.indices, using: &random)] = .random(in: 0x2B...0x7A, using: &random)
            return String(decoding: bytes, as: UTF8.self)
        }
        let request = try SigningRequest.make(key: SigningRequest.makeKey())
        let key = try SigningRequest(pem: request).publicKeyDER
        for _ in 0..<TestScale.count(200, long: 5_000) {
            try? set.receive(mutated(genuine.text), roots: hub.peers.authorities, now: hub.day(1))
            #expect(set.lists.allSatisfy { $0.serials == genuine.serials })
            if let parsed = try? SigningRequest(pem: mutated(request)) { #expect(parsed.publicKeyDER == key) }
        }
    }
}
