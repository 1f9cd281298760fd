import EventModel
import SansIO
import Testing

@testable import Membership

/// Sponsors' statements about edges, and claims to the names of edges: which of them outlive their senders, and whether
/// their order matters.
@Suite struct EdgeStatementTests {
    private static let account = TestCluster.anyAccount
    private static let hour: UInt64 = 3_600_000

    private func scene(_ seed: UInt64) throws -> (TestCluster, edge: TestCluster.Node) {
        let cluster = TestCluster(5, seed: seed)
        cluster.start()
        try #require(cluster.run(atMost: .seconds(10)) { cluster.isConverged } != nil)
        let edge = cluster.add(name: "edge", accounts: [Self.account], role: .edge)
        edge.isRunning = false
        return (cluster, edge)
    }

    @discardableResult
    private func dial(_ sponsors: [Int], _ edge: TestCluster.Node, _ cluster: TestCluster) throws -> NodeKey {
        var description = edge.instance.ownDescription
        description.sponsors = sponsors.map { cluster.nodes[$0].instance.own.key }
        _ = edge.instance.changedDescription(description, now: cluster.now)
        for sponsor in sponsors { _ = offer(edge.instance.ownSignedClaim, to: sponsor, cluster) }
        return edge.instance.own.key
    }

    private func offer(_ claim: (claim: [UInt8], chain: [UInt8]), to index: Int, _ cluster: TestCluster) -> EdgeOutcome
    {
        let node = cluster.nodes[index]
        let (outcome, actions) = node.instance.edgeAttached(
            claim: claim.claim,
            chain: claim.chain,
            now: cluster.time(index),
            using: &node.generator
        )
        cluster.perform(actions, index)
        return outcome
    }

    private func detach(_ key: NodeKey, at index: Int, _ cluster: TestCluster) {
        cluster.perform(cluster.nodes[index].instance.edgeDetached(key, now: cluster.time(index)), index)
    }

    /// A claim to an edge's name under any certificate, as the owner of that certificate could sign it.
    private func claim(
        of edge: TestCluster.Node,
        _ cluster: TestCluster,
        by certificate: TestAuthority.Certificate,
        sponsors: [Int],
        ahead: UInt64
    ) -> (claim: [UInt8], chain: [UInt8]) {
        var claim = edge.instance.records[0].claim
        claim.incarnation += ahead
        claim.certificate = certificate.facts.fingerprint
        claim.description.sponsors = sponsors.map { cluster.nodes[$0].instance.own.key }
        claim.endorsement = nil
        var bytes = claim.unsigned(domain: edge.instance.domain)
        bytes.appendSignature(TestCrypto.signature(bytes[...], secret: certificate.secret))
        return (bytes, certificate.chain)
    }

    private func statement(
        _ edge: NodeKey,
        _ certificate: CertificateFingerprint,
        by sponsor: TestCluster.Node,
        number: UInt64,
        isAttached: Bool = true,
        secret: UInt64? = nil
    ) -> [UInt8] {
        let bytes = AttachmentStatement(
            domain: sponsor.instance.domain,
            edge: edge,
            certificate: certificate,
            signer: sponsor.crypto.ownCertificate,
            number: number,
            isAttached: isAttached
        ).unsigned
        return bytes + TestCrypto.signature(bytes[...], secret: secret ?? sponsor.crypto.own.secret)
    }

    private func sponsors(_ cluster: TestCluster, at observer: Int) -> [String]? {
        cluster.nodes[observer].instance.directory.entry(for: Self.account)?.nodes.first?.sponsors.map(\.node)
    }

    private func revoke(_ certificate: CertificateFingerprint, _ cluster: TestCluster) {
        cluster.authority.revoked.insert(certificate)
        for index in 0..<5 {
            let node = cluster.nodes[index]
            cluster.perform(node.instance.changedTrust(now: cluster.time(index), using: &node.generator), index)
        }
    }

