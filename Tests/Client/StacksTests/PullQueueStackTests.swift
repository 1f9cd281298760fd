import EventModel
import MemoryPorts
import SansIO
import StackCalls
import StackExport
import Stacks
import Testing

/// Queues with the tag `busbar:pull` in stacks.
@Suite struct PullQueueStackTests {
    private static let common = """
        Role IAM::Role 'RoleName':'r','AssumeRolePolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow',\
        'Action':'sts:AssumeRole','Principal':{'Service':'events.amazonaws.com'}}]},'Policies':[{'PolicyName':'p',\
        'PolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Resource':'*','Action':'sqs:SendMessage'}]}}]
        B EventsV2::EventBus 'Name':'b'
        Other SQS::Queue 'QueueName':'other'
        """
    private static let outside = "'arn:aws:sqs:us-east-1:\(StackScene.first):outside'"
    /// Each sends to the queue `#`.
    private static let senders = [
        "X Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':#}]",
        "X Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':@Other.Arn,'DeadLetterConfig':{'Arn':#}}]",
        "X Scheduler::Schedule 'ScheduleExpression':'rate(1 hour)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'Arn':#,'RoleArn':@Role.Arn}",
        "X Pipes::Pipe 'RoleArn':@Role.Arn,'Source':@Other.Arn,'Target':#",
        "X SQS::Queue 'RedrivePolicy':{'deadLetterTargetArn':#,'maxReceiveCount':3}",
        subscriber("X", to: "@Other.Arn", ",'OnFailureConfiguration':{'Arn':#}"),
    ]

    private let exports: ExportBench
    private var bench: EngineBench { exports.stacks }

    init() throws { exports = try ExportBench() }

    private static func queue(_ value: String = "true", name: String? = "q", id: String = "Q") -> String {
        "\(id) SQS::Queue 'Tags':[{'Key':'busbar:pull','Value':'\(value)'}]"
            + (name.map { ",'QueueName':'\($0)'" } ?? "")
    }

    private static func subscriber(_ id: String = "S", to target: String = "@Q.Arn", _ more: String = "") -> String {
        "\(id) EventsV2::Subscriber 'EventBusArn':@B,'InvokeConfiguration':{'TargetArn':\(target),'RoleArn':@Role.Arn}\(more)"
    }

    private func template(_ lines: String...) -> String { ([Self.common] + lines).joined(separator: "\n") }

    private func publish(_ count: Int) throws {
        let bus = try #require(try bench.call(.eventsV2, "ListEventBuses")["EventBuses"]?.array?.first?.object)
        let entries = Array(repeating: "{'Source':'a','DetailType':'t','Detail':'{}'}", count: count)
        let arn = try #require(bus["EventBusArn"]?.string)
        try bench.call(.eventsV2, "PutEvents", "'EventBusArn':'\(arn)','Entries':[\(entries.joined(separator: ","))]")
        bench.scene.advance(by: .seconds(2))
    }

    private func takesMessages(_ queue: String) -> Bool {
        bench.failure { try bench.call(.sqs, "SendMessage", "\(EngineBench.url(queue)),'MessageBody':'m'") }.isEmpty
    }

    private func refusal(_ resources: String) -> String {
        bench.failure {
            try bench.engine().plan(try bench.request(resources)).checkFeasibility(at: bench.scene.site())
        }
    }

    @Test func theTagMakesAPullQueueWhoseOtherSettingsChangeInPlace() throws {
        let first = template(Self.queue(), Self.subscriber())
        #expect(refusal(first).isEmpty)
        try bench.deploy(first)
        #expect(try bench.changes(first) == nil)
        #expect(!takesMessages("q") && takesMessages("other"))
        try publish(2)

        let second = first.replacing("'true'}]", with: "true},{'Key':'k','Value':'v'}],'VisibilityTimeout':60")
        #expect(refusal(second).isEmpty)
        #expect(try bench.changes(second) == ["update Q"])
        try bench.deploy(second)
        #expect(try bench.changes(second) == nil)
        #expect(try exports.receive("q", as: StackScene.first).count == 2)
    }

    @Test(arguments: [nil, "false", "true"], [nil, "false", "true"])
    func onlyAChangeOfTheKindReplacesAQueue(from former: String?, to wanted: String?) throws {
        func queues(_ value: String?, name: String?) -> String {
            value.map { Self.queue($0, name: name) } ?? "Q SQS::Queue" + (name.map { " 'QueueName':'\($0)'" } ?? "")
        }
        let isSameKind = (former == "true") == (wanted == "true")
        try bench.deploy(queues(former, name: "q"))
        #expect(takesMessages("q") == (former != "true"))
        let text = refusal(queues(wanted, name: "q"))
        #expect(isSameKind ? text.isEmpty : text.contains("must be replaced (Tags.busbar:pull changes)"), "\(text)")

        try bench.deploy(queues(former, name: nil))
        #expect(try bench.changes(queues(wanted, name: nil)) == (isSameKind ? nil : ["replace Q"]))
        try bench.deploy(queues(wanted, name: nil))
        #expect(try bench.changes(queues(wanted, name: nil)) == nil)
        let name = try #require(try bench.inventory().first { $0.hasPrefix("app-Q") })
        #expect(takesMessages(name) == (wanted != "true"))
    }

