import EventModel
import MemoryPorts
import SansIO
import Testing

@Suite struct PipeDeliveryTests {
    private func respond(in scene: PipeScene, _ body: String, headers: [HTTPField] = []) {
        var response = HTTPResponse(status: 200, body: Array(body.replacing("'", with: "\"").utf8))
        response.headers = headers
        scene.base.client.script = { [response] _ in .response(response) }
    }

    @Test func aBusGetsEventsWithDynamicParameters() throws {
        let scene = PipeScene()
        scene.base.putTarget(scene.base.arn("sqs", "out"), role: nil)
        let event = "'EventBridgeEventBusParameters':{'Source':'$.body.s','Time':'$.body.t','Resources':['$.body.s']}"
        scene.create(
            "'Target':'\(scene.base.arn("events", "event-bus/default"))',\(PipeScene.template("<$.body>", event))"
        )
        scene.send("text", "{'s':'aws.s3','t':0}", "{'s':'s','t':1e99}", "{'s':'s','t':1000}")
        let arrived = try #require(scene.arrived().first)
        for part in [
            "'Event from aws:sqs'", "1970-01-01T00:00:01Z", "'resources':['s']", "'detail':{'s':'s','t':1000}",
        ] {
            #expect(arrived.contains(part))
        }
        #expect(scene.left == [0, 3])
    }

    @Test func theBodyAloneArrivesByteForByte() {
        let scene = PipeScene()
        scene.create(PipeScene.template("<$.body>"))
        for _ in 0..<2 {
            scene.send(" {'a': [1, 2.0]} ")
            #expect(scene.arrived() == [" {'a': [1, 2.0]} "])
            scene.wait(200)
        }
    }

    @Test func aMissingBusLosesNothing() {
        let scene = PipeScene()
        scene.create("'Target':'\(scene.base.arn("events", "event-bus/none"))'")
        scene.send("a")
        #expect(scene.left == [0, 1] && scene.described("StateReason").contains("does not exist"))
    }

    @Test(arguments: 0..<5) func aDenyOnTheTargetKeepsTheMessage(kind: Int) {
        let scene = PipeScene()
        let base = scene.base
        let arn = [
            base.arn("sqs", "out"), base.arn("events", "event-bus/b"), scene.function, base.destination,
            base.arn("sns", "t", of: DenyScene.external),
        ][kind]
        base.deny("'Action':'*','Resource':'\(arn)'")
        scene.create("'Target':'\(arn)'")
        scene.send("a")
        #expect(scene.left == [0, 1] && base.client.sent.isEmpty)
        #expect(scene.described("StateReason").contains("explicit deny"))
    }

    @Test func aDenyOnAnExternalSourceAllowsNoCall() {
        let scene = PipeScene()
        scene.base.deny("'Action':'sqs:ReceiveMessage','Resource':'*'")
        scene.create("'Source':'\(scene.base.arn("sqs", "q", of: DenyScene.external))'")
        scene.wait(11)
        #expect(scene.described("CurrentState") == "CREATE_FAILED" && scene.base.client.sent.isEmpty)
    }

    @Test func aFailureHoldsBackOnlyItsGroup() {
        let scene = PipeScene(isFIFO: true)
        scene.send("{'n':1}", "{}", "{'n':3}", group: "a")
        scene.send("{'n':4}", "{'n':4}", "{'n':5}", group: "b")
        let order = "'SqsQueueParameters':{'MessageGroupId':'g','MessageDeduplicationId':'$.body.n'}"
        scene.create(PipeScene.template("n<$.body.n>", order))
        #expect(scene.arrived().sorted() == ["n1", "n4", "n5"] && scene.left == [0, 2])
    }

    @Test func nothingOvertakesAMessageThatIsTooLarge() {
        let scene = PipeScene(isFIFO: true)
        scene.base.root("sqs:SetQueueAttributes", "'QueueUrl':'out.fifo','Attributes':{'MaximumMessageSize':'1024'}")
        scene.send("a", String(repeating: "b", count: 2_000), "c", group: "g")
        scene.create(PipeScene.template("<$.body>", "'SqsQueueParameters':{'MessageGroupId':'g'}"))
        #expect(scene.arrived() == ["a"] && scene.left == [0, 2])
    }

