import EventModel
import SansIO
import Testing

@testable import Membership

/// The limits for edges and their sponsors: verifications, places, certificates, and how long they are remembered.
@Suite struct EdgeBoundTests {
    private static let account = TestCluster.anyAccount

    private func scene(_ seed: UInt64, _ configuration: MembershipConfiguration = .lan) throws -> TestCluster {
        let cluster = TestCluster(4, seed: seed, configuration: configuration)
        cluster.start()
        try #require(cluster.run(atMost: .seconds(10)) { cluster.isConverged } != nil)
        return cluster
    }

    private func addEdge(_ name: String, _ cluster: TestCluster) -> TestCluster.Node {
        let edge = cluster.add(name: name, accounts: [Self.account], role: .edge)
        edge.isRunning = false
        return edge
    }

    @discardableResult
    private func dial(_ sponsor: Int, _ edge: TestCluster.Node, _ cluster: TestCluster) -> NodeKey? {
        var description = edge.instance.ownDescription
        description.sponsors = [cluster.nodes[sponsor].instance.own.key]
        _ = edge.instance.changedDescription(description, now: cluster.now)
        let (claim, chain) = edge.instance.ownSignedClaim
        let node = cluster.nodes[sponsor]
        let (outcome, actions) = node.instance.edgeAttached(
            claim: claim,
            chain: chain,
            now: cluster.now,
            using: &node.generator
        )
        cluster.perform(actions, sponsor)
        return outcome.edge
    }

    private func statement(
        _ edge: NodeKey,
        by sponsor: TestCluster.Node,
        number: UInt64,
        isAttached: Bool = true,
        secret: UInt64? = nil
    ) -> [UInt8] {
        let statement = AttachmentStatement(
            domain: sponsor.instance.domain,
            edge: edge,
            certificate: sponsor.instance.certificate(ofEdge: edge) ?? sponsor.crypto.ownCertificate,
            signer: sponsor.crypto.ownCertificate,
            number: number,
            isAttached: isAttached
        )
        let bytes = statement.unsigned
        return bytes + TestCrypto.signature(bytes[...], secret: secret ?? sponsor.crypto.own.secret)
    }

    private func hear(_ statement: [UInt8], _ listener: TestCluster.Node, from sender: NodeKey? = nil) {
        let slot = sender.flatMap { listener.instance.slots[$0] }
        listener.instance.heardAttachment(statement, 0..<statement.count, sender: slot)
    }

    private func isKnown(_ cluster: TestCluster, at observer: Int) -> Bool {
        cluster.nodes[observer].instance.directory.entry(for: Self.account) != nil
    }

    @Test func aSponsorThatFloodsStatementsAboutAnEdgeCostsItsShareAndNoMore() throws {
        let cluster = try scene(501)
        let edge = addEdge("edge", cluster)
        let key = try #require(dial(2, edge, cluster))
        cluster.run(.seconds(3))
        let (victim, sponsor) = (cluster.nodes[0], cluster.nodes[2])
        let before = victim.crypto.verifications
        let number = UInt64(cluster.now.milliseconds) + 1000
        for round in 0..<10_000 {
            hear(statement(key, by: sponsor, number: number + UInt64(round), isAttached: round % 2 == 0), victim)
        }
        #expect(victim.crypto.verifications - before <= cluster.configuration.changesPerMinutePerMember)
        #expect(victim.instance.counters.attachmentsIgnored > 9_900)
        hear(statement(key, by: sponsor, number: number + 20_000), victim)
        cluster.perform(victim.instance.changedTrust(now: cluster.now, using: &victim.generator), 0)
        #expect(victim.alarms.contains(.attachmentFlood(sponsor.identity)))
        // The allowance is restored after a while, and the last statement of the sponsor counts.
        cluster.run(.seconds(120))
        #expect(isKnown(cluster, at: 0))
        #expect(cluster.isConverged)
        #expect(cluster.nodes.allSatisfy { $0.instance.counters.suspicionsRaised == 0 })
    }

    @Test func aStatementWithTheHighestNumberStopsNobody() throws {
        let cluster = try scene(511)
        let edge = addEdge("edge", cluster)
        let key = try #require(dial(2, edge, cluster))
        let sponsor = cluster.nodes[2]
        for number: UInt64 in [.max, .max - 1, 1 << 63] { hear(statement(key, by: sponsor, number: number), sponsor) }
        // The sponsor answers the highest number that is accepted with a higher one.
        hear(statement(key, by: sponsor, number: (1 << 63) - 2, isAttached: false), sponsor)
        cluster.run(.seconds(3))
        #expect((0..<4).allSatisfy { isKnown(cluster, at: $0) })
        cluster.perform(sponsor.instance.edgeDetached(key, now: cluster.now), 2)
    }

