import Cluster
import EventModel
import Membership
import SansIO
import Testing

@testable import Gateway
@testable import Simulation

/// Clients do not retry when they hear that their key is unknown. The gateway has never had a route to the tenant.
@Suite struct UnknownKeyTests {
    private let scene = GatewayScene()
    private let tenant = GatewayScene.tenant
    private static let owners: [RequestOwner] = [.account(GatewayScene.tenant), .legacyKey("OLD")]

    init() {
        scene.liar.accounts[tenant] = nil
        scene.directory.routes[tenant] = nil
    }

    private func removeTenant() {
        scene.east.accounts = [:]
        scene.east.keys = [:]
    }

    @Test(arguments: owners) func aKeyThatAllCellsDenyIsUnknownAfterTwoSeconds(owner: RequestOwner) {
        removeTenant()
        let client = scene.call(as: owner, wait: 0)
        scene.world.run(for: .milliseconds(2_100))
        #expect(client.failure == .unknown)
    }

    @Test(arguments: owners) func aRequestWaitsUntilGossipCatchesUpWithTheCells(owner: RequestOwner) {
        let client = scene.call(as: owner, wait: 15)
        #expect(client.response == nil)
        scene.directory.routes[tenant] = scene.east.route
        scene.run(1)
        #expect(client.response?.status == 200)
    }

    @Test(arguments: owners) func aCellThatIsDownMayHaveTheKey(owner: RequestOwner) {
        for member in scene.east.members { member.crash() }
        #expect(scene.call(as: owner, wait: 7).failure == .lookupIncomplete)
    }

    @Test(arguments: owners) func aCellThatGossipHasNotFoundYetMayHaveTheKey(owner: RequestOwner) {
        scene.directory.coreCells = [scene.west.route]
        scene.directory.absences.isComplete = false
        #expect(scene.call(as: owner, wait: 7).failure == .lookupIncomplete)
        let client = scene.call(as: owner, wait: 0)
        scene.world.run(for: .milliseconds(3_500))
        scene.directory.coreCells = [scene.east.route, scene.west.route]
        scene.directory.absences.isComplete = true
        scene.directory.routes[tenant] = scene.east.route
        scene.run(2)
        #expect(client.response?.status == 200)
    }

    @Test func anAccountOfAStoppedCellOrAnOfflineEdgeIsUnreachable() {
        removeTenant()
        scene.directory.absences.accounts = [tenant]
        #expect(scene.call(wait: 21).failure == .unreachable)
    }

    @Test func anAccountThatMovesBetweenTheResponsesOfTwoCellsIsFound() {
        removeTenant()
        scene.call(wait: 3)
        // West responds before the move, and east after it. Then west is slow, so only a second pass can find the account.
        scene.east.accounts[tenant] = .paused
        scene.east.leader.pause()
        let client = scene.call(wait: 0)
        scene.world.run(for: .milliseconds(500))
        scene.east.accounts = [:]
        scene.west.accounts[tenant] = .serving
        scene.west.leader.pause()
        scene.east.leader.resume()
        scene.run(2)
        scene.west.leader.resume()
        scene.run(2)
        #expect(client.response == nil)
        scene.directory.routes[tenant] = scene.west.route
        scene.run(1)
        #expect(client.response?.status == 200)
    }

    @Test func aLegacyKeyThatMovesAfterALongWaitIsSearchedAnew() {
        scene.directory.routes[tenant] = scene.east.route
        scene.east.accounts[tenant] = .paused
        let client = scene.call(as: .legacyKey("OLD"), wait: 3)
        scene.west.accounts[tenant] = .serving
        scene.west.keys = scene.east.keys
        scene.west.leader.pause()
        removeTenant()
        scene.world.run(for: .milliseconds(1_500))
        scene.west.leader.resume()
        scene.directory.routes[tenant] = scene.west.route
        scene.run(1)
        #expect(client.response?.status == 200)
    }

    @Test func anAccountThatWasRemovedDuringAWaitIsUnknown() {
        let client = scene.call(wait: 1)
        removeTenant()
        scene.run(4)
        #expect(client.failure == .unknown)
    }

    @Test func theClaimOfADeadLeaderDoesNotKeepARemovedAccount() {
        scene.directory.routes[tenant] = scene.east.route
        scene.directory.formerRoutes = [tenant]
        #expect(scene.call().response?.status == 200)
        removeTenant()
        #expect(scene.call(wait: 3).failure == .unknown)
    }

    @Test func aFloodOfUnknownAccountsCostsOneFetchForEachCellAndSecond() {
        let accounts = (1...2_000).compactMap { AccountID(number: $0) }
        let clients = accounts.map { scene.call(as: .account($0), wait: 0) }
        scene.run(3)
        #expect(clients.allSatisfy { $0.failure == .unknown || $0.failure == .busy })
        #expect(scene.driver.statistics.keyListFetches <= 9 && scene.driver.statistics.usedBytes == 0)
    }

    @Test func aCellIsAbsentUntilGossipHasItsNextLeader() throws {
        let uri = { (name: String) in "spiffe://sim.example/cell/east/node/\(name)" }
        let peers = try ["old", "new"].map {
            PeerNode(identity: try #require(NodeIdentity(uri: uri($0))), endpoint: NodeEndpoint(host: $0, port: 1))
        }
        func survey(_ states: [Member.State], _ accounts: [AccountID], after seconds: Int = 0) -> Absences {
            let nodes = zip(peers, states).map { Absences.Node($0, state: $1, since: .zero, accounts: accounts) }
            return Absences(gossip: nodes, expected: [scene.east.identity], now: Timestamp.zero + .seconds(seconds))
        }
        #expect(!survey([], []).isComplete)
        let stopped = survey([.left], [tenant], after: 86_400)
        #expect(stopped.isComplete && stopped.accounts == [tenant] && stopped.stopped == [peers[0]])
        for over in [
            survey([.left, .alive], [tenant]), survey([.ejected], [tenant], after: 300),
            survey([.left], [], after: 300),
        ] {
            #expect(over.isComplete && over.accounts.isEmpty && over.stopped.isEmpty)
        }
        #expect(survey([.left], [], after: 299).stopped == [peers[0]])
        #expect(survey([.ejected], [tenant], after: 299).stopped == [peers[0]])
    }
}
