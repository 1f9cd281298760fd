import EventModel
import MemoryPorts
import Queues
import Router
import Testing

@testable import Arrivals
@testable import RouterTestSupport
@testable import RuleCatalog

/// A node that takes nothing new and delivers what it has.
@Suite struct DrainingTests {
    private let everything = #"{"source":["shop"]}"#

    private func send(_ scene: RouterScene, to queue: String) -> Result<[SentMessage], QueueFault>? {
        var outcome: Result<[SentMessage], QueueFault>?
        let message = OutgoingMessage(body: [0x78], sender: "s")
        scene.router.queues.send([message], to: scene.queueKey(queue)) { outcome = $0 }
        scene.shard.run()
        return outcome
    }

    @Test func callersAreRefusedAndConsumersServed() throws {
        let scene = RouterScene()
        scene.putRule("r", pattern: everything, on: scene.bus(), targets: [(scene.createQueue("q"), [:])])
        scene.put("shop")
        scene.router.isDraining = true
        #expect(scene.put("shop") == .failure(.draining))
        #expect(send(scene, to: "q") == .failure(.draining))
        #expect(scene.router.queues.messages == [RouterScene.a: 1])
        #expect(scene.bodies("q").count == 1)
        scene.router.isDraining = false
        _ = try #require(scene.put("shop")).get()
        _ = try #require(send(scene, to: "q")).get()
        #expect(scene.bodies("q").count == 2)
    }

    /// The event still passes the rule of a second bus of the node.
    @Test func acceptedEventsGoOnThroughTheBusesOfTheNode() {
        let scene = RouterScene()
        let orders = scene.bus("orders")
        scene.createBus(orders)
        scene.putRule("collect", pattern: everything, on: orders, targets: [(scene.createQueue("q"), [:])])
        scene.putRule("r", pattern: everything, on: scene.bus(), targets: [(orders.arn, [:])])
        let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8))
        let account = RouterScene.a
        let arn = "arn:aws:iam::\(account):root"
        let putter = EventPutter(account: account, arn: arn, region: "us-east-1", now: scene.shard.now)
        scene.router.putEvents([entry], by: putter) { _ in }
        scene.router.isDraining = true
        #expect(scene.router.isWriting)
        scene.shard.run()
        #expect(!scene.router.isWriting)
        #expect(scene.router.waitingTargets == [])
        #expect(scene.bodies("q").count == 1)
    }
}
