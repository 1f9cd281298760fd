import AWSWire
import EventModel
import MemoryPorts
import SansIO
import StackCalls
import StackResources
import Stacks
import Testing

/// No write overwrites what another client has made a moment before.
@Suite struct PendingDenyTests {
    private static let account = StackScene.first
    private static let intruder = "'Principal':{'AWS':'arn:aws:iam::\(account):user/eve'}"
    private static let deniesEve = deny("D", intruder)
    private static let queue = "Q SQS::Queue 'QueueName':'q'"
    private static let bus = "B Events::EventBus 'Name':'b'"

    private static let templates: [String: String] = [
        "queue": queue + "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':\(document(deniesEve))",
        "queue, as text": queue
            + "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Fn::Sub':"
            + quoted(document(deny("D", intruder, on: "'${Q.Arn}'"))) + "}",
        "queue, as JSON": queue
            + "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Fn::ToJsonString':"
            + document(deny("D", intruder, on: "@Q.Arn")) + "}",
        "queue, many": queue + "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':"
            + document((1...12).map { deny("D\($0)", intruder) }.joined(separator: ",")),
        "bus": bus + ",'Policy':\(document(deniesEve))",
        "bus, separate": bus
            + "\nOne Events::EventBusPolicy 'EventBusName':@B,'StatementId':'one','Statement':"
            + deny("one", "'Principal':{'AWS':'444455556666'}", on: "@B.Arn")
            + "\nTwo Events::EventBusPolicy 'EventBusName':@B,'StatementId':'two','Statement':\(deniesEve)|'DependsOn':'One'",
        "bus, for a rule": bus
            + "\nR Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':@B.Arn}]"
            + "\nP Events::EventBusPolicy 'EventBusName':@B,'StatementId':'p','Statement':"
            + deny("p", intruder + ",'Condition':{'ArnNotEquals':{'aws:SourceArn':@R.Arn}}"),
    ]

    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private static func deny(_ sid: String, _ fields: String, on resource: String = "'*'") -> String {
        "{'Sid':'\(sid)','Effect':'Deny',\(fields),'NotAction':'sqs:GetQueueUrl','Resource':\(resource)}"
    }

