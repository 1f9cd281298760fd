import EventModel
import MemoryPorts
import SansIO
import StackCalls
import StackExport
import Stacks
import Testing

/// Retained buses, their policies and their subscribers in stacks.
@Suite struct RetainedStackTests {
    private static let role = """
        Role IAM::Role 'RoleName':'r','AssumeRolePolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow',\
        'Action':'sts:AssumeRole','Principal':{'Service':['events.amazonaws.com','scheduler.amazonaws.com']}}]},\
        'Policies':[{'PolicyName':'p','PolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Resource':'*',\
        'Action':['sqs:SendMessage','events:PutEvents','events:PutRawEvents']}]}}]
        """
    private static let sharing = """
        P EventsV2::ResourcePolicy 'EventBusArn':@B,'PolicyDocument':{'Version':'2012-10-17','Statement':[{'Sid':'s','Effect':'Allow',\
        'Principal':{'AWS':'arn:aws:iam::\(StackScene.second):root'},'Action':'events:CreateSubscriber','Resource':@B}]}
        """
    private static let senders = """
        Rule Events::Rule 'Name':'in','EventPattern':{'source':['classic']},'Targets':[{'Id':'t','Arn':@B,'RoleArn':@Role.Arn}]
        Timer Scheduler::Schedule 'Name':'t','ScheduleExpression':'at(2190-01-01T00:00:00)','FlexibleTimeWindow':{'Mode':'OFF'},\
        'Target':{'Arn':@B,'RoleArn':@Role.Arn,'Input':'{}','EventBridgePutRawEventsParameters':{}}
        """
    private static let everything = #"""
        ,'Description':'d','Tags':[{'Key':'k','Value':'v'}],'RetryPolicy':{'MaxRetryAttempts':3},\#
        'OnFailureConfiguration':{'Arn':@Other.Arn},'BatchConfiguration':{'MaxBatchSize':10,'MaxBatchWindowInSeconds':1},\#
        'Transformer':{'Type':'JSONATA','JsonataConfiguration':{'Expression':'{% $events.Data.source %}'}},\#
        'LogConfiguration':{'IncludePayload':'FULL'},'FilterConfiguration':{'Filters':[\#
        {'Scope':'SYSTEM_METADATA','Pattern':'{\'aws:DetailType\':[\'t\']}'},{'Scope':'DATA','Pattern':'{\'source\':[\'a\']}'}]}
        """#
    private static let failing =
        "\nLast Events::Rule 'EventBusName':'nowhere','EventPattern':{'source':['s']}|'DependsOn':'S'"
    private static let stopped = ",'State':'STOPPED'"

    private let exports: ExportBench
    private var bench: EngineBench { exports.stacks }

    init() throws { exports = try ExportBench() }

    private func resources(bus: String = "", subscriber: String = "", name: String = "s", target: String = "Q")
        -> String
    {
        """
        \(Self.role)
        Q SQS::Queue 'QueueName':'q'
        Other SQS::Queue 'QueueName':'other'
        B EventsV2::EventBus 'Name':'b'\(bus)
        S EventsV2::Subscriber 'Name':'\(name)','EventBusArn':@B,\
        'InvokeConfiguration':{'TargetArn':@\(target).Arn,'RoleArn':@Role.Arn}\(subscriber)
        """
    }

    private func days(_ count: Int) -> String { ",'StorageConfiguration':{'RetentionPeriodInDays':\(count)}" }

    private func arn(_ noun: String, _ plural: String) throws -> String {
        try #require(try bench.call(.eventsV2, "List" + plural)[plural]?.array?.first?.object?[noun + "Arn"]?.string)
    }

    private var bus: String { get throws { try arn("EventBus", "EventBuses") } }
    private var subscriber: String { get throws { try arn("Subscriber", "Subscribers") } }

    private func publish(_ count: Int = 1) throws {
        let entries = Array(repeating: "{'Source':'a','DetailType':'t','Detail':'{}'}", count: count)
        try bench.call(
            .eventsV2,
            "PutEvents",
            "'EventBusArn':'\(try bus)','Entries':[\(entries.joined(separator: ","))]"
        )
        bench.scene.advance(by: .seconds(2))
    }

    private func received(_ queue: String = "q") throws -> [String] { try exports.receive(queue, as: StackScene.first) }

    private func losses(_ resources: String) throws -> [String] {
        try bench.engine().plan(try bench.request(resources)).changes.compactMap { change in
            change.contents.map { "\(change.logicalID): \($0)" }
        }
    }

    private func refusal(_ resources: String) -> String {
        bench.failure {
            try bench.engine().plan(try bench.request(resources)).checkFeasibility(at: bench.scene.site())
        }
    }

    @Test func theyAreCreatedUpdatedClearedAndDeleted() throws {
        let plain = [resources(), Self.sharing, Self.senders].joined(separator: "\n")
        let sections =
            "'Outputs':{'A':{'Value':@B.EventBusArn},'B':{'Value':@S},'C':{'Value':@S.BusName},'D':{'Value':@P}}"
        let outputs = try bench.deploy(try bench.request(plain, sections))
        let first = try subscriber
        #expect(try outputs.map(\.value) == [bus, first, "b", bus])
        #expect(try bench.changes(try bench.request(plain, sections)) == nil)
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'classic','DetailType':'t','Detail':'{}'}]")
        #expect(try received().count == 1)

        let key = ",'EncryptionConfiguration':{'KmsKeyIdentifier':@Key},'Description':'d'"
        let full = resources(bus: days(7) + key, subscriber: Self.everything) + "\nKey KMS::Key"
        try bench.deploy(full)
        #expect(try bench.changes(full) == nil)
        try publish()
        #expect(try received().map { $0.filter(\.isLetter) } == ["a"])

        try bench.deploy(resources())
        #expect(try bench.changes(resources()) == nil && subscriber == first)
        let described = try bench.call(.eventsV2, "DescribeSubscriber", "'SubscriberArn':'\(first)'")
        #expect(described["RetryPolicy"]?.object?["MaxRetryAttempts"] == nil && described["FilterConfiguration"] == nil)
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func changesByHandAreDriftAndAreRepaired() throws {
        let wanted = resources(bus: days(1)) + "\n" + Self.sharing
        try bench.deploy(wanted)
        try bench.call(.eventsV2, "UpdateEventBus", "'EventBusArn':'\(try bus)','StorageConfiguration':{}")
        try bench.call(.eventsV2, "UpdateSubscriber", "'SubscriberArn':'\(try subscriber)'\(Self.stopped)")
        try bench.call(.eventsV2, "DeleteResourcePolicy", "'ResourceArn':'\(try bus)'")
        #expect(try bench.changes(wanted)?.sorted() == ["create P", "update B", "update S"])
        try bench.deploy(wanted)
        bench.scene.advance(by: .seconds(1))
        try bench.call(.eventsV2, "TagResource", "'ResourceArn':'\(try bus)','Tags':{'of':'others'}")
        try bench.call(.eventsV2, "UpdateEventBus", "'EventBusArn':'\(try bus)','Description':''")
        try bench.call(.inspect, "RewindSubscriber", "'subscriber':'s','to':'start'")
        #expect(try bench.changes(wanted) == nil)
    }

    @Test func eventsAndBacklogsNeedConsent() throws {
        try bench.deploy(resources(bus: days(7), subscriber: Self.stopped))
        #expect(try losses("Z SQS::Queue") == [])
        try publish(2)
        #expect(try losses("Z SQS::Queue").sorted() == ["B: 2 events", "S: a backlog of 2 events"])
        let shorter = ["B: 2 events, of which a shorter RetentionPeriodInDays deletes the older ones"]
        #expect(try losses(resources(bus: days(3))) == shorter && losses(resources()) == shorter)
        #expect(try losses(resources(bus: days(8))) == [])
        let skipping = resources(bus: days(7), subscriber: ",'ResumePosition':'LATEST'")
        #expect(try losses(skipping) == ["S: a backlog of 2 events, which the ResumePosition LATEST skips"])
        let moved = resources(bus: days(7), name: "next", target: "Other")
        #expect(bench.failure { try bench.deploy(moved, consent: EngineBench.yes) }.hasPrefix("needsConsent"))

        try bench.deploy(skipping)
        try publish()
        #expect(try received().count == 1)
        try bench.deploy(moved, consent: StackConsent(deletes: true, acceptsRisks: true))
        try publish()
        #expect(try received("other").count == 1)
    }

    @Test func aFirstRetentionNeedsConsentOnlyIfItOvertakesASubscriber() throws {
        try bench.deploy(resources(subscriber: Self.stopped))
        try publish()
        #expect(try losses(resources(bus: days(1), subscriber: Self.stopped)) == [])
        bench.scene.advance(by: .seconds(90_000))
        #expect(try losses(resources(bus: days(1), subscriber: Self.stopped)).count == 1)
        #expect(try losses(resources(bus: days(2), subscriber: Self.stopped)) == [])
    }

    @Test func onlyTheFixedPropertiesReplaceASubscriber() throws {
        try bench.deploy(resources())
        let text = refusal(resources(target: "Other"))
        #expect(text.contains("must be replaced (InvokeConfiguration.TargetArn changes)"), "\(text)")
        let first = try subscriber
        let spelled = resources(subscriber: ",'Type':'UNORDERED','StartingPosition':'LATEST'")
        try bench.deploy(spelled.replacing("'RoleName':'r'", with: "'RoleName':'r2'"))
        #expect(try subscriber == first)
        let start =
            ",'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':{'PointType':'TIMESTAMP','StartingPoint':1000}"
        try publish()
        let late = resources(subscriber: start, name: "late", target: "Other")
        try bench.deploy(late)
        #expect(try bench.changes(late) == nil && received("other").count == 1)
    }

    @Test func aRollbackKeepsThePositionAndDeletesANewSubscriber() throws {
        let resume = ",'ResumePosition':'LATEST'"
        try bench.deploy(resources(subscriber: resume))
        let start = bench.scene.callCount
        let paused = resources(subscriber: resume + Self.stopped + Self.everything) + Self.failing
        #expect(bench.failure { try bench.deploy(paused) }.hasPrefix("rolledBack"))
        let updates = bench.scene.calls[start...].filter { $0.operation == "UpdateSubscriber" }
        #expect(updates.count == 2)
        #expect(!updates.contains { String(decoding: $0.request.content, as: UTF8.self).contains("LATEST") })

        try publish()
        let past = ",'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':{'PointType':'HORIZON'}"
        let replaced = resources(subscriber: past + Self.stopped, name: "new") + Self.failing
        let outcome = bench.failure {
            try bench.deploy(replaced, consent: StackConsent(deletes: true, acceptsRisks: true))
        }
        #expect(outcome.hasPrefix("rolledBack"), "\(outcome)")
        #expect(try bench.changes(resources(subscriber: resume)) == [])
    }

    @Test func aSubscriberOfAnotherStackKeepsTheBusUntilItIsRevoked() throws {
        try bench.deploy("B EventsV2::EventBus 'Name':'b'\n" + Self.sharing)
        let arn = try bus
        func team(_ settings: String) throws -> StackRequest {
            let lines = resources(subscriber: settings).replacing("@B,", with: "'\(arn)',").split(separator: "\n")
            return try bench.request(lines.filter { !$0.hasPrefix("B ") }.joined(separator: "\n"))
        }
        let engine = bench.engine(at: bench.scene.site(for: StackScene.second))
        _ = try engine.apply(try engine.plan(try team("")), consent: EngineBench.all)
        let text = bench.failure { try bench.delete() }
        #expect(text.hasPrefix("refused") && text.contains("\(StackScene.second):subscriber/s/"), "\(text)")

        let listed = try bench.call(.eventsV2, "ListSubscribers", "'EventBusArn':'\(arn)'")["Subscribers"]?.array
        try bench.call(.eventsV2, "RevokeResource", "'Arn':'\(listed?.first?.object?["SubscriberArn"]?.string ?? "")'")
        bench.scene.advance(by: .seconds(2))
        #expect(bench.failure { _ = try engine.plan(try team(Self.stopped)) }.contains("has revoked it"))
        try bench.delete()
        _ = try engine.apply(try engine.planDeletion(of: "app", abandoning: []), consent: EngineBench.yes)
    }

    @Test func plansRefuseWhatMustFail() throws {
        func filter(_ filters: String...) -> String {
            let list = filters.map { $0.split(separator: " ") }.map {
                "{'Scope':'\($0[0])','Pattern':'\($0[1].replacing("'", with: "\\'"))'}"
            }
            return resources(subscriber: ",'FilterConfiguration':{'Filters':[\(list.joined(separator: ","))]}")
        }
        let gone = "arn:aws:events:us-east-1:\(StackScene.first):event-busv2/gone/" + String(repeating: "a", count: 25)
        let cases = [
            ("X EventsV2::EventSource", "Instead, give an AWS::Events::Rule"),
            ("X RAM::ResourceShare", "Instead, share a retained bus"),
            ("B EventsV2::EventBus 'Name':'-b'", "must begin with a letter"),
            (filter("DATA {'a':[{'wildcard':'*b'}]}"), "cannot have wildcards"),
            (filter("DATA {'a':[1]}", "DATA {'b':[1]}"), "the same Scope"),
            (filter("METADATA {'a':[1]}"), "only lists of strings"),
            (resources(subscriber: ",'Transformer':{'Type':'JSONATA'}"), "JsonataConfiguration is needed"),
            (resources(subscriber: Self.everything.replacing("Data.source", with: "(")), "expression is not valid"),
            (resources(subscriber: ",'StartingPosition':'POINT_IN_TIME'"), "PointInTimeConfiguration is needed"),
            (resources(subscriber: ",'LogConfiguration':{'Level':'INFO'}"), "no logs of subscribers"),
            (resources().replacing("@B,", with: "'b',"), "must be the ARN of a retained bus"),
            (resources().replacing("@B,", with: "'\(gone)',"), "does not exist"),
            (
                resources() + "\n" + Self.sharing.replacing("arn:aws:iam::\(StackScene.second):root", with: "*"),
                "for everybody"
            ),
            (
                "R Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':'\(gone)','InputPath':'$'}]",
                "takes no input form"
            ),
        ]
        for (template, part) in cases {
            let text = refusal(template)
            #expect(text.hasPrefix("refused") && text.contains(part), "\(part): \(text)")
        }
    }

    @Test func anExportDeploysInAnotherAccount() throws {
        try bench.deploy(
            [resources(bus: days(7), subscriber: Self.everything), Self.sharing, Self.senders].joined(separator: "\n")
        )
        let id = try #require(try bus.split(separator: "/").last)
        let export = try exports.export()
        #expect(export.isComplete && !export.body.contains(id), "\(export.text)")
        let expected = ["RetainedBusB", "SharingOfB", "SubscriberS", "RuleIn", "ScheduleT"]
        #expect(expected.allSatisfy(export.logicalIDs.contains), "\(export.text)")
        #expect(export.report.contains("the positions of subscribers"))
        #expect(try exports.deploy(export))

        exports.request.buses = ["b"]
        let selected = try exports.export().logicalIDs
        #expect(selected.contains("SubscriberS") && !selected.contains("RuleIn"))
    }
}
