import EventModel
import StackCalls
import Stacks
import Testing

/// Changes that are safe one at a time, and are refused together.
@Suite struct CombinedChangeTests {
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"
    private static let allow = "{'Effect':'Allow','Action':'sqs:*','Resource':'*'}"
    private static let deny = "{'Effect':'Deny','Action':'sqs:PurgeQueue','Resource':'*'}"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files = ["one": "one", "two": "two"]
    }

    private func risks(_ resources: String) throws -> String {
        try bench.engine().plan(try bench.request(resources)).risks.joined()
    }

    private static func document(_ statements: String...) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.joined(separator: ","))]}"
    }

    private static func function(_ code: String, _ more: String = "") -> String {
        "Role IAM::Role \(trust),'ManagedPolicyArns':['arn:aws:iam::aws:policy/AmazonSQSFullAccess']"
            + "\nF Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'\(code)','Role':@Role.Arn\(more)"
    }

    @Test func tagsDoNotChangeTogetherWithAccess() throws {
        func resources(queue: String, user: String = "a", action: String = "sqs:ReceiveMessage") -> String {
            let allow = Self.document("{'Effect':'Allow','Action':'\(action)','Resource':'*'}")
            return "Q SQS::Queue 'Tags':[{'Key':'team','Value':'\(queue)'}]"
                + "\nU IAM::User 'Tags':[{'Key':'team','Value':'\(user)'}]"
                + "\nP IAM::Policy 'PolicyName':'p','Users':[@U],'PolicyDocument':\(allow)"
        }
        try bench.deploy(resources(queue: "b"))
        #expect(try risks(resources(queue: "c")) == "")
        #expect(try risks(resources(queue: "c", user: "c")) == "")
        #expect(try risks(resources(queue: "b", action: "sqs:GetQueueUrl")) == "")
        #expect(try risks(resources(queue: "c", action: "sqs:GetQueueUrl")).contains("the tags of Q."))
        #expect(try risks(resources(queue: "a", user: "b")).contains("the tags of Q, U."))
    }

    @Test func aQueueDoesNotTakeLessWhileItsSendersChange() throws {
        func resources(size: Int, path: String) -> String {
            "Q SQS::Queue 'MaximumMessageSize':\(size)"
                + "\nR Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':@Q.Arn,'InputPath':'\(path)'}]"
        }
        try bench.deploy(resources(size: 4_096, path: "$.detail"))
        #expect(try risks(resources(size: 1_024, path: "$.detail")) == "")
        #expect(try risks(resources(size: 8_192, path: "$.id")) == "")
        #expect(try risks(resources(size: 1_024, path: "$.id")).contains("MaximumMessageSize of Q changes"))
    }

    @Test func aRuleDoesNotLeaveBeforeTheStackThatTakesItOver() throws {
        let rule = "R Events::Rule 'EventPattern':{'source':['s']}"
        try bench.deploy("Q SQS::Queue\n" + rule)
        let leaving = try bench.engine().plan(try bench.request("Q SQS::Queue"))
        func risks(beside resources: String) throws -> String {
            leaving.withRisks(leavingOut: try bench.engine().plan(try bench.request(resources, name: "next"))).risks
                .joined()
        }
        #expect(leaving.mayHandOver)
        #expect(try risks(beside: rule).contains("deploy next first"))
        #expect(try risks(beside: "B Events::EventBus 'Name':'b'\n" + rule + ",'EventBusName':@B") == "")
    }

    @Test func aRetainedAllowDoesNotOutlastADeny() throws {
        try bench.deploy(
            "U IAM::User 'Policies':[{'PolicyName':'d','PolicyDocument':\(Self.document(Self.deny))}]"
                + "\nA IAM::Policy 'PolicyName':'a','Users':[@U],'PolicyDocument':\(Self.document(Self.allow))|'DeletionPolicy':'Retain'"
        )
        #expect(try risks("U IAM::User").contains("replaced or removed: A."))
    }

    @Test func aGroupMayHaveADenyFromElsewhere() throws {
        let allow = "\nA IAM::Policy 'PolicyName':'a','Users':[@U],'PolicyDocument':\(Self.document(Self.allow))"
        try bench.deploy("G IAM::Group\nU IAM::User 'Groups':[@G]" + allow)
        #expect(try risks("G IAM::Group\nU IAM::User" + allow) == "")
        #expect(try risks("G IAM::Group\nU IAM::User").contains("both restrict and widen"))
    }

    @Test func aDenyWithAWildcardMayBeMeantForANewQueue() throws {
        try bench.deploy("U IAM::User")
        let deny = Self.deny.replacing("'*'", with: "'arn:aws:sqs:*:*:secret-*'")
        let resources =
            "Q SQS::Queue 'QueueName':'secret-1'\nM IAM::ManagedPolicy 'PolicyDocument':\(Self.document(deny))"
            + "\nU IAM::User 'ManagedPolicyArns':[@M]"
        #expect(try risks(resources).contains("before the Deny of M is written: Q"))
    }

    @Test func aDenyOfLogsPrecedesTheGroupThatItNames() throws {
        let deny = "{'Effect':'Deny','Principal':'*','Action':'logs:PutLogEvents','Resource':@G.Arn}"
        let resources =
            "G Logs::LogGroup\nP Logs::ResourcePolicy 'PolicyName':'p','PolicyDocument':\(Self.document(deny))"
        try bench.deploy(resources, consent: StackConsent())
        #expect(bench.progress.compactMap { if case .done(_, let id, _) = $0 { id } else { nil } } == ["P", "G"])
    }

    @Test func policiesOfSeveralHoldersAreNotDeletedWithTheirAllows() throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        let deny = Self.deny.replacing("{", with: "{'Principal':'*',")
        try bench.deploy(
            "A IAM::Policy 'PolicyName':'a','Users':['u'],'PolicyDocument':\(Self.document(Self.allow, Self.deny))"
                + "\nP SQS::QueuePolicy 'Queues':['q'],'PolicyDocument':\(Self.document(deny))"
        )
        #expect(try bench.engine().planDeletion(of: "app", abandoning: []).risks.joined().contains("A, P have a Deny"))
    }

    @Test func codeDoesNotChangeTogetherWithTheBusInAVariable() throws {
        func resources(_ code: String, _ variables: String) -> String {
            "A Events::EventBus 'Name':'a'\nB Events::EventBus 'Name':'b'\n"
                + Self.function(code, ",'Environment':{'Variables':{\(variables)}}")
        }
        try bench.deploy(resources("one", "'BUS':@A"))
        #expect(try risks(resources("one", "'BUS':@B")) == "")
        #expect(try risks(resources("two", "'NEXT':@B")) == "")
        #expect(try risks(resources("two", "'BUS':@B")).contains("would send to the new BUS"))
    }
}
