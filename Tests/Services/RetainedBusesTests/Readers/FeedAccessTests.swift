import Accounting
import Assembly
import Authorization
import BusFeeds
import EventModel
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import ServiceKit
import Testing

@Suite struct FeedAccessTests {
    private static func statement(_ effect: String, _ condition: String, action: String = "CreateSubscriber") -> String
    {
        "{'Effect':'\(effect)','Principal':{'AWS':'\(FeedScene.team)'},'Action':'events:\(action)','Resource':'*','Condition':{\(condition)}}"
    }

    @Test func onlyGrantedAccountsAndTheOwnerAttach() throws {
        let scene = try FeedScene()
        let stranger = scene.client(of: FeedScene.stranger)
        #expect(try scene.refusal(toAttach: stranger) == .denied)
        #expect(scene.drain(stranger) == [] && stranger.refusal == .unattached)
        #expect(try scene.perform(.seek(.horizon), by: stranger).refusal == .unattached)
        #expect(try scene.perform(.detach, by: stranger).get().head.next == 0)
        try scene.setPolicy()
        #expect(try scene.refusal(toAttach: scene.client()) == .denied)
        #expect(try scene.refusal(toAttach: scene.client(of: FeedScene.owner)) == nil)
    }

    @Test func anAuthorProvesNeitherAnotherAccountNorAnOrganization() throws {
        let scene = try FeedScene()
        let client = scene.client(of: FeedScene.stranger)
        for account in [FeedScene.team, FeedScene.stranger] {
            client.attachment.author = Subscription(
                account: account,
                principal: "arn:aws:iam::\(FeedScene.team):root",
                session: "",
                organization: nil
            )
            #expect(try scene.refusal(toAttach: client) == .denied)
        }
        let condition = "'Condition':{'StringEquals':{'aws:PrincipalOrgID':'o-acme'}}"
        try scene.setPolicy("{'Effect':'Allow','Principal':'*','Action':'events:*','Resource':'*',\(condition)}")
        let (remote, acme) = (scene.client(of: FeedScene.remote), OrganizationPlace(id: "o-acme", paths: []))
        let principal = remote.attachment.author.principal
        remote.attachment.author = Subscription(
            account: FeedScene.remote,
            principal: principal,
            session: "",
            organization: acme
        )
        #expect(try scene.refusal(toAttach: remote) == .denied)

        scene.node.router.context.statedOrganizations.note(.proven(acme), of: FeedScene.remote)
        try scene.attach(remote)
        try scene.restart()
        try scene.publish([1])
        #expect(scene.drain(remote) == [1])
        scene.node.router.context.statedOrganizations.note(.unstated, of: FeedScene.remote)
        try scene.publish([2])
        #expect(remote.refusal == .denied)
    }

    @Test func oneAccountsFiltersTakeOnlyAPartOfTheOwnersMemory() throws {
        let scene = try FeedScene()
        // Large enough that the records of the subscribers fit beside their filters.
        let pattern = "{\((1...20).map { "'field\($0)':[\($0)]" }.joined(separator: ","))}"
        let first = try scene.attach(scene.client(data: pattern))
        let footprint = try first.attachment.filter.footprint(work: WorkBudget())
        scene.node.router.catalog.budget.limits.accountResources = 4 * 100 * footprint
        for _ in 1..<100 { _ = try scene.attach(scene.client(data: pattern)) }
        #expect(try scene.refusal(toAttach: scene.client(data: pattern)) == .limit)
        #expect(try scene.refusal(toAttach: scene.client(of: FeedScene.owner, data: pattern)) == nil)
        _ = try scene.perform(.detach, by: first).get()
        #expect(try scene.refusal(toAttach: scene.client(data: pattern)) == nil)
    }

