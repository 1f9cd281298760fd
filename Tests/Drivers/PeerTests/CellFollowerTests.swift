import Cluster
import EventModel
import PeerProtocol
import SansIO
import Simulation
import Testing

@Suite struct CellFollowerTests {
    private let west = FailoverScene.west

    @Test(arguments: [[0], [0, 1], [0, 1, 2]]) func anEdgeFindsTheLeaderFromAnySeeds(seeds: [Int]) {
        let scene = FailoverScene(leader: 2)
        let edge = scene.addClient(seeds: seeds)
        scene.send(from: edge, seconds: 1)
        #expect(scene.accepted == 10)
        var changes: [UplinkKeeper.Change] = []
        edge.keeper?.onChange = { changes.append($0) }
        scene.machines[0].crash()
        scene.world.run(for: .seconds(900))
        #expect(changes.isEmpty)
        #expect(edge.keeper?.states.allSatisfy(\.isUp) == true)
        #expect((scene.member(1)?.requests ?? .max) < 25)
        scene.machines[2].crash()
        scene.world.run(for: .seconds(90))
        #expect(edge.keeper?.states.map(\.isUp) == seeds.map { _ in false })
    }

    /// Leaders crash, fall silent or hand over. No event fails, and all have their one verdict a second after the election.
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func failoversFailNoEvent(seed: UInt64) {
        var (generator, leader) = (SeededGenerator(seed: seed), 0)
        let scene = FailoverScene(seed: seed, leader: leader)
        let edge = scene.addClient(seeds: [0])
        for _ in 0..<6 {
            let former = scene.machines[leader]
            let fault = Int.random(in: 0..<3, using: &generator)
            if fault == 0 { former.crash() }
            if fault == 1 { former.pause() }
            scene.elect(nil)
            scene.send(from: edge, seconds: .random(in: 0...3, using: &generator))
            leader = (leader + .random(in: 1...2, using: &generator)) % 3
            scene.elect(leader)
            scene.send(from: edge, seconds: 1)
            #expect(scene.accepted == scene.sent)
            #expect(edge.keeper?.open.map(\.endpoint) == [FailoverScene.endpoint(leader)])
            #expect(edge.routes.hostingNodes.map(\.identity.node) == ["w\(leader)"])
            if fault == 0 { former.start() }
            if fault == 1 { former.resume() }
            // The member that was paused still believes that it leads.
            scene.send(from: edge, seconds: 1)
            #expect(edge.follower[west]?.leader?.identity.node == "w\(leader)")
        }
        scene.world.run(for: .seconds(60))
        #expect(scene.failures.isEmpty && scene.accepted == scene.sent)
    }

    @Test func aRouteIsFollowedAcrossAGapAndForgottenWhenIdle() {
        let scene = FailoverScene(leader: 0)
        let client = scene.addClient(seeds: [])
        client.directory.routes[PeerScene.b] = scene.route(through: 0)
        scene.send(from: client, seconds: 1)
        client.directory.routes = [:]
        scene.elect(1)
        scene.send(from: client, seconds: 2)
        #expect(scene.accepted == scene.sent)
        scene.send(from: client, seconds: 8)
        #expect(Set(scene.failures) == [.noRoute])
        scene.world.run(for: .seconds(700))
        #expect(client.follower.cells.isEmpty)
    }

    @Test func aNewLeaderWaitsBrieflyForItsRoutes() {
        let scene = FailoverScene(leader: 0)
        let client = scene.addClient(seeds: [])
        client.forwarder.expectRoutes()
        scene.send(from: client, seconds: 4)
        #expect(scene.failures.count == 40)
        client.forwarder.expectRoutes()
        scene.send(from: client, seconds: 1)
        client.directory.routes[PeerScene.b] = scene.route(through: 0)
        scene.send(from: client, seconds: 1)
        #expect(scene.accepted == 20)
    }

    @Test func eventsFailWhenNoLeaderComes() {
        let scene = FailoverScene(leader: 0)
        let edge = scene.addClient(seeds: [0])
        scene.elect(nil)
        scene.send(from: edge, seconds: 10)
        #expect(scene.failures.count == scene.sent)
    }

    @Test func rememberedMembersCountOnlyWhileTheirSeedIsConfigured() {
        let scene = FailoverScene(leader: 0)
        let remembered = scene.addClient(seeds: [0]).follower.cells
        scene.machines[0].crash()
        scene.elect(1)
        let edge = scene.addClient(seeds: [0], remembered: remembered)
        #expect(edge.keeper?.open.map(\.endpoint) == [FailoverScene.endpoint(1)])
        edge.follower.use(seeds: [])
        #expect(edge.follower.cells.isEmpty && edge.keeper?.open == [])
        #expect(scene.addClient(seeds: [9], remembered: remembered).follower.cells.isEmpty)
    }

    @Test func aHintAtANodeOfAnotherCellLeadsNowhere() {
        let scene = FailoverScene(leader: 0)
        scene.addMember("w3", of: "other")
        scene.member(3)?.roster.term = 99
        scene.member(0)?.roster.members.append(.init(name: "w3", endpoint: FailoverScene.endpoint(3)))
        let edge = scene.addClient(seeds: [0])
        scene.elect(nil)
        scene.send(from: edge, seconds: 10)
        #expect(scene.member(3)?.requests == 0 && scene.member(3)?.registry.nodes.isEmpty == true)
        #expect(edge.follower[west]?.leader == nil)
    }

    @Test func learnedMembersAreBoundedAndTheLeaderCorrectsThem() {
        let scene = FailoverScene(leader: 0)
        let edge = scene.addClient(seeds: [0])
        scene.elect(nil)
        for round in 0..<5 {
            scene.member(1)?.roster.members = (10..<40).map {
                .init(name: "x\(round)-\($0)", endpoint: FailoverScene.endpoint($0))
            }
            scene.world.run(for: .seconds(1))
            #expect(edge.follower[west]?.members.count == CellRoster.maximumMembers)
        }
        scene.elect(2)
        scene.world.run(for: .seconds(1))
        #expect(edge.follower[west]?.members.map(\.identity.node) == ["w0", "w1", "w2"])
    }

    @Test func aRestoredCellIsFollowedDespiteItsLowerTerm() {
        let scene = FailoverScene(leader: 0)
        scene.elect(0, term: 50)
        let edge = scene.addClient(seeds: [0])
        scene.elect(1, term: 2)
        scene.world.run(for: .seconds(1))
        #expect(edge.follower[west]?.leader?.identity.node == "w1")
    }

    @Test func theLastMemberIsKeptWhenItGoesOnAlone() {
        let scene = FailoverScene(leader: 0)
        let edge = scene.addClient(seeds: [0])
        for index in 0..<3 { scene.machines[index].crash() }
        scene.machines[2].start()
        scene.member(2)?.isLone = true
        scene.elect(2)
        scene.world.run(for: .seconds(180))
        #expect(edge.follower[west]?.members.map(\.identity.node) == ["w2"])
        #expect(edge.keeper?.open.map(\.endpoint) == [FailoverScene.endpoint(2)])
    }
}
