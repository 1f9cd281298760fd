import AccessPolicy
import EventModel
import Router
import RuleCatalog
import SansIO
import Simulation
import Testing

/// Targets that another account puts without a role, and deliveries of the service to another account.
@Suite struct ForeignTargetTests {
    typealias Party = AccessChain.Party

    private let mark = "canary4111"
    private let owner = AccessScene.id(.owner)
    private let other = AccessScene.id(.other)

    /// The other account has a target on the bus `central`, whose events end in the queue `work` of `receiver`.
    private func subscribed(hasTwoCells: Bool, receiver: Party = .other) throws -> AccessScene {
        let scene = AccessScene(hasTwoCells: hasTwoCells)
        try scene.createBus("central", of: .owner)
        try scene.createBus("inbox", of: receiver)
        try scene.createQueue("work", of: receiver)
        try scene.putRule(on: "inbox", of: receiver, to: scene.arn("sqs", "work", of: receiver))
        try scene.putRule(
            on: "central",
            of: .owner,
            to: scene.arn("events", "event-bus/inbox", of: receiver),
            by: .other
        )
        return scene
    }

    /// Whether an event of the bus `central` reaches the queue `work`.
    private func arrives(_ scene: AccessScene, at party: Party = .other) throws -> Bool {
        try scene.must("events:PutEvents", scene.salary(mark, to: "central"))
        scene.wait(3)
        let messages = try scene.must("sqs:ReceiveMessage", "'QueueUrl':'work'", by: party)["Messages"]?.array ?? []
        for message in messages {
            let handle = message.object?["ReceiptHandle"]?.string ?? ""
            try scene.must("sqs:DeleteMessage", "'QueueUrl':'work','ReceiptHandle':'\(handle)'", by: party)
        }
        return !messages.isEmpty
    }

    private func setPolicy(_ statements: String, on bus: String, of party: Party, in scene: AccessScene) throws {
        try scene.must(
            "events:PutPermission",
            "'EventBusName':'\(bus)','Policy':\(PlacementScene.quoted(statements))",
            by: party
        )
    }

    private func allowSubscribing(_ principal: String, in scene: AccessScene) throws {
        let rules = scene.arn("events", "rule/central/*", of: .owner)
        let statement =
            "{'Sid':'s','Effect':'Allow','Principal':{'AWS':'\(principal)'},'Action':'events:*','Resource':'\(rules)'}"
        try setPolicy(statement, on: "central", of: .owner, in: scene)
    }

    private func subscribers(_ scene: AccessScene) throws -> String {
        JSONValue.object(try scene.must("inspect:ListSubscribers", "'bus':'central'")).text
    }

    @Test(arguments: [false, true], [Party.other, .owner])
    func aWithdrawalStopsATargetWithoutARole(hasTwoCells: Bool, receiver: AccessChain.Party) throws {
        let scene = try subscribed(hasTwoCells: hasTwoCells, receiver: receiver)
        #expect(try arrives(scene, at: receiver))
        try scene.withdraw(on: "central", of: .owner)
        scene.restart(.owner)
        #expect(try !arrives(scene, at: receiver))
        #expect(try subscribers(scene).contains(#""state":"withdrawn""#))
        #expect(scene.keptQueues(of: .owner).count == 1)
        try allowSubscribing("\(other)", in: scene)
        #expect(try arrives(scene, at: receiver))
    }

    @Test(arguments: [false, true]) func aTargetIsCheckedAsItsAuthor(hasTwoCells: Bool) throws {
        let scene = try subscribed(hasTwoCells: hasTwoCells, receiver: .owner)
        let inbox = scene.arn("events", "event-bus/inbox", of: .owner)
        let fields = "'Principal':{'AWS':'\(other)'},'Action':'events:PutEvents','Resource':'\(inbox)'"
        func deny(_ source: String) throws {
            let denial =
                "{'Sid':'d','Effect':'Deny',\(fields),'Condition':{'StringEquals':{'events:source':'\(source)'}}}"
            try setPolicy("{'Sid':'a','Effect':'Allow',\(fields)},\(denial)", on: "inbox", of: .owner, in: scene)
        }
        try deny("shop")
        #expect(try arrives(scene, at: .owner))
        try deny("hr")
        #expect(try !arrives(scene, at: .owner))
        try scene.must("events:RemovePermission", "'EventBusName':'inbox','RemoveAllPermissions':true")
        #expect(try !arrives(scene, at: .owner))
        // The owner takes the target over.
        try scene.putRule(on: "central", of: .owner, to: inbox)
        try scene.withdraw(on: "central", of: .owner)
        #expect(try arrives(scene, at: .owner))
    }

