import Cluster
import EventModel
import PeerProtocol
import SansIO
import Simulation
import Testing

/// Events in short form over uplinks, metered links, and the limit of a link.
@Suite struct SparingUplinkTests {
    /// Events for one side, and their results.
    private final class Load {
        private(set) var sent: [ForwardEntry] = []
        private(set) var accepted = 0
        private var generator = SeededGenerator(seed: 1)

        /// `noise` is the number of bytes that cannot be compressed.
        func send(_ count: Int, by forwarder: PeerForwarder, to account: AccountID, noise: Int = 8) {
            for _ in 0..<count {
                let head = Array(#"{"version":"0","id":"\#(EventID.make(using: &generator))","detail":"#.utf8)
                let entry = ForwardEntry(
                    id: DeliveryID(event: UInt64(sent.count), target: 1),
                    sourceAccount: account == PeerScene.a ? PeerScene.b : PeerScene.a,
                    principal: "arn:aws:iam::\(PeerScene.a):root",
                    bus: "arn:aws:events:us-east-1:\(account):event-bus/default",
                    envelope: head + (0..<noise).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
                )
                sent.append(entry)
                forwarder.forward(entry, to: account) { [self] in accepted += $0 == .success(.accepted) ? 1 : 0 }
            }
        }
    }

    private let up = Load()
    private let down = Load()

