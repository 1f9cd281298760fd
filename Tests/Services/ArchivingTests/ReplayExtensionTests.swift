import Assembly
import EventModel
import MemoryPorts
import Testing

@testable import Archiving
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What EventBridge refuses: other buses, patterns, rates and dry runs.
@Suite struct ReplayExtensionTests {
    private func setUpBus(of account: AccountID, _ scene: ReplayScene) -> BusAddress {
        let bus = scene.scene.bus("copy", of: account)
        scene.scene.createBus(bus)
        scene.scene.createQueue("copy", of: account)
        scene.putRule("r", to: "copy", on: bus)
        return bus
    }

    @Test func anotherBusGetsTheEvents() throws {
        let scene = ReplayScene()
        let bus = setUpBus(of: RouterScene.a, scene)
        scene.fill(seconds: [1, 2])
        #expect(try scene.replay { $0.bus = bus }.state == .completed)
        #expect(try scene.numbers("copy") == [1, 2] && scene.numbers().isEmpty)
    }

    @Test func thePolicyOfAnotherAccountDecides() throws {
        let scene = ReplayScene()
        let bus = setUpBus(of: RouterScene.b, scene)
        scene.fill(seconds: [1, 2])
        let refused = try scene.replay("first") { $0.bus = bus }
        #expect(refused.state == .failed && refused.reason?.hasPrefix("2 events were refused.") == true)
        scene.scene.allow(RouterScene.a.description, on: bus)
        #expect(try scene.replay("second") { $0.bus = bus }.state == .completed)
        #expect(try scene.numbers("copy", of: RouterScene.b) == [1, 2])
    }

    @Test func aPatternChoosesEvents() throws {
        let scene = ReplayScene()
        scene.fill(seconds: [1, 2, 3])
        #expect(try scene.replay { $0.pattern = #"{"detail":{"n":[{"numeric":[">",1]}]}}"# }.counts.events == 2)
        #expect(try scene.numbers() == [2, 3])
        guard case .failure(.invalid(let text))? = scene.start("bad", 0..<9, { $0.pattern = "{" }) else {
            Issue.record("the pattern is accepted")
            return
        }
        #expect(text.hasPrefix("Event pattern is not valid. Reason:"))
    }

    @Test func aRateSpreadsEvents() throws {
        let scene = ReplayScene()
        scene.fill(seconds: Array(0..<100))
        scene.start { $0.rate = 20 }
        scene.scene.shard.advance(by: .seconds(2))
        #expect((38...44).contains(try scene.numbers().count))
        scene.scene.shard.advance(by: .seconds(4))
        #expect(scene.replays[scene.address("again")]?.state == .completed)
    }

    @Test func aDryRunCountsByRuleAndTarget() throws {
        let scene = ReplayScene()
        scene.scene.putRule("none", pattern: #"{"source":["shop"]}"#, on: scene.scene.bus(), targets: [])
        scene.fill([1, 2, 3].map { ReplayScene.event($0, second: $0, source: $0 == 3 ? "other" : "shop") })
        let replay = try scene.replay("~dry") { $0.isDryRun = true }
        let queue = "arn:aws:sqs:us-east-1:\(RouterScene.a):q"
        #expect(
            scene.scene.parts.replays.matches(of: replay) == [
                ReplayMatch(rule: "none", target: nil, events: 2), ReplayMatch(rule: "r", target: nil, events: 2),
                ReplayMatch(rule: "r", target: queue, events: 2),
            ]
        )
        #expect(replay.counts.events == 3)
        #expect(try scene.numbers().isEmpty && scene.replays.names(of: RouterScene.a, region: "us-east-1").isEmpty)
        #expect(scene.scene.book(scene.scene.bus()).accepted == 0)
    }

    @Test func strictCompatibilityRefusesAllOfThem() {
        var settings = RouterSettings()
        settings.strictCompatibility = true
        let scene = ReplayScene(settings: settings)
        let bus = setUpBus(of: RouterScene.a, scene)
        let text = "Parameter Destination.Arn is not valid. Reason: Cross event bus replay is not permitted."
        #expect(scene.start { $0.bus = bus } == .failure(.invalid(text)))
        let changes: [(inout ReplayRequest) -> Void] = [
            { $0.pattern = "{}" }, { $0.rate = 1 }, { $0.isDryRun = true },
        ]
        for change in changes {
            guard case .failure(.invalid(let text))? = scene.start("again", 0..<9, change) else {
                Issue.record("a request is accepted")
                continue
            }
            #expect(text.hasSuffix("strictCompatibility: true."))
        }
    }
}
