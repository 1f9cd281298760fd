import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What stories, walks and the overview tell of kept letters.
@Suite struct KeptStoryTests {
    private let scene: RouterScene
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
    private let sqs = "arn:aws:sqs:us-east-1:\(RouterScene.a)"
    private let root = "arn:aws:iam::\(RouterScene.a):root"
    private var kept: String { "\(sqs):kept:bus/default" }

    init() {
        var settings = RouterSettings()
        settings.keptLetters.retention = .seconds(600)
        scene = RouterScene(settings: settings)
        scene.use { [memory] in $0.history = memory }
    }

    private func fail(_ target: JSONObject = [:]) throws -> String {
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [("\(sqs):typo", target)])
        let results = try #require(try scene.put("shop", detail: #"{"card":"secret"}"#, bus: nil)?.get())
        var found: String?
        if case .accepted(let id) = results[0] { found = id }
        return try #require(found)
    }

    private func story(_ id: String, seesBus: Bool = true) throws -> EventStory {
        var story: EventStory?
        let reader = StoryReader(account: RouterScene.a, principal: root, viewer: scene.router.operatorViewer) { _ in
            seesBus
        }
        scene.parts.explainer.story(of: id, for: reader) { story = $0 }
        scene.shard.run()
        return try #require(story)
    }

    @Test func aStoryFindsAnEventThatHasExpiredInItsQueue() throws {
        scene.createQueue("typo")
        let id = try fail()
        scene.router.queues.lifetime = { _, _ in .seconds(10) }
        scene.shard.advance(by: .seconds(61))
        let placed = try story(id).arrivals.first?.rules.first?.targets.first?.placed
        #expect(placed?.expiredTo == "\(sqs):kept:queue/typo" && placed?.isGone == false)
    }

    /// The step after the target.
    private func walk() throws -> WalkStep {
        let text = #"{"source":"shop","detail-type":"order","detail":{}}"#
        let event = try HypotheticalEvent(
            Array(text.utf8),
            from: RouterScene.a,
            region: "us-east-1",
            now: scene.shard.now
        )
        let walk = scene.parts.explainer.simulate(event, by: root, of: RouterScene.a, to: scene.bus())
        return try #require(walk.next.first?.next.first?.next.first)
    }

    @Test func aKeptEventHasItsPlaceAndItsEndUntilItExpires() throws {
        let id = try fail()
        let end = EventStory.text(scene.router.now + .seconds(600))
        let found = try story(id)
        #expect(found.cause.text.hasSuffix("The event is kept in kept:bus/default until \(end)."))
        #expect(found.cause.advice.hasSuffix("busbar dlq redrive \(kept) --rule r --event \(id)"))
        let remedy = Remedy(action: .redrive, resource: kept, rule: scene.bus().ruleARN("r"), selection: .event(id))
        #expect(found.cause.remedies.last == remedy)
        #expect(found.lines.contains { $0.hasSuffix("given up, and kept until \(end)") })
        #expect(found.lines.last?.hasSuffix("Z kept in kept:bus/default") == true)
        #expect(try walk().arn == kept && walk().outcome == .kept)
        scene.shard.advance(by: .seconds(700))
        let later = try story(id)
        #expect(later.cause.text.contains("was kept in kept:bus/default, but the letter has since expired"))
        #expect(later.cause.remedies.last?.action == .sendAgain)
    }

    @Test func aStoryShowsNothingOfTheLettersContents() throws {
        let id = try fail()
        let told = JSONValue.object(try story(id).json).text
        #expect(told.contains(kept) && !told.contains("secret"))
        #expect(try !JSONValue.object(story(id, seesBus: false).json).text.contains("kept"))
    }

    @Test func aMissingDeadLetterQueueIsNamedAsTheReason() throws {
        let id = try fail(["DeadLetterConfig": .object(["Arn": .string("\(sqs):dead")])])
        let note = try #require(try story(id).lines.last)
        #expect(note.contains("kept in kept:bus/default (") && note.contains("dead-letter queue"))
        #expect(try walk().outcome == .failed && walk().next.map(\.arn) == [kept])
    }

    @Test func aLetterIsFoundWhenTheHistoryLacksItsFailure() throws {
        let id = try fail()
        _ = try story(id)
        scene.shard.advance(by: .seconds(10))
        memory.forget(.troubles)
        #expect(
            try story(id).cause.text.contains("did not take the event. The event is kept in kept:bus/default until")
        )
    }

    @Test func onlyTheEventsAfterAnOptOutAreLost() throws {
        _ = try fail()
        scene.router.keptLetters.setOptOut(true, of: RouterScene.a) { _ in }
        scene.shard.run()
        #expect(try story(fail()).cause.text.contains("The event is lost"))
        #expect(try walk().outcome == .lost)
        var overviews: [AccountID: Overview] = [:]
        for account in [RouterScene.a, RouterScene.b] {
            scene.parts.explainer.overview(of: account) { overviews[account] = $0 }
        }
        scene.shard.run()
        let own = try #require(overviews[RouterScene.a])
        #expect(own.total.lost == 2 && own.total.kept == 1 && own.keptLetters == 1)
        #expect(overviews[RouterScene.b]?.keptLetters == 0)
    }
}
