import AccessPolicy
import Assembly
import EventModel
import Simulation
import Testing

/// A classic guardrail stops a subscriber of another account where it would stop a classic subscription, and the survey lists it.
@Suite struct CounterpartRouteTests {
    struct Case: Sendable, CustomTestStringConvertible {
        let party: AccessChain.Party
        let fields: String
        let stops: Bool

        var testDescription: String { fields }
    }

    private static let start = "arn:aws:events:*:*"
    private static let outsiders = "'Condition':{'StringNotEquals':{'aws:PrincipalOrgID':'o-acme'}}"
    private static let anybody = "'Principal':'*','Action'"

    private static func owner(_ fields: String, stops: Bool) -> Case {
        Case(party: .owner, fields: fields, stops: stops)
    }
    private static func other(_ fields: String, stops: Bool) -> Case {
        Case(party: .other, fields: fields, stops: stops)
    }

    private static func from(_ rule: String) -> String {
        "'Resource':'*','Condition':{'ArnLike':{'aws:SourceArn':'\(start):rule/\(rule)'}}"
    }

    private static let cases: [Case] = [
        owner(
            "'Action':'events:PutEvents','Resource':'\(start):event-bus/*',"
                + "'Condition':{'StringNotEquals':{'aws:ResourceOrgID':'o-acme'}}",
            stops: true
        ),
        owner("'Action':'events:PutEvents',\(from("b/*"))", stops: true),
        owner("\(anybody):'events:PutTargets','Resource':'\(start):rule/b/*',\(outsiders)", stops: true),
        owner("\(anybody):'events:*','Resource':'\(start):event-bus/b',\(outsiders)", stops: true),
        other("\(anybody):'events:PutEvents','Resource':'\(start):event-bus/*'", stops: true),
        other("'Action':'sqs:SendMessage',\(from("b/s"))", stops: true),
        other("'Action':'sqs:SendMessage',\(from("c/*"))", stops: false),
        // A route outlives the permission to create it.
        owner("\(anybody):'events:PutRule','Resource':'*'", stops: false),
        other("'Action':['events:PutRule','events:PutTargets'],'Resource':'*'", stops: false),
        // The subscriber is no bus of its name.
        other("\(anybody):'events:PutEvents','Resource':'\(start):event-bus/s'", stops: false),
        owner(
            "\(anybody):'events:PutTargets','Resource':'*',"
                + "'Condition':{'ArnNotLike':{'events:TargetArn':'\(start):event-bus/*'}}",
            stops: false
        ),
        owner(
            "\(anybody):'events:PutTargets','Resource':'*','Condition':{'Null':{'aws:ResourceTag/team':'true'}}",
            stops: false
        ),
    ]

    private struct Shared {
        let scene: AccessScene
        let bus: String
        let admin = AccessOracle.Reader(party: .other, kind: .admin)

        init(hasTwoCells: Bool) throws {
            scene = AccessScene(hasTwoCells: hasTwoCells)
            bus = try #require(try scene.must("eventbridgev2:CreateEventBus", "'Name':'b'")["EventBusArn"]?.string)
            let grant = "'Principal':{'AWS':'\(AccessScene.id(.other))'},'Action':'events:CreateSubscriber'"
            let policy = PlacementScene.quoted("{'Effect':'Allow',\(grant),'Resource':'\(bus)'}")
            try scene.must("eventbridgev2:PutResourcePolicy", "'ResourceArn':'\(bus)','PolicyDocument':\(policy)")
            try scene.createQueue("inbox", of: .other)
        }

        func subscribe(_ name: String) -> String {
            let target = "'TargetArn':'\(scene.arn("sqs", "inbox", of: .other))','RoleArn':'\(scene.role(of: .other))'"
            let fields = "'Name':'\(name)','EventBusArn':'\(bus)','InvokeConfiguration':{\(target)}"
            return scene.text("eventbridgev2:CreateSubscriber", fields, by: admin)
        }

        func arrives(_ mark: String) throws -> Bool {
            let entry = "'Source':'\(mark)','DetailType':'t','Detail':'{}'"
            try scene.must("eventbridgev2:PutEvents", "'EventBusArn':'\(bus)','Entries':[{\(entry)}]")
            scene.wait(10)
            return scene.text("sqs:ReceiveMessage", "'QueueUrl':'inbox','MaxNumberOfMessages':10", by: admin).contains(
                mark
            )
        }

        func isListed(by guardrail: Guardrail) -> Bool {
            var count = 0
            for party in AccessChain.Party.allCases {
                let before = GuardrailSet([guardrail.withoutCounterparts])
                GuardrailSurvey(of: guardrail, beyond: before, in: scene.cell(of: party).parts).run {
                    count += (try? $0.get())?.findings.count ?? 0
                }
            }
            scene.wait(1)
            return count > 0
        }
    }

    @Test(arguments: [false, true], cases) func aSubscriberStopsLikeASubscription(hasTwoCells: Bool, given: Case) throws
    {
        let shared = try Shared(hasTwoCells: hasTwoCells)
        try #require(shared.subscribe("s").contains("SubscriberArn"))
        let guardrail = AccessScene.guardrail("g", given.fields, on: [given.party])
        shared.scene.enforce([guardrail.withoutCounterparts])
        #expect(try shared.arrives("before"))
        #expect(shared.isListed(by: guardrail) == given.stops)
        #expect(guardrail.mayDenyCounterparts || !given.stops)
        shared.scene.enforce([guardrail])
        #expect(try shared.arrives("after") == !given.stops)
    }

    @Test(arguments: [false, true]) func aDenyOfRulesRefusesANewSubscriber(hasTwoCells: Bool) throws {
        let shared = try Shared(hasTwoCells: hasTwoCells)
        let outside = "'Condition':{'StringNotEquals':{'aws:ResourceAccount':'${aws:PrincipalAccount}'}}"
        let denials = [
            Self.owner(
                "\(Self.anybody):'events:PutRule','Resource':'\(Self.start):rule/b/*',\(Self.outsiders)",
                stops: true
            ),
            Self.other("'Action':'events:PutRule','Resource':'*',\(outside)", stops: true),
            Self.other(
                "'Action':'events:PutRule','NotResource':'\(shared.scene.arn("events", "rule/b/*", of: .owner))'",
                stops: false
            ),
        ]
        for denial in denials {
            shared.scene.enforce([AccessScene.guardrail("g", denial.fields, on: [denial.party])])
            #expect(shared.subscribe("s").contains(denial.stops ? "guardrail g" : "SubscriberArn"), "\(denial.fields)")
        }
    }

    @Test func thePerimeterGainsNothing() {
        #expect(!AccessScene.perimeter.mayDenyCounterparts)
    }
}
