import Accounting
import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import AWSWire

/// One budget bounds a whole call or step, and running out is never mistaken for a result.
@Suite struct WorkBudgetTests {
    private static let limit = "exceeds the limit of comparisons (50000000 steps)"
    private let scene = DenyScene()
    private var meter: WorkMeter { scene.router.context.ledger[scene.api.accounts[0]].work }

    /// Calls an operation as alice.
    private func call(
        _ name: String,
        _ input: JSONObject,
        userAgent: String = "",
        steps: Int = WorkBudget.standardLimit
    ) throws -> APIResult {
        let call = APICall(
            caller: .user(scene.alice, name: "alice", of: scene.api.accounts[0]),
            region: scene.region,
            requestID: "id",
            now: scene.api.shard.now,
            input: input,
            endpoint: "",
            work: meter.budget(limit: steps),
            userAgent: userAgent
        )
        var result: APIResult?
        scene.operations[name]?.run(call) { result = $0 }
        scene.api.shard.run()
        return try #require(result)
    }

    private func refusal(_ result: APIResult) -> String {
        if case .failure(let error) = result { error.message } else { "" }
    }

    private func list(_ count: Int, _ element: (Int) -> String) -> String {
        (0..<count).map(element).joined(separator: ",")
    }

    private func denyUserAgents(_ count: Int, for action: String = "*") {
        let patterns = list(count) { "'*ab\($0)*'" }
        scene.deny("'Action':'\(action)','Resource':'*','Condition':{'StringLike':{'aws:UserAgent':[\(patterns)]}}")
    }

    @Test func theDecisionsOfAListingShareOneBudget() throws {
        for number in 0..<30 { scene.root("sqs:CreateQueue", "'QueueName':'many\(number)'") }
        let (input, agent): (JSONObject, String) = (["prefix": "many"], String(repeating: "a", count: 30_000))
        denyUserAgents(20)
        #expect(try call("inspect:ListQueueSizes", input).get()?["queues"]?.array?.count == 30)
        let page = try #require(try call("inspect:ListQueueSizes", input, userAgent: agent).get())
        let queues = page["queues"]?.array?.compactMap(\.object) ?? []
        #expect((1..<30).contains(queues.count) && queues.allSatisfy { $0["messages"] == 0 })
        #expect(queues.last?["queue"]?.string == scene.arn("sqs", page["cursor"]?.string ?? ""))
        // Each decision fits, but not all three that the first queue needs.
        denyUserAgents(300)
        #expect(refusal(try call("inspect:ListQueueSizes", input, userAgent: agent)).contains(Self.limit))
        #expect(meter.mostSteps == WorkBudget.standardLimit + 1 && meter.exhaustions == 1)
    }

    @Test func noBudgetIsSoSmallThatADenyIsMissed() throws {
        let pattern = #"{"source":["secret"]}"#
        scene.deny("'Action':'events:PutRule','Resource':'*','Condition':{'StringEquals':{'events:source':'secret'}}")
        var reasons: Set<Bool> = []
        for steps in stride(from: 0, through: 20_000, by: 100) {
            let text = refusal(
                try call("events:PutRule", ["Name": "x", "EventPattern": .string(pattern)], steps: steps)
            )
            #expect(text.contains("is not authorized"), "\(steps)")
            reasons.insert(text.contains("explicit deny"))
        }
        #expect(reasons == [false, true])
    }