    /// Found by seed 535: one node had accepted a statement that a sponsor made while its clock was ahead.
    @Test func whatASponsorsFormerProcessSaidDoesNotOutrankItsNext() throws {
        let (cluster, edge) = try scene(521)
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let number = UInt64(cluster.now.milliseconds) + 6 * Self.hour
        let ahead = statement(key, edge.crypto.ownCertificate, by: cluster.nodes[2], number: number)
        cluster.nodes[0].instance.heardAttachment(ahead, 0..<ahead.count, sender: nil)
        cluster.nodes[2].isRunning = false
        revoke(cluster.nodes[2].crypto.ownCertificate, cluster)
        cluster.restart(2, certificate: cluster.authority.issue(cluster.nodes[2].identity))
        let isBack = { cluster.nodes[..<5].allSatisfy { $0.instance.presentCount == 5 } }
        try #require(cluster.run(atMost: .seconds(60), until: isBack) != nil)
        try dial([2], edge, cluster)
        let sums = { Set(cluster.nodes[..<5].map { $0.instance.edgeFingerprint }) }
        let isEqual = { (0..<5).allSatisfy { sponsors(cluster, at: $0) == ["n2"] } && sums().count == 1 }
        #expect(cluster.run(atMost: .seconds(60), until: isEqual) != nil)
        detach(key, at: 2, cluster)
        #expect(cluster.run(atMost: .seconds(60)) { (0..<5).allSatisfy { sponsors(cluster, at: $0) == nil } } != nil)
    }

    @Test func aStatementFartherAheadThanClaimsMayBeIsNotBelieved() throws {
        let (cluster, edge) = try scene(522)
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let node = cluster.nodes[0]
        for lead in [12 * Self.hour + 60_000, 1 << 61] {
            let number = UInt64(cluster.now.milliseconds) + lead
            let certificate = edge.crypto.ownCertificate
            let far = statement(key, certificate, by: cluster.nodes[2], number: number, isAttached: false)
            node.instance.heardAttachment(far, 0..<far.count, sender: nil)
        }
        #expect(node.instance.counters.attachmentsIgnored == 2)
        #expect(sponsors(cluster, at: 0) == ["n2"])
    }

    /// Other nodes refused what the sponsor said in the meantime, except one whose clock was ahead, too.
    @Test(arguments: [true, false]) func aSponsorWhoseClockWasAheadRepeatsItsStatements(isAttached: Bool) throws {
        let (cluster, edge) = try scene(523)
        let key = try dial(isAttached ? [1] : [2], edge, cluster)
        cluster.run(.seconds(3))
        for index in [2, 3] { cluster.nodes[index].clockOffset = .seconds(30 * 3600) }
        cluster.run(.seconds(3))
        if isAttached {
            detach(key, at: 1, cluster)
            try dial([2], edge, cluster)
        } else {
            detach(key, at: 2, cluster)
        }
        cluster.run(.seconds(3))
        #expect(sponsors(cluster, at: 0) == (isAttached ? nil : ["n2"]))
        for index in [2, 3] { cluster.nodes[index].clockOffset = .zero }
        let isKnown = {
            (0..<5).allSatisfy { sponsors(cluster, at: $0) == (isAttached ? ["n2"] : nil) }
                && Set(cluster.nodes[..<5].map { $0.instance.edgeFingerprint }).count == 1
        }
        #expect(cluster.run(atMost: .seconds(120), until: isKnown) != nil)
    }

    /// A statement that arrives before its claim is kept, and those of one sponsor do not evict those of another.
    @Test func oneSponsorsEarlyStatementsDoNotEvictAnothers() throws {
        let (cluster, edge) = try scene(524)
        let key = edge.instance.own.key
        var description = edge.instance.ownDescription
        description.sponsors = [cluster.nodes[3].instance.own.key]
        _ = edge.instance.changedDescription(description, now: cluster.now)
        let node = cluster.nodes[0]
        let number = UInt64(cluster.now.milliseconds)
        let early = statement(key, edge.crypto.ownCertificate, by: cluster.nodes[3], number: number)
        node.instance.heardAttachment(early, 0..<early.count, sender: nil)
        for round in 0..<1000 {
            let nonMember = node.instance.key(of: TestCluster.identity("stranger\(round)"))
            let flood = statement(nonMember, edge.crypto.ownCertificate, by: cluster.nodes[2], number: number)
            node.instance.heardAttachment(flood, 0..<flood.count, sender: nil)
        }
        let before = node.instance.counters.droppedForged
        let forged = statement(key, edge.crypto.ownCertificate, by: cluster.nodes[3], number: number + 1, secret: 1)
        node.instance.heardAttachment(forged, 0..<forged.count, sender: nil)
        #expect(node.instance.counters.droppedForged == before + 1, "it is not kept unverified")
        let (claim, chain) = edge.instance.ownSignedClaim
        _ = node.crypto.learn(chain[...])
        node.instance.heardClaim(claim, 0..<claim.count, from: nil, sender: nil, &node.generator)
        #expect(sponsors(cluster, at: 0) == ["n3"])
    }

