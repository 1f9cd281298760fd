import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import StorePorts
import Testing

@testable import Arrivals
@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport

/// Deliveries outlast a problem of the node, even without retries, and their stories tell of it.
@Suite struct NodeProblemTests {
    private let scene = RouterScene()
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
    private let function = "arn:aws:lambda:us-east-1:\(RouterScene.a):function:f"

    init() { scene.use { [memory] in $0.history = memory } }

    private func put(to arn: String) throws -> String {
        let policy: JSONObject = ["RetryPolicy": .object(["MaximumRetryAttempts": .integer(0)])]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn, policy)])
        guard case .accepted(let id)? = try scene.put("shop")?.get().first else { throw CancellationError() }
        return id
    }

    private func expectWaiting(_ id: String, _ kind: EventStory.Cause.Kind = .nodeProblem, because text: String) {
        scene.shard.advance(by: .seconds(300))
        var cause: EventStory.Cause?
        scene.parts.explainer.story(of: id) { cause = $0.cause }
        scene.shard.run()
        #expect(cause?.kind == kind && cause?.text.contains(text) == true, "\(cause?.text ?? "")")
        #expect(scene.book(scene.bus()).waiting == 1 && scene.book(scene.bus()).failedAttempts == 0)
    }

    @Test func eventsOfAnAccountThatTheNodeLacksWait() throws {
        let id = try put(to: function)
        scene.router.host([RouterScene.b])
        expectWaiting(id, because: "does not serve account \(RouterScene.a)")
        scene.router.host([RouterScene.a, RouterScene.b])
        expectWaiting(id, .targetFailing, because: "No worker runs")
    }

    @Test(arguments: [false, true]) func onlyAFitLeaderRefusesForGood(isCorrected: Bool) throws {
        var cause: String? = "settings"
        scene.use { $0.fitness = { cause } }
        let id = try put(to: "arn:aws:sqs:us-east-1:\(RouterScene.a):q")
        expectWaiting(id, because: "unfit (settings)")
        if isCorrected { scene.createQueue("q") }
        cause = nil
        scene.shard.advance(by: .seconds(30))
        #expect(scene.book(scene.bus()).waiting == 0 && scene.book(scene.bus()).delivered == (isCorrected ? 1 : 0))
    }

    @Test func aTargetOfALaterVersionWaits() throws {
        expectWaiting(try put(to: "arn:aws:later:us-east-1:\(RouterScene.a):x"), because: "Nothing here can deliver")
    }
}
