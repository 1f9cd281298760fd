import EventModel
import StackCalls
import Stacks
import Testing

/// What stays keeps its rules and its Denies, and what is new has them from the start.
@Suite struct StayingResourceTests {
    private static let cautious = StackConsent(deletes: true)
    private static let retain = "|'DeletionPolicy':'Retain'"
    private static let account = StackScene.first
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
    }

    private func document(_ effect: String, _ resource: String = "'*'", _ more: String = "") -> String {
        "'PolicyDocument':{'Statement':[{'Effect':'\(effect)','Action':'sqs:SendMessage','Resource':\(resource)\(more)}]}"
    }

    private func ofUser(_ id: String, _ effect: String, _ resource: String = "'*'") -> String {
        "\n\(id) IAM::Policy 'PolicyName':'\(id)','Users':['u'],\(document(effect, resource))"
    }

    private func ofQueue(_ id: String, _ queue: String = "Q") -> String {
        "\n\(id) SQS::QueuePolicy 'Queues':[@\(queue)],\(document("Deny", "'*'", ",'Sid':'\(id)','Principal':{'AWS':'444455556666'}"))"
    }

    private func rollBack(_ resources: String) -> String {
        let ids = resources.split(separator: "\n").map { "'\($0.prefix { $0 != " " })'" }.joined(separator: ",")
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':[\(ids)]"
        return bench.failure { try bench.deploy(resources + failing, consent: Self.cautious) }
    }

    private func risks(_ resources: String) throws -> String {
        try bench.engine().plan(try bench.request(resources)).risks.joined()
    }

    private func risksOfDeletion() throws -> String {
        try bench.engine().planDeletion(of: "app", abandoning: []).risks.joined()
    }

    private var schedule: String {
        let bus = "arn:aws:events:us-east-1:\(Self.account):event-bus/default"
        return
            "Role IAM::Role \(Self.trust.replacing("lambda", with: "scheduler"))\nR Events::Rule 'Name':'r','EventPattern':{'source':['s']}"
            + "\nS Scheduler::Schedule 'ScheduleExpression':'rate(1 hour)','FlexibleTimeWindow':{'Mode':'OFF'},"
            + "'Target':{'Arn':'\(bus)','RoleArn':@Role.Arn,'Input':'{}','EventBridgeParameters':{'Source':'s','DetailType':'d'}}"
            + Self.retain
    }

    @Test func aRollbackKeepsTheRuleOfARetainedSender() throws {
        let failure = rollBack(schedule)
        #expect(failure.hasPrefix("incomplete") && failure.contains("R (r) is not deleted"), "\(failure)")
        #expect(try bench.call(.events, "DescribeRule", "'Name':'r'")["State"] == "ENABLED")
    }

    @Test func aRollbackKeepsTheDeniesOfARetainedQueue() throws {
        let failure = rollBack("Q SQS::Queue 'QueueName':'q'" + Self.retain + ofQueue("Own") + ofUser("Wide", "Deny"))
        #expect(failure.contains("it has a Deny for Q") && failure.contains("Wide (Wide) is not deleted"), "\(failure)")
        #expect(try bench.attribute("Policy", of: "q")?.contains("444455556666") == true)
    }

    @Test func aRollbackDoesNotRestoreAPolicyWhoseWildcardMayProtectARetainedQueue() throws {
        try bench.deploy(ofUser("D", "Deny", "'arn:aws:sqs:*:*:a'"))
        let both =
            "'PolicyDocument':{'Statement':["
            + ["a", "q*"].map {
                "{'Effect':'Deny','Action':'sqs:SendMessage','Resource':'arn:aws:sqs:*:*:\($0)'}"
            }.joined(separator: ",") + "]}"
        let failure = rollBack(
            "Q SQS::Queue 'QueueName':'q'\(Self.retain)\nD IAM::Policy 'PolicyName':'D','Users':['u'],\(both)"
        )
        #expect(failure.contains("it may have a Deny for Q, which stays"), "\(failure)")
    }

    @Test func aRetainedLogGroupDoesNotKeepTheFunctionOfItsName() throws {
        let resources =
            "Role IAM::Role \(Self.trust)\nF Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn"
            + "\nG Logs::LogGroup 'LogGroupName':{'Fn::Sub':'/aws/lambda/${F}'}" + Self.retain
        #expect(rollBack(resources).hasPrefix("rolledBack"))
        #expect(try bench.engine().show("app").resources.map(\.logicalID) == ["G"])
    }

    @Test func aDeletionDoesNotLeaveASenderWithoutItsRule() throws {
        try bench.deploy(schedule)
        #expect(try risksOfDeletion().contains("S stays and keeps sending, but these are deleted: R, Role"))
    }

    @Test(arguments: ["Allow", "queue"]) func aDeletionDoesNotLeaveWhatADenyMayLimit(kind: String) throws {
        let staying = kind == "queue" ? "\nKept SQS::Queue " : ofUser("Kept", "Allow")
        try bench.deploy(ofUser("D", "Deny") + staying + Self.retain)
        #expect(try risksOfDeletion().contains("its Deny may limit these, which stay: Kept"))
    }

    @Test func theDenyOfAnExistingIdentityPrecedesWhatItNames() throws {
        let resources = """
            Q SQS::Queue
            B Events::EventBus 'Name':'b'
            A Events::Archive 'SourceArn':@B.Arn
            G Logs::LogGroup
            Role IAM::Role 'Path':'/p/',\(Self.trust)
            F Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn
            """ + ofUser("D", "Deny", "[@Q.Arn,@B.Arn,@A.Arn,@G.Arn,@Role.Arn,@F.Arn]")
        try bench.deploy(resources, consent: Self.cautious)
        let done = bench.progress.compactMap { if case .done(_, let id, _) = $0 { id } else { nil } }
        #expect(done.first == "D")
        #expect(try bench.changes(resources) == nil)
    }

    @Test(arguments: [
        "['q']", "['https://elsewhere/\(account)/q']", "{'Fn::Split':[',','q']}", "[{'Fn::Sub':'${AWS::AccountId}/q'}]",
    ])
    func aQueueIsClosedForAPolicyThatSpellsOutItsName(queues: String) throws {
        let resources = ofQueue("P").replacing("[@Q]", with: queues) + "\nQ SQS::Queue 'QueueName':'q'"
        var policies: [String?] = []
        bench.scene.fault = { [bench] call in
            if call.operation == "SetQueueAttributes" {
                #expect(throws: Never.self) { policies.append(try bench.attribute("Policy", of: "q")) }
            }
            return nil
        }
        try bench.deploy(resources, consent: Self.cautious)
        bench.scene.clearFaults()
        #expect(policies.count == 1 && policies[0]?.contains("BusbarStackPending") == true)
        #expect(try bench.changes(resources) == nil)
    }

    @Test func aNewDeadLetterQueueHasItsDenyBeforeItIsUsed() throws {
        let resources =
            "Dead SQS::Queue\nQ SQS::Queue 'RedrivePolicy':{'deadLetterTargetArn':@Dead.Arn,'maxReceiveCount':1}"
        try bench.deploy(resources + ofQueue("Z", "Dead"), consent: Self.cautious)
        #expect(
            bench.progress.compactMap { if case .done(_, let id, _) = $0 { id } else { nil } } == ["Dead", "Z", "Q"]
        )
    }

    @Test func whatWouldBeUsableBeforeItsDenyIsRefused() throws {
        let usable = "would be usable before"
        let deny = "\nD IAM::Policy 'PolicyName':'d','Roles':[@Role],\(document("Deny"))"
        let role = "Role IAM::Role 'RoleName':'r',\(Self.trust)"
        #expect(try risks(role + ",'Policies':[{'PolicyName':'a',\(document("Allow"))}]" + deny).contains(usable))
        #expect(try risks(role + "\nA IAM::Policy 'PolicyName':'a','Roles':[@Role],\(document("Allow"))" + deny) == "")
        let allowing = role + ",'Policies':[{'PolicyName':'a',\(document("Allow"))}]"
        #expect(try risks(allowing + deny.replacing("@Role", with: "'R'")).contains(usable))
        #expect(try risks("Q SQS::Queue" + ofQueue("One") + ofQueue("Two")).contains(usable))
        #expect(try risks("Q SQS::Queue\nK KMS::Key" + ofUser("D", "Deny", "[@Q.Arn,@K.Arn]")).contains(usable))
    }

    @Test func aDenyThatComesByAnAttachmentIsLateToo() throws {
        try bench.deploy("U IAM::User")
        let resources =
            "U IAM::User 'ManagedPolicyArns':[@M]\nQ SQS::Queue\nM IAM::ManagedPolicy \(document("Deny", "@Q.Arn"))"
        #expect(try risks(resources).contains("before the Deny of M is written: Q"))
    }

    @Test func aSenderThatStaysKeepsItsGrantAndItsTarget() throws {
        func resources(_ queue: String, _ policy: String = "") -> String {
            "\(queue) SQS::Queue \(policy)\nR Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':@\(queue).Arn}]\(policy)"
                + "\nGrant SQS::QueuePolicy 'Queues':[@\(queue)],\(document("Allow", "'*'", ",'Principal':{'Service':'events.amazonaws.com'}"))"
        }
        #expect(rollBack(resources("Q", Self.retain)).contains("is not deleted: a resource that stays needs it"))
        try bench.deploy(resources("Q", Self.retain))
        #expect(try risksOfDeletion().contains("R stays and keeps sending, but these are deleted: Grant"))
        try bench.deploy(resources("Q"))
        let skipping = try bench.engine().plan(try bench.request(resources("Next"), skips: ["R"]))
        #expect(skipping.risks.joined().contains("R stays and keeps sending, but these are deleted: Q"))
    }

    @Test func aDenyDoesNotGoTogetherWithTheSenderThatItRefuses() throws {
        let route =
            "Q SQS::Queue\nR Events::Rule 'EventPattern':{'source':['s','t']},'Targets':[{'Id':'t','Arn':@Q.Arn}]"
        try bench.deploy(route + ofQueue("D"))
        #expect(try risks(route) == "")
        for next in [route + ",'State':'DISABLED'", route.replacing(",'t']", with: "]")] {
            #expect(try risks(next).contains("still send what it may refuse: R"))
        }
    }

    @Test func aFunctionWithSendersIsNotReplacedAtOnce() throws {
        bench.accepts = []
        func resources(_ name: String) -> String {
            "Role IAM::Role \(Self.trust)\nF Lambda::Function 'FunctionName':'\(name)','Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn"
                + "\nR Events::Rule 'EventPattern':{'source':['s']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        }
        try bench.deploy(resources("a"))
        #expect(try risks(resources("b")).contains("F is replaced"))
    }

    @Test func aSecretDoesNotChangeTogetherWithItsURL() throws {
        func resources(_ name: String) -> String {
            "C Events::Connection 'AuthorizationType':'API_KEY','AuthParameters':{'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'\(name)'}}"
                + "\nD Events::ApiDestination 'ConnectionArn':@C.Arn,'HttpMethod':'POST','InvocationEndpoint':'https://\(name).example'"
        }
        try bench.deploy(resources("a"))
        #expect(try risks(resources("b")).contains("The former URL of D"))
    }
}
