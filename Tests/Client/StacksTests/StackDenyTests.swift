import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// No Deny goes unnoticed, and no grant of others goes at all.
@Suite struct StackDenyTests {
    private let bench: EngineBench
    private static let pattern = "'EventPattern':{'source':['s']}"
    private static let trusted =
        "{'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sts:AssumeRole'}"
    private static let trust = "'AssumeRolePolicyDocument':{'Version':'2012-10-17','Statement':[\(trusted)]}"

    init() throws { bench = try EngineBench() }

    private static func document(_ effect: String) -> String {
        "'PolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'\(effect)','Action':'sqs:*','Resource':'*'}]}"
    }

    private static func statement(_ sid: String, _ action: String = "PurgeQueue") -> String {
        "{'Sid':'\(sid)','Effect':'Deny','Principal':'*','Action':'sqs:\(action)','Resource':'*'}"
    }

    private static func policy(of queue: String, _ statements: String...) -> String {
        "P SQS::QueuePolicy 'Queues':[\(queue)],'PolicyDocument':{'Statement':[\(statements.joined(separator: ","))]}"
    }

    private static func text(of statements: String) throws -> JSONValue {
        .string(JSONValue.object(try EngineBench.json("'Version':'2012-10-17','Statement':[\(statements)]")).text)
    }

    private func setPolicy(_ statements: String) throws {
        var input = try EngineBench.json(EngineBench.url("q"))
        input["Attributes"] = .object(["Policy": try Self.text(of: statements)])
        try bench.scene.call(.sqs, "SetQueueAttributes", input)
    }

    private func queuePolicy() throws -> String { try bench.attribute("Policy", of: "q") ?? "" }

