import Certificates
import Cluster
import EventModel
import Membership
import MemoryPorts
import SansIO
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import Trust

/// Machines that know too little of the issuing cell, or whose issuer has a wrong clock or has forgotten something.
@Suite struct LostContactTests {
    private let port = OpenSSLCertificates()
    private let account = "111122223333"

    /// The known listener becomes that of a standby, and a member that nobody knows leads.
    private func handOver(_ scene: IssuerScene) {
        scene.listener = ("third", "spiffe://example.com/cell/hub/node/hub-3")
        scene.standbys["first"] = MemberReferral([
            .init(name: "hub-1", listener: .init(host: "first", port: 7410)),
            .init(name: "hub-3", listener: .init(host: "third", port: 7410)),
        ])
    }

    private func recoveryOrder(_ scene: IssuerScene, kit: String) throws -> RecoveryOrder {
        try scene.join("east", "east-1")
        _ = try scene.register([kit], by: "east-1")
        return RecoveryOrder(role: .node, cell: "east", node: "east-2", hosts: ["10.1.0.2"])
    }

    @Test func aStandbyLeadsAnExpiredNodeAndANewEdgeToTheLeader() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        scene.stop("west-1")
        handOver(scene)
        scene.skip(.seconds(1_000))
        scene.wait(20)
        #expect(try scene.refusal(of: scene["west-1"].peer) == .certificateExpired)
        scene.start("west-1")
        scene.wait(1)
        #expect(try scene.refusal(of: scene["west-1"].peer) == nil)
        let edge = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        #expect(try scene.refusal(of: edge.leaf, isEdge: true) == nil)
    }

    @Test func aNodeAsksAtTheHostsOfItsAddressBookBeforeFormerOnes() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        scene.stop("west-1")
        scene.stop("hub-1")
        scene.listener.host = "moved"
        scene.skip(.seconds(150))
        var table = IncarnationTable()
        table.hosts[scene.registrar.cell] = ["moved"]
        try scene["west-1"].files.peers.use(table)
        let former = try Certificate(scene["west-1"].peer)
        scene.unreachable = []
        scene.start("west-1")
        scene.wait(1)
        #expect(try Certificate(scene["west-1"].peer) != former)
        #expect(scene.unreachable == [])
    }

    @Test func aReferralNamesOnlyAFewNodesOfTheSendersCell() {
        func follow(_ entries: String) -> [PeerAddress] {
            var walk = MemberWalk([PeerAddress(endpoint: .init(host: "first", port: 1), uri: nil)])
            let sender = CertificateIdentity(uris: ["spiffe://example.com/cell/hub/node/hub-1"], dnsNames: [])
            let body = Array("it is not the leader; members: \(entries)".utf8)
            #expect(walk.follow(PeerReply(status: 503, body: body, identity: sender)) == "it is not the leader")
            return Array(AnyIterator { walk.next() }.dropFirst())
        }
        let second = PeerAddress(endpoint: .init(host: "::2", port: 2), uri: "spiffe://example.com/cell/hub/node/b")
        #expect(follow("a=first:1 b=[::2]:2 b=[::2]:2 ../x=h:1 c=h d==h:1 = \u{0}") == [second])
        #expect(follow((1...99).map { "n=h:\($0)" }.joined(separator: " ")).count == MemberReferral.maximumMembers)
    }

    @Test func aRecoveryFetchesTheRootsOnlyFromItsOwnCA() throws {
        let scene = try IssuerScene()
        handOver(scene)
        func roots(signedBy authority: Certificate) throws -> String? {
            try scene.result { (done: @escaping (Result<String?, JoinError>) -> Void) in
                scene.joiner.fetchRoots(
                    for: .node,
                    signedBy: authority,
                    at: scene.registrar.addresses,
                    random: { 7 },
                    completion: { done(.success($0)) }
                )
            }
        }
        #expect(try roots(signedBy: scene.certifier.key.certificate) == scene.certifier.roots[0].pem)
        #expect(try roots(signedBy: scene.certifier.roots[0]) == nil)
    }

    @Test func aRecoveryAsksAgainAfterALostResponseAndNamesAFailedHandshake() throws {
        let (scene, kit) = (try IssuerScene(), try port.makeKey())
        let order = try recoveryOrder(scene, kit: kit)
        scene.recoveryFailures = [PeerLinkError(.handshake, "unknown authority")]
        let failure = #expect(throws: JoinError.self) { try scene.recover(order, kit: kit) }
        #expect(failure == .unverified(failure?.description ?? "", scene.registrar.addresses))
        scene.recoveryFailures = [PeerLinkError(.broken, "the connection broke", mayHaveArrived: true)]
        try scene.recover(order, kit: kit)
        #expect(try scene.refusal(of: scene["east-2"].peer) == nil)
    }

    @Test func theNodeThatARecoveryHasEnrolledAndDoesNotUseIsRevoked() throws {
        let (scene, kit) = (try IssuerScene(), try port.makeKey())
        let began = scene.shard.now.milliseconds
        try scene.recover(recoveryOrder(scene, kit: kit), kit: kit)
        #expect(try scene.send(.revokeOthers(keeping: [], before: began), from: "east-1").enrolled == [])
        let order = InvitationOrder.revokeOthers(keeping: [], before: began, unused: "east-2")
        #expect(try scene.send(order, from: "east-1").enrolled == ["east-2"])
        #expect(try scene.refusal(of: scene["east-2"].peer) == .certificateRevoked)
    }

    /// Adds `east-3`, whose enrollment the issuer has noted with a clock that was ahead.
    private func joinAhead(_ scene: IssuerScene, by skew: Duration) throws {
        try scene.join("east", "east-3", hosts: ["10.0.0.3"])
        var record = try #require(scene.issuer?.registry.nodes["east/east-3"])
        record.enrolled = (scene.shard.now + skew).milliseconds
        _ = scene.issuer?.registry.set(record)
    }

    @Test(arguments: [0, 5, 500]) func aRecoveryRevokesAllThatHaveEnrolledBeforeItsNode(skew: Int) throws {
        let (scene, kit) = (try IssuerScene(), try port.makeKey())
        let began = scene.shard.now.milliseconds
        let order = try recoveryOrder(scene, kit: kit)
        try joinAhead(scene, by: .seconds(skew))
        try scene.recover(order, kit: kit)
        scene.wait(8)
        try scene.join("east", "east-4", hosts: ["10.0.0.4"])
        let lost = try scene.send(.revokeOthers(keeping: [], before: began), from: "east-2").enrolled
        #expect(lost == ["east-1", "east-3"])
    }

    @Test func aRecoveryWithoutAnEnrollmentRevokesANodeFromTheFuture() throws {
        let scene = try IssuerScene()
        try scene.join("east", "east-1")
        try joinAhead(scene, by: .seconds(500))
        let order = InvitationOrder.revokeOthers(keeping: [], before: scene.shard.now.milliseconds)
        #expect(try scene.send(order, from: "east-1").enrolled == ["east-3"])
    }

    /// Listeners that have the same CA, and each their own roots.
    private final class Sites: PeerLinkPort {
        var signers: [String: Signer] = [:]

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            #expect(throws: Never.self) {
                let request = try #require(SignedRoots.Request(json: body))
                let signer = try #require(signers[peer.endpoint.host])
                let roots = try SignedRoots(for: request, by: signer)
                let identity = CertificateIdentity(uris: [], dnsNames: [])
                completion(.success(PeerReply(status: 200, body: roots.jsonBytes, identity: identity)))
            }
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            Issue.record("an inquiry opens no channel")
        }
    }

    @Test func aLostSiteWithTheFormerRootDoesNotHideTheNewOne() throws {
        let (scene, sites) = (try IssuerScene(), Sites())
        let root = try NewAuthority.make(
            "root",
            signedBy: nil,
            permitted: nil,
            certificates: port,
            now: scene.shard.now
        ) {
            9
        }
        sites.signers = ["lost": scene.certifier, "present": scene.certifier]
        sites.signers["present"]?.common.roots = root.certificate
        let inquiry = RootsInquiry(
            role: .node,
            authority: scene.certifier.key.certificate,
            links: sites,
            certificates: port,
            random: { 7 },
            known: scene.certifier.roots
        )
        var proven: String?
        inquiry.ask(["lost", "present"].map { PeerAddress(endpoint: .init(host: $0, port: 7410), uri: nil) }) {
            if case .proven(let roots) = $0 { proven = roots }
        }
        #expect(proven == root.certificate)
    }

    @Test func anIssuerWhoseClockIsAheadReplacesNoKey() throws {
        let (scene, kit) = (try IssuerScene(), try port.makeKey())
        let order = try recoveryOrder(scene, kit: kit)
        let earlier = scene.shard.now + .seconds(-7_200)
        let joining = NodeEnrollmentRequest(
            token: try #require(try scene.send(.readmit(scene.order("east", "east-1"))).token),
            peer: try port.request(forKey: port.makeKey()).pem,
            api: try port.request(forKey: port.makeKey()).pem,
            isInPlace: true,
            time: earlier.milliseconds
        )
        let key = try port.makeKey()
        let recovery = try RecoveryRequest(order, key: kit, peerKey: key, apiKey: nil, certificates: port, now: earlier)
        for reply in [
            try scene.post(joining.jsonBytes, path: NodeEnrollmentRequest.path),
            try scene.post(recovery.jsonBytes, path: RecoveryRequest.path),
        ] {
            #expect(reply.response?.status == 503 && reply.text.contains("check the clocks"))
        }
        #expect(try scene.refusal(of: scene["east-1"].peer) == nil)
        #expect(scene.issuer?.registry.nodes["east/east-2"] == nil)
    }

    @Test func aListFromTheFutureIsNotInstalledAndAMemberSignsItsOwnAnew() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        for node in ["hub-1", "west-1"] { scene.stop(node) }
        scene.stopIssuer()
        let (hub, west, now) = (try scene["hub-1"], try scene["west-1"], scene.shard.now)
        var set = RevocationSet(using: port)
        try set.sign(
            adding: [#require(EdgeSerial(west.peer.serial))],
            by: scene.certifier.key,
            now: now + .seconds(7_200)
        )
        var received = NodeCredentialSet(peers: try west.files.present(), api: nil)
        received.peers.revocationLists = set.inForce[0].pem
        let failure = #expect(throws: JoinFailure.self) { try west.own.install(received, issuers: nil, now: now) }
        #expect(failure?.description.contains("is not valid yet; check the clocks") == true)

        try DurableFile.write(set.inForce[0].pem, to: hub.files.peers.files.revocationListFiles[0])
        _ = hub.files.peers.reload()
        #expect(try scene.refusal(of: hub.peer) == .revocationUnknown)
        #expect(try hub.own.reissue(now: now))
        #expect(try scene.refusal(of: hub.peer) == nil && scene.refusal(of: west.peer) == .certificateRevoked)
    }

    @Test func aRevokedKeyCoversACertificateThatARestoredIssuerHasAdded() throws {
        let scene = try IssuerScene()
        try scene.join("west", "west-1")
        let serial = try scene["west-1"].peer.serial
        var listed = try #require(EdgeSerial(serial))
        listed.end -= 1_000
        scene.issuer?.refresh(.node, revoking: [listed])
        scene.shard.run()
        #expect(try scene.refusal(of: scene["west-1"].peer) == .certificateRevoked)
        // Earlier releases and other programs need its own serial number.
        scene.wait(10)
        #expect(scene.plane?.relay.set.lists.contains { $0.serials.map(\.bytes).contains(serial) } == true)
    }

    @Test func aNodeThatJoinsRefusesAnEdgeThatWasJustRevoked() throws {
        let scene = try IssuerScene()
        let edge = try scene.joinEdge(scene.inviteEdge("shop", [account]))
        try scene.revokeEdge("shop")
        try scene.join("west", "west-1")
        #expect(try scene.refusal(of: edge.leaf, at: "west-1", isEdge: true) == .certificateRevoked)
    }

    @Test func aSuccessionThatWasSignedWhileTheClockWasBehindReachesThePeers() throws {
        let scene = try FactScene()
        let (hub, east) = (try scene.start("hub-1", at: "hub"), try scene.start("east-1", at: "east"))
        hub.neighbours.configured = [FactScene.node("east-1", at: "east")]
        hub.keeper.standby = ["former"]
        scene.run(2)
        let known = { east.rows.others["\(FactScene.hub)"]?.standby }
        scene.skip(.seconds(-7_200))
        hub.keeper.standby = ["present"]
        scene.run(2)
        #expect(hub.rows.own?.standby == ["present:7401"] && known() == ["former:7401"])
        scene.skip(.seconds(7_200))
        scene.run(11)
        #expect(known() == ["present:7401"])
    }

    @Test func reportsOfLaterVersionsCauseFewSignaturesAndNoneFromTheFuture() {
        let now = Timestamp(milliseconds: 1_000_000_000)
        let own = CellSuccession(cell: "", incarnation: .first, time: now)
        var lost = LostVersions()
        lost.note(.init(incarnation: .first, time: .max))
        #expect(lost.takeLatest(after: own, now: now) == nil)
        lost.note(.init(incarnation: .first, time: now.milliseconds + 1))
        let taken = [0, 10, 300].map { lost.takeLatest(after: own, now: now + .seconds($0)) }
        #expect(taken == [now + .milliseconds(1), nil, now + .milliseconds(1)])
    }

    @Test func aSuccessionIsSignedWithARenewedCertificateBeforeANewPeerNeedsIt() throws {
        let scene = try FactScene()
        let incarnation = Incarnation(epoch: 1, id: 5)
        let hub = try scene.start("hub-1", at: "hub", promotedTo: incarnation)
        scene.run(401)
        try scene.issue("hub-1")
        _ = hub.trust.store.reload()
        let west = try scene.start("west-1", at: "west")
        hub.neighbours.configured = [FactScene.node("west-1", at: "west")]
        scene.run(2)
        #expect(west.rows.others["\(FactScene.hub)"]?.incarnation == incarnation)
    }

    @Test func aDirectoryOfAnIssuerWarnsOfPeersThatItCannotKnow() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "hub").keeper.listenerHosts = { ["events.example.com"] }
        scene.run(1)
        let rows = try SuccessionRows(scene.entries(at: "hub"))
        func lost(resolving: [String]) -> [LostPeer] {
            Findability.lostPeers(
                at: "192.0.2.1",
                resolving: resolving,
                own: FactScene.hub,
                rows: rows,
                cells: [],
                edges: [],
                lacksEnrollments: true
            )
        }
        #expect(lost(resolving: []).map(\.names) == [["events.example.com", "hub"]])
        #expect(lost(resolving: ["events.example.com"]).isEmpty)
    }
}
