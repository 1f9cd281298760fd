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

/// What happens when the backlog of a subscriber fills the storage of the bus's owner (decision 97).
@Suite struct SubscriberBacklogTests {
    typealias Placement = SubscriptionScene.Placement

    private static let subscriberAway: [Placement] = [.oneCell, .twoCells, .subscriberOnEdge]

    /// An owner with 1 MB, and a suspended subscriber.
    private func stuck(_ placement: Placement = .oneCell) -> SubscriptionScene {
        let scene = SubscriptionScene(placement)
        scene.limitOwner(toMegabytes: 1)
        scene.setSuspended(true)
        return scene
    }

    private func letterQueue(_ name: String, of scene: SubscriptionScene) -> String {
        ",'DeadLetterConfig':{'Arn':'arn:aws:sqs:us-east-1:\(scene.subscriber):\(name)'}"
    }

    /// Whether the bus still refuses events after a subscriber would have given way.
    private func staysRefused(_ publisher: Publisher) -> Bool {
        let start = publisher.now
        publisher.run(seconds: 80)
        return publisher.isRefused(after: start + SubscriptionScene.longestRefusal)
    }

    @Test(arguments: subscriberAway) func aSubscriberGivesWayAfterTheStatedTime(placement: Placement) throws {
        let scene = stuck(placement)
        let publisher = Publisher(scene)
        let start = publisher.now
        publisher.run(seconds: 58)
        #expect(!publisher.refusals.isEmpty && scene.keptCount() == 0)
        publisher.run(seconds: 30)
        #expect(!publisher.isRefused(after: start + SubscriptionScene.longestRefusal))
        let letters = scene.text("inspect:PeekDeadLetters", "'queue':'kept:bus/central','limit':1", by: scene.owner)
        #expect(letters.contains("RESOURCE_LIMIT_EXCEEDED") && letters.contains("gave way"))
        #expect(letters.contains(#"\'n\':\'1\'"#), "the oldest go first")
        scene.setSuspended(false)
        scene.peers.run(.seconds(120))
        #expect(try scene.redrive() > 0)
        scene.peers.run(.seconds(10))
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
        #expect(try scene.described()["missing"] == nil)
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
        scene.limitOwner(toMegabytes: 1)
        let publisher = Publisher(scene)
        publisher.run(seconds: 70, kilobytes: 1)
        for _ in 0..<30 { publisher.put(kilobytes: 100) }
        scene.peers.run(.seconds(30))
        #expect(!publisher.refusals.isEmpty && scene.keptCount() == 0)
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
    }

    @Test func theLargestEventFindsRoom() {
        let scene = stuck()
        scene.limitOwner(toMegabytes: 2)
        let publisher = Publisher(scene)
        publisher.run(seconds: 66)
        let start = publisher.now
        for _ in 0..<4 {
            scene.peers.run(.seconds(1))
            publisher.put(kilobytes: 1_040)
        }
        scene.peers.run(.seconds(5))
        #expect(!publisher.isRefused(after: start))
        #expect(scene.ownerRouter.ledger[scene.owner].storedBytes <= 2 << 20)
    }

    @Test func theOwnersOtherWritesFindRoomToo() {
        let scene = stuck()
        scene.must("sqs:CreateQueue", "'QueueName':'work'", by: scene.owner)
        Publisher(scene).run(seconds: 66)
        let body = String(repeating: "x", count: 200_000)
        scene.must("sqs:SendMessage", "'QueueUrl':'work','MessageBody':'\(body)'", by: scene.owner)
        #expect(scene.ownerRouter.ledger[scene.owner].storedBytes <= 1 << 20)
    }

    @Test func nothingGivesWayIfTheOwnerStaysRefusedWithoutIt() {
        let scene = stuck()
        let publisher = Publisher(scene)
        publisher.run(seconds: 5)
        scene.ownerRouter.ledger[scene.owner].store(1 << 20)
        #expect(staysRefused(publisher) && scene.keptCount() == 0)
    }

    @Test func aSuspensionOfTheOwnerIsNoLagOfTheSubscriber() {
        let scene = stuck()
        let publisher = Publisher(scene)
        publisher.run(seconds: 40)
        scene.setSuspended(true, scene.owner)
        scene.peers.run(.seconds(300))
        scene.setSuspended(false, scene.owner)
        publisher.run(seconds: 20)
        #expect(scene.keptCount() == 0)
    }

    @Test(arguments: [true, false]) func replacingItsTargetGainsASubscriberNoTime(byQuota: Bool) {
        let scene = SubscriptionScene(.twoCells)
        if !byQuota { scene.peers.peers.queues.maximumDeliveries = 30 }
        scene.peers.restartAll()
        if byQuota { scene.limitOwner(toMegabytes: 1) }
        scene.router(of: scene.subscriber).ledger.apply([scene.subscriber: [.storedMegabytes: 0]])
        let publisher = Publisher(scene)
        let start = publisher.now
        for round in 1...8 {
            publisher.run(seconds: 15, kilobytes: 32)
            scene.must(
                "events:PutTargets",
                scene.target(nil, letterQueue("q\(round)", of: scene))
            )
        }
        let late = publisher.refusals.count { $0 > start + SubscriptionScene.longestRefusal }
        #expect(late == 0)
    }

