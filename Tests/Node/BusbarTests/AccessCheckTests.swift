import AccessPolicy
import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import NodeSupport
import Queues
import Router
import RuleCatalog
import SansIO
import Testing

@testable import AdminAPI

/// What `doctor` says about stored access, and which guardrails the admin API refuses.
@Suite struct AccessCheckTests {
    private final class NoPlaces: AccountPlaces {
        func place(of account: AccountID) -> AccountPlace { .outside }
    }

    private let shard = VirtualShard()
    private let parts: AssembledNode
    private let a: AccountID
    private let b: AccountID
    private var router: EventRouter { parts.router }

    init() throws {
        (a, b) = (try #require(AccountID("111122223333")), try #require(AccountID("444455556666")))
        let environment = MemoryEnvironment(clock: shard, store: MemoryStore { [shard] in shard.post($0) }, seed: 1)
        var settings = AssemblySettings()
        settings.router.regions = ["us-east-1", "plant-1"]
        parts = AssembledNode(hosting: [a, b], settings, in: environment)
        parts.start { _ in }
        shard.run()
    }

    private func policy(_ fields: String) -> String {
        "{'Version':'2012-10-17','Statement':[{\(fields)}]}".replacing("'", with: "\"")
    }

    private func input(_ fields: String) -> GuardrailInput {
        GuardrailInput(name: "g", attachments: ["\(a)"], policy: policy("'Effect':'Deny',\(fields)"))
    }

    private func findings() -> [Finding] {
        var found: [Finding] = []
        AccessCheck(router, cell: "c").run { found = $0 }
        shard.run()
        return found
    }

    private func putRule(_ name: String, by creator: AccountID, to arn: String, role: String? = nil) {
        let bus = BusAddress(region: "us-east-1", account: a, name: "default")
        var rule = Rule(name: name, createdBy: creator)
        rule.pattern = #"{"source":["shop"]}"#
        var definition: JSONObject = ["Id": "t", "Arn": .string(arn)]
        definition["RoleArn"] = role.map(JSONValue.string)
        router.catalog.putRule(rule, on: bus) { _ in }
        router.putTargets([(id: "t", arn: arn, definition: definition)], rule: name, on: bus) { _ in }
        // As an earlier release has stored it.
        router.catalog.updateRule(name, on: bus) { rule in
            var rule = rule
            rule.targets[0].author = nil
            return rule
        } completion: { _ in
        }
        shard.run()
    }

    private static let any = "'Action':'*','Resource':'*'"

    @Test(arguments: [
        ("\(any),'Condition':{'StringEquals':{'aws:RequestedRegion':'us\u{2011}east\u{2011}1'}}", "U+2011"),
        ("'Action':'*','Resource':'arn:aws:sqs:us\u{2011}east\u{2011}1:*:*'", "U+2011"),
        ("\(any),'Condition':{'StringEquals':{'aws:RequestedRegion':'US-EAST-1'}}", "no region"),
        (
            "'Action':'events:PutTargets','Resource':'*','Condition':{'StringLike':{'busbar:Member':'detail.*'}}",
            "hides nothing"
        ),
        ("'Action':['sqs:SendMessage','events:PutEvent'],'Resource':'*'", "did you mean events:PutEvents"),
        ("'Action':'*','Resource':'arn:aws:sqs:::orders'", "no ARN can match"),
        ("\(any),'Condition':{'StringEquals':{'aws:PrincipalAccount':'11112222333'}}", "twelve digits"),
        ("\(any),'Condition':{'StringEquals':{'aws:RequestedRegon':'us-east-1'}}", "never applies"),
        (
            "'Action':'sqs:SendMessage','Resource':'*','Condition':{'StringEquals':{'events:source':'hr'}}",
            "has no value"
        ),
        ("'Principal':{'Service':'event.amazonaws.com'},\(any)", "matches no caller"),
        ("\(any),'Condition':{'StringEquals':{'aws:RequestedRegion':'us-esat-1'}}", "no region of AWS"),
        ("\(any),'Condition':{'StringLike':{'aws:RequestedRegion':'us-esat-*'}}", "no region of AWS"),
        ("'Action':'*','Resource':'arn:aws:events:us-esat-1:*:event-bus/default'", "no region of AWS"),
        ("'Action':'*','Resource':'arn:aws:*:us-esat-1:*:*'", "no region of AWS"),
        ("'Action':'sqs:SendMessage','Resource':'arn:aws:events:*:*:event-bus/x'", "none of the actions"),
        ("'Action':'sqs:SendMessage','Resource':'arn:aws:lambda:*:*:function:f'", "none of the actions"),
        ("'Action':'lambda:InvokeFunction','Resource':'arn:aws:sqs:*:*:q'", "none of the actions"),
    ])
    func aDenyThatCannotMatchIsRefusedAndAStoredOneIsListed(fields: String, reason: String) throws {
        let error = #expect(throws: (any Error).self) { try input(fields).guardrail(checkedBy: router) }
        #expect(String(describing: error).contains(reason), "\(String(describing: error))")
        let stored = try input(fields).guardrail()
        router.decider.enforce(GuardrailSet([stored]), places: NoPlaces())
        #expect(try input(fields).guardrail(checkedBy: router) == stored)
        #expect(findings().map(\.subject) == ["guardrail g"])
    }

    @Test(arguments: [
        "\(any),'Condition':{'StringEquals':{'aws:RequestedRegion':['us-east-1','eu-central-2']}}",
        "\(any),'Condition':{'StringNotEquals':{'aws:RequestedRegion':'us\u{2011}east\u{2011}1'}}",
        "\(any),'Condition':{'StringNotEquals':{'aws:RequestedRegion':'us-esat-1'}}",
        "\(any),'Condition':{'StringLike':{'aws:RequestedRegion':['plant-1','eu-*','us-iso-east-1']}}",
        "'Action':'sqs:SendMessage','NotResource':'arn:aws:events:us-esat-1:*:event-bus/x'",
        "'Action':['sqs:SendMessage','lambda:InvokeFunction'],'Resource':'arn:aws:sqs:plant-1:*:q'",
        "'Action':'sqs:*','Resource':'arn:aws:*:eu-west-1:*:*'",
        "'NotAction':'sqs:*','Resource':'arn:aws:lambda:*:*:function:f'",
        "'NotAction':'events:PutEvent','Resource':'*'",
        "'Action':['s3:*','sns:Publish'],'Resource':'*'",
        "'Action':'*','Resource':'arn:aws:events:*:*:event-bus/*'",
        "'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{'events:detail-type':'Lohnerhöhung'}}",
        "'Action':'busbar:TailEvents','Resource':'*','Condition':{'StringLike':{'busbar:Member':'detail.*'}}",
        "\(any),'Condition':{'BoolIfExists':{'aws:MultiFactorAuthPresent':'false'}}",
    ])
    func aDenyThatCanMatchIsAccepted(fields: String) throws {
        #expect(try input(fields).guardrail(checkedBy: router).name == "g")
    }

    @Test func aRefusalHasItsWarningsInOneLine() {
        let given = input("'Action':'events:PutEvent','Resource':'*'")
        let refusal = #expect(throws: AdminRefusal.self) { try given.guardrail(checkedBy: router) }
        let text = refusal?.text ?? ""
        #expect(text.contains("(line 1: statement 1: ") && !text.contains("\n"), "\(text)")
    }

    @Test func listsTheTargetsThatNoLongerDeliver() {
        let queue = QueueKey(region: "us-east-1", account: b, name: "q")
        let grant = policy("'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},\(Self.any)")
        router.queues.create(queue, attributes: [QueueAttribute("Policy", grant)], tags: []) { _ in }
        putRule("own", by: a, to: "arn:aws:events:us-east-1:\(b):event-bus/default")
        #expect(findings() == [])
        putRule("queue", by: a, to: queue.description)
        putRule("guest", by: b, to: "arn:aws:events:us-east-1:\(b):event-bus/default")
        #expect(findings().map(\.subject) == ["arn:aws:events:us-east-1:\(a):rule/guest", queue.description])
    }

    @Test func listsPlaceholdersThatALimitedUserMayHavePassed() {
        let role = "arn:aws:iam::\(a):role/none"
        putRule("r", by: a, to: "arn:aws:sqs:us-east-1:\(a):q", role: role)
        for (actions, isListed) in [("'*'", false), ("'events:*'", false), ("['events:*','iam:PassRole']", true)] {
            var declaration = AccountDeclaration(account: a)
            declaration.principals = [PrincipalDeclaration(kind: .user, name: "u")]
            declaration.principals[0].policies = [policy("'Effect':'Allow','Action':\(actions),'Resource':'*'")]
            router.decider.directory = IdentityDirectory([declaration])
            #expect(findings().map(\.subject) == (isListed ? [role] : []), "\(actions)")
        }
    }
}
