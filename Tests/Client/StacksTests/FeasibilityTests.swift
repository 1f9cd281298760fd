import AccessPolicy
import Advice
import EventModel
import Foundation
import SansIO
import StackCalls
import StackClient
import StackResources
import Stacks
import TemplateTree
import TestSupport
import Testing

/// What is refused before anything changes, because it is certain to fail.
@Suite struct FeasibilityTests {
    private struct Console: StackConsole {
        let canAsk = false
        let isInterrupted = false
        func show(_ line: String) {}
        func say(_ line: String) {}
        func table(_ rows: [[String]]) -> [String] { [] }
        func confirm(_ question: String) throws {}
        func delayingSignals(_ work: () throws -> Void) rethrows { try work() }
    }

    private let bench: EngineBench
    private static let pattern = "'EventPattern':{'source':['s']}"
    private static let buses = "arn:aws:events:us-east-1:111122223333:event-bus"
    private static let trust =
        "'AssumeRolePolicyDocument':{'Statement':[{'Effect':'Allow','Action':'sts:AssumeRole',"
        + "'Principal':{'Service':'events.amazonaws.com'}}]}"

    init() throws { bench = try EngineBench() }

    private func problems(_ resources: String, after earlier: [StackPlan] = [], at site: ResourceSite? = nil) throws
        -> [String]
    {
        let site = site ?? bench.scene.site()
        let plan = try bench.engine().plan(try bench.request(resources))
        let before = bench.scene.callCount
        defer { #expect(bench.scene.calls[before...].allSatisfy { $0.isRead }) }
        do throws(StackError) { try plan.checkFeasibility(after: earlier, at: site) } catch {
            return error.problems.map { String($0.description.prefix { $0 != "." }) }
        }
        return []
    }

    /// The node must fail exactly where the check does.
    private func expect(_ resources: String, _ expected: [String], at place: SourceLocation = #_sourceLocation) throws {
        #expect(try problems(resources) == expected, sourceLocation: place)
        let failure = bench.failure { try bench.deploy(resources) }
        #expect(failure.isEmpty == expected.isEmpty, "\(failure)", sourceLocation: place)
        if bench.record() != nil { try bench.delete() }
    }

    private static func statement(_ sid: String, _ action: String, on resource: String) -> String {
        "{'Sid':'\(sid)','Effect':'Allow','Principal':{'AWS':'444455556666'},'Action':'\(action)','Resource':\(resource)}"
    }

    /// A policy of an identity with exactly this many characters.
    private static func document(of size: Int) -> String {
        let frame = "{'Statement':[{'Sid':'#','Effect':'Allow','Action':'sqs:SendMessage','Resource':'*'}]}"
        return frame.replacing("#", with: String(repeating: "s", count: size - frame.count + 1))
    }

    @Test(arguments: ["sns:us-east-1:777788889999:topic", "kinesis:us-east-1:777788889999:stream/s"])
    func aTargetInAServiceThatTheNodeLacksIsRefused(resource: String) throws {
        let resources = "R Events::Rule \(Self.pattern),'Targets':[{'Id':'t','Arn':'arn:aws:\(resource)'}]"
        let found = try problems(resources)
        #expect(found.count == 1 && found[0].hasPrefix("line 1: R: "), "\(found)")
        #expect(bench.failure { try bench.deploy(resources) }.contains("is not valid"))
    }

    @Test(arguments: [
        ("'ApiKeyAuthParameters':{'ApiKeyName':'Api Key','ApiKeyValue':'v'}", "not the name of an HTTP header"),
        ("'ApiKeyAuthParameters':{'ApiKeyName':'Host','ApiKeyValue':'v'}", "cannot contain an API key"),
        (#"'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'a\nb'}"#, "control character"),
        (
            "'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'v'},"
                + "'InvocationHttpParameters':{'HeaderParameters':[{'Key':'a b','Value':'v'}]}",
            "not the name of an HTTP header"
        ),
    ])
    func aConnectionThatCannotBeSentHasNoPlan(parameters: String, reason: String) {
        let resources = "C Events::Connection 'AuthorizationType':'API_KEY','AuthParameters':{\(parameters)}"
        #expect(bench.failure { _ = try bench.changes(resources) }.contains(reason))
    }

    @Test(arguments: [
        ("'Id':'a b'", "the Id of a target"),
        ("'Id':'t','DeadLetterConfig':{'Arn':'arn:aws:sqs:us-east-1:111122223333:d.fifo'}", "standard queue"),
    ])
    func aTargetThatEveryNodeRefusesHasNoPlan(fields: String, reason: String) {
        let resources =
            "R Events::Rule \(Self.pattern),'Targets':[{\(fields),'Arn':'arn:aws:sqs:us-east-1:111122223333:q'}]"
        #expect(bench.failure { _ = try bench.changes(resources) }.contains(reason))
    }

    @Test(arguments: [
        ("'Arn':'arn:aws:sqs:us-east-1:111122223333:q.fifo'", "needs SqsParameters"),
        ("'Arn':'arn:aws:sqs:us-east-1:111122223333:q.fifo','SqsParameters':{}", "needs SqsParameters"),
        ("'Arn':'arn:aws:events:us-east-1:111122223333:event-bus/b','Input':'1'", "takes no input form"),
        ("'Arn':'arn:aws:events:us-east-1:111122223333:event-bus/b','InputPath':'$.detail'", "takes no input form"),
    ])
    func aTargetThatDoesNotFitItsKindHasNoPlan(fields: String, reason: String) {
        let resources = "R Events::Rule \(Self.pattern),'Targets':[{'Id':'t',\(fields)}]"
        #expect(bench.failure { _ = try bench.changes(resources) }.contains(reason))
    }

    @Test(arguments: [
        ("lambda:us-east-1:111122223333:function:f", "hi", true),
        ("lambda:us-east-1:111122223333:function:f", "[<aws.scheduler.attempt-number>]", false),
        ("scheduler:::aws-sdk:sqs:sendMessage", "[1]", true), ("sqs:us-east-1:111122223333:q", "hi", false),
    ])
    func theInputOfAScheduleMustFitItsTarget(target: String, input: String, isRefused: Bool) {
        let resources =
            "S Scheduler::Schedule 'ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},"
            + "'Target':{'Arn':'arn:aws:\(target)','RoleArn':'arn:aws:iam::111122223333:role/r','Input':'\(input)'}"
        let failure = bench.failure { _ = try bench.changes(resources) }
        #expect(isRefused ? failure.contains("the Input for this target must be") : failure.isEmpty, "\(failure)")
    }

    @Test func adviceIsAboutThePolicyAsItIsStored() throws {
        let statement =
            "{'Sid':'s','Effect':'Allow','Principal':'*','Action':'events:PutEvents','Resource':'\(Self.buses)/b',"
            + "'Condition':{'StringEquals':{'events:source':'${aws:PrincipalAccount}'}}}"
        let bus = "B Events::EventBus 'Name':'b','Policy':{'Statement':[\(statement)]}"
        let part = "P Events::EventBusPolicy 'EventBusName':'b','StatementId':'t','Statement':\(statement)"
        let warnings = try [bus, part, bus + "\n" + part].map { resources in
            try bench.engine().plan(try bench.request(resources)).advice(at: bench.scene.site()) { PolicyVocabulary() }
                .count { $0.text.contains("is literal") }
        }
        #expect(warnings == [1, 0, 0])
    }

    @Test func anAccountInAQueuesPolicyIsNoDrift() throws {
        let statement =
            "{'Effect':'Allow','Principal':{'AWS':['444455556666']},'Action':'sqs:SendMessage','Resource':'*'}"
        let queue = "Q SQS::Queue 'QueueName':'q'"
        let resources = "\(queue)\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[\(statement)]}"
        try bench.deploy(resources)
        #expect(try bench.changes(resources) == nil)
        try bench.deploy(queue)
        let left = try bench.scene.site().caller.call(
            .sqs,
            "GetQueueAttributes",
            ["QueueUrl": "/111122223333/q", "AttributeNames": .array(["Policy"])]
        )
        #expect(left["Attributes"] == nil)
    }

    @Test func aMissingBusOrGroupIsRefused() throws {
        let place = "does not exist in account 111122223333, us-east-1"
        try expect(
            """
            R Events::Rule \(Self.pattern),'EventBusName':'none'
            A Events::Archive 'SourceArn':'\(Self.buses)/gone'
            P Events::EventBusPolicy 'EventBusName':'none','StatementId':'s','Action':'events:PutEvents','Principal':'*'
            S Scheduler::Schedule 'GroupName':'g','ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},\
            'Target':{'Arn':'\(Self.buses)/default','RoleArn':'arn:aws:iam::111122223333:role/r',\
            'EventBridgeParameters':{'Source':'s','DetailType':'t'}}
            """,
            [
                "line 1: R: the bus none \(place)", "line 2: A: the bus gone \(place)",
                "line 3: P: the bus none \(place)", "line 4: S: the schedule group g \(place)",
            ]
        )
    }

    @Test func aBusIsMissingOnlyOnEvidence() throws {
        let rule = "R Events::Rule \(Self.pattern),'EventBusName':'b'"
        try expect("B Events::EventBus 'Name':'b'\n\(rule)|'DependsOn':'B'", [])
        #expect(try problems(rule, at: bench.scene.site(denying: "DescribeEventBus")) == [])
        let earlier = try bench.engine().plan(try bench.request("B Events::EventBus 'Name':'b'", name: "first"))
        #expect(try problems(rule, after: [earlier]) == [])
        #expect(try problems(rule.replacing("'b'", with: "'c'"), after: [earlier]).count == 1)
        try bench.call(.events, "CreateEventBus", "'Name':'b'")
        try expect(rule, [])
    }

    @Test func aSidStandsOnceInEachPolicy() throws {
        let send = Self.statement("s", "sqs:SendMessage", on: "'*'")
        let receive = Self.statement("s", "sqs:ReceiveMessage", on: "'*'")
        func policy(_ id: String, _ queue: String, _ statements: String) -> String {
            "\n\(id) SQS::QueuePolicy 'Queues':[@\(queue)],'PolicyDocument':{'Statement':[\(statements)]}"
        }
        let queues = "Q SQS::Queue 'QueueName':'q'\nO SQS::Queue"
        try expect(queues + policy("A", "Q", send) + policy("B", "O", send), [])
        try expect(queues + policy("A", "O", "\(send),\(receive)"), ["line 3: A: two statements have the Sid s"])
        for other in [send, receive] {
            try expect(
                queues + policy("A", "Q", send) + policy("B", "Q", other),
                ["line 4: B: A also gives the policy of the queue q a statement with the Sid s"]
            )
        }
        try expect(
            """
            B Events::EventBus 'Name':'b','Policy':{'Statement':[\(Self.statement("s", "events:PutEvents", on: "'\(Self.buses)/b'"))]}
            P Events::EventBusPolicy 'EventBusName':@B,'StatementId':'s','Action':'events:PutEvents','Principal':'444455556666'
            """,
            ["line 2: P: B also gives the policy of the bus b a statement with the Sid s"]
        )
        let own = "{'Sid':'s','Effect':'Allow','Action':'sqs:*','Resource':'*'}"
        func role(_ second: String) -> String {
            "R IAM::Role \(Self.trust),'Policies':[{'PolicyName':'a','PolicyDocument':{'Statement':[\(own)]}},"
                + "{'PolicyName':'b','PolicyDocument':{'Statement':[\(second)]}}]"
        }
        try expect(role(own), [])
        try expect(role("\(own),\(own)"), ["line 1: R: two statements have the Sid s"])
    }

    @Test func policiesOfIAMFitExactly() throws {
        func managed(_ size: Int) -> String { "M IAM::ManagedPolicy 'PolicyDocument':\(Self.document(of: size))" }
        try expect(managed(6_144), [])
        try expect(
            managed(6_145),
            ["line 1: M: its policy would have at least 6145 characters without white space; 6144 are allowed"]
        )
        for (kind, limit) in [("Role", 10_240), ("User", 2_048), ("Group", 5_120)] {
            func holder(_ size: Int) -> String {
                """
                H IAM::\(kind) '\(kind)Name':'h',\(kind == "Role" ? "\(Self.trust)," : "")\
                'Policies':[{'PolicyName':'a','PolicyDocument':\(Self.document(of: 1_000))}]
                P IAM::Policy 'PolicyName':'b','\(kind)s':[@H],'PolicyDocument':\(Self.document(of: size - 1_000))
                """
            }
            try expect(holder(limit), [])
            let fault = "would have at least \(limit + 1) characters without white space; \(limit) are allowed"
            try expect(holder(limit + 1), ["line 2: P: the inline policies of the \(kind.lowercased()) h \(fault)"])
        }
    }

    @Test func theNodeTellsHowLongThePolicyOfABusMayBe() throws {
        func bus(_ count: Int) -> String {
            let statement = Self.statement("", "events:PutEvents", on: "@B.Arn")
            let parts = (0..<count).map {
                "\nP\($0) Events::EventBusPolicy 'EventBusName':@B,'StatementId':'\(String(repeating: "s", count: 60))\($0)',"
                    + "'Statement':\(statement)"
            }
            return "B Events::EventBus 'Name':'b'" + parts.joined()
        }
        #expect(try problems(bus(40)) == [])
        let found = try problems(bus(50))
        #expect(
            found.count == 1 && found[0].contains("the policy of the bus b") && found[0].hasSuffix("10240 are allowed")
        )
        #expect(try problems(bus(50), at: bench.scene.site(denying: "ListStacks")) == [])
    }

    @Test func aGrantCountsAsTheStatementThatItBecomes() throws {
        func bus(_ count: Int) -> String {
            let grants = (0..<count).map {
                "\nP\($0) Events::EventBusPolicy 'EventBusName':@B,'StatementId':'s\($0)','Action':'events:PutEvents',"
                    + "'Principal':'\(444_455_556_600 + $0)'"
            }
            return "B Events::EventBus 'Name':'b'" + grants.joined()
        }
        #expect(try problems(bus(58)) == [])
        #expect(try problems(bus(62)).contains { $0.contains("the policy of the bus b") })
    }

    @Test func theCommandsRefuseBeforeTheyChangeAnything() throws {
        let file = try TemporaryFolders.make("stack").appending(path: "template.yaml")
        try """
        Resources:
          Q: {Type: "AWS::SQS::Queue"}
          R: {Type: "AWS::Events::Rule", DependsOn: Q, Properties: {EventBusName: typo, EventPattern: {source: [s]}}}
        """.write(to: file, atomically: false, encoding: .utf8)
        var options = ProjectOptions(path: file.path)
        options.name = "app"
        let project = try StackProject(options, environment: [:]) { _ in }
        let session = StackSession(site: bench.scene.site(), console: Console(), isJSON: false, lease: .seconds(3)) {
            PolicyVocabulary()
        }
        let permissions = StackSession.Permissions(deletes: true, destroysData: true, acceptsRisks: true)
        let words = "template.yaml:3: R: the bus typo does not exist"
        #expect(bench.failure { _ = try session.diff(project) }.contains(words))
        #expect(bench.failure { try session.deploy(project, permissions: permissions) }.contains(words))
        #expect(bench.scene.calls.allSatisfy { $0.isRead })
    }
}
