import Accounting
import Assembly
import EventModel
import Foundation
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import TestSupport
import Testing

/// A bus with subscribers of which some get into trouble.
///
/// `BUSBAR_SUBSCRIBER_SEEDS` sets the number of seeds, and `BUSBAR_SUBSCRIBER_REPLAY` lists the only ones to run.
@Suite struct SubscriberWorkloadTests {
    private static let batches = 2

    @Test(arguments: 0..<batches) func noSubscriberHurtsTheOwnerOrTheOthers(batch: Int) throws {
        let count = TestScale.count(6, long: 120, variable: "BUSBAR_SUBSCRIBER_SEEDS")
        let listed = ProcessInfo.processInfo.environment["BUSBAR_SUBSCRIBER_REPLAY"]?.split(separator: ",")
        let seeds = try listed?.map { try #require(Int($0)) } ?? Array(1...count)
        for seed in seeds where seed % Self.batches == batch {
            try SubscriberWorkload(seed: UInt64(seed)).run()
        }
    }
}

/// The owner has 1 MB on a small disk. The first subscriber can move, and the last one is always healthy. With half of the seeds, the owner
/// lets the events of all subscribers be evicted.
private final class SubscriberWorkload {
    enum Place: CaseIterable { case sameCell, otherCell, edge }

    enum Trouble: CaseIterable { case healthy, slow, full, suspended, removed, misconfigured, offline, moving }

    struct Subscriber {
        let scene: SubscriptionScene
        let place: Place
        let trouble: Trouble
        let cell: Int
        var account: AccountID { scene.subscriber }
    }

    private static let diskMegabytes = 12

    private var evicts: Bool { seed / 2 % 2 == 0 }
    private var dice: SeededGenerator
    private let seed: UInt64
    private let move: AccountMoveScene
    private var peers: PeerScene { move.peers }
    private let owner: AccountID
    private let ownerCell: Int
    private var subscribers: [Subscriber] = []
    private var consumed: [AccountID: [String]] = [:]
    private var quotas: [AccountID: [Quota: Int]] = [:]

    init(seed: UInt64) throws {
        self.seed = seed
        dice = SeededGenerator(seed: seed)
        move = AccountMoveScene(seed: seed)
        ownerCell = 1 + Int(seed % 2)
        owner = ownerCell == 1 ? move.b : move.c
        var plans = [(account: move.a, place: Place.otherCell, cell: 0)]
        for number in 1...3 {
            let account = try #require(AccountID("90000000000\(number)"))
            let place = pick(Place.allCases)
            plans.append((account, place, add(account, at: place)))
        }
        // A new account is given time to create its buses.
        peers.run(.seconds(700))
        for (index, plan) in plans.enumerated() {
            var troubles = Trouble.allCases.filter { $0 != .moving && ($0 != .offline || plan.place != .sameCell) }
            if index == 0 { troubles += [.moving, .moving, .moving] }
            let scene = SubscriptionScene(
                peers,
                owner: owner,
                subscriber: plan.account,
                name: index == 0 ? "r" : "r\(index)"
            )
            let trouble = index == plans.count - 1 ? .healthy : pick(troubles)
            subscribers.append(Subscriber(scene: scene, place: plan.place, trouble: trouble, cell: plan.cell))
        }
    }

    private var comment: Comment {
        "seed \(seed): \(subscribers.map { "\($0.trouble) at \($0.place)" }.joined(separator: ", "))"
    }

    private func pick<Value>(_ values: [Value]) -> Value { values[Int(dice.next() % UInt64(values.count))] }

    private func add(_ account: AccountID, at place: Place) -> Int {
        guard place == .sameCell else { return peers.addCell([account], uplinkTo: place == .edge ? [ownerCell] : []) }
        peers.host(peers.hosted[ownerCell].union([account]), on: ownerCell)
        peers.renew(ownerCell, for: peers.hosted[ownerCell].union(ownerCell == 1 ? [move.a] : []))
        peers.claim([account], by: ownerCell)
        return ownerCell
    }

    private func set(_ own: [Quota: Int], of account: AccountID) {
        quotas[account] = own
        for index in peers.machines.indices { peers.cell(index).router.ledger.apply(quotas) }
    }

