import Assembly
import EventModel
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import ServiceKit
import StorePorts
import Subscribers
import Testing

@testable import RouterTestSupport

/// What retained buses store across a crash.
@Suite struct RetainedStorageTests {
    private let scene = RouterScene()
    private let pattern = #"{"source":["shop"]}"#

    /// The node crashes when a durable write has reached the disk and is not answered. It returns after the duplicate window.
    @Test(arguments: 1...2) func aRulesEventEntersTheLogOnceAcrossACrash(afterWrite: Int) {
        let bus = SubscribedBus(scene)
        scene.putRule("in", pattern: pattern, on: scene.bus(), targets: [("\(bus.arn)", [:])])
        var writes = 0
        scene.store.replicate = { [shard = scene.shard] _, done in
            writes += 1
            if writes < afterWrite { shard.post(done) }
        }
        scene.put("shop")
        #expect(writes >= afterWrite && bus.count == 0)
        scene.store.replicate = nil
        scene.shard.crash()
        scene.shard.advance(by: .seconds(600))
        scene.restart()
        scene.shard.advance(by: .seconds(60))
        #expect(bus.count == 1)
        scene.restart()
        scene.shard.advance(by: .seconds(60))
        #expect(bus.count == 1 && scene.store.statistics.parkedDeliveries == 0)
    }
}