    private func connect(_ terms: UplinkTerms?, to offer: UplinkTerms? = UplinkTerms()) throws -> (
        scene: FailoverScene, edge: FailoverScene.Client, hub: FailoverScene.Member
    ) {
        let scene = FailoverScene(leader: 0, terms: offer)
        return (scene, scene.addClient(seeds: [0], terms: terms), try #require(scene.member(0)))
    }

    @Test func anEdgeSendsNothingToACellThatHasWithdrawnTheAccount() throws {
        let (scene, edge, hub) = try connect(UplinkTerms())
        scene.send(from: edge, seconds: 1)
        hub.registry.accounts = { [] }
        hub.registry.announce()
        scene.world.run(for: .milliseconds(100))
        scene.send(from: edge, seconds: 1)
        #expect(scene.accepted == 10 && scene.failures == [ForwardFailure.Code](repeating: .noRoute, count: 10))
    }

    private func traffic(of edge: FailoverScene.Client) -> Int {
        edge.economy.map { Int($0.statistics.sentBytes + $0.statistics.receivedBytes) } ?? 0
    }

    @Test func singleEventsAreShortInBothDirections() throws {
        let (scene, edge, hub) = try connect(UplinkTerms())
        for _ in 0..<100 {
            up.send(1, by: edge.forwarder, to: PeerScene.b)
            down.send(1, by: hub.forwarder, to: PeerScene.a)
            scene.world.run(for: .milliseconds(500))
        }
        #expect(hub.entries == up.sent && edge.entries == down.sent)
        #expect(up.accepted == 100 && down.accepted == 100)
        #expect(traffic(of: edge) < 200 * 90, "the usual form takes 280 bytes for an event and its verdict")
    }

    @Test(arguments: [true, false]) func aSideWithoutTermsGetsTheUsualForm(isEdgeEarlier: Bool) throws {
        let terms = UplinkTerms(isMetered: !isEdgeEarlier)
        let (scene, edge, hub) = try connect(isEdgeEarlier ? nil : terms, to: isEdgeEarlier ? terms : nil)
        scene.world.run(for: .seconds(600))
        up.send(10, by: edge.forwarder, to: PeerScene.b)
        down.send(10, by: hub.forwarder, to: PeerScene.a)
        scene.world.run(for: .seconds(1))
        #expect(up.accepted == 10 && hub.entries.isEmpty && edge.entries == down.sent)
        #expect((edge.economy ?? hub.economy)?.statistics.sentRequests == 0)
    }

    @Test func aLargeEventDoesNotOccupyTheUplink() throws {
        let (scene, edge, hub) = try connect(UplinkTerms())
        up.send(1, by: edge.forwarder, to: PeerScene.b, noise: 16 << 10)
        scene.world.run(for: .seconds(1))
        #expect(up.accepted == 1 && hub.entries.isEmpty)
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>) func failoversFailNoEvent(seed: UInt64) {
        var (generator, leader) = (SeededGenerator(seed: seed), 0)
        let scene = FailoverScene(seed: seed, leader: leader, terms: UplinkTerms())
        let edge = scene.addClient(seeds: [0], terms: UplinkTerms())
        for _ in 0..<4 {
            let (former, crashes) = (scene.machines[leader], Bool.random(using: &generator))
            if crashes { former.crash() } else { former.pause() }
            scene.elect(nil)
            scene.send(from: edge, seconds: .random(in: 0...3, using: &generator))
            leader = (leader + .random(in: 1...2, using: &generator)) % 3
            scene.elect(leader)
            scene.send(from: edge, seconds: 1)
            #expect(scene.accepted == scene.sent && scene.member(leader)?.entries.isEmpty == false)
            if crashes { former.start() } else { former.resume() }
            scene.send(from: edge, seconds: 1)
        }
        #expect(scene.failures.isEmpty)
    }

    @Test func theLimitHoldsInBothDirectionsAndFailsNoEvent() throws {
        let (scene, edge, hub) = try connect(UplinkTerms(bytesPerSecond: 2_000))
        up.send(2_000, by: edge.forwarder, to: PeerScene.b, noise: 100)
        down.send(2_000, by: hub.forwarder, to: PeerScene.a, noise: 100)
        scene.world.run(for: .seconds(60))
        let statistics = try #require(edge.economy).statistics
        #expect((110_000...132_000).contains(Int(statistics.sentBytes)))
        #expect((110_000...132_000).contains(Int(statistics.receivedBytes)))
        scene.world.run(for: .seconds(80))
        #expect(up.accepted == 2_000 && down.accepted == 2_000)
    }

    @Test func largeEventsCountTowardsTheLimit() throws {
        let (scene, edge, _) = try connect(UplinkTerms(bytesPerSecond: 10_000))
        up.send(6, by: edge.forwarder, to: PeerScene.b, noise: 100_000)
        scene.world.run(for: .seconds(25))
        #expect(up.accepted == 3)
        scene.world.run(for: .seconds(30))
        #expect(up.accepted == 6)
    }

    @Test func aMeteredUplinkIsPingedRarelyAndStillEndsWhenItIsDead() throws {
        let (scene, edge, hub) = try connect(UplinkTerms(isMetered: true))
        var changes = 0
        edge.keeper?.onChange = { _ in changes += 1 }
        let before = traffic(of: edge)
        scene.world.run(for: .seconds(3_600))
        #expect((25...45).contains((traffic(of: edge) - before) / 26), "pings with their pongs")
        #expect(changes == 0 && edge.keeper?.clocks.count == 1 && hub.registry.clocks.count == 1)
        scene.machines.last?.pause()
        scene.world.run(for: .seconds(180))
        #expect(hub.registry.nodes.isEmpty)
    }

    @Test func aRequestEndsTheRestOfAMeteredUplink() throws {
        let (scene, _, hub) = try connect(UplinkTerms(isMetered: true))
        scene.world.run(for: .seconds(600))
        down.send(1, by: hub.forwarder, to: PeerScene.a)
        scene.world.run(for: .seconds(1))
        scene.machines.last?.pause()
        down.send(1, by: hub.forwarder, to: PeerScene.a)
        scene.world.run(for: .seconds(61))
        #expect(down.accepted == 1 && hub.registry.nodes.isEmpty)
    }

    @Test func aRestingFollowerAsksNothingUntilItIsWoken() throws {
        let (scene, edge, _) = try connect(UplinkTerms(isMetered: true))
        edge.follower.rest([FailoverScene.west])
        scene.world.run(for: .seconds(60))
        let requests = (0..<3).map { scene.member($0)?.requests }
        scene.world.run(for: .seconds(3_600))
        #expect((0..<3).map { scene.member($0)?.requests } == requests)
        scene.machines[0].crash()
        scene.elect(2)
        edge.follower.rest([])
        scene.world.run(for: .seconds(1))
        #expect(edge.keeper?.open.map(\.endpoint) == [FailoverScene.endpoint(2)])
    }

    @Test func reportsAreDueOnANewUplinkAndOnRequest() throws {
        let (scene, edge, hub) = try connect(UplinkTerms())
        let keeper = try #require(edge.keeper)
        #expect((0..<2).map { _ in keeper.takeReportRequest(of: FailoverScene.west) } == [true, false])
        hub.registry.requestReport(from: try #require(hub.registry.nodes.first).node)
        scene.world.run(for: .seconds(1))
        #expect((0..<2).map { _ in keeper.takeReportRequest(of: FailoverScene.west) } == [true, false])
    }

    @Test func idleContextsAreReleasedAtBothEnds() throws {
        let (scene, edge, hub) = try connect(UplinkTerms(isMetered: true))
        edge.follower.rest([FailoverScene.west])
        // The first frame has the shared form, which tells the release.
        up.send(1, by: edge.forwarder, to: PeerScene.b)
        scene.world.run(for: .seconds(1))
        for _ in 0..<2 {
            up.send(500, by: edge.forwarder, to: PeerScene.b)
            scene.world.run(for: .seconds(1))
            #expect([edge.economy?.contextBytes, hub.economy?.contextBytes] == [8 << 10, 8 << 10])
            scene.world.run(for: .seconds(7_300))
            #expect([edge.economy?.contextBytes, hub.economy?.contextBytes] == [0, 0])
        }
        #expect(up.accepted == 1_001)
    }
}
