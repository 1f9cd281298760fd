import AWSWire
import AccessPolicy
import Assembly
import EventModel
import Router
import Testing

/// A guardrail that names nothing retained covers the retained counterparts of what it names.
@Suite struct CounterpartDenyTests {
    private static let classicTypes: Set = ["event-bus", "rule"]
    private static let retainedTypes: Set = ["event-busv2", "subscriber"]
    private let named = "control policy: guardrail g"

    private func counterparts(of action: String) -> [String] {
        RetainedActions.counterparts.first { $0.action == action }?.classic ?? [action]
    }

    private func declaredActions(of scene: DenyScene, on types: Set<String>) -> Set<String> {
        let declared = scene.operations.values.flatMap(\.actions)
        return Set(declared.filter { !types.isDisjoint(with: $0.resourceTypes) }.map(\.name))
    }

    @Test func everyActionOnARetainedResourceHasAClassicCounterpart() {
        let scene = DenyScene()
        let classic = declaredActions(of: scene, on: Self.classicTypes)
        let retained = declaredActions(of: scene, on: Self.retainedTypes)
        #expect(retained.subtracting(classic) == Set(RetainedActions.counterparts.map(\.action)), "see RetainedActions")
        #expect(Set(retained.flatMap(counterparts)).subtracting(classic) == [])
    }

    @Test(arguments: Guardrail.Kind.allCases, DenyScene.regions)
    func aClassicDenyRefusesEveryRetainedOperation(kind: Guardrail.Kind, region: String) {
        let scene = DenyScene(region)
        let rows = DenyTable.retainedRows(scene).filter { row in
            Self.retainedTypes.contains { row.resource.arn.contains(":\($0)/") }
        }
        #expect(rows.count > 30)
        let resources = ["event-bus/log", "rule/log/s", "rule/*/s"].map { "'\(scene.arn("events", $0))'" }
        for row in rows {
            var fields = row.fields.replacing("@", with: row.resource.spellings[0])
            var actions = counterparts(of: row.action)
            if row.action == "events:UpdateSubscriber" {
                // Its counterparts depend on the change, and a rewind changes no definition.
                guard row.operation.hasSuffix("UpdateSubscriber") else { continue }
                fields += ",'Description':'other'"
                actions = ["events:PutRule"]
            }
            for action in actions {
                scene.guardrail("'Action':'\(action)','Resource':[\(resources.joined(separator: ","))]", as: kind)
                #expect(scene.error(row.operation, fields).contains(named), "\(row.operation) \(row.action) \(action)")
            }
        }
    }

    @Test func aDenyOfOtherClassicResourcesRefusesNothing() {
        let scene = DenyScene()
        let rows = DenyTable.retainedRows(scene)
        let others = ["event-bus/other", "event-bus/s", "rule/other/*", "rule/log/other", "rule/s"]
        let resources = others.map { "'\(scene.arn("events", $0))'" }.joined(separator: ",")
        scene.guardrail("'Action':'*','Resource':[\(resources)]")
        for row in rows {
            let error = scene.error(row.operation, row.fields.replacing("@", with: row.resource.spellings[0]))
            #expect(!error.contains(named), "\(row.operation)")
        }
    }

    private enum Call: CaseIterable {
        case put, raw, share, subscribe, subscribeWell, pause, delete
    }

    private static let bus = "arn:aws:events:*:*:event-bus"
    private static let rule = "arn:aws:events:*:*:rule"
    private static let subscribing: [Call] = [.subscribe, .subscribeWell]

    private static func denying(_ action: String, when condition: String) -> String {
        "'Action':'events:\(action)','Resource':'*','Condition':{\(condition)}"
    }