    @Test func aLoopEnds() {
        let scene = PipeScene()
        let body = PipeScene.template("<$.body>")
        scene.create(body)
        scene.create(
            "'Name':'y','Source':'\(scene.base.arn("sqs", "out"))','Target':'\(scene.base.arn("sqs", "in"))',\(body)"
        )
        scene.send("a")
        #expect(scene.left == [0, 1] && scene.described("StateReason").hasPrefix("LOOP_DETECTED"))
    }

    @Test func aFunctionGetsAgainWhatItFailed() throws {
        let scene = PipeScene()
        scene.wait(60)
        scene.create("'Target':'\(scene.function)'")
        scene.send("a", "b", "c")
        #expect(scene.left == [3, 0], "no worker")
        let first = try scene.work {
            "{'batchItemFailures':[{'itemIdentifier':'\($0.last?["messageId"]?.string ?? "")'}]}"
        }
        #expect(first.count == 3 && scene.left == [0, 1])
        scene.wait(30)
        #expect(
            try scene.work(field: "Error") { _ in "{'errorMessage':'broken'}" }.map { $0["body"] } == [
                first.last?["body"]
            ]
        )
        #expect(scene.described("StateReason").contains("broken"))
        scene.wait(30)
        try scene.work { _ in
            #expect(scene.call("StopPipe")["CurrentState"] == "STOPPING")
            return "null"
        }
        #expect(scene.left == [0, 0] && scene.described("CurrentState") == "STOPPED")
    }

    @Test func fireAndForgetEndsWithTheAcceptance() throws {
        let scene = PipeScene()
        scene.create(
            "'Target':'\(scene.function)','TargetParameters':{'LambdaFunctionParameters':{'InvocationType':'FIRE_AND_FORGET'}}"
        )
        scene.send("a")
        #expect(scene.left == [0, 0])
        #expect(try scene.work { _ in "" }.first?["body"] == "a")
    }

    @Test func anErrorOfAnExternalFunctionKeepsTheMessage() {
        let scene = PipeScene()
        respond(in: scene, "{}", headers: [HTTPField("x-amz-function-error", "Unhandled")])
        scene.create("'Target':'\(scene.base.arn("lambda", "function:f", of: DenyScene.external))'")
        scene.send("a")
        #expect(scene.left == [0, 1])
        respond(in: scene, "{}")
        scene.wait(31)
        #expect(scene.left == [0, 0])
    }

    @Test(
        arguments: [
            ("", []), ("''", []), (" { } ", []), ("[]", []), ("null", []), ("[{}]", ["{}"]),
            ("{'a':[1]}", ["{'a':[1]}"]),
            ("[ 'a' , 1, [2], {'b':{}} ]", ["'a'", "1", "[2]", "{'b':{}}"]), ("text", ["text"]), ("[1,", ["[1,"]),
            ("[1] 2", ["[1] 2"]),
        ] as [(String, [String])]
    )
    func theResponseOfAnEnrichmentReplacesTheRecord(response: String, expected: [String]) {
        let scene = PipeScene()
        respond(in: scene, response)
        let request = "{'InputTemplate':'[<$.body.id>]','HttpParameters':{'QueryStringParameters':{'id':'$.body.id'}}}"
        scene.create("'Enrichment':'\(scene.base.destination)','EnrichmentParameters':\(request)")
        scene.send("{'id':7}")
        #expect(scene.arrived().sorted() == expected && scene.left == [0, 0])
        #expect(
            scene.base.client.sent.map { $0.request.target + String(decoding: $0.request.content, as: UTF8.self) } == [
                "/in?id=7[7]"
            ]
        )
    }

    @Test func anEnrichmentMayReturnMoreThanOneCallTakes() throws {
        let scene = PipeScene()
        scene.create("'Enrichment':'\(scene.function)',\(PipeScene.template("<$.n>"))")
        scene.send("a", "b")
        try scene.work { _ in "[" + (0..<15).map { "{'n':\($0)}" }.joined(separator: ",") + "]" }
        #expect(Set(scene.arrived() + scene.arrived()).count == 15 && scene.left == [0, 0])
        scene.send("c", "d")
        try scene.work { _ in "[{'n':1},{}]" }
        #expect(scene.left == [0, 2], "an element without a messageId fails the batch")
    }
}
