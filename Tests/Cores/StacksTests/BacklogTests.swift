import EventModel
import StackCalls
import Stacks
import Testing

/// What matches the messages in the queue of a pipe stays until they have passed.
@Suite struct BacklogTests {
    private static let cautious = StackConsent(deletes: true)
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    /// The rule `In` sends to one of two queues, whose pipe sends to the bus.
    private func resources(queue: String = "Q", rule: String? = "'s','t'") -> String {
        let allow = "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'*','Resource':'*'}]}"
        return """
            Q SQS::Queue 'QueueName':'q'
            Next SQS::Queue
            B Events::EventBus 'Name':'b'
            Role IAM::Role \(Self.trust.replacing("lambda", with: "pipes")),'Policies':[{'PolicyName':'p','PolicyDocument':\(allow)}]
            In Events::Rule 'EventPattern':{'source':['in']},'Targets':[{'Id':'t','Arn':@\(queue).Arn}]
            P Pipes::Pipe 'RoleArn':@Role.Arn,'Source':@\(queue).Arn,'Target':@B.Arn
            """ + (rule.map { "\nR Events::Rule 'Name':'r','EventBusName':@B,'EventPattern':{'source':[\($0)]}" } ?? "")
    }

    private func send(delay: Int) throws {
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'{}','DelaySeconds':\(delay)")
    }

    private func waitingMessages() throws -> String? {
        try bench.attribute("ApproximateNumberOfMessagesDelayed", of: "q")
    }

    @Test(arguments: ["'s'", nil]) func aRuleStaysUntilTheBacklogHasPassed(rule: String?) throws {
        try bench.deploy(resources())
        try send(delay: 150)
        let failure = bench.failure { try bench.deploy(resources(rule: rule), consent: Self.cautious) }
        #expect(failure.contains("1 event waits for P"), "\(failure)")
        let pattern = try bench.call(.events, "DescribeRule", "'Name':'r','EventBusName':'b'")["EventPattern"]?.string
        #expect(pattern?.contains("\"t\"") == true)
        try bench.deploy(resources(rule: rule), consent: Self.cautious)
        #expect(try waitingMessages() == "0")
        #expect(try bench.changes(resources(rule: rule)) == nil)
    }

    @Test func aPipeEmptiesItsQueueBeforeItFollowsItsSender() throws {
        try bench.deploy(resources())
        try send(delay: 60)
        try bench.deploy(resources(queue: "Next"), consent: Self.cautious)
        #expect(try waitingMessages() == "0")
        #expect(try bench.attribute("ApproximateNumberOfMessages", of: "q") == "0")
    }

    @Test func aPipeThatWasLeftOverStillEmptiesItsQueue() throws {
        try bench.deploy(resources())
        try send(delay: 240)
        for _ in 0..<2 {
            let failure = bench.failure { try bench.deploy(resources(queue: "Next"), consent: Self.cautious) }
            #expect(failure.contains("1 event waits for P"), "\(failure)")
        }
    }

    @Test func aPipeKeepsItsAllowUntilItsQueueIsEmpty() throws {
        func limited(to queue: String) -> String {
            resources(queue: queue).replacing("'Resource':'*'", with: "'Resource':[@B.Arn,@\(queue).Arn]")
        }
        try bench.deploy(limited(to: "Q"))
        let risks = try bench.engine().plan(try bench.request(limited(to: "Next"))).risks.joined()
        #expect(risks.contains("P may lose its access to Q by Role"), "\(risks)")
    }

    @Test func aRuleStaysWhileEventsWaitForAFunctionBeforeIt() throws {
        bench.scene.code.files["src"] = "one"
        let relay = """
            B Events::EventBus 'Name':'b'
            Role IAM::Role \(Self.trust)
            F Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn,'Environment':{'Variables':{'BUS':@B}}
            """
        try bench.deploy(
            relay + "\nIn Events::Rule 'EventPattern':{'source':['in']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
                + "\nR Events::Rule 'Name':'r','EventBusName':@B,'EventPattern':{'source':['s']}"
        )
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'in','DetailType':'d','Detail':'{}'}]")
        let failure = bench.failure { try bench.deploy(relay, consent: Self.cautious) }
        #expect(failure.contains("R (r) is not deleted: 1 event waits for F"), "\(failure)")
    }

    @Test func laterMessagesAreNotAwaited() throws {
        try bench.deploy(resources())
        try send(delay: 20)
        bench.scene.fault = { [self] call in
            if call.operation == "GetQueueAttributes" { #expect(throws: Never.self) { try send(delay: 5) } }
            return nil
        }
        try bench.deploy(resources(rule: "'s'"), consent: Self.cautious)
        bench.scene.clearFaults()
        #expect(try bench.changes(resources(rule: "'s'")) == nil)
    }

    @Test func onlyItsNameSelectsTheAgeOfTheOldestMessage() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        let name = "ApproximateAgeOfOldestMessage"
        func age() throws -> String? {
            let fields = "\(EngineBench.url("q")),'AttributeNames':['\(name)']"
            return try bench.call(.sqs, "GetQueueAttributes", fields)["Attributes"]?.object?[name]?.string
        }
        #expect(try age() == nil)
        try send(delay: 0)
        bench.scene.advance(by: .seconds(70))
        #expect(try age() == "70")
        #expect(try bench.attribute(name, of: "q") == nil)
    }
}