    @Test func aCallerWithoutPermissionsCausesNoCompilation() throws {
        scene.permit("{'Effect':'Allow','Action':'sqs:ListQueues','Resource':'*'}")
        let choices = ["a", "b", "c"].map { name in #""\#(name)":{"$or":[\#(list(10) { #"{"x\#($0)":[1]}"# })]}"# }
        let before = meter.steps
        let input: JSONObject = ["Name": "x", "EventPattern": .string("{\(choices.joined(separator: ","))}")]
        #expect(refusal(try call("events:PutRule", input)).contains("is not authorized"))
        #expect(meter.steps - before < 10_000)
        scene.deny(nil)
        #expect(refusal(try call("events:PutRule", input, steps: 100_000)).contains("Compiling the pattern exceeds"))
        #expect(refusal(try call("events:PutRule", input)) == "")
    }

    private func addRanges() {
        for rule in 0..<10 {
            let ranges = list(150) { #"{\'numeric\':[\'>\',\#(rule * 150 + $0)]}"# }
            scene.root("events:PutRule", #"'Name':'n\#(rule)','EventPattern':'{\'detail\':{\'v\':[\#(ranges)]}}'"#)
        }
    }

    private func entries(_ values: [Int], bus: String = "default") -> JSONObject {
        let entries = values.map { count -> JSONValue in
            let detail = #"{"v":[\#(list(count) { _ in "0" })]}"#
            return .object(["Source": "s", "DetailType": "t", "Detail": .string(detail), "EventBusName": .string(bus)])
        }
        return ["Entries": .array(entries)]
    }

    /// Each value costs 6,000 steps.
    @Test(arguments: [
        ([1, 10_000, 1], ["", "InvalidArgument", "ThrottlingException"]),
        ([3_000, 3_000, 3_000], ["", "", "ThrottlingException"]),
    ])
    func onlyTheEventAtFaultIsRefusedForGood(values: [Int], codes: [String]) throws {
        addRanges()
        let results = try call("events:PutEvents", entries(values)).get()?["Entries"]?.array?.compactMap(\.object) ?? []
        #expect(results.map { $0["ErrorCode"]?.string ?? "" } == codes)
        #expect(results.allSatisfy { $0["ErrorMessage"]?.string?.contains(Self.limit) ?? true })
    }

    @Test func aLargeEventMayTakeMoreThanItsCallHas() throws {
        addRanges()
        let detail = #"{"v":[\#(list(10_000) { _ in "0" })],"text":"\#(String(repeating: "x", count: 100_000))"}"#
        let entry = JSONValue.object(["Source": "s", "DetailType": "t", "Detail": .string(detail)])
        let results = try call("events:PutEvents", ["Entries": .array([entry, entry])]).get()?["Entries"]?.array ?? []
        #expect(results.map { $0.object?["ErrorCode"]?.string ?? "" } == ["", "ThrottlingException"])
        #expect(meter.steps > 60_000_000)
    }

    @Test func aLargeEventMatchesInAReplayToo() throws {
        addRanges()
        scene.putTarget(scene.arn("sqs", "K"), role: nil)
        let bus = scene.arn("events", "event-bus/default")
        scene.root("events:CreateArchive", "'ArchiveName':'large','EventSourceArn':'\(bus)'")
        let detail = #"{"v":[\#(list(10_000) { _ in "0" })],"text":"\#(String(repeating: "x", count: 100_000))"}"#
        let entry = JSONValue.object(["Source": "s", "DetailType": "t", "Detail": .string(detail)])
        let now = scene.api.shard.now.milliseconds / 1_000
        _ = try call("events:PutEvents", ["Entries": .array([entry])]).get()
        scene.api.shard.advance(by: .seconds(120))
        let archive = "'EventSourceArn':'\(scene.arn("events", "archive/large"))'"
        let times = "'EventStartTime':\(now - 120),'EventEndTime':\(now + 60)"
        scene.root("events:StartReplay", "'ReplayName':'again',\(archive),\(times),'Destination':{'Arn':'\(bus)'}")
        scene.api.shard.advance(by: .seconds(120))
        #expect(scene.receive("K").ranges(of: "MessageId").count == 2)
    }

    @Test func costlyForwardedEventsWaitForLaterTurns() throws {
        addRanges()
        scene.putTarget(scene.arn("sqs", "K"), role: nil)
        let target = "'Arn':'\(scene.arn("events", "event-bus/default"))','RoleArn':'\(scene.role)'"
        let dead = "'DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        scene.root("events:PutTargets", "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t',\(target),\(dead)}]")
        _ = try call("events:PutEvents", entries([3_000, 3_000, 3_000, 10_000], bus: "b")).get()
        scene.api.shard.advance(by: .seconds(120))
        #expect(scene.receive("K").ranges(of: "MessageId").count == 3)
        let letters = scene.receive("dead")
        #expect(letters.ranges(of: "MessageId").count == 1 && letters.contains(Self.limit))
    }

    @Test func aTransformerThatRunsOutMakesADeadLetter() throws {
        // All 64 paths lead to the innermost array.
        let paths = list(64) { path in
            "'p\(path)':'$.detail.v" + (0..<6).map { path >> $0 & 1 == 0 ? "[0]" : "[*]" }.joined() + "[*].x'"
        }
        let template = #"{\'a\':[\#(list(64) { "<p\($0)>" })]}"#
        let fields = "'InputTransformer':{'InputPathsMap':{\(paths)},'InputTemplate':'\(template)'}"
        let queues = "'Arn':'\(scene.arn("sqs", "K"))','DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        scene.root("events:PutTargets", "'Rule':'r','Targets':[{'Id':'t',\(queues),\(fields)}]")
        for count in [100, 50_000] {
            let detail = #"{\'v\':[[[[[[[\#(list(count) { _ in "0" })]]]]]]]}"#
            scene.root("events:PutEvents", "'Entries':[{'Source':'s','DetailType':'t','Detail':'\(detail)'}]")
        }
        #expect(scene.receive("K").ranges(of: "MessageId").count == 1)
        #expect(scene.receive("dead").contains("Transforming the input \(Self.limit)"))
    }

    @Test func aMessageThatIsTooCostlyForTheShardIsStillFiltered() {
        let pipe = PipeScene()
        let filters = list(5) { filter in
            let ranges = list(100) { "{'numeric':['>',\(filter * 100 + $0)]}" }
            return "{'Pattern':\(PipeScene.quoted("{'body':{'v':[\(ranges)]}}"))}"
        }
        pipe.create("'SourceParameters':{'FilterCriteria':{'Filters':[\(filters)]}}")
        let zeros = list(50_000) { _ in "0" }
        pipe.send("{'v':[1]}", "{'v':[0]}", "{'v':[\(zeros)]}", "{'v':[\(zeros),1]}")
        #expect(pipe.arrived().count == 2 && pipe.left == [0, 0])
        let meter = pipe.base.router.context.ledger[pipe.base.api.accounts[0]].work
        #expect(meter.exhaustions == 0 && meter.mostSteps > WorkBudget.standardLimit)
    }

    @Test func aMessageThatNoBudgetDecidesStaysInItsQueue() {
        let pipe = PipeScene()
        let pattern = "{'body':{'v':[{'anything-but':[\(list(600) { "'\($0)'" })]}]}}"
        pipe.create("'SourceParameters':{'FilterCriteria':{'Filters':[{'Pattern':\(PipeScene.quoted(pattern))}]}}")
        pipe.send("{'v':[0]}", "{'v':[\(list(20_000) { _ in "0" })]}")
        #expect(pipe.arrived().count == 1 && pipe.left == [0, 1])
        #expect(pipe.base.router.context.ledger[pipe.base.api.accounts[0]].work.exhaustions == 1)
    }

    @Test func aPatternTestMayTakeAsMuchAsAnEvent() throws {
        let pattern = #"{"v":[\#(list(150) { #"{"numeric":[">",\#($0)]}"# })]}"#
        let event = #"{"v":[\#(list(100_000) { _ in "0" })]}"#
        let output = try call("events:TestEventPattern", ["EventPattern": .string(pattern), "Event": .string(event)])
        #expect(try output.get()?["Result"] == .bool(false) && meter.steps > 60_000_000)
    }

    @Test func listsInParametersThatAreOnlyStoredHaveTheDefaultMaximum() {
        scene.root("events:PutRule", "'Name':'r','EventPattern':'{\\'source\\':[\\'s\\']}'")
        for count in [10_000, 10_001] {
            let target =
                "'Id':'t','Arn':'\(scene.arn("sqs", "q"))','EcsParameters':{'a':{'b':[\(list(count) { _ in "0" })]}}"
            let error = scene.error("events:PutTargets", "'Rule':'r','Targets':[{\(target)}]")
            #expect(error.contains("less than or equal to 10000") == (count > 10_000), "\(error)")
        }
    }

    @Test func aCostlySimulationEndsItsPageEarly() throws {
        denyUserAgents(200, for: "sqs:*")
        let agent: JSONObject = [
            "ContextKeyName": "aws:UserAgent",
            "ContextKeyValues": .array([.string(String(repeating: "a", count: 2_000))]),
        ]
        var input: JSONObject = [
            "PolicySourceArn": .string(scene.alice), "ContextEntries": .array([.object(agent)]),
            "ActionNames": .array((0..<10).map { .string("sqs:A\($0)") }),
        ]
        var pages: [[String]] = []
        repeat {
            let page = try #require(try call("iam:SimulatePrincipalPolicy", input).get())
            pages.append(page["EvaluationResults"]?.array?.compactMap { $0.object?["EvalDecision"]?.string } ?? [])
            input["Marker"] = page["Marker"]
        } while input["Marker"] != nil && pages.count < 20
        #expect(pages.count > 1 && Array(pages.joined()) == Array(repeating: "allowed", count: 10))
    }

    @Test func aNewPolicyWithTooManyWildcardsIsRefused() throws {
        let statement =
            #""Effect":"Deny","Principal":"*","Action":"*","Resource":"\#(String(repeating: "*a", count: 60_000))""#
        let input: JSONObject = [
            "QueueUrl": "K", "Attributes": .object(["Policy": .string(#"{"Statement":{\#(statement)}}"#)]),
        ]
        #expect(refusal(try call("sqs:SetQueueAttributes", input)).contains("Compiling the policy \(Self.limit)"))
    }

    @Test func aListWithoutAStatedMaximumHasTheDefaultOne() {
        for (count, status) in [(10_000, 200), (10_001, 400)] {
            let entry = #"{"Source":"s","DetailType":"t","Detail":"{}","Resources":[\#(list(count) { _ in "\"\"" })]}"#
            let response = scene.api.events("PutEvents", #"{"Entries":[\#(entry)]}"#)
            #expect(
                response.status == status && response.text.contains("less than or equal to 10000") == (status == 400)
            )
        }
    }

    @Test func theValuesOfARequestCostStepsBeforeTheyAreBuilt() {
        let fields = scene.api.events("ListRules", "{\(list(120_000) { "\"\($0)\":0" })}")
        #expect(fields.message == "Reading the fields of the request \(Self.limit).")
        #expect(throws: CBORReader.Fault.self) {
            try CBORReader.value([0x98, 100] + repeatElement(0, count: 100), work: WorkBudget(limit: 6_000))
        }
    }

    @Test func aMoveTaskHasABudgetForEachMessage() throws {
        let redrive = #"{\'deadLetterTargetArn\':\'\#(scene.arn("sqs", "dead"))\',\'maxReceiveCount\':1}"#
        scene.root("sqs:CreateQueue", "'QueueName':'home','Attributes':{'RedrivePolicy':'\(redrive)'}")
        scene.root(
            "sqs:SendMessageBatch",
            "'QueueUrl':'home','Entries':[\(list(10) { "{'Id':'\($0)','MessageBody':'m'}" })]"
        )
        for _ in 0..<2 {
            scene.root("sqs:ReceiveMessage", "'QueueUrl':'home','MaxNumberOfMessages':10,'VisibilityTimeout':0")
        }
        denyUserAgents(600, for: "sqs:SendMessage")
        let input: JSONObject = ["SourceArn": .string(scene.arn("sqs", "dead"))]
        _ = try call(
            "sqs:StartMessageMoveTask",
            input,
            userAgent: String(repeating: "a", count: 10_000),
            steps: 1_000_000
        ).get()
        scene.api.shard.advance(by: .seconds(10))
        #expect(scene.receive("home").ranges(of: "MessageId").count == 10)
    }
}
