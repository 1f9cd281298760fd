import AWSWire
import Accounting
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// A call that decides many large policies takes several turns, and has the result that it would have in one.
@Suite struct PolicyTurnTests {
    private let pipes = PipeScene()
    private var scene: DenyScene { pipes.base }
    private var shard: VirtualShard { scene.api.shard }
    private var decider: PolicyDecider { scene.router.decider }
    private let poll = "'FunctionName':'deployed','Worker':'w','TimeoutSeconds':3"
    private let denied = "explicit deny"

    /// Each byte of padding takes 64 steps to compile.
    private func policy(_ number: Int, padding: Int = 30_000, denying condition: String? = nil) -> String {
        let scope = "'Principal':{'AWS':'\(scene.alice)'},'Action':'sqs:ReceiveMessage','Resource':'*'"
        let statement =
            condition.map { "'Effect':'Deny',\(scope)\($0)" }
            ?? "'Effect':'Allow','Principal':'*','Action':'*','Resource':'*'"
        let spaces = String(repeating: " ", count: padding)
        return PipeScene.quoted("{'Version':'2012-10-17','Statement':{'Sid':'s\(number)',\(statement)\(spaces)}}")
    }

    private func setPolicy(ofQueue number: Int, denying condition: String? = nil) {
        let text = policy(number, denying: condition)
        scene.root("sqs:SetQueueAttributes", "'QueueUrl':'q\(number)','Attributes':{'Policy':\(text)}")
    }