    @Test func aSponsorOfManyEdgesHasOneShareForAllOfThem() throws {
        var configuration = MembershipConfiguration.lan
        configuration.attachmentsPerMinutePerSponsor = 50
        let cluster = try scene(502, configuration)
        let edges = (0..<30).map { addEdge("edge\($0)", cluster) }
        let keys = edges.compactMap { dial(2, $0, cluster) }
        cluster.run(.seconds(70))
        let (victim, sponsor) = (cluster.nodes[0], cluster.nodes[2])
        #expect(victim.instance.edgeCount == 30)
        let before = victim.crypto.verifications
        let number = UInt64(cluster.now.milliseconds) + 1000
        for round in 0..<100 {
            for key in keys { hear(statement(key, by: sponsor, number: number + UInt64(round)), victim) }
        }
        #expect(victim.crypto.verifications - before <= 50)
        // Statements of another sponsor are still accepted.
        let other = addEdge("other", cluster)
        dial(3, other, cluster)
        let place = { victim.instance.edges.place(other.instance.own.key) }
        let isHeard = { place().map { victim.instance.isAttached($0) } ?? false }
        #expect(cluster.run(atMost: .seconds(30), until: isHeard) != nil)
    }

    @Test func statementsForgedInASponsorsNameUseUpNothingOfIt() throws {
        let cluster = try scene(503)
        let edge = addEdge("edge", cluster)
        let key = try #require(dial(2, edge, cluster))
        cluster.run(.seconds(3))
        let (victim, sponsor) = (cluster.nodes[0], cluster.nodes[2])
        let liar = cluster.nodes[3].instance.own.key
        let number = UInt64(cluster.now.milliseconds) + 1000
        for round in 0..<100 {
            let forged = statement(key, by: sponsor, number: number + UInt64(round), isAttached: false, secret: 1)
            hear(forged, victim, from: liar)
        }
        #expect(victim.instance.counters.attachmentsIgnored == 0)
        let slot = try #require(victim.instance.slots[liar])
        #expect(victim.instance.isMuted(slot))
        cluster.perform(sponsor.instance.edgeDetached(key, now: cluster.now), 2)
        #expect(cluster.run(atMost: .seconds(10)) { !isKnown(cluster, at: 0) } != nil)
    }

    @Test func anEdgeThatIsAwayForTooLongIsForgottenAndNotTaughtAgain() throws {
        var configuration = MembershipConfiguration.lan
        configuration.departedRetention = .seconds(60)
        configuration.syncPeriod = .seconds(10)
        let cluster = try scene(504, configuration)
        let edge = addEdge("edge", cluster)
        let fingerprint = edge.crypto.ownCertificate
        let key = try #require(dial(2, edge, cluster))
        cluster.run(.seconds(5))
        cluster.perform(cluster.nodes[2].instance.edgeDetached(key, now: cluster.now), 2)
        cluster.run(.seconds(30))
        #expect((0..<4).allSatisfy { cluster.nodes[$0].instance.edgeCount == 1 })
        // One node forgets the edge long before the others. They do not send it again, and the views count as equal.
        cluster.nodes[0].instance.advance(to: cluster.now)
        let place = try #require(cluster.nodes[0].instance.edges.place(key))
        _ = cluster.nodes[0].instance.edges.forget(place)
        let syncs = cluster.nodes[0].instance.counters.syncs
        cluster.run(.seconds(20))
        #expect(cluster.nodes[0].instance.edgeCount == 0)
        #expect(cluster.nodes[0].instance.counters.syncs - syncs <= 5)
        cluster.run(.seconds(60))
        #expect((0..<4).allSatisfy { cluster.nodes[$0].instance.edgeCount == 0 })
        #expect((1..<4).allSatisfy { cluster.nodes[$0].crypto.certificate(fingerprint) == nil })
        #expect((1..<4).allSatisfy { cluster.nodes[$0].instance.counters.edgesForgotten == 1 })
        dial(1, edge, cluster)
        #expect(cluster.run(atMost: .seconds(30)) { (0..<4).allSatisfy { isKnown(cluster, at: $0) } } != nil)
    }