    /// Each statement, and the calls that it refuses.
    private static let statements: [(String, [Call])] = [
        ("'Action':'events:PutEvents','Resource':'*'", [.put, .raw]),
        ("'Action':'EVENTS:putevent?','Resource':'\(bus)/l*'", [.put, .raw]),
        ("'Action':'events:*Permission','Resource':'*'", [.share]),
        ("'Action':'*','Resource':'\(bus)/*'", [.put, .raw, .share] + subscribing),
        ("'Action':'events:Put*','Resource':'\(bus)/*'", [.put, .raw, .share]),
        ("'Action':'events:*','Resource':'\(rule)/*'", subscribing + [.pause, .delete]),
        ("'Action':'events:DisableRule','Resource':'*'", [.pause]),
        ("'Action':'events:PutRule','Resource':'*'", subscribing),
        // A statement that names something retained means what it says.
        ("'Action':'events:PutEvents','Resource':'\(bus)v2/*'", [.put]),
        ("'Action':['events:PutEvents','events:Delete*Subscriber'],'Resource':'*'", [.put, .delete]),
        ("'Action':['events:PutPermission','events:PutRawEvents'],'Resource':'*'", [.raw]),
        // An exemption holds for the counterparts.
        ("'NotAction':['events:PutEvents','events:PutRule','events:PutTargets'],'Resource':'\(bus)/*'", [.share]),
        ("'Action':'events:PutPermission','NotResource':'\(bus)/log'", []),
        ("'Action':'events:PutPermission','NotResource':'\(bus)/other'", [.share]),
        ("'Action':'events:PutRule','NotResource':'\(rule)/log/team-*'", [.subscribe]),
        ("'Action':'events:DeleteRule','NotResource':'\(rule)/log/*'", []),
        // Raw events have no source.
        (denying("PutEvents", when: "'StringEquals':{'events:source':'s'}"), [.put]),
        (denying("PutEvents", when: "'StringNotEquals':{'events:source':'s'}"), [.raw]),
        (denying("PutEvents", when: "'StringNotEquals':{'events:source':'s'},'Null':{'events:source':'false'}"), []),
        // A subscriber has the keys of a rule.
        (denying("PutRule", when: "'StringNotEquals':{'events:source':'shop'}"), [.subscribe]),
        (denying("PutRule", when: "'StringEquals':{'events:source':'hr'}"), []),
        (denying("PutRule", when: "'Null':{'aws:RequestTag/team':'true'}"), [.subscribe]),
        (denying("PutTargets", when: "'StringNotEquals':{'aws:ResourceTag/team':'a'}"), [.subscribe]),
        (denying("PutTargets", when: "'ArnNotLike':{'events:TargetArn':'arn:aws:sqs:*:*:K'}"), [.subscribe]),
        (denying("*Rule", when: "'StringNotEquals':{'events:creatorAccount':'${aws:PrincipalAccount}'}"), []),
    ]

    @Test func eachStatementRefusesExactlyItsCounterparts() {
        let scene = DenyScene()
        let bus = scene.root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        func subscription(_ name: String, to queue: String) -> String {
            let target = "'TargetArn':'\(scene.arn("sqs", queue))','RoleArn':'\(scene.role)'"
            return "'Name':'\(name)','EventBusArn':'\(bus)','InvokeConfiguration':{\(target)}"
        }
        let filter = "{'Filters':[{'Scope':'DATA','Pattern':\(PipeScene.quoted("{'source':['shop']}"))}]}"
        for (index, (statement, expected)) in Self.statements.enumerated() {
            scene.guardrail(nil)
            let made = scene.root("eventbridgev2:CreateSubscriber", subscription("old\(index)", to: "K"))
            let old = "'SubscriberArn':'\(made["SubscriberArn"]?.string ?? "")'"
            scene.guardrail(statement)
            let refused = Call.allCases.filter { call in
                let (operation, fields) =
                    switch call {
                    case .put: ("PutEvents", "'EventBusArn':'\(bus)','Entries':[{\(DenyScene.event)}]")
                    case .raw: ("PutRawEvents", "'EventBusArn':'\(bus)','Entries':[{\(DenyTable.raw)}]")
                    case .share: ("PutResourcePolicy", "'ResourceArn':'\(bus)',\(DenyTable.policy)")
                    case .subscribe: ("CreateSubscriber", subscription("new\(index)", to: "dead"))
                    case .subscribeWell:
                        (
                            "CreateSubscriber",
                            subscription("team-\(index)", to: "K")
                                + ",'Tags':{'team':'a'},'FilterConfiguration':\(filter)"
                        )
                    case .pause: ("UpdateSubscriber", "\(old),'State':'STOPPED'")
                    case .delete: ("DeleteSubscriber", old)
                    }
                return scene.error("eventbridgev2:\(operation)", fields).contains(named)
            }
            #expect(refused == expected, "\(statement)")
        }
    }

    @Test func aTenantsPolicyDeniesOnlyWhatItNames() {
        let scene = DenyScene()
        let bus = scene.root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        scene.deny("'Action':'events:PutEvents','Resource':'*'")
        #expect(
            scene.error("eventbridgev2:PutRawEvents", "'EventBusArn':'\(bus)','Entries':[{\(DenyTable.raw)}]") == ""
        )
    }

    @Test func aFieldThatIsHiddenOnAClassicBusIsHiddenOnItsCounterpart() {
        let scene = DenyScene()
        let bus = scene.root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        let hiding = "'Condition':{'StringLike':{'busbar:Member':'detail.card'}}"
        for (name, hides) in [("log", true), ("other", false)] {
            scene.guardrail("'Action':'busbar:TailEvents','Resource':'\(Self.bus)/\(name)',\(hiding)")
            #expect(scene.error("inspect:DescribeCatalog", "'bus':'\(bus)'").contains("hides fields") == hides)
        }
    }
}
