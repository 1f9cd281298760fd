import Authorization
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// Within an account, neither a rule nor a placeholder role takes a user beyond its own policies.
@Suite struct CallerAuthorityTests {
    private let scene = AccessScene(hasTwoCells: false, placeholders: [.owner])
    private let mallory = AccessOracle.Reader(party: .owner, kind: .mallory)
    private let eve = AccessOracle.Reader(party: .owner, kind: .eve)
    private var role: String { scene.role(of: .owner) }

    private func queue(_ name: String) -> String { scene.arn("sqs", name, of: .owner) }

    private func bus(_ name: String) -> String { scene.arn("events", "event-bus/\(name)", of: .owner) }

    /// Gives the user `limited` of IAM these statements, and returns the body of its signed calls to EventBridge.
    private func user(_ statements: String) throws -> (String, String) -> String {
        let key = try scene.createUser("limited", of: .owner)
        try scene.must(
            "iam:PutUserPolicy",
            "'UserName':'limited','PolicyName':'p','PolicyDocument':\(PlacementScene.quoted(statements))"
        )
        return { [scene] operation, fields in
            let reply = scene.begin("AWSEvents.\(operation)", fields, with: key, of: .owner)
            return String(decoding: reply.response?.body ?? [], as: UTF8.self)
        }
    }

    private func targets(_ fields: String) -> String { "'Rule':'r','Targets':[{'Id':'t',\(fields)}]" }

    private func isAccepted(_ text: String) -> Bool { !text.contains("Exception") && text.hasPrefix("{") }

