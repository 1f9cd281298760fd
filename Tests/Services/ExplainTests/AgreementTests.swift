import Assembly
import Authorization
import EventModel
import MemoryPorts
import Testing

@testable import Explain
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Explanations agree with what deliveries do.
@Suite struct AgreementTests {
    /// Two common ways to write that a queue takes messages over TLS only.
    @Test func aPolicyThatDemandsTLSLetsEventsIn() throws {
        let scene = RouterScene()
        let policy =
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","#
            + #""Principal":{"Service":"events.amazonaws.com"},"Action":"sqs:SendMessage","Resource":"*","#
            + #""Condition":{"Bool":{"aws:SecureTransport":"true"}}},{"Effect":"Deny","Principal":"*","Action":"sqs:*","#
            + #""Resource":"*","Condition":{"BoolIfExists":{"aws:SecureTransport":"false"}}}]}"#
        let queue = scene.createQueue("q", policy: policy)
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.put("shop")
        #expect(scene.bodies("q").count == 1)
        let question = AccessQuestion(
            principal: "events.amazonaws.com",
            action: "sqs:SendMessage",
            resource: queue,
            context: [(key: "aws:SourceArn", values: [scene.bus().ruleARN("r")])]
        )
        #expect(try scene.parts.explainer.explain(question).verdict == .allowed)
    }

    @Test func aWalkForeseesTheKindsStep() throws {
        let recorder = Recorder()
        let scene = RouterScene(recordingTo: recorder)
        let event = try HypotheticalEvent(
            Array(#"{"source":"shop","detail-type":"order","detail":{}}"#.utf8),
            from: RouterScene.a,
            region: "us-east-1",
            now: scene.shard.now
        )
        let caller = "arn:aws:iam::\(RouterScene.a):root"
        let walk = scene.parts.explainer.simulate(event, by: caller, of: RouterScene.a, to: scene.bus())
        #expect(walk.next.first?.next.map(\.reasons) == [["recorded"]])
        #expect(recorder.recorded.isEmpty)
    }
}
