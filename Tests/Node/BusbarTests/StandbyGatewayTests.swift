import EventModel
import Gateway
import MemoryPorts
import SansIO
import Testing

@testable import CellMember
@testable import Simulation

@Suite struct StandbyGatewayTests {
    private typealias Scene = StandbyGatewayScene
    private let scene = Scene()

    @Test func theFirstCallGoesStraightToTheHostingLeader() {
        scene.directory.routes[scene.tenant] = scene.west.route
        scene.west.accounts[scene.tenant] = .serving
        scene.run(1)
        #expect(scene.call().text == "west-0")
        #expect(scene.received.map(\.request.connection) == [CellRelayScene.request().connection])
        #expect(scene.cell.relay.relayedCalls == 0 && scene.gateway.statistics?.relayed == 1)
        #expect(scene.gateway.statistics?.usedBytes == 0)
    }

    @Test func everyRequestThatNamesItsAccountTakesOneHop() {
        let (key, account) = (Scene.key(of: scene.tenant), scene.tenant)
        let query =
            "/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=\(key)%2F20260101%2Fus-east-1%2Fsts%2Faws4_request"
            + "&X-Amz-Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature="
        let digits = String(repeating: "0", count: 64)
        let form = "Action=AssumeRoleWithWebIdentity&RoleArn=arn:aws:iam::\(account):role/r"
        let replies = [
            scene.cell.send(Scene.signature(Scene.key(of: account, .session))),
            scene.cell.send([HTTPField("host", "h")], target: query + digits),
            scene.cell.send([HTTPField("authorization", "Bearer \(key).\(digits)")], target: "/cloudevents/default"),
            scene.cell.send([], target: "/sources/\(account)/us-east-1/shop"),
            scene.cell.send([HTTPField("content-type", "application/x-www-form-urlencoded")], body: Array(form.utf8)),
        ]
        scene.run(1)
        #expect(replies.map(\.text) == replies.map { _ in "east-0" })
    }

    @Test func ownAccountsEdgesLegacyKeysAndStrangersGoToTheLeader() throws {
        let stranger = try #require(AccountID("123412341234"))
        for key in [scene.own, scene.edge, stranger].map({ Scene.key(of: $0) }) + ["AKIALEGACY"] {
            #expect(scene.call(key: key).text == "leader")
        }
        #expect(scene.cell.relay.relayedCalls == 4 && scene.gateway.statistics?.failures == [:])
    }

    @Test func aMoveGoesThroughTheLeaderUntilTheNewRouteArrives() {
        scene.call()
        scene.east.accounts[scene.tenant] = .paused
        #expect(scene.call().text == "leader")
        scene.east.accounts = [:]
        scene.west.accounts[scene.tenant] = .serving
        #expect(scene.call().text == "leader")
        scene.directory.routes[scene.tenant] = scene.west.route
        scene.run(1)
        #expect(scene.call().text == "west-0")
        #expect(scene.received.map(\.node) == ["east-0", "west-0"] && scene.gateway.statistics?.usedBytes == 0)
    }

    @Test func aRequestThatMayHaveRunIsNotPassedToTheLeader() {
        let poll = scene.call("/poll")
        scene.east.leader.pause()
        scene.east.electNext()
        scene.run(3)
        #expect(poll.status == 500 && scene.cell.first.handler.requests.isEmpty)
        #expect(scene.call().text == "east-1")
    }

    @Test func aCellThatRefusesOrIsCutOffIsLeftToTheLeader() {
        scene.world.network.part([scene.machine], scene.east.members)
        #expect(scene.call().text == "leader")
        scene.world.network.heal([scene.machine], scene.east.members)
        var identity = scene.machine.certificate.identity
        identity.dnsNames = []
        scene.world.network.certificates.renew(scene.machine, as: identity)
        scene.run(10)
        #expect(scene.call().text == "leader")
        #expect(scene.received.isEmpty)
    }

    @Test func withoutALeaderItRelaysAndHoldsForAQuarterOfAnHour() {
        scene.follow(nil)
        scene.east.accounts[scene.tenant] = .paused
        let held = scene.call(wait: 5)
        #expect(held.response == nil)
        scene.east.accounts[scene.tenant] = .serving
        scene.run(1)
        #expect(held.text == "east-0")
        scene.cell.shard.advance(by: .seconds(880))
        #expect(scene.call().text == "east-0")
        scene.cell.shard.advance(by: .seconds(20))
        #expect(scene.call(wait: 11).status == 503)
    }

    @Test func aHeldRequestGoesToANewLeader() {
        scene.follow(nil)
        scene.east.accounts = [:]
        let held = scene.call(wait: 2)
        scene.cell.second.begin()
        scene.follow(scene.cell.second.address)
        scene.run(1)
        #expect(held.text == "leader" && scene.cell.second.handler.requests.count == 1)
    }

    @Test(arguments: [(503, "east-0"), (404, "leader"), (403, "leader")])
    func routesOutlastATakeoverButNotALeaderWithoutThem(status: Int, runner: String) {
        scene.links.publisher = nil
        scene.links.status = status
        scene.run(1)
        #expect(scene.call().text == runner)
    }

    @Test func aMemberThatIsNoGatewayNeitherAsksNorRelays() {
        scene.call()
        scene.gateway.use(nil)
        let asked = scene.links.statuses.count
        #expect(scene.call(wait: 3).text == "leader")
        #expect(scene.links.statuses.count == asked && scene.gateway.statistics == nil)
    }

    @Test func theMemorySharesFollowTheSettings() {
        var settings = GatewaySettings()
        settings.memoryBytes = 1 << 20
        scene.gateway.use(settings)
        let flood = (0..<20).map { _ in scene.call("/poll", wait: 0) }
        #expect(flood.first?.response == nil && flood.last?.status == 503)
    }

    @Test func aVerifiedConnectionCountsForItsAccount() {
        let claim = scene.call().connection.claim
        let sender = { scene.cell.front.sender(of: Scene.signature(Scene.key(of: $0)), claim: claim) }
        #expect(sender(scene.tenant) == .known(account: scene.tenant.number) && sender(scene.own) == .unknown)
    }

    @Test func workersLearnTheMembersAndPollsCanBeEnded() {
        let hints = HTTPField("busbar-members", "x")
        scene.cell.front.workerHints = hints
        #expect(scene.call("/busbar/functions/next").response?.headers.last == hints)
        #expect(scene.call().response?.headers.contains(hints) == false)
        let poll = scene.call("/poll")
        let reply = scene.received.last?.reply
        reply?.onClientEnd = { [weak reply] in reply?.send(HTTPResponse(status: 204)) }
        scene.gateway.endLongPolls()
        scene.run(1)
        #expect(poll.status == 204)
    }

    @Test func aLargeTableArrivesWholeAndOnlyOnce() {
        let many = (1...3_000).compactMap { AccountID(number: UInt64($0)) }
        scene.knownAccounts += many
        for account in many { scene.directory.routes[account] = scene.west.route }
        scene.run(6)
        #expect(many.count { scene.gateway.routes.route(to: $0) == scene.west.route } == 3_000)
        #expect(scene.links.statuses.count { $0 == 200 } == 2)
    }
}