    @Test func aDeniedUserReachesNoTargetWithoutAPolicy() throws {
        try scene.must("sqs:CreateQueue", "'QueueName':'plain'")
        try scene.createQueue("open", of: .owner)
        try scene.createFunction("open", of: .owner)
        try scene.putRule(on: "default", of: .owner, to: queue("plain"))
        let put = { scene.text("events:PutTargets", targets($0), by: mallory) }
        #expect(isAccepted(put("'Arn':'\(queue("plain"))'")), "an unchanged target")
        let refused = [
            "'Arn':'\(queue("plain"))','Input':'{}'", "'Arn':'\(queue("later"))'",
            "'Arn':'\(scene.arn("lambda", "function:later", of: .owner))'",
            "'Arn':'\(queue("open"))','DeadLetterConfig':{'Arn':'\(queue("plain"))'}",
        ]
        for fields in refused { #expect(put(fields).contains("No policy or role authorizes"), "\(fields)") }
        let wider = "'Name':'r','EventPattern':\(PipeScene.quoted("{'source':['other']}"))"
        #expect(scene.text("events:PutRule", wider, by: mallory).contains("explicit deny"))
        for arn in [queue("open"), scene.arn("lambda", "function:open", of: .owner), bus("other")] {
            #expect(isAccepted(put("'Arn':'\(arn)'")), "\(arn)")
            #expect(isAccepted(scene.text("events:PutRule", wider, by: mallory)))
        }
    }

    @Test(arguments: [("sqs:SendMessage", true), ("sqs:SetQueueAttributes", true), ("sqs:ReceiveMessage", false)])
    func theRightToSendOrToSetThePolicyIsEnough(action: String, isEnough: Bool) throws {
        try scene.putRule(on: "default", of: .owner, to: queue("first"))
        let call = try user(
            "{'Effect':'Allow','Action':'events:PutTargets','Resource':'*'},{'Effect':'Allow','Action':'\(action)','Resource':'\(queue("later"))'}"
        )
        #expect(isAccepted(call("PutTargets", targets("'Arn':'\(queue("later"))'"))) == isEnough)
        #expect(call("PutTargets", targets("'Arn':'\(bus("other"))'")).contains("events:PutPermission"))
    }

    private func schedule(_ target: String, minutes: Int = 5) -> String {
        "'Name':'s','ScheduleExpression':'rate(\(minutes) minutes)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'RoleArn':'\(role)',\(target)}"
    }

    @Test func onlyACallerWithFullRightsPassesAPlaceholder() throws {
        try scene.createQueue("q", of: .owner)
        try scene.putRule(on: "default", of: .owner, to: queue("q"))
        let purge = "'Arn':'arn:aws:scheduler:::aws-sdk:sqs:purgeQueue','Input':\(PipeScene.quoted("{'QueueUrl':'q'}"))"
        let calls = [
            "scheduler:CreateSchedule": schedule(purge),
            "events:PutTargets": targets("'Arn':'\(queue("q"))','RoleArn':'\(role)'"),
            "pipes:CreatePipe": "'Name':'p','RoleArn':'\(role)','Source':'\(queue("q"))','Target':'\(bus("default"))'",
            "lambda:CreateFunction": "'FunctionName':'f','Role':'\(role)',\(DenyScene.code)",
        ]
        for (name, fields) in calls {
            #expect(scene.text(name, fields, by: eve).contains("Only a caller with full rights"), "\(name)")
            try scene.must(name, fields)
        }
        #expect(
            scene.text("scheduler:UpdateSchedule", schedule(purge, minutes: 1), by: mallory).contains("placeholder")
        )
        #expect(
            isAccepted(scene.text("scheduler:UpdateSchedule", schedule(purge) + ",'State':'DISABLED'", by: mallory))
        )
    }

    @Test func aPlaceholderThatStaysDoesOnlyWhatTheCallerMay() throws {
        try scene.createQueue("q", of: .owner)
        try scene.createFunction("f", of: .owner)
        let withRole = "'RoleArn':'\(role)'"
        try scene.putRule(on: "default", of: .owner, to: queue("first"), ",\(withRole)")
        try scene.must("scheduler:CreateSchedule", schedule("'Arn':'\(queue("first"))'"))
        try scene.must(
            "pipes:CreatePipe",
            "'Name':'p',\(withRole),'Source':'\(queue("q"))','Target':'\(queue("first"))'"
        )
        let updates = [
            "events:PutTargets": targets("'Arn':'\(queue("second"))',\(withRole)"),
            "scheduler:UpdateSchedule": schedule("'Arn':'\(queue("second"))'", minutes: 1),
            "pipes:UpdatePipe": "'Name':'p',\(withRole),'Target':'\(bus("default"))'",
            "lambda:UpdateFunctionConfiguration": "'FunctionName':'f','Role':'\(role)','Timeout':9",
        ]
        for (name, fields) in updates {
            #expect(scene.text(name, fields, by: mallory).contains("explicit deny"), "\(name)")
            let text = scene.text(name, fields, by: eve)
            #expect(isAccepted(text), "\(name): \(text)")
        }
    }

    @Test func aUserWithoutAnAllowGivesAPlaceholderNoNewQueue() throws {
        try scene.createQueue("q", of: .owner)
        try scene.createFunction("f", of: .owner)
        var declaration = AccountDeclaration(account: AccessScene.id(.owner))
        var limited = PrincipalDeclaration(kind: .user, name: "eve")
        limited.policies = [
            PlacementScene.policy("{'Effect':'Allow','Action':['lambda:*','iam:PassRole'],'Resource':'*'}")
        ]
        declaration.principals = [limited]
        scene.cell(of: .owner).router.decider.directory = IdentityDirectory([declaration])
        let calls = [
            "lambda:CreateEventSourceMapping": "'FunctionName':'f','EventSourceArn':'\(queue("q"))'",
            "lambda:PutFunctionEventInvokeConfig": AccessScene.onFailure(of: "f", to: queue("q")),
            "lambda:UpdateFunctionConfiguration":
                "'FunctionName':'f','Role':'\(role)','DeadLetterConfig':{'TargetArn':'\(queue("q"))'}",
        ]
        for (name, fields) in calls {
            let text = scene.text(name, fields, by: eve)
            #expect(text.contains("the caller needs this permission itself"), "\(name): \(text)")
        }
    }
}
