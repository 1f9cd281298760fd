import EventModel
import Testing

/// Saving and previewing a target whose `InputTemplate` is an expression.
@Suite struct ExpressionOperationTests {
    private func target(_ template: String, paths: JSONObject = [:]) -> String {
        let transformer: JSONObject = ["InputPathsMap": .object(paths), "InputTemplate": .string(template)]
        return JSONValue.object([
            "Id": "1", "Arn": "arn:aws:sqs:us-east-1:111122223333:q", "InputTransformer": .object(transformer),
        ]).text
    }

    private func put(_ target: String, isStrict: Bool = false) -> APIScene.Answer {
        let scene = APIScene(isStrict: isStrict)
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"x\"]}"}"#)
        return scene.events("PutTargets", #"{"Rule":"r","Targets":[\#(target)]}"#)
    }

    private func preview(_ template: String, isStrict: Bool = false) -> String {
        let scene = APIScene(isStrict: isStrict)
        let input = #"{"rule":"r","target":\#(target(template)),"event":"{\"detail\":{\"n\":20000}}"}"#
        return scene.call(scene.request("BusbarInspect.TestTransformer", input, service: "inspect")).text
    }

    @Test func aMistakeIsRefusedWithItsPosition() {
        #expect(
            put(target("{% $events.Data.detail.a < 1 and 2 > $events.Data.detail.b %}")).body["FailedEntryCount"]?
                .integer == 0
        )
        #expect(
            put(target("{% 1 + $total(2) %}")).message
                == "InputTemplate for target 1 is not a valid expression: There is no function $total at position 8 (T1006)."
        )
        #expect(
            put(target("{% 1 %}", paths: ["a": "$.a"])).message?.hasPrefix("InputPathsMap for target 1 must be empty")
                == true
        )
    }

    @Test func strictCompatibilityRefusesTheForm() {
        #expect(
            put(target("{% 1 %}"), isStrict: true).message?.hasSuffix("strictCompatibility does not allow.") == true
        )
        #expect(preview("{% 1 %}", isStrict: true).contains("strictCompatibility"))
    }

    @Test func thePreviewHasTheResultOrTheProblem() {
        #expect(preview("{% $sum([1..$events.Data.detail.n].($ * 2)) %}") == #"{"payload":"400020000"}"#)
        #expect(
            preview("{% $events.Data.nothing %}")
                == #"{"problem":"The expression has failed: The result has no value (U1007)."}"#
        )
        #expect(preview("{% ( %}").contains("at position 6 (S0207)"))
    }
}
