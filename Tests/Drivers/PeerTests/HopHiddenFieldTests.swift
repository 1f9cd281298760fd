import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Simulation
import Testing

@testable import Explain

/// A bus tells another cell nothing about an event if it hides a field from the asker.
@Suite struct HopHiddenFieldTests {
    @Test(arguments: [false, true]) func aHiddenFieldHidesTheReport(appliesToAsker: Bool) throws {
        let scene: PeerScene = PeerScene()
        scene.use { $1.history = MemoryHistory { HistoryKey.visit($0, $1) } }
        for account in [PeerScene.a, PeerScene.b] { scene.addCell([account]) }
        let bus: BusAddress = scene.bus(PeerScene.b)
        let restricted: AccountID = appliesToAsker ? PeerScene.a : PeerScene.c
        let policy: String = """
            {"Version":"2012-10-17","Statement":[
            {"Effect":"Allow","Principal":"*","Action":"events:*","Resource":"\(bus.arn)"},
            {"Effect":"Deny","Principal":{"AWS":"\(restricted)"},"Action":"busbar:TailEvents","Resource":"\(bus.arn)",
            "Condition":{"StringEquals":{"busbar:Member":"detail.card"}}}]}
            """
        scene.cell(1).router.putPolicy(policy, on: bus) { _ in }
        scene.putRule("out", on: scene.bus(PeerScene.a), of: 0, to: bus.arn)
        var id: String = ""
        scene.put("1", by: PeerScene.a, on: 0) { result in
            if case .success(let entries) = result, case .accepted(let made)? = entries.first { id = made }
        }
        scene.run(.seconds(2))
        var story: EventStory?
        scene.cell(0).parts.explainer.story(of: id) { story = $0 }
        scene.run(.seconds(10))
        let found: EventStory = try #require(story)
        #expect(found.hops.last?.status == (appliesToAsker ? .hidden : .explained))
    }
}
