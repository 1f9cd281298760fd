import EventModel
import MemoryPorts
import SansIO
import StorePorts
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import Trust

/// What stays shut out although the backup of the issuing cell is older.
@Suite struct RestoredIssuerTests {
    private let port = OpenSSLCertificates()
    private let account = "111122223333"

    /// Adds a machine whose certificate has the usual lifetime, and of which the issuer has no record.
    @discardableResult private func stranger(_ cell: String, _ node: String, in scene: IssuerScene) throws
        -> X509Certificate
    {
        let (key, roots) = (scene.certifier.key, scene.certifier.roots)
        let signer = Signer(.node, key: key, roots: roots, trustDomain: IssuerScene.domain, certificates: port)
        try scene.add(cell, node) {
            try signer.first(cell: cell, node: node, peerKey: $0, apiKey: $1, hosts: ["10.0.0.4"], now: scene.shard.now)
        }
        return try scene[node].peer
    }

    @Test func aRecoveryRevokesMembersWhoseNamesItDoesNotKnow() throws {
        let scene = try IssuerScene()
        let (unknown, other) = (try stranger("hub", "hub-4", in: scene), try stranger("west", "west-1", in: scene))
        scene.wait(1)
        #expect(try scene.refusal(of: unknown) == nil)
        #expect(try scene.send(.revokeOthers(keeping: [], before: scene.shard.now.milliseconds)).enrolled == [])
        // The lost site has the CA, and another recovery issues its certificate in the same way.
        let later = try stranger("hub", "hub-5", in: scene)
        for name in ["hub-4", "hub-5", "west-1"] { scene.start(name) }
        for isRestored in [false, true] {
            try scene.lead(restored: isRestored)
            scene.wait(11)
            for judge in ["hub-1", "west-1"] {
                let refusals = try [unknown, other, later, scene["hub-1"].peer].map {
                    try scene.refusal(of: $0, at: judge)
                }
                #expect(refusals == [.certificateRevoked, nil, nil, nil])
            }
            #expect(try ["hub-4", "hub-5"].allSatisfy { try scene[$0].problem?.contains("\($0) is revoked") == true })
            #expect(scene.issuer?.registry.nodes(of: "hub").allSatisfy { $0 == "hub-1" } == true)
        }
        scene.stop("hub-4")
        try scene.join("hub", "hub-4")
        scene.wait(11)
        #expect(try [scene["hub-4"].peer, unknown].map { try scene.refusal(of: $0) } == [nil, .certificateRevoked])
    }

