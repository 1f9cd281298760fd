import EventModel
import StackCalls
import Stacks
import Testing

/// What others have changed or added is not lost without consent.
@Suite struct ChangeByHandTests {
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"
    private static let allow = "{'Effect':'Allow','Action':'sqs:*','Resource':'*'}"
    private static let deny = "{'Effect':'Deny','Action':'sqs:PurgeQueue','Resource':'*'}"
    private static let function =
        "Role IAM::Role \(trust),'ManagedPolicyArns':['arn:aws:iam::aws:policy/AmazonSQSFullAccess']"
        + "\nF Lambda::Function 'FunctionName':'f','Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func risks(_ resources: String, skips: [String] = []) throws -> String {
        try bench.engine().plan(try bench.request(resources, skips: skips)).risks.joined()
    }

    private func document(_ statements: String...) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.joined(separator: ","))]}"
    }

    private func quoted(_ json: String) -> String { "'\(json.replacing("'", with: #"\'"#))'" }

    private func managed(_ id: String, _ name: String, _ policy: String, _ attributes: String = "") -> String {
        "U IAM::User 'ManagedPolicyArns':[@\(id)]\n\(id) IAM::ManagedPolicy 'ManagedPolicyName':'\(name)','PolicyDocument':\(policy)\(attributes)"
    }

    private func addDeny() throws {
        let arn = "'PolicyArn':'arn:aws:iam::\(StackScene.first):policy/m'"
        try bench.call(
            .iam,
            "CreatePolicyVersion",
            "\(arn),'SetAsDefault':true,'PolicyDocument':\(quoted(document(Self.allow, Self.deny)))"
        )
    }

    private func rollBack(_ resources: String, after id: String) {
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['\(id)']"
        let failure = bench.failure { try bench.deploy(resources + failing, consent: StackConsent()) }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
    }

    private func rule(_ sources: String, _ more: String = "") -> String {
        "Q SQS::Queue\nR Events::Rule 'Name':'r','EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@Q.Arn}]\(more)"
    }

    @Test(arguments: ["", "|'DeletionPolicy':'Retain'"]) func aDenyInAPolicyIsNotDropped(attributes: String) throws {
        let allow = document(Self.allow)
        try bench.deploy(managed("M", "m", allow, attributes))
        #expect(try risks(managed("Next", "next", allow)) == "")
        try addDeny()
        #expect(
            try risks(managed("M", "m", allow, attributes)).contains(
                "outside the stack: PolicyDocument, a Deny or a boundary"
            )
        )
        #expect(try risks(managed("Next", "next", allow)).contains("M has a Deny that was written outside the stack"))
        #expect(try bench.engine().planDeletion(of: "app", abandoning: []).risks.isEmpty == !attributes.isEmpty)
    }

    @Test(arguments: [false, true]) func aRollbackKeepsADenyThatTheTemplateHasTakenOver(withMore: Bool) throws {
        try bench.deploy(managed("M", "m", document(Self.allow)))
        try addDeny()
        let more = Self.deny.replacing("PurgeQueue", with: "DeleteQueue")
        rollBack(
            managed("M", "m", withMore ? document(Self.allow, Self.deny, more) : document(Self.allow, Self.deny)),
            after: "M"
        )
        #expect(try bench.changes(managed("M", "m", document(Self.allow, Self.deny))) == [])
    }

    @Test func aRollbackKeepsSuchADenyInOneOfSeveralInlinePolicies() throws {
        func user(_ policies: String...) -> String {
            "U IAM::User 'UserName':'u','Policies':["
                + policies.enumerated().map { "{'PolicyName':'p\($0)','PolicyDocument':\($1)}" }.joined(separator: ",")
                + "]"
        }
        let edited = document(Self.allow, Self.deny)
        try bench.deploy(user(document(Self.allow)))
        try bench.call(.iam, "PutUserPolicy", "'UserName':'u','PolicyName':'p0','PolicyDocument':\(quoted(edited))")
        rollBack(user(edited, document(Self.deny.replacing("Purge", with: "Delete"))), after: "U")
        #expect(try bench.changes(user(edited)) == [])
    }

    @Test func aWiderPatternIsNeitherRepairedNorRolledBack() throws {
        try bench.deploy(rule("'a'"))
        try bench.call(.events, "PutRule", "'Name':'r','EventPattern':\(quoted("{'source':['a','b']}"))")
        #expect(try risks(rule("'a'")).contains("R undoes what was changed outside the stack: EventPattern"))
        rollBack(rule("'a','b'"), after: "R")
        #expect(try bench.changes(rule("'a','b'")) == [])
    }

    @Test func aTagIsNotRepairedButADescriptionIs() throws {
        let resources =
            "Role IAM::Role 'RoleName':'r','Description':'a','Tags':[{'Key':'k','Value':'open'}],\(Self.trust)"
        try bench.deploy(resources)
        try bench.call(.iam, "UpdateRole", "'RoleName':'r','Description':'b'")
        #expect(try bench.changes(resources) == ["update Role"] && risks(resources) == "")
        try bench.call(.iam, "TagRole", "'RoleName':'r','Tags':[{'Key':'k','Value':'locked'}]")
        #expect(try risks(resources).contains("outside the stack: Tags"))
    }

    @Test func anUpdateDoesNotTakeOverThePartOfAnotherStack() throws {
        let policy = document(Self.deny)
        func statements(_ sids: String...) -> String {
            "{'Statement':["
                + sids.map { Self.deny.replacing("{", with: "{'Sid':'\($0)','Principal':'*',") }.joined(separator: ",")
                + "]}"
        }
        let own = [
            "U IAM::User 'UserName':'u'", "M IAM::ManagedPolicy 'ManagedPolicyName':'m','PolicyDocument':\(policy)",
            "P SQS::QueuePolicy 'Queues':['q'],'PolicyDocument':\(statements("own"))",
            "I IAM::Policy 'PolicyName':'i','Users':[@U],'PolicyDocument':\(policy)", "B Events::EventBus 'Name':'b'",
        ].joined(separator: "\n")
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        try bench.deploy(own)
        let other = """
            V IAM::User 'UserName':'v','ManagedPolicyArns':['arn:aws:iam::\(StackScene.first):policy/m'],'Policies':[{'PolicyName':'i','PolicyDocument':\(policy)}]
            G IAM::UserPolicy 'UserName':'u','PolicyName':'guard','PolicyDocument':\(policy)
            P SQS::QueuePolicy 'Queues':['q'],'PolicyDocument':\(statements("other"))
            S Events::EventBusPolicy 'EventBusName':'b','StatementId':'s','Statement':{'Effect':'Deny','Principal':'*','Action':'events:PutEvents','Resource':'*'}
            """
        try bench.deploy(try bench.request(other, name: "other"))
        let ofBus =
            "{'Statement':[{'Sid':'s','Effect':'Deny','Principal':'*','Action':'events:PutEvents','Resource':'*'}]}"
        let takeovers = [
            "U": own.replacing(
                "'UserName':'u'",
                with: "'UserName':'u','Policies':[{'PolicyName':'guard','PolicyDocument':\(policy)}]"
            ),
            "M": own.replacing("'ManagedPolicyName':'m'", with: "'ManagedPolicyName':'m','Users':['v']"),
            "P": own.replacing(statements("own"), with: statements("own", "other")),
            "I": own.replacing("[@U]", with: "[@U,'v']"),
            "B": own.replacing("'Name':'b'", with: "'Name':'b','Policy':\(ofBus)"),
        ]
        for (id, resources) in takeovers { #expect(try risks(resources).contains("\(id) gains a statement"), "\(id)") }
        #expect(try risks(own.replacing(statements("own"), with: statements("own", "third"))) == "")
        let listed = own.replacing(
            "'UserName':'u'",
            with: "'UserName':'u','Policies':[{'PolicyName':'i','PolicyDocument':\(policy)}]"
        )
        #expect(try risks(listed) == "")
    }

    @Test func aSettingThatTheTemplateNeverHadIsNeitherReplacedNorRolledBack() throws {
        try bench.deploy(Self.function)
        try bench.call(.lambda, "PutFunctionConcurrency", "'FunctionName':'f','ReservedConcurrentExecutions':0")
        let reserving = Self.function + ",'ReservedConcurrentExecutions':"
        #expect(try risks(reserving + "5").contains("outside the stack: ReservedConcurrentExecutions"))
        rollBack(reserving + "0", after: "F")
        try bench.deploy(Self.function, consent: StackConsent())
        #expect(
            try bench.call(.lambda, "GetFunction", "'FunctionName':'f'")["Concurrency"]?.text.contains(":0") == true
        )
    }

    @Test func aRollbackKeepsTheKeyThatALogGroupGotByHand() throws {
        let group = "G Logs::LogGroup 'LogGroupName':'g'"
        let policy = document(
            "{'Effect':'Allow','Principal':{'AWS':'\(StackScene.first)','Service':'logs.us-east-1.amazonaws.com'},'Action':'kms:*','Resource':'*'}"
        )
        try bench.deploy(group)
        let created = try bench.call(.kms, "CreateKey", "'Policy':\(quoted(policy))")
        let key = try #require(created["KeyMetadata"]?.object?["Arn"]?.string)
        try bench.call(.logs, "AssociateKmsKey", "'logGroupName':'g','kmsKeyId':'\(key)'")
        #expect(try risks(group + ",'KmsKeyId':@K.Arn\nK KMS::Key").contains("outside the stack: KmsKeyId"))
        rollBack(group + ",'KmsKeyId':'\(key)'", after: "G")
        #expect(try JSONValue.object(bench.call(.logs, "DescribeLogGroups")).text.contains(key))
    }

    @Test func anInterruptionDoesNotHideAChangeByHand() throws {
        func resources(_ delay: Int) -> String { "Q SQS::Queue 'QueueName':'q','DelaySeconds':\(delay)" }
        try bench.deploy(resources(1))
        bench.scene.fault = { $0.operation == "SetQueueAttributes" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(resources(2)) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        #expect(try risks(resources(2)) == "")
        try bench.call(.sqs, "SetQueueAttributes", "\(EngineBench.url("q")),'Attributes':{'VisibilityTimeout':'90'}")
        #expect(try risks(resources(2)).contains("outside the stack: VisibilityTimeout"))
    }

    @Test func aDeletionLeavesTheAliasAndTheTargetOfAnother() throws {
        let function = Self.function
        try bench.deploy(
            function + "\nR Events::Rule 'Name':'r','EventPattern':{'source':['a']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        )
        let arn = "arn:aws:sqs:us-east-1:\(StackScene.first):theirs"
        try bench.call(.events, "PutTargets", "'Rule':'r','Targets':[{'Id':'t','Arn':'\(arn)'}]")
        #expect(bench.failure { try bench.delete() }.contains("has not added: t"))
        try bench.call(.events, "RemoveTargets", "'Rule':'r','Ids':['t']")
        try bench.call(.lambda, "CreateAlias", "'FunctionName':'f','Name':'theirs','FunctionVersion':'$LATEST'")
        #expect(bench.failure { try bench.delete() }.contains("still has aliases, such as theirs"))
    }

    @Test func aDeployedPropertyIsNotSkipped() throws {
        try bench.deploy(try bench.request(rule("'a'", ",'Description':'d'"), skips: ["R.Description"]))
        #expect(try risks(rule("'a','b'", ",'Description':'d'"), skips: ["R.Description"]) == "")
        let two = rule("'a','b'").replacing("'Targets':[", with: "'Targets':[{'Id':'skipped','Arn':@Q.Arn},")
        #expect(try risks(two, skips: ["R.Targets.0"]) == "")
        #expect(try risks(rule("'a'"), skips: ["R.Targets"]).contains("R.Targets is deployed"))
    }

    @Test func aQueueKeepsTheReaderOfAnother() throws {
        try bench.deploy(Self.function + "\nQ SQS::Queue 'QueueName':'a'")
        let arn = "arn:aws:sqs:us-east-1:\(StackScene.first):a"
        try bench.call(.lambda, "CreateEventSourceMapping", "'FunctionName':'f','EventSourceArn':'\(arn)'")
        let pipe =
            "\nP Pipes::Pipe 'Source':@Q.Arn,'Target':@F.Arn,'RoleArn':@Role.Arn,"
            + "'SourceParameters':{'FilterCriteria':{'Filters':[{'Pattern':\(quoted("{'body':['x']}"))}]}}"
        #expect(
            try risks(Self.function + "\nQ SQS::Queue 'QueueName':'a'" + pipe).contains("its queue has other readers")
        )
    }

    @Test func aRuleKeepsTheTargetOfAnother() throws {
        try bench.deploy(rule("'a'"))
        let arn = "arn:aws:sqs:us-east-1:\(StackScene.first):other"
        try bench.call(.events, "PutTargets", "'Rule':'r','Targets':[{'Id':'other','Arn':'\(arn)'}]")
        let found = try risks(rule("'a'").replacing("'r'", with: "'next'"))
        #expect(found.contains("lack: the target other"), "\(found)")
    }
}