    @Test func aRetainedQueueDoesNotReturnAsTheOtherKind() throws {
        try bench.deploy(template(Self.queue() + "|'DeletionPolicy':'Retain'"))
        try bench.deploy(template())
        #expect(refusal(template("Q SQS::Queue 'QueueName':'q'")).contains("with other fixed properties"))
        #expect(refusal(template(Self.queue())).isEmpty)
    }

    @Test func thePlanRefusesOtherSenders() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'outside','tags':{'busbar:pull':'true'}")
        for sender in Self.senders {
            for arn in ["@Q.Arn", Self.outside] {
                let text = refusal(template(Self.queue(name: nil), sender.replacing("#", with: arn)))
                #expect(text.contains("X: ") && text.contains("is a pull queue"), "\(sender): \(text)")
            }
            #expect(refusal(template(Self.queue("false"), sender.replacing("#", with: "@Q.Arn"))).isEmpty)
        }
        let reader = "X Pipes::Pipe 'RoleArn':@Role.Arn,'Source':@Q.Arn,'Target':@Other.Arn"
        #expect(refusal(template(Self.queue(), reader)).isEmpty)
    }

    @Test func thePlanRefusesWhatTheNodeRefusesInASubscriber() throws {
        let plain = Self.subscriber()
        let cases = [
            (plain + ",'RetryPolicy':{'MaxRetryAttempts':0}", "MaxRetryAttempts does not apply"),
            (plain + ",'RetryPolicy':{'MaxEventAgeInSeconds':60}", "MaxEventAgeInSeconds does not apply"),
            (plain + ",'BatchConfiguration':{'MaxBatchWindowInSeconds':1}", "MaxBatchWindowInSeconds does not apply"),
            (
                plain.replacing("'RoleArn'", with: "'SqsParameters':{'MessageDeduplicationId':'d'},'RoleArn'"),
                "MessageDeduplicationId does not apply"
            ),
            (plain + "\n" + Self.subscriber("T"), "is the target of S already"),
        ]
        for (lines, part) in cases {
            let text = refusal(template(Self.queue(), lines))
            #expect(text.contains(part), "\(part): \(text)")
            #expect(!bench.failure { try bench.deploy(template(Self.queue(), lines)) }.isEmpty, "\(lines)")
        }
        #expect(refusal(Self.queue("yes")).contains("must be true or false"))
        let harmless = ",'RetryPolicy':{'RetryStrategy':'ALL'},'BatchConfiguration':{'MaxBatchWindowInSeconds':0}"
        #expect(refusal(template(Self.queue(), plain + harmless)).isEmpty)
        try bench.deploy(template(Self.queue(), plain + harmless))
    }

    @Test func aReplacedSubscriberNeedsANewQueue() throws {
        try bench.deploy(template(Self.queue(), Self.subscriber()))
        let text = refusal(template(Self.queue(), Self.subscriber() + ",'Name':'new'"))
        #expect(text.contains("until the deployment ends, and can have only one"), "\(text)")
        #expect(refusal(template(Self.queue(), Self.subscriber("Renamed") + ",'Name':'new'")).contains("only one"))

        let both = template(Self.queue(name: "p", id: "P"), Self.subscriber(to: "@P.Arn", ",'Name':'new'"))
        #expect(refusal(both).isEmpty)
        try bench.deploy(both)
    }

    @Test func unreadEventsNeedConsent() throws {
        try bench.deploy(template(Self.queue(), Self.subscriber()))
        try publish(3)
        for rest in [template(Self.queue()), template()] {
            let changes = try bench.engine().plan(try bench.request(rest)).changes
            #expect(changes.first { $0.logicalID == "S" }?.contents == "a backlog of 3 events")
            #expect(!bench.failure { try bench.deploy(rest, consent: EngineBench.yes) }.isEmpty)
        }
        #expect(!bench.failure { try bench.delete(consent: EngineBench.yes) }.isEmpty)
        #expect(try exports.receive("q", as: StackScene.first).count == 3)

        // Received messages are still unfinished.
        #expect(try bench.engine().plan(try bench.request(template())).destroysData)
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aSubscriberStartsAtASequenceNumberWhichAnExportLeavesOut() throws {
        func starting(_ type: String) -> String {
            let point = "{'PointType':\(type),'StartingSequence':3}"
            return template(
                Self.queue(),
                Self.subscriber() + ",'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':\(point)"
            )
        }
        try bench.deploy(template())
        try publish(4)
        #expect(refusal(starting("'HORIZON'")).contains("for the PointType SEQUENCE"))
        try bench.deploy(starting("'SEQUENCE'"))
        #expect(try bench.changes(starting("'SEQUENCE'")) == nil)
        #expect(try exports.receive("q", as: StackScene.first).count == 2)

        let export = try exports.export()
        #expect(export.body.contains("busbar:pull") && !export.body.contains("StartingSequence"), "\(export.text)")
        #expect(export.report.contains("StartingSequence"))
        #expect(try exports.deploy(export))
    }
}
