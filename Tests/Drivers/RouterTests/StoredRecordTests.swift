import EventModel
import MemoryPorts
import Scheduler
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Records that are nested as deeply as earlier releases allowed, or that cannot be decoded.
@Suite struct StoredRecordTests {
    private let scene = RouterScene()
    private let address = ScheduleAddress(region: "us-east-1", account: RouterScene.a, group: "default", name: "s")

    private func nested(_ depth: Int) -> JSONValue { (0..<depth).reduce(.null) { inner, _ in .array([inner]) } }

    @Test(arguments: [false, true]) func aDeepRuleLoadsAndDelivers(hasLostRevisions: Bool) throws {
        let arn = scene.createQueue("q")
        scene.putRule(
            "r",
            pattern: #"{"source":["s"]}"#,
            on: scene.bus(),
            targets: [(arn, [:]), (arn, ["X": nested(1_097)])]
        )
        if hasLostRevisions {
            let targets = try scene.router.catalog.state.existingRule("r", on: scene.bus()).targets
            scene.store.configure(targets.map { ConfigurationChange(key: "target/\($0.key)", value: nil) }) { _ in }
            scene.shard.run()
        }
        scene.restart()
        scene.put("s")
        #expect(scene.drain("q").count == 2)
    }

    @Test func whatCouldNotBeLoadedIsNotStored() throws {
        let arn = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["s"]}"#, on: scene.bus(), targets: [(arn, ["X": nested(1_110)])])
        scene.restart()
        #expect(try scene.router.catalog.state.existingRule("r", on: scene.bus()).targets.isEmpty)
    }

    @Test(arguments: [(1_098, true), (1_110, false)]) func aScheduleCanAlwaysBeDeleted(depth: Int, loads: Bool) {
        let schedule = Schedule(
            expression: "at(2099-01-01T00:00:00)",
            created: scene.shard.now,
            members: ["Target": .object(["X": nested(depth)])]
        )
        scene.router.schedules.create(schedule, at: address, token: nil) { _ in }
        scene.shard.run()
        scene.restart()
        var results: [Bool] = []
        scene.router.schedules.read(address) { results.append((try? $0.get()) != nil) }
        for _ in 0..<2 {
            scene.shard.run()
            scene.router.schedules.delete(address, token: nil) { results.append((try? $0.get()) != nil) }
        }
        scene.shard.run()
        #expect(results == [loads, true, false])
    }
}
