import EventModel
import SansIO
import Testing

@testable import Membership

/// Edges only dial out; the nodes that hold their uplinks announce them.
@Suite struct EdgeTests {
    private static let account = TestCluster.anyAccount

    private func scene(seed: UInt64) throws -> (TestCluster, edge: TestCluster.Node) {
        let cluster = TestCluster(6, seed: seed)
        cluster.start()
        try #require(cluster.run(atMost: .seconds(10)) { cluster.isConverged } != nil)
        let edge = cluster.add(name: "edge", accounts: [Self.account], role: .edge)
        edge.isRunning = false
        return (cluster, edge)
    }

    private func dial(_ sponsors: [Int], _ edge: TestCluster.Node, _ cluster: TestCluster) -> NodeKey? {
        var description = edge.instance.ownDescription
        description.sponsors = sponsors.map { cluster.nodes[$0].instance.own.key }
        _ = edge.instance.changedDescription(description, now: cluster.now)
        let (claim, chain) = edge.instance.ownSignedClaim
        var key: NodeKey?
        for sponsor in sponsors {
            let node = cluster.nodes[sponsor]
            let (attached, actions) = node.instance.edgeAttached(
                claim: claim,
                chain: chain,
                now: cluster.now,
                using: &node.generator
            )
            cluster.perform(actions, sponsor)
            key = attached.edge
        }
        return key
    }

    private func sponsors(_ cluster: TestCluster, at observer: Int) -> [String]? {
        cluster.nodes[observer].instance.directory.entry(for: Self.account)?.nodes.first?.sponsors.map(\.node)
    }

