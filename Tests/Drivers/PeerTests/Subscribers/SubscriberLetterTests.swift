import Accounting
import Assembly
import Delivery
import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import Router
import RuleCatalog
import SansIO
import ServiceKit
import Simulation
import StorePorts
import Testing

/// The kept letters of subscribers, and the periods of those that were discarded (decision 97).
@Suite struct SubscriberLetterTests {
    /// An owner with a small disk and a letter of its own, and two subscribers whose roles lack their permission. The letters of
    /// the first one may be evicted.
    private func failing() -> [SubscriptionScene] {
        let peers = PeerScene()
        peers.addCell([PeerScene.a, PeerScene.b])
        peers.addCell([PeerScene.c])
        let scenes = [
            SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.a),
            SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.c, name: "c"),
        ]
        scenes[0].limitDisk()
        scenes[0].choose("dropOldest")
        scenes[0].keepOwnLetter()
        for scene in scenes { scene.permitRole(scene.inbox + "x") }
        return scenes
    }

    private func numbers(in pages: [JSONObject]) throws -> [Int] {
        try pages.flatMap { $0["letters"]?.array ?? [] }.compactMap { letter in
            let event = try JSONValue(parsing: Array((letter.object?["event"]?.string ?? "").utf8))
            return event.object?["detail"]?.object?["n"]?.string.flatMap { Int($0) }
        }
    }

    @Test func aFloodOfLettersEvictsOnlyItsOwn() throws {
        let scenes = failing()
        let (loud, quiet) = (scenes[0], scenes[1])
        let publisher = Publisher(loud)
        publisher.run(seconds: 1)
        quiet.permitRole(quiet.inbox)
        publisher.run(seconds: 80)
        #expect(loud.keptCount("default") == 1 && publisher.refusals == [])
        #expect(loud.shareBytes <= 2 << 20)
        #expect(try quiet.redrive() == 4)
        #expect(try quiet.expectNoSilentLoss(of: publisher, received: quiet.received) == 0)

        loud.peers.restartAll()
        loud.permitRole(loud.inbox)
        try loud.redrive()
        let lost = try loud.expectNoSilentLoss(of: publisher, received: loud.received)
        let counted = "'count':\(lost),"
        #expect(lost > 100 && loud.text("inspect:DescribeSubscription", "'rule':'\(loud.rule)'").contains(counted))
        #expect(loud.text("inspect:ListSubscribers", "'bus':'central'", by: loud.owner).contains(counted))
    }

    @Test func lettersFillTheShareOfTheirSubscriberAndStay() throws {
        let scene = SubscriptionScene(.twoCells)
        scene.limitOwner(toMegabytes: 1)
        scene.limitDisk()
        scene.permitRole(scene.inbox + "x")
        let publisher = Publisher(scene)
        publisher.run(seconds: 80)
        #expect(publisher.reason.contains(scene.rule) && scene.keptCount() == publisher.accepted.count)
        #expect(scene.shareBytes > 1 << 20 && scene.ownerRouter.ledger[scene.owner].ownBytes == 0)
        scene.permitRole(scene.inbox)
        try scene.redrive()
        #expect(Set(scene.received) == Set(publisher.accepted.keys) && scene.shareBytes == 0)
    }

    @Test(arguments: ["withdrawn", "cancelled"]) func theLettersOfAnEndedSubscriptionRefuseNobody(end: String) {
        let scene = SubscriptionScene(.twoCells)
        scene.limitDisk()
        if end == "withdrawn" {
            scene.allow("events:DescribeRule")
        } else {
            scene.must("inspect:DeleteRoleBindings", "'rule':'\(scene.rule)'")
        }
        let publisher = Publisher(scene)
        publisher.run(seconds: 80)
        #expect(publisher.refusals == [] && (50..<250).contains(scene.keptCount()))
    }

    @Test func theLettersOfARemovedTargetGoBeforeTheOwnerIsRefused() {
        let scene = SubscriptionScene(.oneCell)
        // Only the reserve of another account refuses the owner before the disk is full.
        scene.ownerRouter.ledger.hostedAccounts = 2
        scene.limitDisk()
        scene.permitRole(scene.inbox + "x")
        Publisher(scene).run(seconds: 40)
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']")
        scene.must("sqs:CreateQueue", "'QueueName':'work'", by: scene.owner)
        #expect(scene.keptCount() == 160)
        let send = "'QueueUrl':'work','MessageBody':'\(String(repeating: "x", count: 100_000))'"
        let refusal = (0..<50).lazy.map { _ in scene.text("sqs:SendMessage", send, by: scene.owner) }
            .first { !$0.contains("MessageId") }
        #expect(refusal?.contains("storedMegabytes") == true && scene.keptCount() == 0)
        #expect(scene.ownerRouter.ledger[scene.owner].ownBytes > 2_500_000)
    }

    @Test(arguments: [false, true]) func evictedEventsCountAsDiscarded(isOffline: Bool) throws {
        let scene = SubscriptionScene(.twoCells)
        scene.limitDisk()
        scene.choose("dropOldest")
        if isOffline {
            scene.peers.crash(scene.cell(of: scene.subscriber))
        } else {
            scene.permitRole(scene.inbox + "x")
        }
        let publisher = Publisher(scene)
        publisher.run(seconds: 150)
        scene.peers.run(.seconds(120))
        let waiting = scene.ownerRouter.targets.delivery.waiting.reduce(0) { $0 + Int($1.parked.count) }
        let evicted = publisher.accepted.count - waiting - scene.keptCount()
        let health = try scene.call("inspect:ListTargetHealth", "", by: scene.owner).get()
        let discarded = try #require(health?["targets"]?.array?.first?.object?["discarded"]?.integer)
        // A count of the queue can miss a letter that arrives meanwhile.
        #expect(evicted > 200 && (0...2).contains(evicted - discarded))
    }

    @Test func aSubscriberNeverEvictsTheOwnersLargerLetters() {
        let scene = failing()[0]
        for _ in 0..<8 { scene.peers.put(String(repeating: "x", count: 30_000), by: scene.owner, on: 0) }
        scene.peers.run(.seconds(1))
        let publisher = Publisher(scene)
        publisher.run(seconds: 20)
        publisher.put(kilobytes: 500)
        scene.peers.run(.seconds(70))
        #expect(scene.keptCount("default") == 9)
    }

    @Test func theOwnerReplaysTheMissingPeriodToTheRule() throws {
        let scenes = failing()
        let (scene, other) = (scenes[0], scenes[1])
        other.permitRole(other.inbox)
        scene.must("events:CreateArchive", "'ArchiveName':'all','EventSourceArn':'\(scene.central)'", by: scene.owner)
        let publisher = Publisher(scene)
        scene.limitDisk(toMegabytes: 8)
        publisher.run(seconds: 12, kilobytes: 80)
        scene.limitDisk(toMegabytes: 100)
        scene.permitRole(scene.inbox)
        try scene.redrive()
        let period = try #require(try scene.described()["missing"]?.array?.first?.object)
        let seconds = { (name: String) in (period[name]?.integer ?? 0) / 1_000 }
        scene.must(
            "events:StartReplay",
            "'ReplayName':'gap','EventSourceArn':'arn:aws:events:us-east-1:\(scene.owner):archive/all',"
                + "'EventStartTime':\(seconds("from")),'EventEndTime':\(seconds("until")),"
                + "'Destination':{'Arn':'\(scene.central)','FilterArns':['\(scene.rule)']}",
            by: scene.owner
        )
        scene.peers.run(.seconds(60))
        #expect(Set(scene.received) == Set(publisher.accepted.keys))
        #expect(other.received.count == publisher.accepted.count)
    }

    @Test(arguments: [1, 3, 100]) func theOwnerSeesOneQueue(limit: Int) throws {
        let scene = failing()[0]
        scene.limitDisk(toMegabytes: 100)
        let central = scene.peers.bus(scene.owner, "central")
        scene.peers.putRule("own", on: central, of: 0, to: "arn:aws:sqs:us-east-1:\(scene.owner):gone")
        Publisher(scene).run(seconds: 2, kilobytes: 150)
        let queue = "'queue':'kept:bus/central','limit':\(limit)"
        let all = try numbers(in: scene.pages("PeekDeadLetters", queue, by: scene.owner))
        #expect(all == (1...8).flatMap { [$0, $0, $0] })
        #expect(try numbers(in: scene.pages("PeekSubscriptionLetters", "'rule':'\(scene.rule)'")) == Array(1...8))
        let listed = scene.text("inspect:ListDeadLetterQueues", "", by: scene.owner)
        #expect(listed.contains("kept:bus/central','messages':24") && !listed.contains("@"))
        let partition = "'queue':'kept:bus/central@\(scene.subscriber)'"
        #expect(scene.text("inspect:PeekDeadLetters", partition, by: scene.owner).hasPrefix("Validation"))
        _ = try scene.pages("PurgeDeadLetters", queue, by: scene.owner)
        #expect(scene.keptCount() == 0)
    }

    @Test func lettersAndMissingPeriodsMoveWithTheOwner() throws {
        let move = AccountMoveScene()
        let scene = SubscriptionScene(move.peers, owner: move.a, subscriber: move.c)
        scene.limitDisk()
        scene.choose("dropOldest")
        scene.permitRole(scene.inbox + "x")
        let publisher = Publisher(scene)
        publisher.run(seconds: 70)
        move.peers.run(.seconds(3))
        var offer = MoveOffer(now: scene.ownerRouter.now, origin: 1, bytes: 0)
        for one in scene.ownerRouter.durableServices.all { one.addRequirements(of: move.a, to: &offer) }
        #expect(offer.services["missing-periods"] != nil)
        try move.begin()
        move.peers.run(.seconds(60))
        try #require(move.hosts == [1])
        scene.permitRole(scene.inbox)
        try scene.redrive()
        #expect(try scene.expectNoSilentLoss(of: publisher, received: scene.received) > 0)
    }

    @Test(
        arguments: [SubscriptionScene.Placement.oneCell, .twoCells],
        ["StringEquals':{'events:detail-type':'secret", "StringNotEquals':{'events:detail-type':'t"]
    )
    func aDenyOnOneTypeHoldsBackOnlyItsLetters(placement: SubscriptionScene.Placement, condition: String) throws {
        let scene = SubscriptionScene(placement)
        scene.permitRole(scene.inbox + "x")
        let publisher = Publisher(scene)
        for type in ["t", "secret", "t"] { publisher.put(kilobytes: 0, detailType: type) }
        scene.peers.run(.seconds(2))
        scene.permitRole(scene.inbox)
        let pattern = SubscriptionScene.quoted("{'source':['shop'],'detail-type':['t']}")
        scene.must("events:PutRule", "'Name':'r',\(scene.onBus),'EventPattern':\(pattern)")
        scene.denyAnn("'Action':'events:PutEvents','Resource':'*','Condition':{'\(condition)'}}")
        #expect(try scene.redrive(user: "ann") == 2)
        #expect(scene.received.sorted() == ["1", "3"] && scene.keptCount() == 1)
    }

    @Test func everNewRulesTakeBoundedMemory() {
        let scene = SubscriptionScene(.oneCell)
        let missing = scene.ownerRouter.keptLetters.missing
        let lose = { (numbers: Range<Int>) -> Int in
            for number in numbers { missing.note([], ofRule: "r\(number)", of: scene.owner, to: scene.subscriber) }
            scene.peers.run(.seconds(5))
            return scene.ownerRouter.catalog.budget[scene.owner].bytes(for: .resources)
        }
        #expect(lose(0..<200) == lose(200..<400))
        #expect(missing.periods(ofRule: "r399", of: scene.owner, to: scene.subscriber).map(\.count) == [336])
        #expect(missing.periods(ofRule: "r399", of: scene.owner, to: PeerScene.c) == [])
    }

    @Test func periodsCoverEveryEventAndStayFew() throws {
        var dice = SeededGenerator(seed: 1)
        var record = MissingPeriods()
        let times = (0..<300).map { _ in Timestamp(milliseconds: Int64(dice.next() % 1_000_000_000) - 1_000_000) }
        for time in times { record.add(MissingPeriod(eventAt: time, discardedAt: .zero)) }
        #expect(record.periods.count == 8 && record.periods.reduce(0) { $0 + $1.count } == 300)
        #expect(times.allSatisfy { time in record.periods.contains { $0.from <= time && time < $0.until } })
        #expect(MissingPeriods(record.object) == record)
    }
}