    /// The former process makes another claim before it stops; the refused claim of the next process stays stored.
    @Test func aRefusedClaimOutlivesClaimsThatItCouldFollow() throws {
        let (cluster, edge) = try scene(525)
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let next = cluster.authority.issue(edge.identity)
        let contender = claim(of: edge, cluster, by: next, sponsors: [1], ahead: 300_000)
        for node in cluster.nodes[..<5] {
            _ = node.crypto.learn(contender.chain[...])
            let bytes = contender.claim
            node.instance.heardClaim(bytes, 0..<bytes.count, from: nil, sender: nil, &node.generator)
        }
        _ = edge.instance.repeatedClaim(now: cluster.now)
        _ = offer(edge.instance.ownSignedClaim, to: 2, cluster)
        cluster.run(.seconds(3))
        #expect(cluster.nodes[0].instance.certificate(ofEdge: key) == edge.crypto.ownCertificate)
        detach(key, at: 2, cluster)
        cluster.run(.seconds(3))
        for node in cluster.nodes[..<5] {
            #expect(node.instance.certificate(ofEdge: key) == next.facts.fingerprint)
        }
    }

    /// A certificate that endorsed its successor is not accepted again: not two renewals later, and not after the edge
    /// has restarted.
    @Test(arguments: [true, false]) func aFormerCertificateDoesNotComeBack(restarts: Bool) throws {
        let (cluster, edge) = try scene(526)
        let first = edge.crypto.own
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        var holder = edge
        for _ in 0..<(restarts ? 1 : 2) {
            edge.crypto.renew(cluster.authority.issue(edge.identity))
            _ = edge.instance.renewedCertificate(now: cluster.now)
            cluster.run(.seconds(120))
            _ = edge.instance.timerFired(now: cluster.now, using: &edge.generator)
            _ = offer(edge.instance.ownSignedClaim, to: 2, cluster)
            cluster.run(.seconds(3))
        }
        if restarts {
            let description = edge.instance.ownDescription
            holder = cluster.add(name: "edge", certificate: edge.crypto.own, accounts: [Self.account], role: .edge)
            holder.isRunning = false
            _ = holder.instance.changedDescription(description, now: cluster.now)
            #expect(offer(holder.instance.ownSignedClaim, to: 2, cluster) == .attached(key))
            cluster.run(.seconds(3))
        }
        detach(key, at: 2, cluster)
        cluster.run(.seconds(3))
        let former = claim(of: holder, cluster, by: first, sponsors: [1], ahead: 60_000)
        #expect(offer(former, to: 1, cluster) == .refused)
        cluster.run(.seconds(3))
        for node in cluster.nodes[..<5] {
            #expect(node.instance.certificate(ofEdge: key) == edge.crypto.ownCertificate)
        }
    }

    /// Only the answer to an old claim tells an edge which claim other nodes know.
    @Test func anEdgeGoesAboveTheClaimThatIsHeldOfIt() throws {
        let (cluster, edge) = try scene(527)
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        detach(key, at: 2, cluster)
        let other = cluster.authority.issue(edge.identity)
        let taken = claim(of: edge, cluster, by: other, sponsors: [2], ahead: 500_000)
        #expect(offer(taken, to: 2, cluster) == .attached(key))
        detach(key, at: 2, cluster)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        let stale = edge.instance.ownSignedClaim
        #expect(offer(stale, to: 2, cluster) == .refused)
        let held = try #require(sponsor.instance.claimHeld(insteadOf: stale.claim))
        #expect(sponsor.instance.claimHeld(insteadOf: held.claim) == nil, "it is what is held")
        // A claim of another node, and one in the edge's name without a valid signature, change nothing.
        var forged = claim(of: edge, cluster, by: other, sponsors: [2], ahead: 550_000).claim
        forged[forged.count - 20] ^= 1
        let far = claim(of: edge, cluster, by: other, sponsors: [2], ahead: Self.hour).claim
        for wrong in [sponsor.instance.ownSignedClaim.claim, forged, far, [1, 2, 3]] {
            _ = edge.instance.heardHeldClaim(wrong, chain: held.chain, now: cluster.now, using: &edge.generator)
            #expect(edge.instance.ownSignedClaim.claim == stale.claim)
        }
        _ = edge.instance.heardHeldClaim(held.claim, chain: held.chain, now: cluster.now, using: &edge.generator)
        #expect(sponsor.instance.claimHeld(insteadOf: edge.instance.ownSignedClaim.claim) == nil)
        #expect(offer(edge.instance.ownSignedClaim, to: 2, cluster) == .attached(key))
        cluster.run(.seconds(3))
        for index in 0..<5 {
            #expect(cluster.nodes[index].instance.certificate(ofEdge: key) == edge.crypto.ownCertificate)
            #expect(sponsors(cluster, at: index) == ["n2"])
        }
    }

