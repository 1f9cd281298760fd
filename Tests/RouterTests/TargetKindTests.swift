import EventModel
import Explain
import MemoryPorts
import Testing

@testable import Router

/// The interface for target kinds, tested with a kind that only these tests have.
@Suite(.serialized) struct TargetKindTests {
    private let shop = #"{"source":["shop"]}"#

    /// A router with the tests' kind, and a rule that sends to the recorder of that name.
    private func scene(_ recorder: String) -> RouterScene {
        let scene = RouterScene()
        scene.router.targets.kinds.append(RecordingTarget.self)
        RecordingTarget.recorded[recorder] = nil
        scene.putRule("r", pattern: shop, on: scene.bus(), targets: [(arn(recorder), [:])])
        return scene
    }

    private func arn(_ recorder: String) -> String { "arn:aws:test:us-east-1:\(RouterScene.a):\(recorder)" }

    private func check(_ text: String, in scene: RouterScene) throws {
        try scene.router.checkTarget(id: "t", arn: #require(ARN(text)), definition: [:], on: scene.bus())
    }

    @Test func aKindTakesPartByItsLineInTheRegistry() throws {
        let scene = scene("plain")
        scene.put("shop", detail: #"{"n":1}"#)
        #expect(RecordingTarget.recorded["plain"]?.count == 1)
        #expect(scene.book(scene.bus()).delivered == 1)
        try check(arn("plain"), in: scene)
        #expect(throws: TargetFault.malformed(arn("none"))) { try check(arn("none"), in: scene) }
        let other = RouterScene()
        let text =
            "Parameter \(arn("plain")) is not valid. Reason: Busbar cannot deliver to targets of service 'test' yet; "
            + "it delivers to AWS services that the configuration names (services), queues (sqs), event buses (events), "
            + "API destinations (events) and functions (lambda)."
        #expect(throws: TargetFault.invalid(text)) { try check(arn("plain"), in: other) }
    }

    @Test func oneLateAnswerHoldsBackNoOther() {
        let scene = scene("slow")
        RecordingTarget.late["slow"] = []
        for index in 0..<20 { scene.put("shop", detail: #"{"n":"\#(index == 3 ? "late" : "\(index)")"}"#) }
        #expect(RecordingTarget.recorded["slow"]?.count == 19)
        #expect(scene.book(scene.bus()).delivered == 19)
        #expect(scene.book(scene.bus()).waiting == 1)
        for answer in RecordingTarget.late["slow"] ?? [] { answer() }
        scene.shard.run()
        #expect(scene.book(scene.bus()).delivered == 20)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func aWalkForeseesTheKindsStep() throws {
        let scene = scene("walk")
        let event = try HypotheticalEvent(
            Array(#"{"source":"shop","detail-type":"order","detail":{}}"#.utf8),
            from: RouterScene.a,
            region: "us-east-1",
            now: scene.shard.now
        )
        let caller = "arn:aws:iam::\(RouterScene.a):root"
        let walk = scene.router.simulate(event, by: caller, of: RouterScene.a, to: scene.bus())
        #expect(walk.next.first?.next.map(\.reasons) == [["recorded"]])
        #expect(RecordingTarget.recorded["walk"] == nil)
    }
}
