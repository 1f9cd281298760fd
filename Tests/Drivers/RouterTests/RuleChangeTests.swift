import EventModel
import MemoryPorts
import Router
import Testing

@testable import RouterTestSupport
@testable import RuleCatalog

/// Rules change between events: each change updates the compiled rules, which must stay equal to the catalog.
@Suite struct RuleChangeTests {
    @Test func changesTakeEffectWithTheNextEvent() {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        let bus = scene.bus()
        scene.putRule("one", pattern: #"{"source":["a"]}"#, on: bus, targets: [(queue, [:])])
        scene.put("a")
        scene.putRule("two", pattern: #"{"source":["b"]}"#, on: bus, targets: [(queue, [:])])
        scene.put("b")
        #expect(scene.bodies("q").count == 2)
        scene.putRule("one", pattern: #"{"source":["c"]}"#, on: bus, targets: [(queue, [:])])
        scene.put("a")
        scene.put("c")
        #expect(scene.bodies("q").count == 1)
        scene.router.catalog.updateRule("two", on: bus) { rule in
            var rule = rule
            rule.state = .disabled
            return rule
        } completion: { _ in
        }
        scene.shard.run()
        scene.put("b")
        #expect(scene.bodies("q").isEmpty)
        scene.router.removeTargets(["t0"], rule: "one", on: bus) { _ in }
        scene.shard.run()
        scene.put("c")
        #expect(scene.bodies("q").isEmpty)
        scene.router.catalog.deleteRule("one", on: bus) { _ in }
        scene.shard.run()
        scene.put("c")
        #expect(scene.book(bus).unmatched == 3)
    }

    /// Each revision has its own queue with its own limits and pace.
    @Test func puttingATargetAgainAsItIsMakesNoRevision() throws {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        let bus = scene.bus()
        func key(_ definition: JSONObject) throws -> UInt64 {
            scene.putRule("r", pattern: #"{"source":["a"]}"#, on: bus, targets: [(queue, definition)])
            return try #require(try scene.router.catalog.state.existingRule("r", on: bus).targets.first).key
        }
        let first = try key([:])
        #expect(try key([:]) == first)
        let changed = try key(["Input": "1"])
        #expect(changed != first)
        #expect(try key(["Input": "1"]) == changed)
        #expect(try key([:]) != first)
        scene.restart()
        #expect(try key(["Input": "1"]) != changed)
        let last = try key(["Input": "1"])
        scene.restart()
        #expect(try key(["Input": "1"]) == last)
    }
}
