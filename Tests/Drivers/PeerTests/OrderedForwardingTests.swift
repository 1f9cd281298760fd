import AccountMigration
import Assembly
import Cluster
import Delivery
import EventModel
import PeerProtocol
import Queues
import SansIO
import Testing

@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// Order and identity of deliveries between cells. `DeviceOrderTests` has whole chains under faults.
@Suite struct OrderedForwardingTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func forwarding() -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(a, on: 0, to: b)
        return scene
    }

    private func order(by field: String, in scene: PeerScene) {
        scene.cell(0).router.changeTags(
            of: .rule("out", scene.bus(a)),
            set: [EventModel.Tag(key: Rule.orderTag, value: field)],
            remove: []
        ) { _ in }
        scene.run(.milliseconds(50))
    }

    private func verdict(_ event: UInt64, epoch: UInt64, after predecessor: UInt64? = nil, in scene: PeerScene)
        -> String?
    {
        let envelope =
            #"{"version":"0","id":"\#(event)","source":"s","detail-type":"t","account":"\#(a)","#
            + #""time":"2026-01-01T00:00:00Z","region":"us-east-1","resources":[],"detail":{"n":"\#(event)"}}"#
        var entry = ForwardEntry(
            id: DeliveryID(event: event, target: 3),
            sourceAccount: a,
            principal: "arn:aws:iam::\(a):root",
            rule: scene.bus(a).ruleARN("out"),
            bus: scene.bus(b).arn,
            hops: [scene.bus(a).arn],
            envelope: Array(envelope.utf8)
        )
        (entry.epoch, entry.predecessor) = (epoch, predecessor)
        var verdict: PeerVerdict?
        scene.cell(0).forwarder.forward(entry, to: b) { verdict = try? $0.get() }
        scene.run(.seconds(1))
        return verdict?.kind
    }

    @Test func aBusTakesNoEventBeforeItsPredecessorOrAfterItWasGivenUp() {
        let scene = forwarding()
        #expect(verdict(2, epoch: 5, after: 1, in: scene) == "resend")
        #expect(verdict(1, epoch: 5, in: scene) == "accepted")
        #expect(verdict(2, epoch: 5, after: 1, in: scene) == "accepted")
        #expect(verdict(4, epoch: 6, in: scene) == "accepted")
        #expect(verdict(3, epoch: 5, in: scene) == "resend")
        #expect(scene.numbers(b, on: 1) == ["1", "2", "4"])
    }

    @Test func aGapIsCountedAndRaisesTheEpoch() throws {
        let scene = forwarding()
        order(by: "source", in: scene)
        let router = scene.cell(0).router
        let target = try #require(
            router.targets.target(router.catalog.state.existingRule("out", on: scene.bus(a)).targets[0].key)?.target
        )
        let first = router.context.epoch(of: target)
        scene.allow(PeerScene.c, on: b, of: 1)
        scene.put("refused", by: a, on: 0)
        scene.run(.seconds(1))
        #expect(router.statistics.orderGaps == 1 && first > 0 && router.context.epoch(of: target) > first)
    }

    @Test func eventsFromBeforeAChangeOfTheTagGoFirst() {
        let scene = forwarding()
        scene.crash(1)
        for (number, field) in ["source", "detail.n", "source"].enumerated() {
            order(by: field, in: scene)
            scene.put("\(number)", by: a, on: 0)
            scene.run(.seconds(100 / (1 + 20 * number)))
        }
        scene.restart(1)
        scene.run(.seconds(400))
        #expect(scene.numbers(b, on: 1) == ["0", "1", "2"])
    }

    /// The receiver has the event, but the sender has not heard that. Then one of the two accounts moves.
    @Test(arguments: [false, true], [(0, 1), (0, 2), (1, 0), (1, 2)])
    func aMoveDoesNotRepeatAnEventWhoseVerdictWasLost(toQueue: Bool, move: (from: Int, to: Int)) throws {
        let moving = AccountMoveScene()
        defer { withExtendedLifetime(moving) {} }
        let scene = moving.peers
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(a, on: 0, to: b)
        for index in 0...2 { scene.renew(index, for: [a, b, PeerScene.c]) }
        if toQueue {
            let key = QueueKey(region: "us-east-1", account: b, name: "open")
            scene.cell(1).router.queues.create(
                key,
                attributes: [QueueAttribute("Policy", DeliveryAuthorizer.openPolicy)],
                tags: []
            ) { _ in }
            scene.putRule("out", on: scene.bus(a), of: 0, to: key.description)
        }
        scene.put("first", by: a, on: 0)
        scene.run(.seconds(1))
        scene.put("second", by: a, on: 0)
        let entries = scene.cell(1).router.statistics.peers.entries
        while scene.cell(1).router.statistics.peers.entries == entries { scene.run(.microseconds(100)) }
        scene.world.network.block(from: [scene.machines[1]], to: [scene.machines[0]])
        // Without a route, the sender cannot learn the verdict before the move.
        scene.directory.routes[b] = nil
        scene.run(.seconds(40))
        scene.world.network.unblock(from: [scene.machines[1]], to: [scene.machines[0]])
        #expect(scene.cell(0).router.targets.delivery.waiting.count == 1)
        let account = [a, b][move.from]
        try scene.cell(move.from).parts.moves.move(account, to: "c\(move.to)")
        scene.run(.seconds(30))
        #expect(scene.hosted[move.to].contains(account) && !scene.hosted[move.from].contains(account))
        let host = account == b ? move.to : 1
        scene.claim([b], by: host)
        scene.run(.seconds(400))
        #expect(scene.numbers(b, on: host, queue: toQueue ? "open" : "q") == ["first", "second"])
        #expect(scene.cell(account == a ? move.to : 0).router.targets.delivery.waiting.isEmpty)
    }
}