    @Test func whatCannotBeDeletedKeepsItsDenies() throws {
        try bench.deploy(
            """
            Q SQS::Queue 'QueueName':'q'
            \(Self.policy(of: "@Q", Self.statement("s")))
            B Events::EventBus 'Name':'b'
            OfBus Events::EventBusPolicy 'EventBusName':@B,'StatementId':'s',\
            'Statement':{'Effect':'Deny','Principal':'*','Action':'events:PutEvents','Resource':'*'}
            U IAM::User 'UserName':'u'
            Inline IAM::Policy 'PolicyName':'d','Users':[@U],\(Self.document("Deny"))
            Managed IAM::ManagedPolicy 'Path':'/p/','Users':[@U],\(Self.document("Deny"))
            """
        )
        let key = try bench.call(.iam, "CreateAccessKey", "'UserName':'u'")["AccessKey"]?.object?["AccessKeyId"]?.string
        bench.scene.fault = { ["DeleteQueue", "DeleteEventBus"].contains($0.operation) ? .refused : nil }
        let failure = bench.failure { try bench.delete() }
        #expect(failure.ranges(of: "it has a Deny for").count == 4, "\(failure)")
        #expect(try queuePolicy().contains("Deny"))
        #expect(try bench.call(.events, "DescribeEventBus", "'Name':'b'")["Policy"] != nil)
        #expect(try bench.call(.iam, "ListUserPolicies", "'UserName':'u'")["PolicyNames"]?.array == ["d"])
        let attached = try bench.call(.iam, "ListAttachedUserPolicies", "'UserName':'u'")["AttachedPolicies"]?.array
        #expect(attached?.count == 1)
        let risks = try bench.engine().planDeletion(of: "app", abandoning: ["Q"]).risks
        #expect(risks.contains("Q stays, but P, which has a Deny for it, is deleted."))

        bench.scene.clearFaults()
        try bench.call(.iam, "DeleteAccessKey", "'UserName':'u','AccessKeyId':'\(key ?? "")'")
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    private func names(_ operation: String, _ list: String, of user: String) throws -> [JSONValue] {
        try bench.call(.iam, operation, "'UserName':'\(user)'")[list]?.array ?? []
    }

    @Test func whatIsReplacedKeepsItsDeniesUntilItIsDeleted() throws {
        func resources(_ name: String) -> String {
            """
            Q SQS::Queue 'QueueName':'\(name)'
            \(Self.policy(of: "@Q", Self.statement("s")))
            U IAM::User 'UserName':'\(name)'
            Inline IAM::Policy 'PolicyName':'d','Users':[@U],\(Self.document("Deny"))
            Managed IAM::ManagedPolicy 'Users':[@U],\(Self.document("Deny"))
            """
        }
        try bench.deploy(resources("q"))

        let key = try bench.call(.iam, "CreateAccessKey", "'UserName':'q'")["AccessKey"]?.object?["AccessKeyId"]?.string
        bench.scene.fault = { $0.operation == "DeleteQueue" ? .refused : nil }
        let failure = bench.failure { try bench.deploy(resources("next")) }
        #expect(failure.hasPrefix("incomplete") && failure.ranges(of: "is not deleted").count == 2, "\(failure)")
        for name in ["q", "next"] {
            #expect(try bench.attribute("Policy", of: name)?.contains("Deny") == true)
            #expect(try names("ListUserPolicies", "PolicyNames", of: name) == ["d"])
            #expect(try names("ListAttachedUserPolicies", "AttachedPolicies", of: name).count == 1)
        }

        bench.scene.clearFaults()
        try bench.call(.iam, "DeleteAccessKey", "'UserName':'q','AccessKeyId':'\(key ?? "")'")
        try bench.deploy(resources("next"))
        #expect(try bench.engine().plan(try bench.request(resources("next"))).changes.isEmpty)
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aRollbackKeepsWhatOthersHadAddedBeforeTheTemplateNamedIt() throws {
        let managed = "arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess"
        let target = "{'Id':'hand','Arn':'arn:aws:sqs:us-east-1:111122223333:q'}"
        let before = """
            Q SQS::Queue 'QueueName':'q'
            \(Self.policy(of: "@Q", Self.statement("s")))
            U IAM::User 'UserName':'u'
            R Events::Rule 'Name':'r',\(Self.pattern)
            """
        try bench.deploy(before)
        try setPolicy("\(Self.statement("s")),\(Self.statement("hand", "TagQueue"))")
        try bench.call(.iam, "CreateGroup", "'GroupName':'g'")
        try bench.call(.iam, "AddUserToGroup", "'GroupName':'g','UserName':'u'")
        try bench.call(.iam, "AttachUserPolicy", "'UserName':'u','PolicyArn':'\(managed)'")
        try bench.call(.iam, "PutUserPermissionsBoundary", "'UserName':'u','PermissionsBoundary':'\(managed)'")
        try bench.call(.events, "PutTargets", "'Rule':'r','Targets':[\(target)]")
        let failing = """
            Q SQS::Queue 'QueueName':'q'
            \(Self.policy(of: "@Q", Self.statement("s"), Self.statement("hand", "TagQueue"), Self.statement("added")))
            U IAM::User 'UserName':'u','Groups':['g'],'ManagedPolicyArns':['\(managed)'],\
            'PermissionsBoundary':'arn:aws:iam::aws:policy/AdministratorAccess'
            R Events::Rule 'Name':'r',\(Self.pattern),'Targets':[\(target)]
            Bad Events::Rule 'EventBusName':'none',\(Self.pattern)|'DependsOn':['P','U','R']
            """
        let failure = bench.failure { try bench.deploy(failing) }
        #expect(failure.hasPrefix("rolledBack") && failure.contains("Bad"), "\(failure)")
        let policy = try queuePolicy()
        #expect(policy.contains("hand") && !policy.contains("added"), "\(policy)")
        #expect(try names("ListGroupsForUser", "Groups", of: "u").count == 1)
        #expect(try names("ListAttachedUserPolicies", "AttachedPolicies", of: "u").count == 1)
        let user = try bench.call(.iam, "GetUser", "'UserName':'u'")["User"]?.object
        #expect(user?["PermissionsBoundary"]?.object?["PermissionsBoundaryArn"]?.string == managed)
        #expect(try bench.call(.events, "ListTargetsByRule", "'Rule':'r'")["Targets"]?.array?.count == 1)
        // They are still not the stack's.
        #expect(try bench.engine().plan(try bench.request(before)).changes.isEmpty)
    }

    @Test func aRoleLosesItsDeniesAfterItsRights() throws {
        let policies =
            "{'PolicyName':'a',\(Self.document("Deny"))},{'PolicyName':'b',\(Self.document("Allow"))}"
        try bench.deploy(
            """
            R IAM::Role 'RoleName':'r',\(Self.trust),'Policies':[\(policies)],\
            'ManagedPolicyArns':['arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess']
            P IAM::RolePolicy 'PolicyName':'c','RoleName':@R,\(Self.document("Deny"))
            """
        )
        bench.scene.fault = { $0.operation == "DetachRolePolicy" ? .refused : nil }
        #expect(bench.failure { try bench.delete() }.hasPrefix("incomplete"))
        #expect(try bench.call(.iam, "ListRolePolicies", "'RoleName':'r'")["PolicyNames"]?.array == ["a", "c"])
        bench.scene.clearFaults()
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aPolicyOfAnOutsideQueueGoesBeforeItsPrincipals() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        let grant = "{'Sid':'g','Effect':'Allow','Principal':{'AWS':@R.Arn},'Action':'sqs:*','Resource':'*'}"
        try bench.deploy("R IAM::Role \(Self.trust)\n" + Self.policy(of: "'q'", grant, Self.statement("s")))
        try bench.delete()
        #expect(try queuePolicy() == "")
    }

    @Test func aStatementOfAnotherWithTheSameSidStays() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        try setPolicy(Self.statement("other", "TagQueue"))
        try bench.deploy(Self.policy(of: "'q'", Self.statement("s")))
        let colliding = Self.policy(of: "'q'", Self.statement("s"), Self.statement("other"))
        #expect(bench.failure { try bench.deploy(colliding) }.hasPrefix("rolledBack"))
        #expect(try queuePolicy().contains("TagQueue"))

        try setPolicy(Self.statement("s", "TagQueue"))
        let notes = try bench.engine().planDeletion(of: "app").notes
        #expect(notes == ["The statements of P that were edited outside the stack stay."])
        try bench.delete()
        #expect(try queuePolicy().contains("TagQueue"))
    }

    @Test func aStatementThatAnotherWriterDropsIsPutBack() throws {
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        var overwrites = 1
        var hasWritten = false
        // The rival has read the policy before the stack's write, and writes after it.
        bench.scene.fault = { call in
            if hasWritten, overwrites > 0, (try? setPolicy(Self.statement("rival"))) != nil { overwrites -= 1 }
            hasWritten = call.operation == "SetQueueAttributes"
            return nil
        }
        defer { bench.scene.clearFaults() }
        try bench.deploy(Self.policy(of: "'q'", Self.statement("own")))
        let merged = try queuePolicy()
        #expect(merged.contains("rival") && merged.contains("own"), "\(merged)")
        overwrites = 100
        let failure = bench.failure { try bench.deploy(Self.policy(of: "'q'", Self.statement("next"))) }
        #expect(failure.contains("another writer keeps removing its statements"), "\(failure)")
    }

    @Test func aRepairThatRemovesADenyNeedsConsent() throws {
        let resources = """
            R IAM::Role 'RoleName':'r',\(Self.trust)
            Q SQS::Queue 'QueueName':'q'
            \(Self.policy(of: "@Q", Self.statement("s")))
            """
        try bench.deploy(resources)
        try setPolicy(Self.statement("other"))
        try bench.deploy(resources, consent: StackConsent())

        try setPolicy(Self.statement("s", "TagQueue"))
        let deny = "{'Effect':'Deny','Principal':{'AWS':'444455556666'},'Action':'sts:AssumeRole'}"
        let input: JSONObject = ["RoleName": "r", "PolicyDocument": try Self.text(of: "\(Self.trusted),\(deny)")]
        try bench.scene.call(.iam, "UpdateAssumeRolePolicy", input)
        #expect(try bench.engine().plan(try bench.request(resources)).changes.map(\.removesDeny) == [true, true])
        #expect(bench.failure { try bench.deploy(resources, consent: StackConsent()) }.hasPrefix("needsConsent"))
        try bench.deploy(resources)
        #expect(try bench.changes(resources) == nil)
    }

    private func denyByHand(in policy: String, of user: String) throws {
        let document = try Self.text(of: "{'Effect':'Deny','Action':'sqs:PurgeQueue','Resource':'*'}")
        let input: JSONObject = ["UserName": .string(user), "PolicyName": .string(policy), "PolicyDocument": document]
        try bench.scene.call(.iam, "PutUserPolicy", input)
    }

    @Test func aDenyOnOneOfSeveralHoldersNeedsConsent() throws {
        func resources(_ users: String) -> String {
            """
            A IAM::User 'UserName':'a'
            B IAM::User 'UserName':'b'
            P IAM::Policy 'PolicyName':'p','Users':[\(users)],\(Self.document("Allow"))
            """
        }
        try bench.deploy(resources("@A,@B"))
        try denyByHand(in: "p", of: "b")
        for users in ["@A,@B", "@A"] {
            #expect(try bench.engine().plan(try bench.request(resources(users))).needsConsent)
        }
        try bench.deploy(resources("@A"))
        #expect(try names("ListUserPolicies", "PolicyNames", of: "b") == [])
    }

    @Test func aDenyThatIsWrittenDuringADeploymentStays() throws {
        let before = "U IAM::User 'UserName':'u','Policies':[{'PolicyName':'p',\(Self.document("Allow"))}]"
        let after = before.replacing("sqs:*", with: "events:*")
        func isDenied() throws -> Bool {
            try bench.call(.iam, "GetUserPolicy", "'UserName':'u','PolicyName':'p'")["PolicyDocument"]?.string?
                .contains("Deny") == true
        }
        try bench.deploy(before)
        let engine = bench.engine()
        let plan = try engine.plan(try bench.request(after))
        try denyByHand(in: "p", of: "u")
        let failure = bench.failure { _ = try engine.apply(plan, consent: EngineBench.all) }
        #expect(failure.hasPrefix("rolledBack") && failure.contains("the plan has not found"), "\(failure)")
        #expect(try isDenied())

        bench.scene.fault = { $0.operation == "PutUserPolicy" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(after) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        try denyByHand(in: "p", of: "u")
        #expect(bench.failure { try bench.deploy(after, consent: StackConsent()) }.hasPrefix("needsConsent"))
        try bench.deploy(after)
        #expect(try !isDenied())
    }

    @Test func whatARollbackCannotDeleteKeepsItsDenies() throws {
        func resources(_ name: String) -> String {
            """
            Q SQS::Queue 'QueueName':'\(name)'
            \(Self.policy(of: "@Q", Self.statement("s")))
            U IAM::User 'UserName':'\(name)'
            Inline IAM::Policy 'PolicyName':'d','Users':[@U],\(Self.document("Deny"))
            Managed IAM::ManagedPolicy 'Users':[@U],\(Self.document("Deny"))
            """
        }
        try bench.deploy(resources("former"))
        bench.scene.fault = { $0.operation == "DeleteQueue" ? .refused : nil }
        let failing = resources("q") + "\nBad Events::Rule 'EventBusName':'none',\(Self.pattern)"
        let failure = bench.failure { try bench.deploy(failing) }
        #expect(failure.hasPrefix("incomplete") && failure.ranges(of: "is not deleted").count == 1, "\(failure)")
        #expect(try queuePolicy().contains("Deny"))
        bench.scene.clearFaults()
        try bench.deploy(resources("q"))
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aRollbackKeepsTheTagsOfOthers() throws {
        try bench.deploy("Q SQS::Queue 'QueueName':'q'")
        try bench.call(.sqs, "TagQueue", "\(EngineBench.url("q")),'Tags':{'a':'hand','b':'hand'}")
        let failing = """
            Q SQS::Queue 'QueueName':'q','Tags':[{'Key':'a','Value':'hand'},{'Key':'b','Value':'own'},{'Key':'c','Value':'own'}]
            Bad Events::Rule 'EventBusName':'none',\(Self.pattern)
            """
        #expect(bench.failure { try bench.deploy(failing) }.hasPrefix("rolledBack"))
        let tags = try bench.call(.sqs, "ListQueueTags", EngineBench.url("q"))["Tags"]?.object ?? [:]
        let values: [String?] = ["a", "b", "c"].map { tags[$0]?.string }
        #expect(values == ["hand", "hand", nil])
    }

    @Test func thePlanWarnsIfGrantsGoBeforeTheirRule() throws {
        func resources(_ rule: String) -> String {
            let grant =
                "{'Sid':'g','Effect':'Allow','Principal':'*','Action':'sqs:SendMessage','Resource':'*',"
                + "'Condition':{'ArnEquals':{'aws:SourceArn':@\(rule).Arn}}}"
            return "Q SQS::Queue\n\(rule) Events::Rule \(Self.pattern)\n" + Self.policy(of: "@Q", grant)
        }
        try bench.deploy(resources("A"))
        let notes = try bench.engine().plan(try bench.request(resources("B"))).notes
        #expect(notes.count == 1 && notes.allSatisfy { $0.hasPrefix("The grants for the former rule A") }, "\(notes)")
    }

    @Test func aBoundaryOfAnotherGoesOnlyWithConsent() throws {
        let hand = "arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess"
        let plain = "U IAM::User 'UserName':'u'"
        let bounded = plain + ",'PermissionsBoundary':'arn:aws:iam::aws:policy/AdministratorAccess'"
        let adopting = plain + ",'PermissionsBoundary':'\(hand)'"
        let withNew = plain + ",'PermissionsBoundary':@M\nM IAM::ManagedPolicy \(Self.document("Allow"))"
        func setByHand() throws {
            try bench.call(.iam, "PutUserPermissionsBoundary", "'UserName':'u','PermissionsBoundary':'\(hand)'")
        }
        func asks(_ resources: String) throws -> Bool {
            try bench.engine().plan(try bench.request(resources)).needsConsent
        }
        try bench.deploy(plain)
        try setByHand()
        #expect(try [plain, bounded, adopting, withNew].map(asks) == [false, true, false, true])
        #expect(bench.failure { try bench.deploy(bounded, consent: StackConsent()) }.hasPrefix("needsConsent"))
        try bench.deploy(bounded)
        #expect(try [plain, bounded, adopting, withNew].map(asks) == [false, false, false, false])
        try setByHand()
        #expect(try [plain, bounded, adopting, withNew].map(asks) == [true, true, false, true])

        let failing = adopting + "\nBad Events::Rule 'EventBusName':'none',\(Self.pattern)|'DependsOn':['U']"
        #expect(bench.failure { try bench.deploy(failing) }.hasPrefix("rolledBack"))
        let user = try bench.call(.iam, "GetUser", "'UserName':'u'")["User"]?.object
        #expect(user?["PermissionsBoundary"]?.object?["PermissionsBoundaryArn"]?.string == hand)
    }

    @Test func aPlaceholderRoleIsNotTakenOver() throws {
        let arn = "arn:aws:iam::111122223333:role/used"
        let target = "'Rule':'r','Targets':[{'Id':'t','Arn':'arn:aws:sqs:us-east-1:111122223333:q','RoleArn':'\(arn)'}]"
        try bench.call(.sqs, "CreateQueue", "'QueueName':'q'")
        try bench.call(.events, "PutRule", "'Name':'r','EventPattern':'{\\'source\\':[\\'s\\']}'")
        try bench.call(.events, "PutTargets", target)
        // Before and after the account's first role.
        for other in ["first", "second"] {
            let taking = try bench.request("R IAM::Role 'RoleName':'used',\(Self.trust)", name: "taker")
            let failure = bench.failure { try bench.deploy(taking) }
            #expect(failure.hasPrefix("rolledBack") && failure.contains("in use as a placeholder"), "\(failure)")
            try bench.deploy("R IAM::Role 'RoleName':'\(other)',\(Self.trust)")
        }
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'s','DetailType':'t','Detail':'{}'}]")
        bench.scene.advance(by: .seconds(1))
        #expect(try bench.attribute("ApproximateNumberOfMessages", of: "q") == "1")
    }

    @Test func thePlanWarnsIfGrantsMoveBeforeTheirSenders() throws {
        func resources(_ queue: String) -> String {
            """
            Q SQS::Queue 'QueueName':'\(queue)'
            R Events::Rule \(Self.pattern),'Targets':[{'Id':'t','Arn':@Q.Arn}]
            \(Self.policy(of: "@Q", Self.statement("s")))
            """
        }
        try bench.deploy(resources("a"))
        let notes = try bench.engine().plan(try bench.request(resources("b"))).notes
        #expect(notes.count { $0.hasPrefix("The grants for Q move") } == 1, "\(notes)")
    }
}