    @Test func aPolicyCanDemandAFilter() throws {
        let scene = try FeedScene()
        let values = "'ForAllValues:StringEquals':{'events:Metadata/tenant':['a','b']}"
        let others =
            "'StringEquals':{'events:Metadata/tenant/Matcher':'exact'},'Bool':{'events:ContentFilterPresent':'false'}"
        try scene.setPolicy(Self.statement("Allow", "\(values),\(others)"))
        #expect(try scene.refusal(toAttach: scene.client()) == .denied)
        #expect(try scene.refusal(toAttach: scene.client(metadata: "{'tenant':['a','c']}")) == .denied)
        #expect(try scene.refusal(toAttach: scene.client(data: "{'n':[1]}", metadata: "{'tenant':['a']}")) == .denied)
        let client = try scene.attach(scene.client(metadata: "{'tenant':['a','b']}"))
        client.attachment.filter = FeedFilter()
        #expect(
            try scene.perform(.attach(client.attachment, .position(client.position)), by: client).refusal == .denied
        )
        try scene.publish(["a", "c"].map { FeedScene.entry("{}", metadata: ["tenant": .string($0)]) })
        #expect(scene.drain(client) == [1])
    }

    @Test func aWithdrawnSubscriberWaitsAndLosesNothing() throws {
        let scene = try FeedScene()
        let (client, own) = (try scene.attach(scene.client()), try scene.attach(scene.client(of: FeedScene.owner)))
        scene.read(client)
        try scene.setPolicy()
        #expect(client.refusal == .denied)
        try scene.publish(1...2)
        #expect(scene.drain(client) == [] && scene.drain(own) == [1, 2])
        for request in [
            FeedRequest.seek(.latest), .report(client.position), .attach(client.attachment, .point(.horizon)),
        ] {
            #expect(try scene.perform(request, by: client).refusal == .denied)
        }
        client.attachment.isRunning = false
        #expect(
            try scene.perform(.attach(client.attachment, .position(client.position)), by: client).get().head.next == 1
        )
        try scene.setPolicy(FeedScene.grant)
        #expect(scene.drain(client) == [1, 2])
    }

    @Test func aPermissionThatEndsWithTimeStopsTheNextPage() throws {
        let scene = try FeedScene()
        try scene.setPolicy(
            Self.statement("Allow", "'NumericLessThan':{'aws:EpochTime':'\(scene.clock.now.seconds + 30)'}")
        )
        let client = try scene.attach(scene.client())
        scene.read(client)
        scene.clock.advance(by: .seconds(40))
        try scene.publish([1])
        #expect(client.refusal == .denied)
    }

    @Test(arguments: [
        ([FeedScene.grant, statement("Deny", "'StringEquals':{'events:source':'hr'}")], [1, 3, 4] as [UInt64]),
        ([FeedScene.grant, statement("Deny", "'StringNotEquals':{'events:source':'shop'}")], [1, 3]),
        ([statement("Allow", "'StringEquals':{'events:source':'shop'}")], [1, 3]),
    ])
    func singleDeniedEventsAreSkippedAlsoInThePast(statements: [String], expected: [UInt64]) throws {
        let scene = try FeedScene()
        try scene.publish(sources: "shop", "hr", "shop")
        try scene.publish([4])
        try scene.restart()
        try scene.setPolicy(statements.joined(separator: ","))
        let client = try scene.attach(scene.client(), at: .point(.horizon))
        #expect(scene.drain(client) == expected)
        try scene.publish(sources: "hr", "shop")
        #expect(client.page?.events.map(\.sequence) == [6])
    }

    @Test(arguments: [
        (FeedScene.owner, "'Action':'events:PutEvents','Resource':'*'", "'aws:ResourceAccount':'\(FeedScene.team)'"),
        (
            FeedScene.owner, "'Principal':'*','Action':'events:*','Resource':'*'",
            "'aws:PrincipalAccount':'\(FeedScene.team)'"
        ),
        (
            FeedScene.team, "'Principal':'*','Action':'events:PutEvents','Resource':'*'",
            "'aws:PrincipalAccount':'\(FeedScene.owner)'"
        ),
    ])
    func aGuardrailSkipsSingleEventsOrMakesTheSubscriberWait(account: AccountID, scope: String, pair: String) throws {
        let scene = try FeedScene()
        let feed = GuardedFeed(scene.node.router, scene.readers)
        let (client, other) = (try scene.attach(scene.client()), try scene.attach(scene.client(of: FeedScene.remote)))
        try scene.publish(sources: "hr", "shop")
        let single = "\(scope),'Condition':{'StringEquals':{\(pair),'events:source':'hr'}}"
        scene.enforce(single, "\(scope),'Condition':{'StringEquals':{\(pair)}}", on: account)
        let start = client.position
        #expect(scene.drain(client, through: feed) == [] && client.refusal == .denied && client.position == start)
        #expect(scene.drain(other, through: feed) == [1, 2])
        scene.enforce(single, on: account)
        #expect(scene.drain(client, through: feed) == [2])
        let events = Array(try #require(try scene.log.recent(from: 1)))
        let page = { FeedPage(events: $0, next: client.position, head: 3) }
        #expect(scene.readers.mayHandOver(page(events), on: client.link) == (account == FeedScene.team))
        #expect(scene.readers.mayHandOver(page([events[1]]), on: client.link))
    }

    @Test func aDenyOfSingleEventsHoldsInTheOwnersAccountToo() throws {
        let scene = try FeedScene()
        let own = try scene.attach(scene.client(of: FeedScene.owner))
        let deny = "'Effect':'Deny','Principal':'*','Action':'events:CreateSubscriber','Resource':'*'"
        try scene.setPolicy("{\(deny),'Condition':{'StringEquals':{'events:source':'hr'}}}")
        try scene.publish(sources: "hr", "shop")
        #expect(scene.drain(own) == [2])
        try scene.setPolicy("{\(deny)}")
        try scene.publish(sources: "hr")
        #expect(own.page?.events.map(\.sequence) == [3], "it outlives its author")
    }

    @Test func aDenyOfUpdatesKeepsTheFilter() throws {
        let scene = try FeedScene()
        try scene.setPolicy(
            FeedScene.grant,
            Self.statement("Deny", "'Bool':{'aws:SecureTransport':'true'}", action: "UpdateSubscriber")
        )
        let client = try scene.attach(scene.client(data: "{'n':[1]}"))
        try scene.attach(client, at: .position(client.position))
        client.attachment.filter = FeedFilter()
        #expect(
            try scene.perform(.attach(client.attachment, .position(client.position)), by: client).refusal == .denied
        )
    }

    @Test func aSuspendedOwnerServesNobody() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client())
        scene.read(client)
        _ = try scene.wait { scene.node.router.suspend(FeedScene.owner, reason: "unpaid", completion: $0) }.get()
        #expect(client.refusal == .unavailable)
        #expect(try scene.perform(.detach, by: client).refusal == .unavailable)
    }

    @Test func aRevocationHoldsOnAFullDiskAndAfterARestore() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client())
        let earlier = scene.image
        scene.read(client)
        let byOther = try scene.wait {
            scene.readers.revoke(client.link.subscriber, owner: FeedScene.team, completion: $0)
        }
        #expect(throws: (any Error).self) { try byOther.get() }
        #expect(client.result == nil && scene.node.retainedBuses.isInUse(scene.bus))

        scene.store.faults.isFull = true
        for _ in 0..<2 { try scene.revoke(client) }
        scene.store.faults.isFull = false
        #expect(client.refusal == .revoked && scene.hold() == nil && !scene.node.retainedBuses.isInUse(scene.bus))
        #expect(scene.readers.readers(of: scene.bus, limit: 10).map(\.isRevoked) == [true])
        _ = try scene.perform(.detach, by: client).get()
        #expect(try scene.refusal(toAttach: client) == .revoked)

        try scene.restore(earlier)
        #expect(scene.drain(client) == [] && client.refusal == .revoked && scene.hold() == nil)
        #expect(try scene.refusal(toAttach: client) == .revoked)
        _ = try scene.wait { scene.node.retainedBuses.delete(scene.bus, completion: $0) }.get()
        #expect(scene.readers.readers(of: scene.bus, limit: 10) == [])
        #expect(
            scene.node.router.durableServices.inventory(of: FeedScene.owner)["subscribers of retained buses"] == nil
        )
    }
}
