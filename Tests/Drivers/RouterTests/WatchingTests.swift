import Assembly
import Delivery
import EventModel
import Health
import MemoryPorts
import SansIO
import Testing

@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport

/// What `busbar tail` and `busbar top` rest on.
@Suite struct WatchingTests {
    private let scene = RouterScene()

    private func begin(_ pattern: String? = nil) throws -> UInt64 {
        try scene.router.beginTail(on: scene.bus(), pattern: pattern, work: WorkBudget())
    }

    private func next(_ id: UInt64, wait: Duration = .zero, for time: Duration = .seconds(1)) -> EventTails.Page? {
        var page: EventTails.Page?
        scene.router.tails.next(id, wait: wait) { page = $0 }
        scene.shard.advance(by: time)
        return page
    }

    @Test func aTailHasTheEventsThatNoRuleWantsToo() throws {
        let id = try begin()
        let shops = try begin(#"{"source":["shop"]}"#)
        scene.put("shop", detail: #"{"n":1}"#)
        scene.put("news")
        scene.put("shop", by: RouterScene.b)
        let events = try #require(next(id)).events.map { String(decoding: $0, as: UTF8.self) }
        #expect(events.count == 2)
        #expect(events.first?.hasSuffix(#""detail":{"n":1}}"#) == true)
        #expect(next(shops)?.events.count == 1)
    }

    @Test func aQuestionWaitsForEvents() throws {
        let id = try begin()
        var page: EventTails.Page?
        scene.router.tails.next(id, wait: .seconds(10)) { page = $0 }
        scene.shard.advance(by: .seconds(5))
        #expect(page == nil)
        scene.put("shop")
        scene.shard.advance(by: .seconds(1))
        #expect(page?.events.count == 1)
    }

    @Test func aSlowWatcherIsToldHowManyEventsItMissed() throws {
        let id = try begin()
        for _ in 0..<2_100 { scene.put("shop") }
        var (seen, lost) = (0, 0)
        while let page = next(id, for: .zero), !page.events.isEmpty {
            seen += page.events.count
            lost += page.lost
        }
        #expect(seen == 2_000 && lost == 100)
    }

    @Test func aTailEndsWhenNobodyAsks() throws {
        let id = try begin()
        #expect(scene.router.tails.isWatching(scene.bus()))
        scene.shard.advance(by: .seconds(16))
        #expect(!scene.router.tails.isWatching(scene.bus()))
        #expect(scene.router.tails.bus(of: id) == nil)
        #expect(throws: EventTails.Fault.self) { try begin("{") }
    }

    @Test(arguments: [false, true]) func aTailLastsWhileItsPageIsFiltered(isAskedMeanwhile: Bool) throws {
        let id = try begin()
        scene.router.tails.setBusy(true, id)
        if isAskedMeanwhile { #expect(next(id) == EventTails.Page()) }
        scene.shard.advance(by: .seconds(60))
        scene.router.tails.setBusy(false, id)
        scene.shard.advance(by: .seconds(14))
        #expect(scene.router.tails.bus(of: id) == scene.bus())
        scene.shard.advance(by: .seconds(2))
        #expect(scene.router.tails.bus(of: id) == nil)
    }

    @Test func anOverviewHasTheWorstTargetsFirst() throws {
        scene.createQueue("good")
        let arn = { (queue: String) in "arn:aws:sqs:us-east-1:\(RouterScene.a):\(queue)" }
        let pattern = #"{"source":["shop"]}"#
        scene.putRule("r", pattern: pattern, on: scene.bus(), targets: [(arn("good"), [:]), (arn("missing"), [:])])
        scene.put("shop")
        scene.put("news", by: RouterScene.b)
        var overview: Overview?
        scene.parts.explainer.overview { overview = $0 }
        scene.shard.run()
        let found = try #require(overview)
        #expect(found.total.accepted == 2 && found.total.delivered == 1 && found.total.lost == 1)
        #expect(found.accounts.map(\.account) == [RouterScene.a, RouterScene.b])
        #expect(found.targets.map(\.target) == [arn("missing")])
        #expect(found.targets.first?.health?.condition.outage?.code == "NO_RESOURCE")

        scene.createQueue("missing")
        scene.put("shop")
        scene.parts.explainer.overview(of: RouterScene.a) { overview = $0 }
        scene.shard.run()
        #expect(overview?.targets.map { $0.health?.state } == [.letters] && overview?.accounts.count == 1)
    }

    @Test func anOverviewOfManyTargetsIsShortAndLetsOthersRun() throws {
        let queue = { (number: Int) in "arn:aws:sqs:us-east-1:\(RouterScene.a):missing-\(number)" }
        for rule in 0..<250 {
            let targets = (0..<5).map { (queue(5 * rule + $0), JSONObject()) }
            scene.putRule("r\(rule)", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: targets)
        }
        scene.put("shop")
        var overview: Overview?
        var turnsBefore = 0
        scene.parts.explainer.overview { overview = $0 }
        for _ in 0..<10 {
            _ = scene.shard.schedule(after: .zero, for: .node) { if overview == nil { turnsBefore += 1 } }
        }
        scene.shard.run()
        let found = try #require(overview)
        #expect(found.targets.count == Overview.mostTargets)
        #expect(found.targets.count + found.otherTargets == 1_250)
        #expect(turnsBefore > 0)
    }
}
