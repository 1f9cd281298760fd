import EventModel
import MemoryPorts
import Scheduler
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Rules with a schedule (spec: patterns §8.4).
@Suite struct ScheduledRuleTests {
    private let scene = RouterScene()
    private let scheduled = #"{"source":["aws.events"]}"#

    @Test func targetsGetTheEventInTheirInputForm() throws {
        let plain = scene.createQueue("plain")
        let fixed = scene.createQueue("fixed")
        let path = scene.createQueue("path")
        scene.putScheduledRule(
            "r",
            targets: [(plain, [:]), (fixed, ["Input": #"{"a":1}"#]), (path, ["InputPath": "$.detail-type"])]
        )
        scene.shard.advance(by: RouterScene.untilOne)
        let events = try scene.objects("plain")
        let event = try #require(events.first)
        #expect(events.count == 1)
        #expect(event["source"]?.string == "aws.events")
        #expect(event["detail-type"]?.string == "Scheduled Event")
        #expect(event["time"]?.string == "2026-01-15T13:00:00Z")
        #expect(event["account"]?.string == "111122223333")
        #expect(event["resources"]?.array?.first?.string == scene.bus().ruleARN("r"))
        #expect(event["detail"]?.text == "{}")
        #expect(scene.bodies("fixed") == [#"{"a":1}"#])
        #expect(scene.bodies("path") == [#""Scheduled Event""#])
        let book = scene.book(scene.bus())
        #expect(book.accepted == 1 && book.triggeredRules == 1)
        #expect(book.created == 3 && book.delivered == 3)
        #expect(scene.router.isWriting == false)
    }

    @Test func aRateBeginsWithTheRule() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", "rate(5 minutes)", targets: [(queue, [:])])
        scene.shard.advance(by: .seconds(240))
        #expect(scene.bodies("q").isEmpty)
        scene.shard.advance(by: .seconds(120))
        #expect(scene.bodies("q").count == 1)
        scene.shard.advance(by: .seconds(600))
        #expect(scene.bodies("q").count == 2)
    }

    @Test func eachTargetGetsTheEventOnceAndOtherRulesMatchIt() throws {
        let own = scene.createQueue("own")
        let other = scene.createQueue("other")
        scene.putScheduledRule("r", pattern: scheduled, targets: [(own, [:])])
        scene.putRule("other", pattern: scheduled, on: scene.bus(), targets: [(other, [:])])
        scene.putRule("none", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(other, [:])])
        scene.shard.advance(by: RouterScene.untilOne)
        let events = try [scene.objects("own"), scene.objects("other")]
        #expect(events.map(\.count) == [1, 1])
        #expect(events[0].first?["id"]?.string == events[1].first?["id"]?.string)
        #expect(scene.book(scene.bus()).triggeredRules == 2)
    }

    @Test func aRuleWhoseOwnPatternDoesNotMatchFires() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", pattern: #"{"source":["shop"]}"#, targets: [(queue, [:])])
        scene.put("shop")
        #expect(scene.bodies("q").count == 1)
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.bodies("q").count == 1)
    }

    @Test func aRuleWithoutTargetsMakesEventsForOthers() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r")
        scene.putRule("other", pattern: scheduled, on: scene.bus(), targets: [(queue, [:])])
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.bodies("q").count == 1)
    }

    @Test func aDisabledRuleHasNoOccurrences() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", "rate(1 minute)", targets: [(queue, [:])])
        scene.setState(.disabled, of: "r")
        scene.shard.advance(by: .seconds(300))
        #expect(scene.bodies("q").isEmpty)
        scene.setState(.enabled, of: "r")
        scene.shard.advance(by: .seconds(90))
        #expect(scene.bodies("q").count == 1)
    }

    @Test func aDeletedRuleIsGoneAndItsSuccessorBeginsAnew() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", "rate(5 minutes)", targets: [(queue, [:])])
        scene.router.removeTargets(["t0"], rule: "r", on: scene.bus()) { _ in }
        scene.shard.run()
        scene.router.catalog.deleteRule("r", on: scene.bus()) { _ in }
        scene.shard.advance(by: .seconds(600))
        #expect(scene.book(scene.bus()).accepted == 0)
        scene.putScheduledRule("r", "rate(5 minutes)", targets: [(queue, [:])])
        scene.shard.advance(by: .seconds(240))
        #expect(scene.bodies("q").isEmpty)
        scene.shard.advance(by: .seconds(120))
        #expect(scene.bodies("q").count == 1)
    }

    @Test func aRestartKeepsTheSchedule() throws {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", "rate(5 minutes)", targets: [(queue, [:])])
        scene.shard.advance(by: .seconds(200))
        scene.restart()
        let rule = try scene.router.catalog.state.existingRule("r", on: scene.bus())
        #expect(rule.schedule == "rate(5 minutes)")
        scene.shard.advance(by: .seconds(160))
        #expect(scene.bodies("q").count == 1)
    }

    /// The disk fails as soon as the event is on it, so that the driver cannot note that it has happened.
    @Test func aCrashBeforeTheDeliveryBeginsNeitherLosesNorRepeatsIt() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", targets: [(queue, [:])])
        scene.store.onDurable = { [scene] _, _ in scene.store.faults.isFailing = true }
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.book(scene.bus()).created == 1)
        #expect(scene.book(scene.bus()).waiting == 1)
        #expect(scene.router.isWriting)
        #expect(scene.router.activeDeliveries == 0)
        scene.store.onDurable = nil
        scene.store.faults.isFailing = false
        scene.restart()
        scene.shard.advance(by: .seconds(300))
        #expect(scene.bodies("q").count == 1)
        #expect(scene.book(scene.bus()).recovered == 1)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func aDrainingNodeRunsNoSchedules() {
        let queue = scene.createQueue("q")
        scene.putScheduledRule("r", targets: [(queue, [:])])
        scene.router.isDraining = true
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.bodies("q").isEmpty)
        scene.router.isDraining = false
        scene.shard.advance(by: .seconds(60))
        #expect(scene.bodies("q").count == 1)
    }
}
