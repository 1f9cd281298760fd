import EventModel
import MemoryPorts
import Testing

@testable import Router
@testable import RouterTestSupport

/// The interface for target kinds, tested with a kind that only these tests have.
@Suite struct TargetKindTests {
    private let recorder = Recorder()

    private func arn(_ recorder: String) -> String { "arn:aws:test:us-east-1:\(RouterScene.a):\(recorder)" }

    private func check(_ text: String, in scene: RouterScene) throws {
        try scene.router.checkTarget(id: "t", arn: #require(ARN(text)), definition: [:], on: scene.bus())
    }

    @Test func aKindIsKnownOnlyWhereItIsRegistered() throws {
        let scene = RouterScene(recordingTo: recorder)
        scene.put("shop", detail: #"{"n":1}"#)
        #expect(recorder.recorded.count == 1)
        #expect(scene.book(scene.bus()).delivered == 1)
        try check(arn("plain"), in: scene)
        #expect(throws: TargetFault.malformed(arn("none"))) { try check(arn("none"), in: scene) }
        let other = RouterScene()
        let text =
            "Parameter \(arn("plain")) is not valid. Reason: Busbar cannot deliver to targets of service 'test' yet; "
            + "it delivers to AWS services that the configuration names (services), queues (sqs), event buses (events), "
            + "API destinations (events), functions (lambda), MQTT destinations (events) and log groups (logs)."
        #expect(throws: TargetFault.invalid(text)) { try check(arn("plain"), in: other) }
    }

    @Test func anUnfinishedDeliveryReachesTheKindAfterARestart() {
        let scene = RouterScene(recordingTo: recorder)
        scene.put("shop", detail: #"{"n":"late"}"#)
        recorder.late = []
        scene.restart()
        #expect(recorder.late.count == 1)
    }

    @Test func oneLateAnswerHoldsBackNoOther() {
        let scene = RouterScene(recordingTo: recorder)
        for index in 0..<20 { scene.put("shop", detail: #"{"n":"\#(index == 3 ? "late" : "\(index)")"}"#) }
        #expect(recorder.recorded.count == 19)
        #expect(scene.book(scene.bus()).delivered == 19)
        #expect(scene.book(scene.bus()).waiting == 1)
        for answer in recorder.late { answer() }
        scene.shard.run()
        #expect(scene.book(scene.bus()).delivered == 20)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

}