    @Test func whenAllPlacesAreTakenTheLongestAbsentEdgeGivesWay() throws {
        var configuration = MembershipConfiguration.lan
        configuration.maximumEdges = 3
        let cluster = try scene(505, configuration)
        let edges = (0..<5).map { addEdge("edge\($0)", cluster) }
        let keys = edges[..<3].compactMap { dial(2, $0, cluster) }
        cluster.run(.seconds(3))
        #expect(dial(2, edges[3], cluster) == nil)
        cluster.run(.seconds(3))
        #expect(cluster.nodes[2].alarms.contains(.tooManyMembers(limit: 3)))
        for place in [1, 0] {
            cluster.perform(cluster.nodes[2].instance.edgeDetached(keys[place], now: cluster.now), 2)
            cluster.run(.seconds(3))
        }
        dial(2, edges[3], cluster)
        dial(2, edges[4], cluster)
        cluster.run(.seconds(5))
        for node in cluster.nodes[..<4] {
            #expect(node.instance.edgeCount == 3)
            #expect(node.instance.edges.place(keys[1]) == nil)
            #expect(node.instance.edges.place(keys[0]) == nil)
            for edge in [edges[2], edges[3], edges[4]] {
                let place = node.instance.edges.place(edge.instance.own.key)
                #expect(place.map { node.instance.isAttached($0) } == true)
            }
        }
    }

    @Test func whatASponsorSaidBeforeItsRestartHoldsNoMore() throws {
        let cluster = try scene(506)
        let edge = addEdge("edge", cluster)
        try #require(dial(2, edge, cluster) != nil)
        cluster.run(.seconds(3))
        cluster.restart(2)
        cluster.run(.seconds(10))
        #expect((0..<4).allSatisfy { !isKnown(cluster, at: $0) })
        #expect(cluster.isConverged)
        dial(2, edge, cluster)
        #expect(cluster.run(atMost: .seconds(10)) { (0..<4).allSatisfy { isKnown(cluster, at: $0) } } != nil)
    }

    @Test func aSponsorHeldDeadByMistakeHasItsEdgesBackWithItself() throws {
        let cluster = try scene(507)
        let edge = addEdge("edge", cluster)
        try #require(dial(2, edge, cluster) != nil)
        cluster.run(.seconds(3))
        cluster.canPass = { from, to in (from == 2) == (to == 2) }
        #expect(cluster.run(atMost: .seconds(60)) { !isKnown(cluster, at: 0) } != nil)
        cluster.canPass = { _, _ in true }
        #expect(cluster.run(atMost: .seconds(60)) { (0..<4).allSatisfy { isKnown(cluster, at: $0) } } != nil)
    }

    @Test func aNewcomerLearnsOfEdgesAfterTheirSponsorsCertificateWasRenewed() throws {
        let cluster = try scene(508)
        let edge = addEdge("edge", cluster)
        try #require(dial(2, edge, cluster) != nil)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        sponsor.crypto.renew(cluster.authority.issue(sponsor.identity))
        cluster.perform(sponsor.instance.renewedCertificate(now: cluster.now), 2)
        cluster.run(.seconds(120))
        cluster.restart(3)
        #expect(cluster.run(atMost: .seconds(30)) { isKnown(cluster, at: 3) } != nil)
    }

    @Test func aReplayedStatementIsAnsweredByItsSponsor() throws {
        let cluster = try scene(509)
        let edge = addEdge("edge", cluster)
        let key = try #require(dial(2, edge, cluster))
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        cluster.perform(sponsor.instance.edgeDetached(key, now: cluster.now), 2)
        cluster.run(.seconds(3))
        let later = statement(key, by: sponsor, number: UInt64(cluster.now.milliseconds) + 5000)
        hear(later, cluster.nodes[0])
        #expect(isKnown(cluster, at: 0))
        cluster.perform(cluster.nodes[0].instance.changedTrust(now: cluster.now, using: &cluster.generator), 0)
        #expect(cluster.run(atMost: .seconds(30)) { (0..<4).allSatisfy { !isKnown(cluster, at: $0) } } != nil)
    }

    @Test func aCertificateThatAnEdgeUsesIsNotForgottenWithTheMember() throws {
        let cluster = try scene(510)
        let node = cluster.nodes[3]
        let fingerprint = node.crypto.ownCertificate
        node.isRunning = false
        var description = node.instance.ownDescription
        description.role = .edge
        _ = node.instance.changedDescription(description, now: cluster.now)
        try #require(dial(1, node, cluster) != nil)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[1]
        #expect(sponsor.instance.edgeCount == 1)
        sponsor.instance.dropCertificate(fingerprint)
        #expect(sponsor.crypto.certificate(fingerprint) != nil)
    }
}