    /// Calls as alice, and expects that no turn compiles for more than about 12 million steps.
    private func inShortTurns(_ name: String, _ fields: String) throws -> (result: APIResult, steps: Int) {
        let (decider, before) = (decider, decider.loadingSteps)
        shard.stopwatch.extraNanoseconds = { Int64(decider.loadingSteps) * 4 }
        var result: APIResult?
        shard.turns.run(for: .account(scene.api.accounts[0]), as: "call") {
            scene.begin(name, fields, asRoot: false) { result = $0 }
        }
        shard.run()
        shard.advance(by: .milliseconds(500))
        #expect(shard.turns.longTurns == 0)
        return (try #require(result), decider.loadingSteps - before)
    }

    private func refusal(_ name: String, _ fields: String) throws -> String {
        guard case .failure(let error) = try inShortTurns(name, fields).result else { return "" }
        return error.message
    }

    private func mapQueues() {
        for number in 0..<12 {
            scene.root("sqs:CreateQueue", "'QueueName':'q\(number)'")
            let source = "'EventSourceArn':'\(scene.arn("sqs", "q\(number)"))'"
            scene.root("lambda:CreateEventSourceMapping", "'FunctionName':'deployed','Enabled':false,\(source)")
            setPolicy(ofQueue: number)
        }
        scene.permit("{'Effect':'Allow','Action':'lambda:*','Resource':'*'}")
    }

    @Test func aRepeatedPollCompilesNothingAndSeesEachNewDeny() throws {
        mapQueues()
        let first = try inShortTurns("lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed','Handler':'o'")
        _ = try first.result.get()
        #expect(first.steps > 20_000_000)
        let second = try inShortTurns("lambda:ReceiveInvocation", poll)
        _ = try second.result.get()
        #expect(second.steps < 200_000)
        for number in 0..<12 {
            setPolicy(ofQueue: number, denying: "")
            #expect(try refusal("lambda:ReceiveInvocation", poll).contains(denied))
            setPolicy(ofQueue: number)
        }
        #expect(try refusal("lambda:ReceiveInvocation", poll) == "")
        let deny = "{'Effect':'Deny','Action':'sqs:*','Resource':'\(scene.arn("sqs", "q7"))'}"
        scene.permit("{'Effect':'Allow','Action':'lambda:*','Resource':'*'},\(deny)")
        #expect(try refusal("lambda:ReceiveInvocation", poll).contains(denied))
    }

    @Test(arguments: [0, 11]) func aDenyAmongColdPoliciesHolds(number: Int) throws {
        mapQueues()
        setPolicy(ofQueue: number, denying: "")
        let text = try refusal("lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed','Handler':'other'")
        #expect(text.contains(denied) && text.contains(scene.arn("sqs", "q\(number)")))
        #expect(scene.root("lambda:GetFunctionConfiguration", "'FunctionName':'deployed'")["Handler"]?.string == "h")
    }

    @Test func anAliasOfAFunctionWithManyMappingsTakesTurns() throws {
        mapQueues()
        let alias = "'FunctionName':'deployed','Name':'live','FunctionVersion':'$LATEST'"
        let (result, steps) = try inShortTurns("lambda:CreateAlias", alias)
        #expect(try result.get()?["Name"]?.string == "live" && steps > 20_000_000)
    }

    @Test func anAnswerThatDependsOnTheTimeIsNotKept() throws {
        mapQueues()
        let later = ",'Condition':{'NumericGreaterThan':{'aws:EpochTime':'\(shard.now.seconds + 5)'}}"
        for number in 0..<12 { setPolicy(ofQueue: number, denying: later) }
        #expect(try refusal("lambda:ReceiveInvocation", poll) == "")
        shard.advance(by: .seconds(7))
        #expect(try refusal("lambda:ReceiveInvocation", poll).contains(denied))
    }

    @Test(arguments: ["pipes:DescribePipe", "inspect:GetMap", "inspect:ListPollers"])
    func anErrorThatMayQuoteAnyBusTakesTurns(operation: String) throws {
        scene.client.script = { _ in .response(HTTPResponse(status: 400, body: Array("quoted".utf8))) }
        pipes.create("'Target':'\(scene.destination)'")
        pipes.send("m")
        for number in 0..<30 {
            scene.root("events:CreateEventBus", "'Name':'b\(number)'")
            scene.root("events:PutPermission", "'EventBusName':'b\(number)','Policy':\(policy(number, padding: 9_000))")
        }
        let (result, steps) = try inShortTurns(operation, operation.hasPrefix("pipes") ? "'Name':'x'" : "")
        #expect(try JSONValue.object(result.get() ?? [:]).text.contains("quoted") && steps > 15_000_000)
    }

    @Test(arguments: ["TestRedrive", "RedriveDeadLetters"]) func lettersOfManyTargetsTakeTurns(name: String) throws {
        for number in 0..<12 {
            let target = "{'Id':'t','Arn':'\(scene.arn("sqs", "q\(number)"))'}"
            scene.root("events:PutRule", "'Name':'r\(number)','EventBusName':'b',\(DenyScene.pattern)")
            scene.root("events:PutTargets", "'Rule':'r\(number)','EventBusName':'b','Targets':[\(target)]")
        }
        scene.root("events:PutEvents", "'Entries':[{'EventBusName':'b',\(DenyScene.event)}]")
        pipes.wait(1)
        for number in 0..<12 {
            scene.root("sqs:CreateQueue", "'QueueName':'q\(number)'")
            setPolicy(ofQueue: number)
        }
        var (pages, steps, count, after) = (0, 0, 0, "")
        while count < 12, pages < 12 {
            let answer = try inShortTurns("inspect:\(name)", "'queue':'kept:bus/b'\(after)")
            let page = try answer.result.get() ?? [:]
            let groups = page["groups"]?.array?.compactMap(\.object) ?? []
            #expect(groups.allSatisfy { $0["obstacle"] == nil })
            count += groups.reduce(0) { $0 + ($1["count"]?.integer ?? 0) }
            after = page["cursor"]?.string.map { ",'after':'\($0)'" } ?? ""
            pages += 1
            steps += answer.steps
        }
        #expect(count == 12 && steps > 20_000_000 && (pages == 1) == (name == "TestRedrive"))
    }

    @Test func aTailFiltersALargeEventInTurns() throws {
        let api = scene.api
        scene.deny("'Action':'busbar:TailEvents','Resource':'*','Condition':{'StringLike':{'busbar:Member':'*.card'}}")
        let tail = try #require(api.events("TailEvents", #"{"EventBusName":"b"}"#, as: "b").body["Tail"]?.string)
        let list = Array(repeating: "{'b':1}", count: 12_000).joined(separator: ",")
        let detail = PipeScene.quoted("{'card':{'x':[1,{}]},'a':[\(list),{'card':2},[]],'z':'y'}")
        scene.root(
            "events:PutEvents",
            "'Entries':[{'EventBusName':'b','Source':'s','DetailType':'t','Detail':\(detail)}]"
        )
        let meter = scene.router.ledger[api.accounts[0]].work
        let before = meter.steps
        shard.stopwatch.extraNanoseconds = { Int64(meter.steps - before) * 20 }
        let input = #"{"EventBusName":"b","Tail":"\#(tail)"}"#
        let request = api.request("AWSEvents.TailEvents", input, service: "events", as: "b")
        let shown = api.call(request, waiting: .seconds(1)).body["Events"]?.array?.first?.string ?? ""
        #expect(shown.contains("'detail':{'a':[\(list),{},[]],'z':'y'}".replacing("'", with: "\"")))
        #expect(meter.steps - before > 4_000_000 && shard.turns.longTurns == 0)
    }
}