    /// A second valid signature of a node's own claim does not come from another process of that node, so its
    /// statements about edges still count.
    @Test func aSecondSignatureOfTheOwnClaimMovesNothing() throws {
        let (cluster, edge) = try scene(530)
        try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        sponsor.crypto.isMalleable = true
        edge.crypto.isMalleable = true
        func other(_ claim: [UInt8]) throws -> [UInt8] {
            let layout = try #require(NodeClaim.layout(claim, 0..<claim.count))
            var claim = claim
            claim[layout.signature.upperBound - 1] = 0x5B
            return claim
        }
        let own = sponsor.instance.ownSignedClaim.claim
        let second = try other(own)
        sponsor.instance.heardClaim(second, 0..<second.count, from: nil, sender: nil, &sponsor.generator)
        #expect(sponsor.instance.ownSignedClaim.claim == own)
        #expect(sponsor.alarms.isEmpty)
        let (claim, chain) = edge.instance.ownSignedClaim
        let held = try other(claim)
        #expect(sponsor.instance.claimHeld(insteadOf: held) == nil)
        #expect(sponsor.instance.isHeld(held))
        _ = edge.instance.heardHeldClaim(held, chain: chain, now: cluster.now, using: &edge.generator)
        #expect(edge.instance.ownSignedClaim.claim == claim)
        #expect((0..<5).allSatisfy { sponsors(cluster, at: $0) == ["n2"] })
    }

    /// The last statement about the former process arrived after the claim of the next one, which does not name that
    /// sponsor. The nodes pass it on to a node that missed it, which could not accept that claim otherwise.
    @Test func aLastStatementThatComesAfterTheNextClaimIsPassedOn() throws {
        let (cluster, edge) = try scene(529)
        let key = try dial([2], edge, cluster)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        let number = UInt64(cluster.now.milliseconds) + 100
        let first = edge.crypto.ownCertificate
        let last = statement(key, first, by: sponsor, number: number, isAttached: false)
        let next = cluster.authority.issue(edge.identity)
        let claim = claim(of: edge, cluster, by: next, sponsors: [1], ahead: 1000)
        let one = cluster.nodes[0]
        _ = one.crypto.learn(claim.chain[...])
        one.instance.heardAttachment(last, 0..<last.count, sender: nil)
        one.instance.heardClaim(claim.claim, 0..<claim.claim.count, from: nil, sender: nil, &one.generator)
        let later = statement(key, first, by: sponsor, number: number + 1, isAttached: false)
        one.instance.heardAttachment(later, 0..<later.count, sender: nil)
        let place = try #require(one.instance.edges.place(key))
        #expect(one.instance.edges.all[place].formerAttachments.map(\.signed) == [later])
        let signer = sponsor.instance.own.key
        #expect(one.instance.edges.signedStatement(place, sponsor: signer, number: number + 1) == later)
        let forged = statement(key, first, by: sponsor, number: number + 2, secret: 1)
        one.instance.heardAttachment(forged, 0..<forged.count, sender: nil)
        #expect(one.instance.edges.all[place].formerAttachments.map(\.signed) == [later])
    }

