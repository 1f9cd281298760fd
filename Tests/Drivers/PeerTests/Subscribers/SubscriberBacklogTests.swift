import Accounting
import Assembly
import Delivery
import EventModel
import MemoryPorts
import Router
import RuleCatalog
import SansIO
import Simulation
import StorePorts
import Testing

/// What happens when the backlog of a subscriber fills its share of the disk (decision 97).
@Suite struct SubscriberBacklogTests {
    typealias Placement = SubscriptionScene.Placement

    private static let subscriberAway: [Placement] = [.oneCell, .twoCells, .subscriberOnEdge]

    /// An owner with 1 MB on a small disk, and a suspended subscriber.
    private func stuck(_ placement: Placement = .oneCell) -> SubscriptionScene {
        let scene = SubscriptionScene(placement)
        scene.limitOwner(toMegabytes: 1)
        scene.limitDisk()
        scene.setSuspended(true)
        return scene
    }

    private func letterQueue(_ name: String, of scene: SubscriptionScene) -> String {
        ",'DeadLetterConfig':{'Arn':'arn:aws:sqs:us-east-1:\(scene.subscriber):\(name)'}"
    }

    /// Whether the bus refuses events after a time in which a subscriber fills its share.
    private func staysRefused(_ publisher: Publisher) -> Bool {
        publisher.run(seconds: 75)
        let start = publisher.now
        publisher.run(seconds: 5)
        return publisher.isRefused(after: start)
    }

    @Test(arguments: subscriberAway) func aFullShareRefusesThePublisherAndLosesNothing(placement: Placement) throws {
        let scene = stuck(placement)
        let publisher = Publisher(scene)
        publisher.run(seconds: 38)
        #expect(publisher.refusals == [] && scene.shareBytes > 1 << 20, "the owner's quota does not count")
        #expect(staysRefused(publisher) && scene.keptCount() == 0 && scene.shareBytes < 2 << 20)
        #expect(publisher.reason.hasPrefix("Subscriber \(scene.subscriber) has filled its share of the disk"))
        #expect(publisher.reason.hasSuffix("busbar subscription when-full \(scene.rule) dropOldest"))
        scene.setSuspended(false)
        scene.peers.run(.seconds(120))
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
        #expect(try scene.described()["missing"] == nil && scene.shareBytes == 0)
        #expect(!staysRefused(publisher))
    }

    @Test(arguments: subscriberAway) func theOwnersTagEvictsTheOldest(placement: Placement) throws {
        let scene = stuck(placement)
        scene.choose("dropOldest")
        let publisher = Publisher(scene)
        publisher.run(seconds: 90)
        #expect(publisher.refusals == [] && scene.keptCount() == 0 && scene.shareBytes < 2 << 20)
        scene.setSuspended(false)
        scene.peers.run(.seconds(120))
        let received = scene.received
        #expect(received.contains("360") && !received.contains("1"))
        #expect(try (100...250).contains(scene.expectNoSilentLoss(of: publisher, received: received)))
    }

    @Test func aShareIsCountedAgainAfterARestart() {
        let scene = stuck(.twoCells)
        Publisher(scene).run(seconds: 10)
        let bytes = scene.shareBytes
        scene.peers.restartAll()
        #expect(bytes > 300_000 && scene.shareBytes == bytes && scene.ownerRouter.ledger[scene.owner].ownBytes == 0)
    }

    @Test func theBacklogIsStillShownAfterTheTargetHasChanged() throws {
        let scene = SubscriptionScene(.twoCells)
        scene.router(of: scene.subscriber).ledger.apply([scene.subscriber: [.storedMegabytes: 0]])
        let publisher = Publisher(scene)
        publisher.run(seconds: 5)
        scene.must("events:PutTargets", scene.target(nil, letterQueue("q", of: scene)))
        let waiting = try scene.described()["waiting"]?.integer
        #expect(scene.received.isEmpty && !publisher.accepted.isEmpty)
        #expect(waiting == publisher.accepted.count)
    }