    @Test func anEdgeIsKnownEverywhereWhileItsUplinkIsOpen() throws {
        let (cluster, edge) = try scene(seed: 51)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n2"] })
        cluster.perform(cluster.nodes[2].instance.edgeDetached(key, now: cluster.now), 2)
        cluster.run(.seconds(3))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == nil })
        // No node probes the edge, and it is not a member in any view.
        #expect(cluster.nodes.allSatisfy { $0.instance.counters.suspicionsRaised == 0 })
        #expect(cluster.isConverged)
    }

    @Test func anEdgeWithTwoUplinksSurvivesTheLossOfOne() throws {
        let (cluster, edge) = try scene(seed: 52)
        _ = dial([1, 2], edge, cluster)
        cluster.run(.seconds(3))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n1", "n2"] })
        cluster.nodes[2].isRunning = false
        cluster.run(.seconds(10))
        #expect([0, 1, 3, 4, 5].allSatisfy { sponsors(cluster, at: $0) == ["n1"] })
    }

    @Test func aDeadSponsorsEdgeIsGoneAndComesBackThroughAnother() throws {
        let (cluster, edge) = try scene(seed: 53)
        _ = dial([2], edge, cluster)
        cluster.run(.seconds(3))
        cluster.nodes[2].isRunning = false
        cluster.run(.seconds(10))
        #expect([0, 1, 3, 4, 5].allSatisfy { sponsors(cluster, at: $0) == nil })
        #expect(dial([4], edge, cluster) != nil)
        cluster.run(.seconds(3))
        #expect([0, 1, 3, 4, 5].allSatisfy { sponsors(cluster, at: $0) == ["n4"] })
    }

    @Test func aSponsorThatTheEdgeDidNotNameIsNotBelieved() throws {
        let (cluster, edge) = try scene(seed: 54)
        _ = dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let (claim, chain) = edge.instance.ownSignedClaim
        let other = cluster.nodes[3]
        let (outcome, actions) = other.instance.edgeAttached(
            claim: claim,
            chain: chain,
            now: cluster.now,
            using: &other.generator
        )
        cluster.perform(actions, 3)
        #expect(outcome == .unnamed(edge.instance.own.key))
        cluster.run(.seconds(3))
        #expect(sponsors(cluster, at: 0) == ["n2"])
    }

    @Test func aLateComerLearnsOfEdgesByItsSync() throws {
        let (cluster, edge) = try scene(seed: 55)
        _ = dial([2], edge, cluster)
        cluster.run(.seconds(20))
        cluster.restart(5)
        cluster.run(.seconds(3))
        #expect(sponsors(cluster, at: 5) == ["n2"])
    }

    @Test func aRevokedEdgeIsWithdrawn() throws {
        let (cluster, edge) = try scene(seed: 56)
        _ = dial([2], edge, cluster)
        cluster.run(.seconds(3))
        cluster.authority.revoked.insert(edge.crypto.own.facts.fingerprint)
        for index in 0..<6 {
            let node = cluster.nodes[index]
            cluster.perform(node.instance.changedTrust(now: cluster.now, using: &node.generator), index)
        }
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == nil })
    }

    @Test func aMemberMayBecomeAnEdgeAndAMemberAgain() throws {
        let (cluster, _) = try scene(seed: 57)
        let node = cluster.nodes[4]
        let key = node.instance.own.key
        var description = node.instance.ownDescription
        description.role = .edge
        node.isRunning = false
        _ = node.instance.changedDescription(description, now: cluster.now)
        #expect(dial([1], node, cluster) == key)
        cluster.run(.seconds(3))
        #expect([0, 1, 2, 3, 5].allSatisfy { cluster.nodes[$0].instance.presentCount == 5 })
        #expect([0, 1, 2, 3, 5].allSatisfy { cluster.nodes[$0].instance.edgeCount == 1 })
        description.role = .core
        description.sponsors = []
        cluster.restart(4, description: description)
        cluster.run(.seconds(5))
        #expect((0..<6).allSatisfy { cluster.nodes[$0].instance.presentCount == 6 })
    }

    /// A claim to a node's name under another certificate with the same name, as the thief of such a certificate would
    /// sign it.
    private func stolen(
        _ victim: TestCluster.Node,
        _ cluster: TestCluster,
        endorsedBy previous: CertificateFingerprint?
    ) -> (claim: [UInt8], chain: [UInt8]) {
        let thief = cluster.authority.issue(victim.identity)
        var claim = victim.instance.records[0].claim
        claim.incarnation += 1
        claim.certificate = thief.facts.fingerprint
        claim.description.role = .edge
        claim.description.sponsors = [cluster.nodes[1].instance.own.key]
        claim.endorsement = previous.map {
            NodeClaim.Endorsement(previous: $0, signature: [UInt8](repeating: 1, count: 64))
        }
        var bytes = claim.unsigned(domain: victim.instance.domain)
        bytes.appendSignature(TestCrypto.signature(bytes[...], secret: thief.secret))
        return (bytes, thief.chain)
    }

    private func offer(_ claim: (claim: [UInt8], chain: [UInt8]), to index: Int, _ cluster: TestCluster) {
        let node = cluster.nodes[index]
        let actions = node.instance.edgeAttached(
            claim: claim.claim,
            chain: claim.chain,
            now: cluster.now,
            using: &node.generator
        ).actions
        cluster.perform(actions, index)
    }

    @Test func anEndorsementThatTheHeldCertificateDidNotSignTakesNoEdgesName() throws {
        let (cluster, edge) = try scene(seed: 58)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        let node = cluster.nodes[1]
        for _ in 0..<100 {
            offer(stolen(edge, cluster, endorsedBy: edge.crypto.ownCertificate), to: 1, cluster)
        }
        #expect(node.instance.counters.claimsContested == 100)
        let place = try #require(node.instance.edges.place(key))
        #expect(node.instance.edges.all[place].facts.fingerprint == edge.crypto.ownCertificate)
        #expect(node.alarms.contains { if case .nameContested = $0 { true } else { false } })
    }

    /// The claim of a new process of an edge, under a certificate that the former one did not endorse.
    private func successor(
        of edge: TestCluster.Node,
        _ cluster: TestCluster,
        sponsor: Int,
        ahead: UInt64 = 1000
    ) -> (claim: [UInt8], chain: [UInt8]) {
        cluster.now = cluster.now + .milliseconds(5)
        let certificate = cluster.authority.issue(edge.identity)
        var claim = edge.instance.records[0].claim
        claim.incarnation += ahead
        claim.certificate = certificate.facts.fingerprint
        claim.description.sponsors = [cluster.nodes[sponsor].instance.own.key]
        claim.endorsement = nil
        var bytes = claim.unsigned(domain: edge.instance.domain)
        bytes.appendSignature(TestCrypto.signature(bytes[...], secret: certificate.secret))
        return (bytes, certificate.chain)
    }

    private func detach(_ key: NodeKey, at index: Int, _ cluster: TestCluster) {
        cluster.perform(cluster.nodes[index].instance.edgeDetached(key, now: cluster.now), index)
    }

    /// A revoked certificate does not block the new process, although a sponsor's statement arrives before its claim.
    @Test func anEdgeWhoseCertificateWasRevokedComesBackUnderAnother() throws {
        let (cluster, edge) = try scene(seed: 66)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        cluster.authority.revoked.insert(edge.crypto.own.facts.fingerprint)
        for index in 0..<6 {
            let node = cluster.nodes[index]
            cluster.perform(node.instance.changedTrust(now: cluster.now, using: &node.generator), index)
        }
        let next = successor(of: edge, cluster, sponsor: 2)
        offer(next, to: 2, cluster)
        try hearStatementsFirst(key, cluster)
        cluster.run(.seconds(3))
        for node in cluster.nodes[..<6] {
            #expect(node.instance.certificate(ofEdge: key) != edge.crypto.ownCertificate)
            #expect(node.instance.counters.claimsContested == 0)
        }
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n2"] })
    }

    /// Passes the sponsor's statement to all nodes before the claim to which it refers.
    private func hearStatementsFirst(_ key: NodeKey, _ cluster: TestCluster) throws {
        let sponsor = cluster.nodes[2].instance
        let place = try #require(sponsor.edges.place(key))
        let statement = try #require(sponsor.edges.all[place].attachments.first?.signed)
        for node in cluster.nodes[..<6] where node !== cluster.nodes[2] {
            node.instance.heardAttachment(statement, 0..<statement.count, sender: nil)
        }
    }

    /// The certificate of the former process is valid, but its uplink is closed. A statement about the next process
    /// does not count for the former one.
    @Test func aStatementAboutTheNextProcessDoesNotHoldUpItsClaim() throws {
        let (cluster, edge) = try scene(seed: 67)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        detach(key, at: 2, cluster)
        let next = successor(of: edge, cluster, sponsor: 2)
        offer(next, to: 2, cluster)
        try hearStatementsFirst(key, cluster)
        cluster.run(.seconds(3))
        let certificate = try #require(cluster.nodes[2].instance.certificate(ofEdge: key))
        #expect(certificate != edge.crypto.ownCertificate)
        for node in cluster.nodes[..<6] {
            #expect(node.instance.certificate(ofEdge: key) == certificate)
            #expect(node.instance.counters.claimsContested == 0)
        }
    }

    /// There are two sponsors. The claim of the next process is refused while one of them holds the uplink of the
    /// former process, and accepted when that uplink is closed. No sponsor confirms one process in the name of the
    /// other.
    @Test func aRefusedClaimIsHeardAgainWhenTheFormerProcessIsGone() throws {
        let (cluster, edge) = try scene(seed: 68)
        let key = try #require(dial([1, 2], edge, cluster))
        cluster.run(.seconds(3))
        detach(key, at: 1, cluster)
        cluster.run(.seconds(3))
        let next = successor(of: edge, cluster, sponsor: 1)
        let node = cluster.nodes[1]
        let (outcome, actions) = node.instance.edgeAttached(
            claim: next.claim,
            chain: next.chain,
            now: cluster.now,
            using: &node.generator
        )
        cluster.perform(actions, 1)
        #expect(outcome == .refused)
        cluster.run(.seconds(3))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n2"] })
        detach(key, at: 2, cluster)
        cluster.run(.seconds(3))
        #expect(node.instance.certificate(ofEdge: key) != edge.crypto.ownCertificate)
        offer(next, to: 1, cluster)
        cluster.run(.seconds(3))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n1"] })
        for node in cluster.nodes[..<6] {
            #expect(node.instance.certificate(ofEdge: key) != edge.crypto.ownCertificate)
        }
    }

    /// The sponsor of the former process withdrew its statement, and the claim of the next process does not name that
    /// sponsor. A node that missed the withdrawal receives it from the others.
    @Test func aNodeThatMissedTheLastStatementAboutTheFormerProcessReceivesIt() throws {
        let (cluster, edge) = try scene(seed: 69)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        cluster.canPass = { from, to in from != 5 && to != 5 }
        detach(key, at: 2, cluster)
        cluster.run(.seconds(1))
        offer(successor(of: edge, cluster, sponsor: 1), to: 1, cluster)
        cluster.run(.seconds(1))
        cluster.canPass = { _, _ in true }
        #expect(cluster.nodes[5].instance.certificate(ofEdge: key) == edge.crypto.ownCertificate)
        let isKnown = { (0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n1"] } }
        #expect(cluster.run(atMost: .seconds(60), until: isKnown) != nil)
        #expect(cluster.nodes[5].instance.certificate(ofEdge: key) != edge.crypto.ownCertificate)
    }

    /// A thief's refused claim waits until the name is free. A statement about the owner's renewed certificate, which
    /// arrives before the owner's claim, must not free the name.
    @Test func aRenewalLetsNoRefusedThiefIn() throws {
        let (cluster, edge) = try scene(seed: 70)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        let thief = successor(of: edge, cluster, sponsor: 2, ahead: 11 * 3_600_000)
        for node in cluster.nodes[..<6] {
            _ = node.crypto.learn(thief.chain[...])
            node.instance.heardClaim(thief.claim, 0..<thief.claim.count, from: nil, sender: nil, &node.generator)
            #expect(node.instance.counters.claimsContested == 1)
        }
        edge.crypto.renew(cluster.authority.issue(edge.identity))
        _ = edge.instance.renewedCertificate(now: cluster.now)
        offer(edge.instance.ownSignedClaim, to: 2, cluster)
        try hearStatementsFirst(key, cluster)
        cluster.run(.seconds(5))
        for node in cluster.nodes[..<6] {
            #expect(node.instance.certificate(ofEdge: key) == edge.crypto.ownCertificate)
        }
    }

    /// A claim can name any certificate as the one that endorsed it. This does not count until the endorsement is
    /// verified.
    @Test func aThiefThatNamesTheOwnersCertificateDoesNotKeepTheOwnerOut() throws {
        let (cluster, edge) = try scene(seed: 71)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        detach(key, at: 2, cluster)
        cluster.run(.seconds(3))
        let thief = stolen(edge, cluster, endorsedBy: edge.crypto.ownCertificate)
        offer(thief, to: 1, cluster)
        cluster.run(.seconds(3))
        let certificate = try #require(cluster.nodes[1].instance.certificate(ofEdge: key))
        #expect(certificate != edge.crypto.ownCertificate)
        cluster.authority.revoked.insert(certificate)
        for index in 0..<6 {
            let node = cluster.nodes[index]
            cluster.perform(node.instance.changedTrust(now: cluster.now, using: &node.generator), index)
        }
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == nil })
        _ = edge.instance.repeatedClaim(now: cluster.now)
        #expect(dial([2], edge, cluster) == key)
        cluster.run(.seconds(5))
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == ["n2"] })
    }

    /// The sponsor holds the uplink of a process whose certificate is revoked. The claim of another process with the
    /// same name arrives by gossip.
    @Test func aStatementAboutARevokedProcessDoesNotCoverTheOneThatTakesItsName() throws {
        let (cluster, edge) = try scene(seed: 72)
        let key = try #require(dial([2], edge, cluster))
        cluster.run(.seconds(3))
        cluster.authority.revoked.insert(edge.crypto.ownCertificate)
        for index in 0..<6 {
            let node = cluster.nodes[index]
            cluster.perform(node.instance.changedTrust(now: cluster.now, using: &node.generator), index)
        }
        let next = successor(of: edge, cluster, sponsor: 2)
        for node in cluster.nodes[..<6] {
            _ = node.crypto.learn(next.chain[...])
            node.instance.heardClaim(next.claim, 0..<next.claim.count, from: nil, sender: nil, &node.generator)
        }
        cluster.run(.seconds(5))
        let sponsor = cluster.nodes[2]
        sponsor.crypto.renew(cluster.authority.issue(sponsor.identity))
        cluster.perform(sponsor.instance.renewedCertificate(now: cluster.now), 2)
        cluster.run(.seconds(60))
        #expect(cluster.nodes[0].instance.certificate(ofEdge: key) != edge.crypto.ownCertificate)
        #expect((0..<6).allSatisfy { sponsors(cluster, at: $0) == nil })
    }

    @Test func anEdgeClaimTakesNoMembersNameUnderAnotherCertificate() throws {
        let (cluster, _) = try scene(seed: 59)
        let victim = cluster.nodes[4]
        offer(stolen(victim, cluster, endorsedBy: nil), to: 1, cluster)
        #expect(cluster.nodes[1].instance.counters.claimsContested == 1)
        #expect(cluster.state(of: 4, at: 1) == .alive)
        // When the member is dead, another certificate may take its name, with an alarm, as for members.
        victim.isRunning = false
        let isDead = { cluster.state(of: 4, at: 1) == .dead }
        _ = cluster.run(atMost: .seconds(60), until: isDead)
        offer(stolen(victim, cluster, endorsedBy: nil), to: 1, cluster)
        #expect(cluster.nodes[1].alarms.contains { if case .nameReplaced = $0 { true } else { false } })
    }

    @Test func anEdgeWhoseCertificateEndsIsWithdrawn() throws {
        let (cluster, edge) = try scene(seed: 60)
        _ = dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let node = cluster.nodes[0]
        node.instance.advance(to: Timestamp(milliseconds: 4_000_000_061_000))
        node.instance.judgeEdges()
        #expect(node.instance.directory.entry(for: Self.account) == nil)
    }

    /// An edge that takes part in syncs: it decides from the reports of other nodes which members are dead (difference
    /// 7 of ``SWIMInstance``).
    private func edgeWithMembers(_ seed: UInt64) throws -> (TestCluster, edge: TestCluster.Node) {
        let cluster = TestCluster(4, seed: seed)
        cluster.start()
        try #require(cluster.run(atMost: .seconds(10)) { cluster.isConverged } != nil)
        let edge = cluster.add(name: "edge", accounts: [Self.account], role: .edge)
        cluster.start(4)
        try #require(cluster.run(atMost: .seconds(10)) { edge.instance.presentCount == 5 } != nil)
        cluster.run(.seconds(10))
        return (cluster, edge)
    }

    private func sayDead(_ subject: Int, _ liar: Int, _ edge: TestCluster.Node, _ cluster: TestCluster) throws {
        let slot = try #require(edge.instance.slots[cluster.nodes[subject].instance.own.key])
        var entry = edge.instance.entry(slot)
        entry.state = .dead
        var digest: [UInt8] = []
        SyncMessage.append(entry, to: &digest)
        var body = SyncMessage.begin(.pull, domain: edge.instance.domain, viewSum: 0, edgeSum: 0)
        SyncMessage.append(.digest, digest, to: &body)
        let peer = cluster.nodes[liar].identity
        let actions = edge.instance.receivedSyncRequest(body, from: peer, now: cluster.now, using: &edge.generator)
            .actions
        cluster.perform(actions, 4)
    }

    @Test func oneLiarTakesNoMemberFromAEdge() throws {
        let (cluster, edge) = try edgeWithMembers(61)
        for _ in 0..<10 {
            for subject in 1..<4 { try sayDead(subject, 0, edge, cluster) }
            cluster.run(.seconds(5))
        }
        #expect(edge.deaths() == 0)
        #expect(edge.instance.presentCount == 5)
    }

    @Test func anEdgeBelievesOneWhenItCannotReachTheMemberEitherAndTwoThatAgree() throws {
        let (cluster, edge) = try edgeWithMembers(62)
        cluster.canPass = { from, to in Set([from, to]) != [3, 4] }
        try sayDead(3, 0, edge, cluster)
        #expect(cluster.run(atMost: .seconds(10)) { cluster.state(of: 3, at: 4) == .dead } != nil)
        cluster.canPass = { _, _ in true }
        try sayDead(2, 0, edge, cluster)
        try sayDead(2, 1, edge, cluster)
        #expect(cluster.state(of: 2, at: 4) == .dead)
    }

    private func items(_ bytes: [UInt8]) -> [(kind: UInt8, content: [UInt8])] {
        var reader = ByteReader(bytes)
        var items: [(UInt8, [UInt8])] = []
        while let kind = reader.byte(), let count = reader.integer(UInt16.self), let range = reader.range(Int(count)) {
            items.append((kind, Array(bytes[range])))
        }
        return items
    }

    private func attach(_ count: Int, to sponsor: Int, _ cluster: TestCluster) {
        for number in 0..<count {
            let edge = cluster.add(name: "edge\(number)", role: .edge)
            edge.isRunning = false
            _ = dial([sponsor], edge, cluster)
        }
    }

    @Test func newsOfMembersGoBeforeThoseOfEdges() throws {
        let (cluster, _) = try scene(seed: 63)
        cluster.run(.seconds(5))
        attach(100, to: 2, cluster)
        let node = cluster.nodes[2]
        var description = node.instance.ownDescription
        description.pressure = 3
        _ = node.instance.changedDescription(description, now: cluster.now)
        var bytes: [UInt8] = []
        node.instance.appendNews(to: &bytes, budget: 1200)
        let told = items(bytes)
        #expect(told.count > 1, "the rest of the room is for edges")
        let first = try #require(told.first?.content)
        #expect(NodeClaim.layout(first, 0..<first.count)?.head.node == node.instance.own.key)
    }

    @Test func aRenewedSponsorRepeatsItsStatementsALittleAtATime() throws {
        let (cluster, _) = try scene(seed: 64)
        attach(100, to: 2, cluster)
        cluster.run(.seconds(60))
        let node = cluster.nodes[2]
        node.crypto.renew(cluster.authority.issue(node.identity))
        cluster.perform(node.instance.renewedCertificate(now: cluster.now), 2)
        let isAdopted = { node.instance.datagramCertificate == node.crypto.ownCertificate }
        var signatures = 0
        var most = 0
        let adopted = cluster.run(atMost: .seconds(60)) {
            most = node.crypto.signatures - signatures
            signatures = node.crypto.signatures
            return isAdopted()
        }
        #expect(adopted != nil)
        #expect(most < 60, "\(most) signatures in the millisecond")
        #expect(node.instance.edgeQueue.count <= 40, "the claims need not be told again")
        cluster.run(.seconds(30))
        let newest = node.crypto.ownCertificate
        for edge in cluster.nodes[5].instance.edges.all {
            let statement = try #require(edge.attachments.first?.signed)
            #expect(AttachmentStatement(statement, 0..<statement.count)?.signer == newest)
        }
        #expect(cluster.nodes[5].instance.edgeCount == 100)
    }

    @Test func aNodeToWhomNobodyListensKeepsNoNews() throws {
        let cluster = TestCluster(1, seed: 65)
        cluster.start()
        let edge = cluster.add(name: "dialler", role: .edge)
        for node in [cluster.nodes[0], edge] {
            for round in 0..<200 {
                var description = node.instance.ownDescription
                description.pressure = UInt8(round)
                _ = node.instance.changedDescription(description, now: cluster.now)
            }
        }
        attach(20, to: 0, cluster)
        #expect(cluster.nodes[0].instance.queue.count == 1)
        #expect(cluster.nodes[0].instance.edgeQueue.isEmpty)
        #expect(edge.instance.queue.isEmpty)
        cluster.add(name: "second")
        cluster.start(cluster.nodes.count - 1)
        let last = cluster.nodes[cluster.nodes.count - 1]
        #expect(cluster.run(atMost: .seconds(30)) { last.instance.edgeCount == 20 } != nil)
        #expect(last.instance.presentCount == 2)
    }
}
