import EventModel
import Foundation
import Membership
import MemoryPorts
import NodeSettings
import TLS
import TestSupport
import Testing
import Transport

@testable import NodeCluster

@Suite struct NodeCredentialsTests {
    private func credentials(
        _ directory: String = "",
        certificate: String = "node",
        domain: String = "busbar.local"
    ) throws -> NodeCredentials {
        let files = TestNodeFiles.shared
        let store = try CertificateStore(
            files: CertificateFiles(
                certificateChainFile: files.path("\(directory)\(certificate).pem"),
                privateKeyFile: files.path("\(directory)\(certificate).key"),
                authorityFiles: [files.path("\(directory)ca.pem")]
            )
        )
        let sealer = try #require(GossipSealer(try GossipKeyRing.load(files.path("gossip.keys"))))
        return try NodeCredentials(store: store, sealer: sealer, trustDomain: domain, clock: VirtualShard())
    }

    @Test func theOwnCertificateIsKnownAndTrusted() throws {
        let credentials = try credentials()
        let facts = try #require(credentials.ownFacts)
        #expect(facts.identity.uri == "spiffe://busbar.local/cell/dev/node/dev-1")
        #expect(facts.scope.isEverything)
        #expect(facts.standing == .trusted)
        #expect(facts.notBefore < facts.notAfter)
    }

    @Test func renewalsThatGossipSkipsDisplaceNoKeyInUseAndAreForgotten() throws {
        let folder = try TemporaryFolders.make("busbar-renewals").path
        let make = TestNodeFiles.root.appendingPathComponent("certs/make-cluster-certs").path
        func issue() throws { try #require(try Subprocess.run([make, folder, "dev/dev-1=111122223333"]).status == 0) }
        try issue()
        let store = try CertificateStore(
            files: CertificateFiles(
                certificateChainFile: "\(folder)/dev-1.pem",
                privateKeyFile: "\(folder)/dev-1.key",
                authorityFiles: ["\(folder)/ca.pem"]
            )
        )
        let credentials = try NodeCredentials(
            store: store,
            sealer: nil,
            trustDomain: "busbar.local",
            clock: VirtualShard()
        )
        var certificates = [credentials.ownCertificate]
        for round in 0..<5 {
            if round < 2 { #expect(credentials.sign([1], as: credentials.ownCertificate) != nil) }
            try FileManager.default.removeItem(atPath: "\(folder)/dev-1.pem")
            try issue()
            _ = store.reload()
            try credentials.reloaded()
            certificates.append(credentials.ownCertificate)
        }
        #expect(certificates.map { credentials.certificate($0) != nil } == [true, true, false, false, true, true])
        #expect(certificates.prefix(2).allSatisfy { credentials.sign([1], as: $0) != nil })
    }

    @Test func aCertificateOfAnotherTrustDomainIsRefused() {
        #expect(throws: NodeCredentials.Failure.self) { try credentials(domain: "example.com") }
    }

    @Test func anotherNodesChainIsLearntAndItsSignaturesVerify() throws {
        let one = try credentials()
        let other = try credentials(certificate: "narrow")
        let chain = try #require(other.chain(of: other.ownCertificate))
        #expect(one.certificate(other.ownCertificate) == nil)
        let facts = try #require(one.learn(chain[...]))
        #expect(facts == other.ownFacts)
        #expect(facts.scope.accounts.map(\.description) == ["999900001111"])
        let message: [UInt8] = [1, 2, 3]
        let signature = try #require(other.sign(message[...], as: other.ownCertificate))
        #expect(signature.count <= MembershipLimits.signatureBytes)
        #expect(one.verify(signature[...], of: message[...], by: other.ownCertificate))
        #expect(!one.verify(signature[...], of: [1, 2, 4], by: other.ownCertificate))
        #expect(!one.verify(signature[...], of: message[...], by: one.ownCertificate))
        #expect(one.sign(message[...], as: other.ownCertificate) == nil)
        one.forget(other.ownCertificate)
        #expect(one.certificate(other.ownCertificate) == nil)
        #expect(!one.verify(signature[...], of: message[...], by: other.ownCertificate))
    }

    @Test func aChainOfAnotherAuthorityIsNotLearnt() throws {
        let one = try credentials()
        let stranger = try credentials("other/")
        let chain = try #require(stranger.chain(of: stranger.ownCertificate))
        #expect(one.learn(chain[...]) == nil)
        #expect(one.certificate(stranger.ownCertificate) == nil)
    }

    @Test func bytesThatAreNoChainAreRefused() throws {
        let credentials = try credentials()
        let chain = try #require(credentials.chain(of: credentials.ownCertificate))
        #expect(ChainBytes.decode(chain[...])?.count == 1)
        for bytes in [[], [0], [0, 0], [0, 5, 1, 2], Array(chain.dropLast()), chain + [0]] {
            #expect(credentials.learn(bytes[...]) == nil)
        }
        #expect(ChainBytes.decode((chain + chain + chain + chain + chain + chain + chain + chain + chain)[...]) == nil)
    }

    @Test func digestsAreTheBeginningOfSHA256() throws {
        // SHA-256 of the empty message begins e3b0c44298fc1c14 9afbf4c8996fb924.
        #expect(try credentials().digest([]).description == "e3b0c44298fc1c149afbf4c8996fb924")
    }
}