    private static func document(_ statements: String) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements)]}"
    }

    private static func quoted(_ json: String) -> String { "'\(json.replacing("'", with: #"\'"#))'" }

    private func user(_ name: String, _ statement: String = "") throws -> Caller {
        let user = try bench.call(.iam, "CreateUser", "'UserName':'\(name)'")["User"]?.object
        let policy = Self.quoted(Self.document("{'Effect':'Allow','Action':'*','Resource':'*'}" + statement))
        try bench.call(.iam, "PutUserPolicy", "'UserName':'\(name)','PolicyName':'p','PolicyDocument':\(policy)")
        return .user(user?["Arn"]?.string ?? "", name: user?["UserId"]?.string ?? "", of: StackScene.id(Self.account))
    }

    private func deploy(_ resources: String, as caller: Caller) throws {
        let engine = bench.engine(at: bench.scene.site(as: caller))
        _ = try engine.apply(try engine.plan(try bench.request(resources)), consent: StackConsent(deletes: true))
    }

    private func failure(_ service: StackService, _ operation: String, _ fields: String, as caller: Caller) -> String {
        bench.failure {
            _ = try bench.scene.site(as: caller).caller.call(service, operation, try EngineBench.json(fields))
        }
    }

    private func policy(of kind: String) throws -> String {
        if kind.hasPrefix("queue") { return try bench.attribute("Policy", of: "q") ?? "" }
        return try bench.call(.events, "DescribeEventBus", "'Name':'b'")["Policy"]?.string ?? ""
    }

    @Test func anInitialPolicyIsCheckedLikeAnyOther() throws {
        func fields(_ policy: String) -> String { "'Name':'b','InitialPolicy':\(Self.quoted(policy))" }
        let policy = Self.document(Self.deniesEve)
        let limited = try user("eve", ",{'Effect':'Deny','Action':'events:PutPermission','Resource':'arn:*:*:*:*:*/b'}")
        #expect(failure(.events, "CreateEventBus", fields(policy), as: limited).contains("events:PutPermission"))
        let root = Caller.root(of: StackScene.id(Self.account))
        #expect(failure(.events, "CreateEventBus", fields("{"), as: root).contains("invalid Json"))
        let allowing = policy.replacing("'Deny'", with: "'Allow'")
        #expect(failure(.events, "CreateEventBus", fields(allowing), as: root).contains("can only deny"))
        let long = Self.document(Self.deny(String(repeating: "s", count: 11_000), Self.intruder))
        #expect(failure(.events, "CreateEventBus", fields(long), as: root).contains("PolicyLengthExceeded"))
        try bench.call(.events, "CreateEventBus", fields(policy))
        try bench.scene.restart()
        #expect(try self.policy(of: "bus").contains("user/eve"))
    }

    @Test(arguments: ["queue", "bus"]) func aWriteDropsNoDenyOfAnotherWriter(kind: String) throws {
        let isQueue = kind == "queue"
        try bench.deploy(isQueue ? Self.queue : Self.bus)
        let other = Self.quoted(Self.document(Self.deny("Other", "'Principal':{'AWS':'444455556666'}")))
        bench.scene.fault = { [bench] call in
            guard ["SetQueueAttributes", "PutPermission"].contains(call.operation) else { return nil }
            bench.scene.clearFaults()
            #expect(throws: Never.self) {
                try isQueue
                    ? bench.call(.sqs, call.operation, "\(EngineBench.url("q")),'Attributes':{'Policy':\(other)}")
                    : bench.call(.events, call.operation, "'EventBusName':'b','Policy':\(other)")
            }
            return nil
        }
        try bench.deploy(try #require(Self.templates[kind]), consent: StackConsent())
        let policy = try policy(of: kind)
        #expect(policy.contains("Other") && policy.contains("user/eve"), "\(policy)")
    }

    @Test func aNewRuleDoesNotOverwriteOneOfTheLastMoment() throws {
        bench.scene.fault = { [bench] call in
            guard call.operation == "PutRule" else { return nil }
            let rule = "'Name':'r','EventPattern':\(Self.quoted("{'source':['other']}"))"
            #expect(throws: Never.self) { try bench.call(.events, "PutRule", rule) }
            return nil
        }
        #expect(
            bench.failure { try bench.deploy("R Events::Rule 'Name':'r','EventPattern':{'source':['s']}") }.contains(
                "exists"
            )
        )
        #expect(
            try bench.call(.events, "DescribeRule", "'Name':'r'")["EventPattern"]?.string?.contains("other") == true
        )
    }

    @Test(arguments: ["earlier", "together", "later"]) func aScheduleIsNotDeletedWithItsGroup(when: String) throws {
        try bench.deploy("G Scheduler::ScheduleGroup 'Name':'g'")
        let target = "{'Arn':'arn:aws:sqs:us-east-1:\(Self.account):q','RoleArn':'arn:aws:iam::\(Self.account):role/r'}"
        let fields =
            "'Name':'s','GroupName':'g','ScheduleExpression':'rate(1 hour)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':\(target)"
        _ = try bench.scene.site().caller.call(.scheduler, "CreateSchedule", try EngineBench.json(fields))
        let creation = try #require(bench.scene.calls.last)
        try bench.call(.scheduler, "DeleteSchedule", "'Name':'s','GroupName':'g'")
        var status: Int?
        func create() {
            bench.scene.submit(creation, as: .root(of: StackScene.id(Self.account))) { status = $0.status }
        }
        bench.scene.fault = { [bench] call in
            guard call.operation.hasPrefix("DELETE /schedule-groups") else { return nil }
            if when == "later" { bench.scene.shard.post(create) } else { create() }
            if when == "earlier" { bench.scene.advance(by: .seconds(1)) }
            return nil
        }
        let failure = bench.failure { try bench.delete() }
        bench.scene.advance(by: .seconds(1))
        let isAcknowledged = try #require(status) == 200
        #expect(isAcknowledged || when != "earlier")
        #expect(failure.contains("still has schedules") == isAcknowledged, "\(failure)")
        #expect(try bench.call(.scheduler, "ListSchedules")["Schedules"]?.array?.count == (isAcknowledged ? 1 : 0))
    }

    @Test(arguments: ["DeleteLogGroup", "DeleteLogStream"]) func logEventsOfTheLastMomentStay(operation: String) throws
    {
        let stream = "'logGroupName':'g','logStreamName':'s'"
        if operation == "DeleteLogGroup" {
            try bench.deploy("G Logs::LogGroup 'LogGroupName':'g'")
            try bench.call(.logs, "CreateLogStream", stream)
        } else {
            try bench.call(.logs, "CreateLogGroup", "'logGroupName':'g'")
            try bench.deploy("S Logs::LogStream 'LogGroupName':'g','LogStreamName':'s'")
        }
        bench.scene.fault = { [bench] call in
            guard call.operation == operation else { return nil }
            let event = "{'timestamp':\(bench.scene.shard.now.milliseconds),'message':'late'}"
            #expect(throws: Never.self) { try bench.call(.logs, "PutLogEvents", "\(stream),'logEvents':[\(event)]") }
            return nil
        }
        #expect(bench.failure { try bench.delete(consent: StackConsent(deletes: true)) }.contains("is not empty"))
        #expect(try JSONValue.object(bench.call(.logs, "GetLogEvents", stream)).text.contains("late"))
    }

    @Test func nobodyAssumesANewRoleBeforeItHasAllItsDenies() throws {
        let trust = Self.document("{'Effect':'Allow','Action':'sts:AssumeRole','Principal':{'AWS':'\(Self.account)'}}")
        let policy = Self.document("{'Effect':'Deny','Action':'sqs:*','Resource':'*'}")
        let role =
            "R IAM::Role 'RoleName':'r','AssumeRolePolicyDocument':\(trust),'Policies':[{'PolicyName':'p','PolicyDocument':\(policy)}]"
        let eve = try user("eve")
        let fields = "'RoleArn':'arn:aws:iam::\(Self.account):role/r','RoleSessionName':'session'"
        bench.scene.fault = { $0.operation == "PutRolePolicy" ? .diesBefore : nil }
        #expect(bench.failure { try bench.deploy(role, consent: StackConsent()) } != "")
        bench.scene.clearFaults()
        #expect(failure(.sts, "AssumeRole", fields, as: eve).contains("not authorized"))
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        try bench.deploy(role, consent: StackConsent())
        #expect(!failure(.sts, "AssumeRole", fields, as: eve).contains("not authorized"))
        #expect(try bench.changes(role) == nil)
    }
}
