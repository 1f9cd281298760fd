import EventModel
import Foundation
import MemoryPorts
import SansIO
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import NodeSupport
@testable import Trust

private let (a, b) = ("111122223333", "444455556666")

@Suite struct NodeRenewalTests {
    @Test func bothCertificatesAreRenewedAfterAThirdWithTheSameNames() throws {
        let scene = try IssuerScene()
        scene.grants["west"] = [a]
        try scene.join("west", "west-1", hosts: ["west.example.org", "2001:db8::7"])
        let node = try scene["west-1"]
        let (peer, api) = (node.peer, node.api)
        scene.wait(98)
        #expect(node.peer.fingerprint == peer.fingerprint && node.api.fingerprint == api.fingerprint)
        scene.wait(110)
        #expect(try [node, scene["hub-1"]].map { $0.files.peers.status.renewal?.renewals } == [2, 2])
        #expect(node.peer.notAfter == peer.notAfter + .seconds(200) && node.api.notAfter == node.peer.notAfter)
        #expect(
            node.peer.identity
                == .init(uris: ["spiffe://example.com/cell/west/node/west-1"], dnsNames: IssuerScene.names([a]))
        )
        #expect(try node.api.hosts == ["west.example.org", "2001:db8::7"] && scene["hub-1"].api.hosts == ["first"])
        #expect(try scene.refusal(of: node.peer) == nil && scene.refusal(of: node.api) == .wrongUsage)
    }

    @Test func aFullDiskRenewsTheNodesWhoseGrantHasEnded() throws {
        let scene = try IssuerScene()
        scene.grants["west"] = [a, b]
        try scene.join("west", "west-1")
        scene.wait(11)
        let node = try scene["west-1"]
        let former = node.peer
        scene.store.faults.isFull = true
        scene.grants["west"] = [b]
        scene.wait(140)
        #expect(try scene.refusal(of: former) == .certificateRevoked)
        #expect(try scene.refusal(of: node.peer) == nil && node.problem == nil)
        #expect(node.peer.identity.dnsNames == IssuerScene.names([b]))
    }

    @Test func aRequestChoosesNoNameHostOrAccount() throws {
        let scene = try IssuerScene()
        scene.grants = ["west": [a], "east": [b]]
        try scene.join("west", "west-1")
        try scene.join("east", "east-1", hosts: ["east.example.org"])
        let own = try scene["west-1"].own.request(withChains: true, version: nil)
        let other = try scene["east-1"].own.request(withChains: true, version: nil)
        let foreign = try IssuerScene()
        try foreign.join("north", "north-1")
        for isRestored in [false, true] {
            for node in ["west-1", "east-1"] { scene.stop(node) }
            try scene.lead(restored: isRestored)
            var (renamed, moved, borrowed, ofListeners) = (own, own, other, own)
            renamed.node = "west-2"
            (moved.cell, moved.node) = ("east", "east-1")
            borrowed.peer.signingRequest = own.peer.signingRequest
            ofListeners.peer = try #require(own.api)
            for request in try [
                renamed, moved, borrowed, ofListeners, foreign["north-1"].own.request(withChains: true, version: nil),
            ] {
                #expect(try scene.post(request.jsonBytes).response?.status == JoinRequest.refusedStatus)
            }
            var mixed = own
            mixed.api = other.api
            let response = try #require(RenewalResponse(json: scene.post(mixed.jsonBytes).response?.body ?? []))
            #expect(response.credentials.api == nil)
            #expect(
                try X509Certificate.parse(response.credentials.peers.chain, name: "")[0].identity.dnsNames
                    == IssuerScene.names([a])
            )
        }
        #expect(try scene.post(Array("{".utf8)).text.contains("malformed"))
        for host in ["*.example.org", "\(b).account.example.com", "Gateway.Role.example.com", "a,URI:b", ""] {
            #expect(throws: JoinFailure.self) { try scene.join("west", "west-2", hosts: [host]) }
        }
        #expect(throws: JoinFailure.self) { try scene.join("hub", "hub-1") }
    }

    @Test(arguments: [false, true]) func aRevokedNodeNeitherRenewsNorIsAdoptedAgain(isForgotten: Bool) throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        try scene.join("west", "west-2")
        let node = try scene["west-1"]
        scene.stop("west-1")
        if isForgotten { try scene.lead(restored: true) }
        try scene.revoke("west", "west-1")
        scene.start("west-1")
        scene.wait(2)
        #expect(try scene.refusal(of: node.peer, at: "west-2") == .certificateRevoked)
        #expect(node.problem?.contains("west-1 is revoked") == true)
        let leaf = node.peer
        try scene.lead(restored: true)
        scene.wait(120)
        #expect(node.peer.fingerprint == leaf.fingerprint && scene.issuer?.registry.nodes(of: "west") == ["west-2"])
        try scene.join("west", "west-1")
        scene.wait(20)
        #expect(try scene.refusal(of: scene["west-1"].peer) == nil && scene["west-1"].problem == nil)
        #expect(node.problem != nil && node.peer.fingerprint == leaf.fingerprint)
        #expect(throws: JoinFailure.self) { try scene.revoke("hub", "hub-1") }
    }

    @Test func aNewMachineRevokesTheOneThatItReplaces() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        let former = try scene["west-1"]
        try scene.join("west", "west-1")
        scene.wait(1)
        #expect(try scene.refusal(of: former.peer) == .certificateRevoked && former.problem != nil)
        #expect(try scene.refusal(of: scene["west-1"].peer) == nil)
        let keys = try [former.files.peers, former.files.listeners[0]].map {
            try TextFile.read($0.files.privateKeyFile ?? "")
        }
        #expect(throws: JoinFailure.self) {
            try scene.enroll("west", "west-9", peer: keys[0], api: keys[1], hosts: ["h"])
        }
    }

    @Test func coverageBeginsAtOnceAndEndsAlsoForANodeThatIsDown() throws {
        let scene = try IssuerScene()
        scene.grants = ["west": [a], "hub": [b]]
        for (cell, node) in [("west", "west-1"), ("west", "west-2"), ("hub", "hub-2")] { try scene.join(cell, node) }
        var lagging: [[String]] = []
        scene.grants["west"] = [a, b]
        scene.issuer?.renewNow("west", within: .seconds(5)) { lagging.append($0) }
        scene.shard.run()
        #expect(try lagging == [[]] && scene["west-2"].peer.identity.dnsNames == IssuerScene.names([a, b]))
        for node in ["west-2", "hub-2"] { scene.stop(node) }
        let former = try ["west-1", "west-2", "hub-1", "hub-2"].map { try scene[$0].peer }
        scene.grants = ["west": [b], "hub": []]
        scene.issuer?.renewNow("west", within: .seconds(5)) { lagging.append($0) }
        scene.wait(60)
        #expect(try lagging == [[], ["west-2"]] && former.allSatisfy { try scene.refusal(of: $0) == nil })
        try scene.lead()
        scene.wait(50)
        // With a revoked certificate, hub-2 could not help to elect the leader that renews it.
        #expect(
            try former.map { try scene.refusal(of: $0) } == [
                .certificateRevoked, .certificateRevoked, .certificateRevoked, nil,
            ]
        )
        for node in ["west-2", "hub-2"] { scene.start(node) }
        scene.wait(100)
        #expect(try scene.refusal(of: former[3]) == .certificateRevoked && scene.adopted.isEmpty)
        #expect(try scene["west-2"].peer.identity.dnsNames == IssuerScene.names([b]))
        #expect(try scene.machines.values.allSatisfy { try scene.refusal(of: $0.peer) == nil && $0.problem == nil })
    }

    @Test func endsOfCoverageDoNotFillTheList() throws {
        let scene = try IssuerScene()
        let (uri, now) = ("spiffe://example.com/cell/west/node/west-1", scene.shard.now)
        let entries = (-5_001...0).compactMap {
            EdgeSerial(NameRevocation(uri: uri, cutoff: now + .seconds($0)).serial)
        }
        var (set, restored) = (RevocationSet(using: scene.port), RevocationSet(using: scene.port))
        try set.sign(adding: Array(entries.dropLast()), by: scene.certifier.key, now: now)
        var other = set
        try set.sign(adding: Array(entries.suffix(1)), by: scene.certifier.key, now: now)
        other.insert(set.lists[0])
        #expect(other.lists.map(\.serials.count) == [1] && other.lists[0].names.cutoff(for: uri) == now)
        for entry in entries.prefix(3) { try restored.sign(adding: [entry], by: scene.certifier.key, now: now) }
        #expect(!restored.lists[0].replaces(set.lists[0]))
    }

    @Test func expiredNodesReturnWithinTheGracePeriod() throws {
        let scene = try IssuerScene()
        scene.grants["hub"] = [a]
        for (cell, node) in [("west", "west-1"), ("west", "west-2"), ("hub", "hub-2")] { try scene.join(cell, node) }
        for node in ["hub-2", "hub-1", "west-1", "west-2"] { scene.stop(node) }
        try scene.revoke("hub", "hub-2")
        scene.stopIssuer()
        scene.skip(.seconds(1_000))
        for node in ["hub-1", "hub-2", "west-1"] { scene.start(node) }
        let (hub, west) = (try scene["hub-1"], try scene["west-1"])
        #expect(try scene.refusal(of: hub.peer) == nil && hub.api.notAfter > scene.shard.now)
        #expect(hub.peer.identity.dnsNames == IssuerScene.names([a]) && hub.api.hosts == ["first"])
        #expect(try scene.refusal(of: scene["hub-2"].peer) == .certificateRevoked)
        #expect(try scene.refusal(of: west.peer) == .certificateExpired)
        try scene.lead()
        scene.wait(2)
        #expect(try scene.refusal(of: west.peer) == nil && west.api.notAfter > scene.shard.now)
        scene.skip(.seconds(3_000))
        scene.start("west-2")
        #expect(try scene["west-2"].problem?.contains("graceDays") == true)
    }

    @Test func aMemberOfTheIssuingCellReturnsWithTheOldCertificateOfAKit() throws {
        let scene = try IssuerScene()
        scene.grants["hub"] = [a, b]
        scene.wait(11)
        let hub = try scene["hub-1"]
        let kept = scene.certifier.chain(hub.peer.pem)
        scene.grants["hub"] = [b]
        scene.wait(130)
        scene.stop("hub-1")
        scene.stopIssuer()
        scene.skip(.seconds(86_400))
        try DurableFile.write(kept, to: #require(hub.files.peers.files.certificateChainFile))
        _ = hub.files.peers.reload()
        scene.start("hub-1")
        #expect(try scene.refusal(of: hub.peer) == nil && hub.peer.identity.dnsNames.isEmpty)
        try scene.lead()
        scene.wait(2)
        #expect(hub.peer.identity.dnsNames == IssuerScene.names([b]) && hub.problem == nil && scene.adopted.isEmpty)
    }

    @Test func aNodeThatWasOffFollowsAChangeOfTheRoot() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        scene.stop("west-1")
        let (hub, west) = (try scene["hub-1"].files.peers, try scene["west-1"].files.peers)
        let (files, key) = (try #require(scene.settings.nodes), try SigningRequest.makeKey())
        let validity = scene.certifier.key.certificate.notBefore...scene.certifier.key.certificate.notAfter
        let root = try CertificateIssuer.makeRoot(key: key, commonName: "next", serial: [3], validity: validity)
        let authority = try CertificateIssuer(certificate: root.pem, key: key).issueAuthority(
            to: SigningRequest(key: TextFile.read(files.key)),
            commonName: "nodes",
            permitted: CertificateIdentity(uris: [IssuerScene.domain], dnsNames: []),
            serial: [4],
            validity: validity
        )
        let roots = hub.files.authorityFiles[0]
        for (text, path) in [
            (scene.certifier.roots[0].pem + root.pem, roots), (authority.pem, files.certificate), (root.pem, roots),
        ] {
            try DurableFile.write(text, to: path)
            _ = hub.reload()
            scene.wait(10)
        }
        scene.failsHandshake = { $0.cell == "west" && !west.authorities.map(\.pem).contains(root.pem) }
        scene.start("west-1")
        scene.wait(2)
        for store in [hub, west] {
            #expect(store.authorities.map(\.pem) == [root.pem] && store.ownChain[1].pem == authority.pem)
            #expect(store.ownProblem == nil && store.status.renewal?.problem == nil)
        }
    }

    @Test(arguments: [
        (
            "cell: \"busbar.internal/hub\"", "cell: busbar.internal/west",
            "names another cell, but this one has enrollment.nodes"
        ),
        ("  nodes:", "  # nodes:", "names this cell, which needs enrollment.nodes"),
        ("  revocationLists:", "  # revocationLists:", "needs a file each"),
        ("node-ca.", "edge-ca.", "must permit the URI host busbar.internal"),
    ])
    func aMistakeInTheConfigurationIsNamed(old: String, new: String, problem: String) throws {
        let folder = try TemporaryFolders.make("busbar-node-keys").path
        var node = CellFounding(
            configuration: folder + "/etc/hub.yaml",
            data: folder + "/data",
            cell: "hub",
            node: "hub-1",
            trustDomain: "busbar.internal",
            address: NodeEndpoint(host: "127.0.0.1", port: 7401),
            ipAddress: "127.0.0.1",
            issuer: ("hub", ["127.0.0.1:7410"])
        )
        node.enrollment = (7410, nil)
        _ = try FirstKit.make(for: node, hosts: ["127.0.0.1"], now: .system).install()
        let file = node.layout.configuration
        let reading = try ConfigurationFile.read(
            node.configuration.replacing(old, with: new),
            file: file,
            environment: [:]
        )
        let found = reading.problems.map(\.description) + reading.configuration.obstacles
        #expect(found.count == 1 && found.joined().contains(problem), "\(found)")
    }

    @Test func aNodeFollowsTheMembersOfTheIssuingCellAndNoOthers() throws {
        let scene = try IssuerScene()
        scene.grants["west"] = [a]
        try scene.join("west", "west-1")
        scene.members = ["first", "second"]
        scene.wait(10)
        scene.stop("west-1")
        let (node, leaf) = (try scene["west-1"], try scene["west-1"].peer)
        scene.listener = ("second", "spiffe://example.com/cell/east/node/east-1")
        scene.stop("hub-1")
        scene.start("west-1")
        scene.wait(310)
        #expect(
            node.peer.fingerprint == leaf.fingerprint && node.problem?.contains("not a node of example.com/hub") == true
        )
        scene.listener.uri = "spiffe://example.com/cell/hub/node/hub-2"
        scene.grants = [:]
        try scene.lead(restored: true)
        scene.wait(6)
        #expect(try scene.refusal(of: node.peer) == nil && node.problem == nil)
        #expect(scene.adopted["west"] == IssuerScene.names([a]) && node.api.hosts == ["10.0.0.2"])
    }
}