    @Test func theCellOfTheBusChecksTheAuthorToo() throws {
        let scene = try subscribed(hasTwoCells: true)
        let fields = "'Action':'events:PutEvents','Resource':'\(scene.arn("events", "event-bus/inbox", of: .other))'"
        let allow = "{'Sid':'a','Effect':'Allow','Principal':{'AWS':'\(owner)'},\(fields)}"
        try setPolicy(allow, on: "inbox", of: .other, in: scene)
        #expect(try arrives(scene))
        try setPolicy(
            "\(allow),{'Sid':'d','Effect':'Deny','Principal':{'AWS':'\(other)'},\(fields)}",
            on: "inbox",
            of: .other,
            in: scene
        )
        #expect(try !arrives(scene))
    }

    @Test(arguments: [false, true]) func aGuardrailOfTheAuthorHolds(hasTwoCells: Bool) throws {
        let scene = try subscribed(hasTwoCells: hasTwoCells, receiver: .owner)
        let denial = "'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{'events:source':'hr'}}"
        scene.enforce([AccessScene.guardrail("g", denial, on: [.other])])
        #expect(try !arrives(scene, at: .owner))
    }

    @Test(arguments: [false, true]) func aStoredTargetCountsAsThatOfTheRulesCreator(hasTwoCells: Bool) throws {
        let scene = try subscribed(hasTwoCells: hasTwoCells)
        let bus = BusAddress(region: "us-east-1", account: owner, name: "central")
        scene.cell(of: .owner).router.catalog.perform(for: owner) { state throws(CatalogError) in
            var rule = try state.existingRule("r", on: bus)
            (rule.targets[0].author, rule.targets[0].isSubscribed) = (nil, false)
            let revision = TargetRevision(bus: bus, rule: "r", target: rule.targets[0])
            return ([.revision(key: rule.targets[0].key, revision), .rule(bus, name: "r", rule)], ())
        } completion: { (result: Result<Void, CatalogError>) in
            #expect((try? result.get()) != nil)
        }
        scene.wait(1)
        scene.restart(.owner)
        #expect(scene.cell(of: .owner).router.catalog.state.rule("r", on: bus)?.targets.map(\.author) == [nil])
        // Any principal of the account may have put it.
        try allowSubscribing("arn:aws:iam::\(other):user/admin", in: scene)
        #expect(try arrives(scene))
        try scene.withdraw(on: "central", of: .owner)
        #expect(try !arrives(scene))
    }

    private static let conditions: [(String, Bool)] = [
        ("", false),
        (",'Condition':{'Bool':{'aws:SecureTransport':'true'}}", false),
        (",'Condition':{'ArnLike':{'aws:SourceArn':'arn:aws:events:*:*:rule/central/r'}}", false),
        (",'Condition':{'StringNotEquals':{'aws:SourceAccount':'999999999999'}}", false),
        (",'Condition':{'Null':{'aws:SourceArn':'false'}}", false),
        (",'Condition':{'StringLike':{'aws:SourceAccount':'*'}}", false),
        (",'Condition':{'StringEqualsIfExists':{'aws:SourceOrgID':'o-acme'}}", false),
        (",'Condition':{'StringEquals':{'aws:SourceAccount':'111122223333'}}", true),
        (",'Condition':{'ArnLike':{'aws:SourceArn':'arn:aws:events:*:111122223333:*'}}", true),
        (",'Condition':{'StringEquals':{'aws:SourceOrgID':'o-acme'}}", true),
    ]

    @Test(arguments: [false, true]) func aStatementForTheServiceMustNameAnotherAccount(hasTwoCells: Bool) throws {
        let scene = AccessScene(hasTwoCells: hasTwoCells)
        try scene.createBus("central", of: .owner)
        try scene.createQueue("work", of: .other)
        try scene.putRule(on: "central", of: .owner, to: scene.arn("sqs", "work", of: .other))
        let grant = "'Effect':'Allow','Action':'sqs:SendMessage','Resource':'*'"
        func isAdmitted(by statement: String) throws -> Bool {
            let policy = PlacementScene.quoted("{\(grant),\(statement)}")
            try scene.must("sqs:SetQueueAttributes", "'QueueUrl':'work','Attributes':{'Policy':\(policy)}", by: .other)
            return try arrives(scene)
        }
        for (condition, admits) in Self.conditions {
            #expect(
                try isAdmitted(by: "'Principal':{'Service':'events.amazonaws.com'}\(condition)") == admits,
                "\(condition)"
            )
        }
        #expect(try isAdmitted(by: "'Principal':'*'"))
        #expect(try !isAdmitted(by: "'Principal':'*','Condition':{'Bool':{'aws:PrincipalIsAWSService':'true'}}"))
        let queue = try #require(scene.keptQueues(of: .owner).first)
        let letters = JSONValue.object(try scene.must("inspect:PeekDeadLetters", "'queue':'\(queue)'")).text
        #expect(letters.contains("Name account \(owner), or use a role"), "\(letters)")
    }
}