    /// It stands beside the issuer's own list, or replaces it with a higher number and an earlier start.
    @Test(arguments: [false, true]) func aListThatReturnsIsAtOnceInForceAndInAllCredentials(isDiverged: Bool) throws {
        let scene = try IssuerScene()
        let forgotten = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        try scene.joinEdge(scene.inviteEdge("mill", ["222233334444"]))
        if isDiverged { try scene.revokeEdge("mill") }
        // The issuer's list reaches its files.
        scene.wait(11)
        let issuer = try #require(scene.issuer)
        let (signer, then) = (try issuer.signer(.edge), scene.shard.now + .seconds(-600))
        var former = RevocationSet(using: port)
        try former.sign(adding: [], by: signer.key, now: then)
        try former.sign(adding: [#require(EdgeSerial(forgotten.leaf.serial))], by: signer.key, now: then)
        issuer.relay.update({ [list = former.lists[0]] in $0.insert(list) }, completion: { #expect($0 == nil) })
        scene.shard.run()
        #expect(try scene.refusal(of: forgotten.leaf, isEdge: true) == .certificateRevoked)
        for kind in AuthorityKind.allCases {
            let lists = try port.lists(in: issuer.signer(kind).common.revocationLists, name: "")
            #expect(lists.contains { port.serials(of: $0).contains(forgotten.leaf.serial) })
        }
    }

    /// Forgets everything. The member must not have renewed, or its files would have the lists.
    private func restore(_ scene: IssuerScene) throws {
        try scene.lead(restored: true)
        let revocations = try #require(scene.issuer).policy(.edge).revocations
        #expect(revocations.cutoff(of: "spiffe://edges.example.com/cell/shop/node/shop") == nil)
    }

    /// Each round lets the next certificate begin a second later, although the clock stands still.
    @Test(arguments: [1, 2, 6]) func aRevocationCoversAnEdgeThatEnrolledAgainInTheSameSecond(rounds: Int) throws {
        let scene = try IssuerScene()
        scene.stop("hub-1")
        var edge = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        for _ in 1...rounds {
            try scene.revokeEdge("shop")
            edge = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        }
        try restore(scene)
        #expect(try scene.refusal(of: edge.leaf, isEdge: true) == nil)
        _ = try scene.result { scene.plane?.revokeEdge("shop", force: true, completion: $0) }
        #expect(try scene.refusal(of: edge.leaf, isEdge: true) == .certificateRevoked && scene.renew(edge) == 422)
        let next = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        #expect(try scene.refusal(of: next.leaf, isEdge: true) == nil)
    }

    @Test(arguments: [1, 6]) func aRevocationCoversANodeThatJoinedAgainInTheSameSecond(rounds: Int) throws {
        let scene = try IssuerScene()
        scene.stop("hub-1")
        for _ in 0...rounds {
            try scene.add("east", "east-1") { try scene.enroll("east", "east-1", peer: $0, api: $1, hosts: ["east"]) }
        }
        let leaf = try scene["east-1"].peer
        try restore(scene)
        #expect(try scene.refusal(of: leaf) == nil)
        try scene.revoke("east", "east-1")
        #expect(try scene.refusal(of: leaf) == .certificateRevoked)
    }

    @Test func onlyTheLatestRecoveryExemptsItsNodes() throws {
        let (first, second) = ("spiffe://d/cell/hub/node/hub-a", "spiffe://d/cell/hub/node/hub-b")
        let (early, late) = (Timestamp(milliseconds: 1_000), Timestamp(milliseconds: 9_000))
        func entries(keeping node: String, _ cutoff: Timestamp) -> [[UInt8]] {
            [NameRevocation.cell(of: node), NameRevocation.exempt(node)].map {
                NameRevocation(uri: $0, cutoff: cutoff).serial
            }
        }
        let once = NameRevocation.Index(serials: entries(keeping: first, early))
        #expect([first, second].map(once.cutoff) == [nil, early])
        let twice = NameRevocation.Index(serials: entries(keeping: first, early) + entries(keeping: second, late))
        #expect([first, second].map(twice.cutoff) == [late, nil])
        for name in [first + "#revoked", "spiffe://d/cell/hub/recovery", "spiffe://d/cell/hub2/node/hub-a", ""] {
            #expect(twice.cutoff(for: name) == nil)
        }
    }

    @Test(arguments: [-1, 1]) func aNewCADropsOnlyACutoffOfACellThatLiesAhead(days: Int) throws {
        let scene = try IssuerScene()
        let (now, cell) = (scene.shard.now, NameRevocation.cell(of: scene.listener.uri))
        let (own, other) = (
            AuthorityRevocations.entry(for: cell, cutoff: now + .seconds(days * 86_400)),
            AuthorityRevocations.entry(for: "a node", cutoff: now + .seconds(days * 86_400))
        )
        var lists = RevocationSet(using: port)
        try scene.certifier.sign(&lists, adding: own + other, filed: [], cells: [cell], now: now)
        var next = try #require(scene.issuer).signer(.edge)
        next.former = [scene.certifier.key]
        try next.sign(&lists, adding: [], filed: [], cells: [cell], now: now)
        #expect(lists.lists.map(\.serials) == [Set(own + other), Set(days > 0 ? other : own + other)])
    }

    @Test func malformedRowsOfEdgesStopNoRenewalAndLiftNoRevocation() throws {
        let scene = try IssuerScene()
        try scene.join("east", "east-1")
        let damaged = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        let revoked = try scene.joinEdge(scene.inviteEdge("mill", ["222233334444"]))
        let intact = try scene.joinEdge(scene.inviteEdge("farm", ["333344445555"]))
        try scene.revokeEdge("mill")
        let keys = ["edge/mill", "edge/shop", "leader/recovery-credential/edge/shop"]
        scene.store.keep(keys.map { ConfigurationChange(key: $0, value: Array("{".utf8)) }) { #expect($0 == nil) }
        scene.shard.run()
        let former = try scene["east-1"].peer.fingerprint
        try scene.lead()
        #expect(try #require(scene.issuer).registry.malformedRows.keys.sorted() == keys)
        #expect(try [intact, damaged, revoked].map(scene.renew) == [200, 200, 422])
        scene.wait(200)
        #expect(try scene["east-1"].peer.fingerprint != former)
        try scene.lead()
        #expect(scene.issuer?.registry.edges.mapValues(\.accounts) == ["shop": [account], "farm": ["333344445555"]])
    }

    /// The edge has not heard of the revocation, and registers its kit again. Either the revocation is forgotten, or it is made by an
    /// issuer that has forgotten the kit.
    @Test(arguments: [false, true]) func theKitOfARevokedEdgeIsNotCertifiedAgain(isRestoredFirst: Bool) throws {
        let scene = try IssuerScene()
        let former = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        let (kit, next) = (try port.makeKey(), try port.makeKey())
        let certificates = try scene.register([kit], as: former.leaf.identity)
        if isRestoredFirst {
            try scene.lead(restored: true)
            #expect(try scene.renew(former) == 200)
        }
        try scene.revokeEdge("shop")
        scene.wait(10)
        try scene.lead(restored: true)
        let again = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        let issued = try scene.register(
            [kit, next],
            held: isRestoredFirst ? certificates : [],
            as: again.leaf.identity
        )
        #expect(issued.map(\.isEmpty) == [true, false])
        var order = RecoveryOrder(role: .edge, cell: "shop", node: "shop", hosts: [])
        order.credential = certificates[0]
        let refusal = #expect(throws: (any Error).self) { try scene.recover(order, kit: kit) }
        #expect(String(describing: refusal).contains("credential is revoked"))
    }

    @Test(arguments: [false, true]) func aMachineIsRevokedIfItsKitWasBeforeItEnrolled(wasRevoked: Bool) throws {
        let scene = try IssuerScene()
        try scene.join("east", "east-1")
        let (kit, next) = (try port.makeKey(), try port.makeKey())
        _ = try scene.register([kit], by: "east-1")
        let issuer = try #require(scene.issuer)
        let signer = try issuer.signer(.node)
        let forgotten = AuthorityRevocations.entry(
            for: issuer.credentialURI(of: "east", signer),
            cutoff: signer.start(at: issuer.now)
        )
        scene.wait(2)
        try scene.recover(RecoveryOrder(role: .node, cell: "east", node: "east-2", hosts: ["10.1.0.2"]), kit: kit)
        // A peer returns the list, and the cell repeats its replacement.
        if wasRevoked { issuer.refresh(.node, revoking: forgotten) }
        _ = try scene.register([next], revoked: [kit], by: "east-1")
        try scene.lead()
        scene.wait(21)
        #expect(try scene.refusal(of: scene["east-2"].peer) == (wasRevoked ? .certificateRevoked : nil))
        #expect(scene.issuer?.registry.nodes(of: "east") == (wasRevoked ? ["east-1"] : ["east-1", "east-2"]))
    }
}