    private func setTroubled(_ isTroubled: Bool, _ subscriber: Subscriber) throws {
        let (scene, account, cell) = (subscriber.scene, subscriber.account, subscriber.cell)
        switch subscriber.trouble {
        case .healthy: break
        case .slow where subscriber.place != .sameCell: set(isTroubled ? [.kilobytesPerSecond: 16] : [:], of: account)
        case .slow: set(isTroubled ? [.storedMegabytes: 1] : [:], of: account)
        case .full: set(isTroubled ? [.storedMegabytes: 0] : [:], of: account)
        case .suspended: scene.setSuspended(isTroubled)
        case .removed:
            peers.host(
                isTroubled ? peers.hosted[cell].subtracting([account]) : peers.hosted[cell].union([account]),
                on: cell
            )
            // This also tells the hub.
            if subscriber.place == .edge { peers.cell(cell).host(peers.hosted[cell]) }
        case .misconfigured: scene.permitRole(isTroubled ? scene.inbox + "x" : scene.inbox)
        case .offline: setCut(isTroubled, cell, from: ownerCell)
        case .moving:
            // The move stalls while nobody serves the account.
            if isTroubled { try move.freeze() }
            setCut(isTroubled, 0, from: 1)
        }
    }

    private func setCut(_ isCut: Bool, _ first: Int, from second: Int) {
        let (left, right) = ([peers.machines[first]], [peers.machines[second]])
        if isCut { peers.world.network.part(left, right) } else { peers.world.network.heal(left, right) }
    }

    func run() throws {
        let first = subscribers[0].scene
        let publisher = Publisher(first)
        set([.storedMegabytes: 1], of: owner)
        first.limitDisk(toMegabytes: Self.diskMegabytes)
        if evicts { for subscriber in subscribers { subscriber.scene.choose("dropOldest") } }
        first.must("events:CreateEventBus", "'Name':'own'", by: owner)
        peers.putRule("own", on: peers.bus(owner, "own"), of: ownerCell, to: "arn:aws:sqs:us-east-1:\(owner):gone")
        peers.put("own", by: owner, on: ownerCell, bus: "own")
        publisher.run(seconds: 3)
        for subscriber in subscribers { try setTroubled(true, subscriber) }
        try publish(by: publisher)
        if pick([true, false]) {
            peers.run(.seconds(2))
            peers.crash(ownerCell)
            peers.restart(ownerCell)
            set([.storedMegabytes: 1], of: owner)
            first.limitDisk(toMegabytes: Self.diskMegabytes)
            try publish(by: publisher)
        }
        for subscriber in subscribers { try setTroubled(false, subscriber) }
        first.limitDisk(toMegabytes: 1_000)
        peers.run(.seconds(600))
        #expect(first.keptCount("own") == 1, comment)
        for subscriber in subscribers {
            let shown = try subscriber.scene.letterCount()
            let redriven = try subscriber.scene.redrive()
            #expect(shown == redriven, comment)
            peers.run(.seconds(5))
            let lost = try subscriber.scene.expectNoSilentLoss(
                of: publisher,
                received: consumed[subscriber.account, default: []] + subscriber.scene.received,
                comment
            )
            if subscriber.trouble == .healthy { #expect(redriven == 0 && lost == 0, comment) }
            #expect(evicts || lost == 0, comment)
        }
    }

    /// Keeps the queue of a subscriber from filling the owner's disk.
    private func consume(by account: AccountID) {
        let messages = peers.drain(account, on: ownerCell, queue: "received")
        consumed[account, default: []] += messages.compactMap {
            (try? JSONValue(parsing: $0.content.body))?.object?["detail"]?.object?["n"]?.string
        }
        guard !messages.isEmpty else { return }
        let queue = QueueKey(region: "us-east-1", account: account, name: "received")
        peers.cell(ownerCell).router.queues.delete(messages.map(\.key), from: queue) { _ in }
    }

    private func publish(by publisher: Publisher) throws {
        let refused = publisher.refusals.count
        for _ in 0..<30 {
            publisher.run(seconds: 3, kilobytes: 16)
            for subscriber in subscribers where subscriber.place == .sameCell && subscriber.trouble == .healthy {
                consume(by: subscriber.account)
            }
        }
        let troubled = subscribers.filter { $0.trouble != .healthy }
        #expect(peers.cell(ownerCell).router.ledger[owner].ownBytes < 10_000, comment)
        guard publisher.refusals.count > refused else { return }
        #expect(!evicts && troubled.contains { publisher.reason.hasPrefix("Subscriber \($0.account) ") }, comment)
    }
}