    /// A node that missed several claims may have statements of sponsors that the newest claim does not name; the other
    /// nodes send it the last statements of these sponsors. If a sponsor is named again, its statement counts again.
    @Test func theLastStatementOfASponsorOutlivesClaimsThatDoNotNameIt() throws {
        let (cluster, edge) = try scene(531)
        let key = try dial([1, 2], edge, cluster)
        cluster.run(.seconds(3))
        let one = cluster.nodes[0]
        let place = try #require(one.instance.edges.place(key))
        let first = edge.crypto.ownCertificate
        let number = UInt64(cluster.now.milliseconds) + 100
        let last = statement(key, first, by: cluster.nodes[2], number: number)
        one.instance.heardAttachment(last, 0..<last.count, sender: nil)
        let own = edge.crypto.own
        for (ahead, sponsors) in [(1000, [1]), (2000, [1, 3]), (3000, [2, 3])] as [(UInt64, [Int])] {
            let next = claim(of: edge, cluster, by: own, sponsors: sponsors, ahead: ahead)
            one.instance.heardClaim(next.claim, 0..<next.claim.count, from: nil, sender: nil, &one.generator)
            let table = one.instance.edges.all[place]
            #expect(table.claim.description.sponsors.count == sponsors.count)
            #expect(table.attachments.contains { $0.signed == last } == sponsors.contains(2))
            let sponsor = cluster.nodes[2].instance.own.key
            #expect(one.instance.edges.signedStatement(place, sponsor: sponsor, number: number) == last)
        }
    }

    /// The statement must not count when the edge names the sponsor again.
    @Test func aSponsorThatIsNotNamedWithdrawsItsStatement() throws {
        let (cluster, edge) = try scene(532)
        let key = try dial([1, 2], edge, cluster)
        cluster.run(.seconds(3))
        let sponsor = cluster.nodes[2]
        let own = edge.crypto.own
        let next = claim(of: edge, cluster, by: own, sponsors: [1], ahead: 1000)
        sponsor.instance.heardClaim(next.claim, 0..<next.claim.count, from: nil, sender: nil, &sponsor.generator)
        let place = try #require(sponsor.instance.edges.place(key))
        #expect(sponsor.instance.edges.lastStatement(place, sponsor: sponsor.instance.own.key)?.isAttached == true)
        detach(key, at: 2, cluster)
        #expect(sponsor.instance.edges.lastStatement(place, sponsor: sponsor.instance.own.key)?.isAttached == false)
    }

    /// The claim of an edge, the statements of its two sponsors, the claim of the next process, the statement about the
    /// next process, and the last statement about the former one may arrive in any order. Nodes that have received all
    /// of them have the same result.
    @Test func theOrderOfClaimsAndStatementsDoesNotMatter() throws {
        let (cluster, edge) = try scene(528)
        cluster.run(.seconds(5))
        let key = edge.instance.own.key
        let (first, next) = (edge.crypto.own, cluster.authority.issue(edge.identity))
        let number = UInt64(cluster.now.milliseconds)
        let (one, two) = (cluster.nodes[1], cluster.nodes[2])
        let messages: [(isClaim: Bool, bytes: [UInt8])] = [
            (true, claim(of: edge, cluster, by: first, sponsors: [1, 2], ahead: 0).claim),
            (false, statement(key, first.facts.fingerprint, by: one, number: number)),
            (false, statement(key, first.facts.fingerprint, by: two, number: number)),
            (true, claim(of: edge, cluster, by: next, sponsors: [1], ahead: 1000).claim),
            (false, statement(key, next.facts.fingerprint, by: one, number: number + 2)),
            (false, statement(key, first.facts.fingerprint, by: two, number: number + 2, isAttached: false)),
        ]
        let node = cluster.nodes[0]
        for certificate in [first, next] { _ = node.crypto.learn(certificate.chain[...]) }
        var generator = SeededGenerator(seed: 1)
        var sums: Set<UInt64> = []
        for order in Self.permutations(Array(messages.indices)) {
            var instance = node.instance
            // The messages are repeated, as a sync repeats missing ones.
            for index in order + order {
                let bytes = messages[index].bytes
                if messages[index].isClaim {
                    instance.heardClaim(bytes, 0..<bytes.count, from: nil, sender: nil, &generator)
                } else {
                    instance.heardAttachment(bytes, 0..<bytes.count, sender: nil)
                }
                _ = instance.timerFired(now: cluster.now, using: &generator)
            }
            #expect(instance.certificate(ofEdge: key) == next.facts.fingerprint, "\(order)")
            #expect(instance.edgeViews.first?.sponsors.map(\.node) == ["n1"], "\(order)")
            sums.insert(instance.edgeFingerprint)
        }
        #expect(sums.count == 1)
    }

    private static func permutations(_ items: [Int]) -> [[Int]] {
        guard items.count > 1 else { return [items] }
        return items.indices.flatMap { index in
            var rest = items
            let item = rest.remove(at: index)
            return permutations(rest).map { [item] + $0 }
        }
    }
}
