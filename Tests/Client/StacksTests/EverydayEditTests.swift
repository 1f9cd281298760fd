import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// Each edit deploys with `--yes`, and its variant with evidence of harm does not.
@Suite struct EverydayEditTests {
    private static let prefix = "arn:aws:sqs:us-east-1:\(StackScene.first):"
    private static let function = """
        Role IAM::Role 'AssumeRolePolicyDocument':{'Statement':[{'Effect':'Allow','Action':'sts:AssumeRole',\
        'Principal':{'Service':'lambda.amazonaws.com'}}]},'Policies':[{'PolicyName':'p',\
        'PolicyDocument':{'Statement':[{'Effect':'Allow','Action':'sqs:*','Resource':'*'}]}}]
        F Lambda::Function 'FunctionName':'f','Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn
        """

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.accepts = []
        bench.repairsDrift = false
        bench.scene.code.files["src"] = "one"
    }

    private func plan(_ resources: String, name: String = "app") throws -> StackPlan {
        try bench.engine().plan(try bench.request(resources, name: name))
    }

    private func deploy(_ resources: String) throws {
        try bench.deploy(resources, consent: EngineBench.yes)
        #expect(try bench.changes(resources) == nil)
    }

    private func deploy(_ resources: String, accepting word: String) throws {
        bench.accepts = [word]
        defer { bench.accepts = [] }
        try deploy(resources)
    }

    private func expectRefusal(of resources: String, naming evidence: String) {
        let start = bench.scene.callCount
        let failure = bench.failure { try bench.deploy(resources, consent: EngineBench.yes) }
        #expect(failure.hasPrefix("needsConsent") && failure.contains(evidence), "\(failure)")
        #expect(bench.scene.calls[start...].allSatisfy { $0.isRead })
    }

    private func user(denied fields: String) -> String {
        "\nU IAM::User 'UserName':'u','Policies':[{'PolicyName':'p','PolicyDocument':{'Version':'2012-10-17',"
            + "'Statement':[{'Sid':'No','Effect':'Deny','Action':'sqs:SendMessage',\(fields)}]}}]"
    }

    private func rule(_ sources: String, name: String = "r", target: String = "F") -> String {
        "\nR Events::Rule 'Name':'\(name)','EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@\(target).Arn}]"
    }

    private func denyByHand(on queue: String, sid: String = "Hand", _ more: String = "") throws {
        let statement =
            "'Sid':'\(sid)','Effect':'Deny','Principal':{'AWS':'\(StackScene.second)'},'Action':'sqs:*','Resource':'*'"
        var input = try EngineBench.json(EngineBench.url(queue))
        let policy = JSONValue.object(try EngineBench.json("'Statement':[{\(statement)\(more)}]"))
        input["Attributes"] = .object(["Policy": .string(policy.text)])
        try bench.scene.call(.sqs, "SetQueueAttributes", input)
    }

    @Test(arguments: ["[{'Key':'commit','Value':'2'}]", "[]"], [false, true])
    func aTagChangesOrGoesUnlessADenyTestsIt(tags: String, isByHand: Bool) throws {
        func condition(_ key: String) -> String { ",'Condition':{'StringEquals':{'aws:ResourceTag/\(key)':'1'}}" }
        let queue = "Q SQS::Queue 'QueueName':'q','Tags':"
        let first = queue + "[{'Key':'commit','Value':'1'}]"
        var others = user(denied: "'Resource':'*'" + condition("committer"))
        try deploy(first + others)
        #expect(try plan(queue + tags + others).notes.contains { $0.hasSuffix("which change: commit.") })
        try deploy(queue + tags + others)

        if !isByHand { others = user(denied: "'Resource':'*'" + condition("Commit")) }
        try deploy(first + others)
        if isByHand { try denyByHand(on: "q", condition("commit")) }
        expectRefusal(
            of: queue + tags + others,
            naming: isByHand ? "Deny Hand that somebody has added to Q tests" : "Deny No of U tests"
        )
        bench.accepts = ["tag:commit"]
        try deploy(queue + tags + others)
    }

    @Test(arguments: ["Q", "Other"]) func aReplacementChangesNoTagThatADenyTests(id: String) throws {
        let denied = user(denied: "'Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/lock':'1'}}")
        let locked = ",'Tags':[{'Key':'lock','Value':'1'}]"
        try deploy("Q SQS::Queue 'QueueName':'q0'" + locked + denied)
        try deploy("Q SQS::Queue 'QueueName':'q1'" + locked + denied)
        expectRefusal(of: "\(id) SQS::Queue 'QueueName':'q2'" + denied, naming: "The tag lock of Q changes")

        try deploy("Q SQS::Queue 'QueueName':'q1'" + denied, accepting: "tag:lock")
        try bench.call(.sqs, "TagQueue", "\(EngineBench.url("q1")),'Tags':{'lock':'1'}")
        expectRefusal(of: "\(id) SQS::Queue 'QueueName':'q2'" + denied, naming: "The tag lock of Q changes")
    }

    @Test(arguments: [false, true]) func theDeniesOfOutsidePoliciesAndGroupsAreEvidence(isGroup: Bool) throws {
        let deny = try EngineBench.json(
            "'Statement':[{'Sid':'No','Effect':'Deny','Action':'sqs:*','Resource':'*',"
                + "'Condition':{'StringEquals':{'aws:PrincipalTag/commit':'1'}}}]"
        )
        let arn = "arn:aws:iam::\(StackScene.first):policy/outside"
        let input: JSONObject = ["PolicyName": "outside", "PolicyDocument": .string(JSONValue.object(deny).text)]
        try bench.scene.call(.iam, "CreatePolicy", input)
        func resources(_ name: String, commit: Int) -> String {
            "U IAM::User 'UserName':'\(name)','Tags':[{'Key':'commit','Value':'\(commit)'}]"
        }
        try deploy(resources("u", commit: 1))
        if isGroup {
            try bench.call(.iam, "CreateGroup", "'GroupName':'g'")
            try bench.call(.iam, "AttachGroupPolicy", "'GroupName':'g','PolicyArn':'\(arn)'")
            try bench.call(.iam, "AddUserToGroup", "'GroupName':'g','UserName':'u'")
        } else {
            try bench.call(.iam, "AttachUserPolicy", "'UserName':'u','PolicyArn':'\(arn)'")
        }
        let title = "the Deny No that U has through \(isGroup ? "g" : arn)"
        expectRefusal(of: resources("u", commit: 2), naming: title + " tests it")
        expectRefusal(of: resources("v", commit: 1), naming: title + " does not follow")
        let link = isGroup ? ",'Groups':['g']" : ",'ManagedPolicyArns':['\(arn)']"
        #expect(try plan(resources("v", commit: 1) + link).risks == [])
    }

    @Test func thePlanSaysThatAReplacementLacksTheDrift() throws {
        try deploy("Q SQS::Queue" + rule("'a'", target: "Q"))
        try bench.call(.events, "DisableRule", "'Name':'r'")
        let notes = try plan("Q SQS::Queue" + rule("'a'", name: "s", target: "Q")).notes
        #expect(notes.contains("The successor of R lacks what was changed outside the stack: State."), "\(notes)")
    }

    @Test func statementsThatWereTightenedByHandStay() throws {
        let principal = "'Principal':{'AWS':'\(StackScene.second)'},'Resource':'*'"
        func statements(allowed: String, denied: String) -> String {
            "'Statement':[{'Sid':'A','Effect':'Allow',\(principal),'Action':[\(allowed)]},"
                + "{'Sid':'D','Effect':'Deny',\(principal),'Action':[\(denied)]}]"
        }
        func edit(_ statements: String) throws {
            var input = try EngineBench.json(EngineBench.url("q"))
            input["Attributes"] = .object(["Policy": .string(JSONValue.object(try EngineBench.json(statements)).text)])
            try bench.scene.call(.sqs, "SetQueueAttributes", input)
        }
        let written = statements(allowed: "'sqs:*'", denied: "'sqs:PurgeQueue','sqs:DeleteQueue'")
        let resources =
            Self.function
            + "\nQ SQS::Queue 'QueueName':'q'\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{\(written)}"
        try deploy(resources)
        try edit(statements(allowed: "'sqs:SendMessage'", denied: "'sqs:PurgeQueue','sqs:DeleteQueue','sqs:TagQueue'"))
        let edited = try bench.attribute("Policy", of: "q")
        bench.scene.code.files["src"] = "two"
        try deploy(resources)
        #expect(try bench.attribute("Policy", of: "q") == edited)
        #expect(try plan(resources).leftDrift.map(\.logicalID) == ["P"])

        try edit(statements(allowed: "'sqs:*'", denied: "'sqs:PurgeQueue'"))
        #expect(try bench.changes(resources) == ["update P"])
    }

    @Test func aRuleIsRenamedUnlessADenyNamesIt() throws {
        func resources(_ name: String, _ test: String) -> String {
            "Q SQS::Queue" + rule("'a'", name: name, target: "Q")
                + "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[{'Sid':'No','Effect':'Deny','Principal':'*',"
                + "'Action':'sqs:SendMessage','Resource':'*','Condition':{'\(test)':{'aws:SourceArn':@R.Arn}}}]}"
        }
        try deploy(resources("one", "ArnNotEquals"))
        try deploy(resources("two", "ArnNotEquals"))
        try deploy(resources("two", "ArnEquals"))
        expectRefusal(of: resources("three", "ArnEquals"), naming: "the Deny No of P names the former one")
    }

    @Test(arguments: ["Q", "Other"]) func aQueueIsReplacedUnlessItHasMessagesOrADeny(id: String) throws {
        let wide = user(denied: "'Resource':'\(Self.prefix)q*'")
        try deploy("Q SQS::Queue 'QueueName':'q0'" + wide)
        try deploy("Q SQS::Queue 'QueueName':'q1'" + wide)
        expectRefusal(of: "\(id) SQS::Queue 'QueueName':'x'" + wide, naming: "the Deny No of U names the former one")

        let next = "\(id) SQS::Queue 'QueueName':'q2'" + wide
        try denyByHand(on: "q1")
        expectRefusal(of: next, naming: "the Deny Hand that somebody has added to Q does not follow")
        bench.accepts = ["Q"]
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q1")),'MessageBody':'m'")
        expectRefusal(of: next, naming: "holds 1 message")
        try bench.call(.sqs, "PurgeQueue", EngineBench.url("q1"))
        try deploy(next)
    }

    @Test func codeChangesWhileItsRuleNarrowsButAFunctionStaysForItsEvents() throws {
        try deploy(Self.function + rule("'a','b'"))
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'a','DetailType':'d','Detail':'{}'}]")
        bench.scene.code.files["src"] = "two"
        try deploy(Self.function + rule("'a'"))

        let renamed = Self.function.replacing("'f'", with: "'g'") + rule("'a'")
        expectRefusal(of: renamed, naming: "1 event waits for F")
        let blind = try bench.engine(at: bench.scene.site(denying: "GetMap")).plan(try bench.request(renamed))
        #expect(blind.risks == [] && blind.notes.contains { $0.hasPrefix("Events may be waiting") })
    }

    @Test func filtersNarrowUnlessMessagesWait() throws {
        func resources(_ kinds: String) -> String {
            Self.function
                + "\nQ SQS::Queue 'QueueName':'q'\nM Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn,"
                + "'Enabled':false,'FilterCriteria':{'Filters':[{'Pattern':'{\\'body\\':{\\'kind\\':[\(kinds)]}}'}]}"
        }
        try deploy(resources("1,2"))
        try deploy(resources("1"))
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'m'")
        try deploy(resources("1,3"))
        expectRefusal(of: resources("3"), naming: "its queue has 1 message")
    }

    @Test func driftStaysUnlessTheTemplateChangesItsPropertyOrRisksAreAccepted() throws {
        let resources = Self.function + "\nQ SQS::Queue 'QueueName':'q'"
        try deploy(resources)
        try bench.call(.sqs, "SetQueueAttributes", "\(EngineBench.url("q")),'Attributes':{'VisibilityTimeout':'77'}")
        try bench.call(.lambda, "UpdateFunctionConfiguration", "'FunctionName':'f','Timeout':44")
        bench.scene.code.files["src"] = "two"
        #expect(try bench.changes(resources) == ["update F"])
        try deploy(resources + ",'DelaySeconds':1")
        #expect(
            try plan(resources).leftDrift.map(\.properties).sorted { $0[0] < $1[0] } == [
                ["Timeout"], ["VisibilityTimeout"],
            ]
        )

        expectRefusal(of: resources + ",'VisibilityTimeout':5", naming: "outside the stack: VisibilityTimeout")
        try bench.deploy(resources, consent: StackConsent(acceptsRisks: true))
        #expect(try bench.attribute("VisibilityTimeout", of: "q") == "30" && plan(resources).leftDrift == [])
    }

    @Test func codeThatWasUploadedByHandStays() throws {
        try deploy(Self.function)
        try bench.call(.lambda, "UpdateFunctionCode", "'FunctionName':'f','ZipFile':'Zml4'")
        try deploy(Self.function + ",'Timeout':9")
        #expect(try plan(Self.function + ",'Timeout':9").leftDrift.map(\.properties) == [["Code"]])
    }

    @Test func aMissingDenyAndADeletedResourceAreRestored() throws {
        let resources = "Q SQS::Queue 'QueueName':'q'" + user(denied: "'Resource':'*'")
        try deploy(resources)
        try bench.call(.iam, "DeleteUserPolicy", "'UserName':'u','PolicyName':'p'")
        try bench.call(.sqs, "DeleteQueue", EngineBench.url("q"))
        try deploy(resources)
        #expect(try bench.call(.iam, "ListUserPolicies", "'UserName':'u'")["PolicyNames"]?.array == ["p"])
        #expect(try bench.inventory() == ["app", "q"])
    }

    @Test func anUpdateRemovesTheTemporaryDeniesOfAnEarlierRelease() throws {
        try deploy("Q SQS::Queue 'QueueName':'q'")
        try denyByHand(on: "q", sid: "BusbarStackPending")
        try deploy("Q SQS::Queue 'QueueName':'q','DelaySeconds':1")
        #expect(try bench.attribute("Policy", of: "q") == nil)
    }

    @Test func aQueueThatStaysKeepsItsDeny() throws {
        let queue = "Q SQS::Queue |'DeletionPolicy':'Retain'"
        let policy =
            "\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[{'Effect':'Deny',"
            + "'Principal':{'AWS':'\(StackScene.second)'},'Action':'sqs:*','Resource':'*'}]}"
        try deploy(queue + policy)
        expectRefusal(
            of: "B Events::EventBus 'Name':'b'",
            naming: "Q stays, but P, which has a Deny for it, is deleted"
        )
    }

    @Test(arguments: [false, true]) func aRuleOrADenyMovesOnlyToAnEarlierStack(isDeny: Bool) throws {
        let part = isDeny ? user(denied: "'Resource':'*'") : rule("'a'", target: "Q")
        try deploy("Q SQS::Queue" + part)
        let taker = "Q SQS::Queue" + part.replacing("'r'", with: "'s'").replacing("'u'", with: "'v'")
        let plans = [try plan("Q SQS::Queue"), try plan(taker, name: "other")]
        let risks = plans.withRisksOfSequence().flatMap(\.risks)
        #expect(
            risks.count == 1 && risks.allSatisfy { $0.contains(isDeny ? "the Deny No of U" : "the rule R") },
            "\(risks)"
        )
        #expect(Array(plans.reversed()).withRisksOfSequence().flatMap(\.risks) == [])
    }
}
