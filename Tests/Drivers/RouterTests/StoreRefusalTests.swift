import EventModel
import MemoryPorts
import Router
import Testing

@testable import Arrivals
@testable import RouterTestSupport
@testable import RuleCatalog

/// architecture §2: accepted events are not lost while this cell's store refuses writes, whatever a target's retry policy allows.
@Suite struct StoreRefusalTests {
    private static let noRetries: JSONObject = ["RetryPolicy": .object(["MaximumRetryAttempts": 0])]

    /// Puts events that the rule `r` sends to its target, and changes the store's faults when they are acknowledged.
    private func put(_ count: Int, in scene: RouterScene, then change: @escaping (inout MemoryStoreFaults) -> Void) {
        let account = RouterScene.a
        let putter = EventPutter(
            account: account,
            arn: "arn:aws:iam::\(account):root",
            region: "us-east-1",
            now: scene.shard.now
        )
        var acknowledged = 0
        for _ in 0..<count {
            let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8))
            scene.router.putEvents([entry], by: putter) { result in
                if case .success = result { acknowledged += 1 }
                if acknowledged == count { change(&scene.store.faults) }
            }
        }
        scene.shard.run()
        #expect(acknowledged == count)
    }

    private func sceneWithForward(_ target: JSONObject = noRetries) -> RouterScene {
        let scene = RouterScene()
        let orders = scene.bus("orders")
        scene.createBus(orders)
        let everything = #"{"source":["shop"]}"#
        scene.putRule("collect", pattern: everything, on: orders, targets: [(scene.createQueue("q"), [:])])
        scene.putRule("r", pattern: everything, on: scene.bus(), targets: [(orders.arn, target)])
        return scene
    }

    @Test func aFullStoreUsesUpNoRetryOfAForward() {
        let scene = sceneWithForward()
        put(3, in: scene) { $0.isFull = true }
        scene.shard.advance(by: .seconds(600))
        let book = scene.book(scene.bus())
        #expect(book.waiting == 3)
        #expect(book.heldBack >= 3)
        #expect(book.failedAttempts == 0)
        scene.store.faults.isFull = false
        scene.shard.advance(by: .seconds(30))
        #expect(scene.bodies("q").count == 3)
        #expect(scene.book(scene.bus()).delivered == 3)
    }

    @Test func aFailingStoreUsesUpNoRetryOfASend() {
        let scene = RouterScene()
        let targets = [(scene.createQueue("q"), Self.noRetries)]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: targets)
        put(3, in: scene) { $0.isFailing = true }
        scene.shard.advance(by: .seconds(60))
        #expect(scene.book(scene.bus()).waiting == 3)
        scene.store.faults.isFailing = false
        scene.shard.advance(by: .seconds(30))
        #expect(scene.bodies("q").count == 3)
    }

    /// Deliveries of single events are forwarded together.
    @Test func whatIsTooLargeForOneWriteIsForwardedInSeveral() {
        let scene = sceneWithForward()
        put(25, in: scene) { $0.largestAppend = 1_000 }
        scene.shard.advance(by: .seconds(1))
        #expect(scene.bodies("q").count == 25)
        #expect(scene.book(scene.bus()).heldBack == 0)
    }

    @Test func whatNoWriteTakesIsGivenUp() {
        let scene = RouterScene()
        let letters = scene.createQueue("letters")
        let orders = scene.bus("orders")
        scene.createBus(orders)
        let everything = #"{"source":["shop"]}"#
        scene.putRule("collect", pattern: everything, on: orders, targets: [(scene.createQueue("q"), [:])])
        let target: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(letters)])]
        scene.putRule("r", pattern: everything, on: scene.bus(), targets: [(orders.arn, target)])
        put(2, in: scene) { $0.largestAppend = 10 }
        scene.shard.advance(by: .seconds(1))
        #expect(scene.bodies("letters").count == 2)
        #expect(scene.book(scene.bus()).waiting == 0)
    }
}
