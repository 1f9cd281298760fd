import EventModel
import StackCalls
import Stacks
import Testing

/// What others may name does not change unless the user accepts it.
@Suite struct RenamingTests {
    private static let account = StackScene.first
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.accepts = []
    }

    private func risks(_ resources: String) throws -> String {
        try bench.engine().plan(try bench.request(resources)).risks.joined()
    }

    private func quoted(_ json: String) -> String { "'\(json.replacing("'", with: #"\'"#))'" }

    @Test(arguments: [
        "SQS::Queue 'QueueName':'%'", "Events::EventBus 'Name':'%'", "IAM::Role 'RoleName':'%',\(trust)",
        "IAM::User 'UserName':'%'",
        "IAM::Group 'GroupName':'%'", "Logs::LogGroup 'LogGroupName':'%'", "Scheduler::ScheduleGroup 'Name':'%'",
        "Events::Rule 'Name':'%','EventPattern':{'source':['s']}",
        "IAM::ManagedPolicy 'ManagedPolicyName':'%','PolicyDocument':{'Statement':[{'Effect':'Allow','Action':'sqs:*','Resource':'*'}]}",
    ])
    func whatOthersCanNameIsReplacedOnlyInSteps(resource: String) throws {
        let former = "A " + resource.replacing("%", with: "a")
        let next = "B " + resource.replacing("%", with: "b")
        try bench.deploy(former)
        #expect(try risks(next).hasPrefix("A is replaced, or removed while"))
        #expect(try risks("A " + resource.replacing("%", with: "b")).hasPrefix("A is replaced, or removed while"))
        bench.accepts = ["B"]
        #expect(try risks(next).hasSuffix("add --accept A."))
        bench.accepts = ["A"]
        #expect(try risks(next) == "")
        bench.accepts = []
        try bench.deploy(former + "\n" + next, consent: StackConsent())
        try bench.deploy(next, consent: StackConsent(deletes: true))
    }

    @Test func aPathOrAKeyDoesNotChange() throws {
        func resources(path: String = "/a/", key: String = "K", alias: String? = "K") -> String {
            "U IAM::User 'Path':'\(path)'\nK KMS::Key\nL KMS::Key\nQ SQS::Queue 'KmsMasterKeyId':@\(key).Arn"
                + (alias.map { "\nA KMS::Alias 'AliasName':'alias/a','TargetKeyId':@\($0)" } ?? "")
        }
        try bench.deploy(resources())
        #expect(try risks(resources(path: "/b/")).contains("the present Path of U"))
        #expect(try risks(resources(key: "L")).contains("the present KmsMasterKeyId of Q"))
        #expect(try risks(resources(alias: "L")).contains("the present TargetKeyId of A"))
        #expect(try risks(resources(alias: nil)).contains("The alias A is deleted"))
    }

    @Test func anAliasStaysWithWhatItsKeyEncrypts() throws {
        let resources =
            "K KMS::Key\nA KMS::Alias 'AliasName':'alias/a','TargetKeyId':@K\nQ SQS::Queue 'KmsMasterKeyId':@K.Arn|'DeletionPolicy':'Retain'"
        let failure = bench.failure {
            try bench.deploy(resources + "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['Q','A']")
        }
        #expect(failure.contains("a Deny may name the key of Q"), "\(failure)")
        try bench.deploy(resources)
        #expect(
            try bench.engine().planDeletion(of: "app").risks.joined().contains("Q stays, but the alias A is deleted")
        )
    }

    @Test func aTagChangesOnlyIfItIsAccepted() throws {
        func queue(_ tags: String...) -> String {
            let list = tags.map { $0.split(separator: "=") }.map { "{'Key':'\($0[0])','Value':'\($0[1])'}" }
            return "Q SQS::Queue 'Tags':[\(list.joined(separator: ","))]"
        }
        try bench.deploy(queue("env=prod", "commit=1"))
        bench.accepts = ["tag:commit"]
        #expect(try risks(queue("env=prod", "commit=2", "team=a")) == "")
        for tags in [queue("env=test", "commit=2"), queue("commit=1")] {
            #expect(try risks(tags).hasSuffix("add --accept tag:env."))
        }
    }

    @Test(arguments: [("lock", "no", true), ("Lock", "yes", true), ("lock", "yes", false), ("other", "no", false)])
    func theTagOfAnotherIsNotOverwritten(key: String, value: String, isRefused: Bool) throws {
        let role = "R IAM::Role 'RoleName':'r',\(Self.trust)"
        try bench.deploy(role)
        try bench.call(.iam, "TagRole", "'RoleName':'r','Tags':[{'Key':'lock','Value':'yes'}]")
        let found = try risks(role + ",'Tags':[{'Key':'\(key)','Value':'\(value)'}]")
        #expect(isRefused ? found.hasSuffix("add --accept tag:lock.") : found.isEmpty, "\(found)")
    }

    @Test func aQueueIsNotRenamedUnderARuleThatSpellsItOut() throws {
        func resources(_ name: String, target: String) -> String {
            "Q SQS::Queue 'QueueName':'\(name)'\nR Events::Rule 'EventPattern':{'source':['s']},"
                + "'Targets':[{'Id':'t','Arn':'arn:aws:sqs:us-east-1:\(Self.account):\(target)'}]"
        }
        try bench.deploy(resources("a", target: "a"))
        #expect(try risks(resources("b", target: "a")).contains("still spell out its ARN: R"))
        #expect(try !risks(resources("a-2", target: "a-2")).contains("still spell out"))
    }

    @Test(arguments: ["*", "${Q.Arn}"]) func aKeyThatATextHasTwiceIsRefused(resource: String) throws {
        let deny = "[{'Effect':'Deny','Principal':'*','Action':'sqs:*','Resource':'\(resource)'}]"
        let text = quoted("{'Statement':\(deny),'Statement':\(deny)}")
        let resources = "Q SQS::Queue\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Fn::Sub':\(text)}"
        #expect(bench.failure { try bench.deploy(resources) }.contains("PolicyDocument has a key twice: Statement"))
    }
}