    @Test func aSubscriberThatIsAwayLosesNothingWhileThereIsRoom() throws {
        let scene = stuck(.twoCells)
        let publisher = Publisher(scene)
        publisher.run(seconds: 28)
        scene.peers.run(.seconds(600))
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("laggingSince"))
        scene.setSuspended(false)
        scene.peers.run(.seconds(120))
        #expect(publisher.refusals == [] && scene.keptCount() == 0)
        #expect(scene.received.count == 112)
        #expect(try scene.described()["laggingSince"] == nil)
    }

    @Test(arguments: [Placement.oneCell, .twoCells])
    func aBurstBesideAHealthySubscriberThrottlesThePublisher(placement: Placement) {
        let scene = SubscriptionScene(placement)
        scene.limitDisk(toMegabytes: 6)
        scene.choose("dropOldest")
        let publisher = Publisher(scene)
        for _ in 0..<40 { publisher.put(kilobytes: 100) }
        scene.peers.run(.seconds(30))
        scene.limitDisk(toMegabytes: 100)
        scene.peers.run(.seconds(120))
        #expect(!publisher.refusals.isEmpty && scene.keptCount() == 0)
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
    }

    @Test func theLargestEventFindsRoom() {
        let scene = stuck()
        scene.limitDisk(toMegabytes: 8)
        scene.choose("dropOldest")
        let publisher = Publisher(scene)
        for _ in 0..<10 {
            scene.peers.run(.seconds(2))
            publisher.put(kilobytes: 1_040)
        }
        scene.peers.run(.seconds(5))
        #expect(publisher.refusals == [] && scene.shareBytes <= 4 << 20)
    }

    @Test func aFullShareLeavesTheOwnerItsStorage() {
        let scene = stuck()
        scene.must("sqs:CreateQueue", "'QueueName':'work'", by: scene.owner)
        #expect(staysRefused(Publisher(scene)))
        let body = String(repeating: "x", count: 200_000)
        for _ in 0..<4 { scene.must("sqs:SendMessage", "'QueueUrl':'work','MessageBody':'\(body)'", by: scene.owner) }
    }

    @Test func theOwnersOwnDataEvictsNothingOfASubscriber() throws {
        let scene = stuck()
        scene.choose("dropOldest")
        scene.must("sqs:CreateQueue", "'QueueName':'work'", by: scene.owner)
        Publisher(scene).run(seconds: 5)
        scene.ownerRouter.ledger[scene.owner].store(1 << 20)
        let response = scene.text("sqs:SendMessage", "'QueueUrl':'work','MessageBody':'x'", by: scene.owner)
        #expect(try response.contains("storedMegabytes is 1") && scene.described()["waiting"]?.integer == 20)
    }

    @Test(arguments: [true, false]) func replacingItsTargetGainsASubscriberNoRoom(byDisk: Bool) {
        let scene = SubscriptionScene(.twoCells)
        if !byDisk { scene.peers.peers.queues.maximumDeliveries = 30 }
        scene.peers.restartAll()
        if byDisk { scene.limitDisk() }
        scene.choose("dropOldest")
        scene.router(of: scene.subscriber).ledger.apply([scene.subscriber: [.storedMegabytes: 0]])
        let publisher = Publisher(scene)
        for round in 1...8 {
            publisher.run(seconds: 15, kilobytes: 16)
            scene.must("events:PutTargets", scene.target(nil, letterQueue("q\(round)", of: scene)))
        }
        #expect(publisher.refusals == [] && (!byDisk || scene.shareBytes < 2 << 20))
    }

    @Test func theOwnerChoosesForARuleAndItsWaitingDeliveries() throws {
        let scene = stuck(.twoCells)
        let publisher = Publisher(scene)
        #expect(staysRefused(publisher))
        #expect(scene.ownerRouter.targets.room.evictions.obstructing.count == 1)
        let store = scene.peers.machines[scene.cell(of: scene.owner)].store
        store.faults.isFull = true
        scene.choose("dropOldest")
        store.faults.isFull = false
        let changed = publisher.now
        publisher.run(seconds: 5)
        #expect(try !publisher.isRefused(after: changed) && scene.described()["missing"] != nil)
        #expect(scene.ownerRouter.targets.room.evictions.obstructing == [])
        scene.choose("refuseNew")
        #expect(staysRefused(publisher))
    }

    @Test func aReplayLeavesHalfOfAShareToLiveEvents() throws {
        let scene = SubscriptionScene(.twoCells)
        scene.must("events:CreateArchive", "'ArchiveName':'all','EventSourceArn':'\(scene.central)'", by: scene.owner)
        let publisher = Publisher(scene)
        let start = publisher.now.milliseconds / 1_000
        publisher.run(seconds: 10, kilobytes: 100)
        scene.peers.run(.seconds(70))
        #expect(scene.received.count == 40)
        scene.limitDisk(toMegabytes: 6 + scene.ownerRouter.ledger[scene.owner].archivedBytes >> 20)
        scene.setSuspended(true)
        scene.must(
            "events:StartReplay",
            "'ReplayName':'again','EventSourceArn':'arn:aws:events:us-east-1:\(scene.owner):archive/all',"
                + "'EventStartTime':\(start - 1),'EventEndTime':\(start + 20),'Destination':{'Arn':'\(scene.central)'}",
            by: scene.owner
        )
        scene.peers.run(.seconds(60))
        let state = { scene.text("events:DescribeReplay", "'ReplayName':'again'", by: scene.owner) }
        #expect(state().contains("half full"), "\(state())")
        publisher.run(seconds: 10)
        #expect(publisher.refusals == [])
        scene.setSuspended(false)
        scene.peers.run(.seconds(180))
        #expect(state().contains("COMPLETED") && scene.received.count == 80)
    }

    @Test(arguments: [4, 40]) func aBacklogFollowsTheRateOfItsSubscriber(kilobytes: Int) {
        let scene = SubscriptionScene(.twoCells)
        scene.router(of: scene.subscriber).ledger.apply([scene.subscriber: [.kilobytesPerSecond: 32]])
        let publisher = Publisher(scene)
        for _ in 0..<2_000 / kilobytes { publisher.put(kilobytes: kilobytes) }
        // Half of the rate is left for the burst, which then takes 140 s.
        publisher.run(seconds: 180, kilobytes: 4)
        #expect(publisher.refusals == [] && Set(scene.received) == Set(publisher.accepted.keys))
        let refused = scene.router(of: scene.subscriber).ledger[scene.subscriber].refusals[.kilobytesPerSecond] ?? 0
        #expect(refused < 3 * publisher.accepted.count, "the backlog stays off the link")
    }

    @Test(arguments: [Placement.oneCell, .twoCells]) func onlyTheOwnerChooses(placement: Placement) throws {
        let scene = SubscriptionScene(placement)
        let resource = "'ResourceARN':'\(scene.rule)'"
        let tags = "'Tags':[{'Key':'busbar:when-full','Value':'refuseNew'}]"
        let many = (0..<50).map { "{'Key':'k\($0)','Value':'v'}" }.joined(separator: ",")
        scene.must("events:TagResource", "\(resource),'Tags':[\(many)]")
        #expect(try scene.described()["whenFull"] == "refuseNew")
        scene.choose("dropOldest")
        let attempts = [
            ("events:TagResource", "\(resource),\(tags)"),
            ("events:UntagResource", "\(resource),'TagKeys':['busbar:when-full']"),
            ("events:PutRule", scene.ruleFields("shop").replacing("'Name':'r'", with: "'Name':'s'") + ",\(tags)"),
        ]
        for (operation, fields) in attempts {
            #expect(scene.text(operation, fields).contains("Only the account that owns the bus"), "\(operation)")
        }
        scene.must("events:PutRule", scene.ruleFields("shop"))
        #expect(try scene.described()["whenFull"] == "dropOldest")
        #expect(!scene.text("events:ListTagsForResource", resource).contains("when-full"))
        #expect(scene.text("events:ListTagsForResource", resource, by: scene.owner).contains("when-full"))
        let wrong = "\(resource),\(tags.replacing("refuseNew", with: "dropNewest"))"
        #expect(scene.text("events:TagResource", wrong, by: scene.owner).contains("refuseNew or dropOldest"))
        let onBus = "'ResourceARN':'\(scene.central)',\(tags)"
        #expect(scene.text("events:TagResource", onBus, by: scene.owner).contains("applies to rules"))
    }

    @Test func anEdgeKeepsTheBackPressureOfItsUplink() throws {
        let scene = stuck(.ownerOnEdge)
        scene.peers.adjust = { _, plan in plan.router.peers?.isEdge = !plan.uplinks.isEmpty }
        scene.peers.restartAll()
        scene.limitDisk()
        #expect(staysRefused(Publisher(scene)) && scene.keptCount() == 0)
    }

    /// The limit is the owner's quota, or that of each queue towards another cell.
    @Test(arguments: [true, false]) func oneClosedShopNeedNotStopABroadcast(byQuota: Bool) {
        let peers = PeerScene()
        if !byQuota { peers.peers.queues.maximumDeliveries = 100 }
        peers.addCell([PeerScene.b])
        peers.addCell([PeerScene.a])
        peers.addCell([PeerScene.c], uplinkTo: [0])
        peers.run(.seconds(700))
        let scene = SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.a)
        let central = peers.bus(scene.owner, "central")
        peers.putRule("shops", on: central, of: 0, to: peers.bus(PeerScene.c).arn)
        if byQuota { scene.limitOwner(toMegabytes: 1) }
        peers.world.network.part([peers.machines[2]], [peers.machines[0]])
        let publisher = Publisher(scene)
        #expect(staysRefused(publisher), "the owner's own rules keep their back pressure")
        scene.choose("dropOldest", forRule: central.ruleARN("shops"))
        #expect(!staysRefused(publisher) && (scene.keptCount() == 0) == byQuota)
        #expect(!byQuota || scene.ownerRouter.ledger[scene.owner].storedBytes < 2 << 20, "the tag earns no share")
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("\(PeerScene.c)"))
    }

    @Test func aSubscriberGetsItsShareOfTheRules() {
        let peers = PeerScene()
        peers.router.quotas.rulesPerBus = 9
        peers.addCell([PeerScene.a, PeerScene.b, PeerScene.c])
        let first = SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.a)
        let second = SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.c, name: "c")
        func create(_ scene: SubscriptionScene, by account: AccountID) -> Int {
            (0..<9).count { number in
                let fields = scene.ruleFields("shop").replacing("'\(scene.name)'", with: "'\(account)-\(number)'")
                return scene.text("events:PutRule", fields, by: account).contains("RuleArn")
            }
        }
        #expect(create(first, by: first.subscriber) == 3)
        #expect(create(second, by: second.subscriber) == 1)
        #expect(create(first, by: first.owner) == 3)
        first.must("events:PutRule", first.ruleFields("changed"))
    }

    @Test func aSubscriberGetsItsShareOfTheOwnersMemory() {
        let scene = SubscriptionScene(.oneCell)
        let budget = scene.ownerRouter.catalog.budget
        let used = budget[scene.owner].bytes(for: .resources)
        budget.limits.accountResources = used + 200_000
        let fields = { (number: Int) in
            scene.ruleFields(String(repeating: "s", count: 2_000)).replacing("'Name':'r'", with: "'Name':'r\(number)'")
        }
        let refusal = (0..<100).lazy.map { scene.text("events:PutRule", fields($0)) }.first { !$0.contains("RuleArn") }
        #expect(refusal?.contains("their share of the memory") == true)
        #expect((50_000...100_000).contains(budget[scene.owner].bytes(for: .resources) - used))
        scene.must("events:PutRule", fields(100), by: scene.owner)
    }

    @Test func theLargestBacklogsShrinkToACommonSize() {
        var dice = SeededGenerator(seed: 1)
        for _ in 0..<500 {
            let sizes = (0...dice.next() % 6).map { _ in Int(dice.next() % 50) }
            let wanted = Int(dice.next() % UInt64(sizes.reduce(1, +)))
            let freed = { (level: Int) in sizes.reduce(0) { $0 + max(0, $1 - level) } }
            let level = Evictions.level(of: sizes, freeing: wanted)
            #expect(freed(level) >= wanted && (wanted == 0 || freed(level + 1) < wanted), "\(sizes) \(wanted)")
        }
    }
}
