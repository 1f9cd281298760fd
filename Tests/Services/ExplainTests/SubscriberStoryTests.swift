import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import RetainedBuses
import Router
import StorePorts
import Testing

@testable import Explain
@testable import History
@testable import RouterTestSupport

/// What `busbar explain` tells of an event of a retained bus.
struct SubscriberStoryTests {
    @Test func aStoryHasEachSubscriberOfTheReader() throws {
        let scene = RouterScene()
        let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
        scene.use { $0.history = memory }
        let bus = SubscribedBus(scene)
        let work = scene.createQueue("work")
        bus.subscribe(work, name: "good")
        let transformer = #"{"Transformer":{"Type":"JSONATA","JsonataConfiguration":{"Expression":"{% $events.x %}"}}}"#
        bus.subscribe(work, "{}", transformer, name: "bad")
        var id = ""
        let entry = PublishedEntry(data: Array("1".utf8)[...], contentType: "application/json")
        scene.parts.retainedBuses.publish([entry], to: bus.arn, by: RouterScene.a, contentBased: false) {
            id = (try? $0.get())?.first?.id ?? ""
        }
        scene.shard.advance(by: .seconds(5))

        func story(for account: AccountID) throws -> EventStory {
            var story: EventStory?
            let viewer = scene.router.operatorViewer
            let reader = StoryReader(account: account, principal: "arn:aws:iam::\(account):root", viewer: viewer) { _ in
                true
            }
            scene.parts.explainer.story(of: id, for: reader) { story = $0 }
            scene.shard.advance(by: .seconds(5))
            return try #require(story)
        }
        let own = try story(for: RouterScene.a)
        let outcomes = own.arrivals.flatMap(\.rules).map { "\($0.name) \($0.targets.map(\.outcome) == [.delivered])" }
        #expect(outcomes.sorted() == ["bad false", "good true"])
        #expect(own.cause.text.hasPrefix("Subscriber bad could not deliver the event to queue work: The expression"))
        #expect(own.cause.text.contains("kept:subscriber/bad"))
        #expect(own.lines.contains { $0.hasPrefix("    target \(work): ") })
        #expect(try story(for: RouterScene.b).arrivals.isEmpty)
    }
}
