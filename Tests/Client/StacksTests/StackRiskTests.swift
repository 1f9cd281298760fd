import EventModel
import StackCalls
import StackResources
import Stacks
import Testing

/// A late message stays, and an interrupted first deployment needs no further consent.
@Suite struct StackRiskTests {
    private static let queues = "Q SQS::Queue 'QueueName':'q'\nOther SQS::Queue 'QueueName':'other'"
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func risks(_ resources: String) throws -> [String] {
        try bench.engine().plan(try bench.request(resources)).risks
    }

    private func rule(_ id: String, _ sources: String, to queue: String = "Q", _ more: String = "") -> String {
        "\n\(id) Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@\(queue).Arn}]\(more)"
    }

    @Test func aMessageThatArrivesJustBeforeItsQueueIsDeletedStays() throws {
        try bench.deploy("Q SQS::Queue 'QueueName':'q'")
        let url = try #require(try bench.call(.sqs, "GetQueueUrl", "'QueueName':'q'")["QueueUrl"]?.string)
        bench.scene.fault = { [bench] call in
            if call.operation == "DeleteQueue" {
                #expect(throws: Never.self) {
                    try bench.call(.sqs, "SendMessage", "'QueueUrl':'\(url)','MessageBody':'last'")
                }
            }
            return nil
        }
        let failure = bench.failure {
            try bench.deploy("Q SQS::Queue 'QueueName':'other'", consent: StackConsent(deletes: true))
        }
        bench.scene.clearFaults()
        #expect(failure.contains("The queue is not empty"), "\(failure)")
        #expect(try bench.call(.sqs, "ReceiveMessage", "'QueueUrl':'\(url)'")["Messages"]?.array?.count == 1)
    }

    private func pair(_ first: String, _ second: String) -> String {
        Self.queues + rule("A", first) + rule("B", second, to: "Other")
    }

    @Test func twoRulesExchangeEventsInTwoDeployments() throws {
        try bench.deploy(pair("'x'", "'y'"))
        let failure = bench.failure { try bench.deploy(pair("'y'", "'x'"), consent: EngineBench.yes) }
        #expect(failure.hasPrefix("needsConsent") && failure.contains("B takes over events from A"), "\(failure)")
        try bench.deploy(pair("'x','y'", "'x','y'"), consent: EngineBench.yes)
        try bench.deploy(pair("'y'", "'x'"), consent: EngineBench.yes)
    }

    @Test func onlyWhatMovesBetweenTwoRulesIsARisk() throws {
        try bench.deploy(pair("'x'", "'y'"))
        #expect(try risks(pair("'v'", "'w'")) == [])
        #expect(try risks(pair("{'prefix':'v'}", "{'prefix':'w'}")) == [])
        #expect(try risks(pair("'v'", "{'prefix':'x'}")).count == 1)
        #expect(try risks(Self.queues + rule("A", "'x'", to: "Other") + rule("B", "'y'")) == [])

        try bench.deploy(pair("'x'", "'x'"))
        #expect(try risks(pair("'v'", "'v'")) == [])
        #expect(try risks(Self.queues + rule("A", "'x'", to: "Other") + rule("B", "'x'")).count == 2)

        try bench.deploy(pair("{'numeric':['<',10]}", "{'numeric':['>=',10]}"))
        #expect(try risks(pair("{'numeric':['<',20]}", "{'numeric':['>=',20]}")).count == 1)
    }

    private func consumer(_ id: String, _ more: String = "") -> String {
        "\n\(id) Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@R.Arn\(more)"
    }

    @Test(arguments: [false, true]) func aFirstDeploymentHasNoRiskWhereverItIsInterrupted(hasOwnBus: Bool) throws {
        let bus = hasOwnBus ? "@Bus" : "'default'"
        var resources = Self.queues + "\nBus Events::EventBus 'Name':'b'\nR IAM::Role \(Self.trust)"
        for id in ["Q", "Other"] {
            let statements = ["Allow", "Deny"].map {
                "{'Sid':'\($0)','Effect':'\($0)','Principal':'*','Action':'sqs:ListQueueTags','Resource':'*'}"
            }
            resources +=
                "\nP\(id) SQS::QueuePolicy 'Queues':[@\(id)],'PolicyDocument':{'Statement':[\(statements.joined(separator: ","))]}"
            resources += consumer("F\(id)", ",'Environment':{'Variables':{'BUS':\(bus)}}")
            resources += rule("To\(id)", "'x'", to: "F\(id)", ",'EventBusName':\(bus)")
        }
        for operation in [
            "CreateEventBus", "CreateQueue", "POST /2015-03-31/functions", "SetQueueAttributes", "PutTargets",
        ] {
            bench.scene.fault = { $0.operation == operation ? .diesAfter : nil }
            #expect(bench.failure { try bench.deploy(resources, consent: StackConsent()) } != "")
            bench.scene.clearFaults()
            bench.scene.advance(by: EngineBench.lease + .seconds(1))
            #expect(try risks(resources) == [], "\(operation)")
            try bench.deploy(resources, consent: StackConsent())
            try bench.delete()
        }
    }
}
