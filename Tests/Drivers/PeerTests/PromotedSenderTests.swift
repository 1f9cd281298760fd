import EventModel
import MemoryPorts
import Queues
import SansIO
import ServiceKit
import Simulation
import StorePorts
import Testing

@testable import Router

@Suite struct PromotedSenderTests {
    @Test func anEventHasTheOriginsUnderWhichItMayHaveBeenSent() {
        var origins = StoreOrigins()
        for (origin, sequence) in [(20, 100), (20, 150), (30, 200)] {
            origins.add(UInt64(origin), from: UInt64(sequence))
        }
        origins = StoreOrigins(origins.row)
        origins.initial = 10
        #expect(origins.current == 30)
        #expect([99, 100, 199, 200].map(origins.former) == [[20, 10], [20], [20], []])
    }

    /// The receiver takes an event, but the sender never hears of it, like a copy from just before.
    @Test(arguments: [true, false]) func aDeliveryFromBeforeThePromotionIsStillADuplicate(toBus: Bool) throws {
        let (scene, a, b) = (PeerScene(), PeerScene.a, PeerScene.b)
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        if toBus {
            scene.forward(a, on: 0, to: b)
        } else {
            let queue = "arn:aws:sqs:us-east-1:\(b):q"
            let policy = #"{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:*","Resource":"\#(queue)"}]}"#
            scene.cell(1).router.queues.update(
                QueueKey(region: "us-east-1", account: b, name: "q"),
                attributes: [(name: "Policy", value: policy)]
            ) { _ in }
            scene.putRule("out", on: scene.bus(a), of: 0, to: queue)
        }
        scene.machines[1].store.faults.isStalled = true
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(1))
        let context = scene.cell(0).router.context
        var origins = StoreOrigins()
        origins.add(42, from: context.store.nextSequence())
        context.store.configure([ConfigurationChange(key: StoreOrigins.key, value: origins.row)]) { _ in }
        scene.run(.milliseconds(50))
        scene.crash(0)
        scene.machines[1].store.faults.isStalled = false
        scene.run(.seconds(1))
        #expect(scene.numbers(b, on: 1) == ["1"])
        scene.restart(0)
        #expect(scene.cell(0).router.context.origin == 42)
        #expect(scene.book(a, on: 0).recovered == 1)
        scene.put("2", by: a, on: 0)
        scene.run(.seconds(60))
        #expect(scene.numbers(b, on: 1) == ["2"])
        #expect(scene.cell(0).router.waitingTargets.isEmpty)
    }
}