    @Test func theOwnerChoosesForARuleAndItsWaitingDeliveries() throws {
        let scene = stuck(.twoCells)
        scene.choose("refuseNew")
        let publisher = Publisher(scene)
        #expect(staysRefused(publisher) && scene.keptCount() == 0)
        #expect(scene.ownerRouter.targets.laggards.obstructing.count == 1)
        scene.choose("dropOldest")
        scene.peers.run(.seconds(3))
        let changed = publisher.now
        publisher.run(seconds: 5)
        #expect(!publisher.isRefused(after: changed) && scene.keptCount() > 0)
        #expect(scene.ownerRouter.targets.laggards.obstructing == [])
    }

    @Test(arguments: [Placement.oneCell, .twoCells]) func onlyTheOwnerChooses(placement: Placement) throws {
        let scene = SubscriptionScene(placement)
        let resource = "'ResourceARN':'\(scene.rule)'"
        let tags = "'Tags':[{'Key':'busbar:when-full','Value':'refuseNew'}]"
        let many = (0..<50).map { "{'Key':'k\($0)','Value':'v'}" }.joined(separator: ",")
        scene.must("events:TagResource", "\(resource),'Tags':[\(many)]")
        #expect(try scene.described()["whenFull"] == "dropOldest")
        scene.choose("refuseNew")
        let attempts = [
            ("events:TagResource", "\(resource),\(tags)"),
            ("events:UntagResource", "\(resource),'TagKeys':['busbar:when-full']"),
            ("events:PutRule", scene.ruleFields("shop").replacing("'Name':'r'", with: "'Name':'s'") + ",\(tags)"),
        ]
        for (operation, fields) in attempts {
            #expect(scene.text(operation, fields).contains("Only the account that owns the bus"), "\(operation)")
        }
        scene.must("events:PutRule", scene.ruleFields("shop"))
        #expect(try scene.described()["whenFull"] == "refuseNew")
        #expect(!scene.text("events:ListTagsForResource", resource).contains("when-full"))
        #expect(scene.text("events:ListTagsForResource", resource, by: scene.owner).contains("when-full"))
        let wrong = "\(resource),\(tags.replacing("refuseNew", with: "dropNewest"))"
        #expect(scene.text("events:TagResource", wrong, by: scene.owner).contains("refuseNew or dropOldest"))
        let onBus = "'ResourceARN':'\(scene.central)',\(tags)"
        #expect(scene.text("events:TagResource", onBus, by: scene.owner).contains("applies to rules"))
    }

    @Test func aSubscriptionOfAnEarlierReleaseKeepsItsBackPressure() throws {
        let scene = SubscriptionScene(.oneCell)
        let catalog = scene.ownerRouter.catalog
        let bus = scene.peers.bus(scene.owner, "central")
        var rule = try #require(catalog.state.rule("r", on: bus))
        rule.targets[0].givesWay = false
        let revision = TargetRevision(bus: bus, rule: "r", target: rule.targets[0])
        catalog.write(whilePaused: [.revision(key: revision.target.key, revision), .rule(bus, name: "r", rule)]) { _ in
        }
        scene.peers.run(.seconds(1))
        scene.peers.restartAll()
        scene.must("events:PutTargets", scene.target(nil, letterQueue("q", of: scene)))
        #expect(try scene.described()["whenFull"] == "refuseNew")
        scene.limitOwner(toMegabytes: 1)
        scene.setSuspended(true)
        #expect(staysRefused(Publisher(scene)) && scene.keptCount() == 0)
        #expect(scene.ownerRouter.targets.laggards.obstructing.count == 1)
    }

    @Test func anEdgeKeepsTheBackPressureOfItsUplink() throws {
        let scene = stuck(.ownerOnEdge)
        scene.peers.adjust = { _, plan in plan.router.peers?.isEdge = !plan.uplinks.isEmpty }
        scene.peers.restartAll()
        scene.limitOwner(toMegabytes: 1)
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
        #expect(!staysRefused(publisher) && scene.keptCount() > 0)
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("\(PeerScene.c)"))
    }

    @Test func aBacklogThatFillsTheDiskGivesWay() {
        let scene = SubscriptionScene(.twoCells)
        scene.setSuspended(true)
        let publisher = Publisher(scene)
        publisher.run(seconds: 5, kilobytes: 1_000)
        scene.peers.run(.seconds(70))
        let store = scene.peers.machines[scene.cell(of: scene.owner)].store
        #expect(scene.keptCount() == 0)
        store.faults.freeBytes = 0
        store.faults.isFull = true
        scene.peers.run(.seconds(10))
        #expect((15 << 20...16 << 20).contains(scene.ownerRouter.ledger[scene.owner].storedBytes))
        store.faults.isFull = false
        store.faults.freeBytes = nil
        scene.peers.run(.seconds(40))
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("'count':4"))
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
            let level = Laggards.level(of: sizes, freeing: wanted)
            #expect(freed(level) >= wanted && (wanted == 0 || freed(level + 1) < wanted), "\(sizes) \(wanted)")
        }
    }
}
