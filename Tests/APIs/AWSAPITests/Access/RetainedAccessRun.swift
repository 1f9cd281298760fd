import AWSWire
import AccessPolicy
import Assembly
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// A salary and a menu lie in a retained bus while barriers rise. A paused subscriber then goes on, and later the barriers fall.
struct RetainedAccessRun {
    typealias Party = AccessChain.Party
    typealias Reader = AccessOracle.Reader

    private enum Change: CaseIterable {
        case withdraw, denySalaries, disableKey, suspendOwner, revoke
    }

    /// What the grant includes. Both events have a secret field, and the subscriber's filter may test it.
    private enum Limit: CaseIterable {
        case hide, show, onlyMenus
    }

    private static let (salary, menu, secret) = ("canary4111", "canary4222", "canary4333")

    private let scene: AccessScene
    private let hasTwoCells: Bool
    private let hasKey: Bool
    private let subscriber: Party
    /// Whether the subscriber is created after the events.
    private let joinsLate: Bool
    private let barriers: [AccessChain.Barrier]
    private let changes: Set<Change>
    private let limit: Limit?
    /// A list of values for the secret field.
    private let probe: String?
    private let comment: Comment

    init(seed: UInt64) {
        var dice = SeededGenerator(seed: seed)
        func pick<Value>(_ values: [Value]) -> Value { values[Int(dice.next() % UInt64(values.count))] }
        (hasTwoCells, hasKey, joinsLate) = (pick([false, true]), pick([false, true]), pick([false, true]))
        subscriber = pick([.other, .other, .other, .owner])
        barriers = (0..<pick([0, 1, 1, 2])).map { _ in
            let party = pick(Party.allCases)
            return pick([.noRootUser, .officeOnly, .tlsOnly, .perimeter, .noSalaries(party), .noEventsFrom(party)])
        }
        var drawn = Set((0..<pick([0, 1, 1, 2])).map { _ in pick(Change.allCases) })
        if !hasKey { drawn.remove(.disableKey) }
        if subscriber == .owner { drawn.remove(.suspendOwner) }
        changes = drawn
        limit = pick([nil, .hide, .show, .onlyMenus])
        probe = pick([nil, nil, "'\(Self.secret)'", "{'exists':false}"])
        scene = AccessScene(seed: seed, hasTwoCells: hasTwoCells)
        let setting =
            "two cells \(hasTwoCells), key \(hasKey), late \(joinsLate), \(subscriber) subscribes"
            + ", limit \(limit.map { "\($0)" } ?? "none"), probe \(probe ?? "none")"
        comment = "seed \(seed): \(setting); \(barriers); \(Change.allCases.filter(drawn.contains))"
    }

    /// What `docs/concepts/access.md` lets the subscriber have while the barriers stand, and in all.
    private var expected: (before: Set<String>, after: Set<String>) {
        (granted(allowed.before), granted(allowed.after))
    }

    private var hidesSecret: Bool { subscriber == .other && (limit == .hide || limit == .show) }

    private func granted(_ marks: Set<String>) -> Set<String> {
        guard probe.map({ $0.contains("exists") == hidesSecret }) ?? true else { return [] }
        let events = subscriber == .other && limit == .onlyMenus ? marks.subtracting([Self.salary]) : marks
        return events.isEmpty || hidesSecret ? events : events.union([Self.secret])
    }

    /// The same without the grant's limit and the filter.
    private var allowed: (before: Set<String>, after: Set<String>) {
        guard !changes.contains(.revoke) else { return ([], []) }
        let crosses = subscriber == .other
        let isRefused =
            changes.contains(.withdraw) || barriers.contains(.perimeter) || barriers.contains(.noEventsFrom(.owner))
        if crosses && isRefused || changes.contains(.disableKey) || changes.contains(.suspendOwner) {
            return ([], [Self.salary, Self.menu])
        }
        let skips = changes.contains(.denySalaries) || crosses && barriers.contains(.noSalaries(.owner))
        let marks: Set<String> = skips ? [Self.menu] : [Self.salary, Self.menu]
        return (marks, marks)
    }

    func run() throws {
        let key = hasKey ? ",'EncryptionConfiguration':{'KmsKeyIdentifier':'\(try scene.key(of: .owner))'}" : ""
        let bus = try #require(
            try scene.must("eventbridgev2:CreateEventBus", "'Name':'b'\(key)")["EventBusArn"]?.string
        )
        try setPolicy(of: bus, grants: true, deniesSalaries: false)
        try scene.createQueue("inbox", of: subscriber)
        if joinsLate { try publish(to: bus) }
        let created = try scene.must("eventbridgev2:CreateSubscriber", subscription("s", to: bus), by: subscriber)
        let arn = try #require(created["SubscriberArn"]?.string)
        if !joinsLate { try publish(to: bus) }
        if hasKey {
            let eve = Reader(party: subscriber, kind: .eve)
            let text = scene.text("eventbridgev2:CreateSubscriber", subscription("loot", to: bus), by: eve)
            #expect(text.contains("kms:Decrypt"), "\(text); \(comment)")
        }

        try raiseBarriers(on: bus, against: arn)
        // The subscriber may have heard of its revocation. The perimeter also denies it the use of the key.
        let resumed = resume(arn)
        let isKeyDenied =
            hasKey && subscriber == .other && barriers.contains(.perimeter)
            && resumed.contains("kms:Decrypt")
        #expect(resumed.contains("RUNNING") || changes.contains(.revoke) || isKeyDenied, "\(resumed); \(comment)")
        scene.wait(15)
        #expect(marks() == expected.before, comment)

        scene.enforce([])
        var after = expected.after
        if changes.contains(.suspendOwner) {
            scene.cell(of: .owner).router.resume(AccessScene.id(.owner)) { #expect($0 == .success(true)) }
            // Only a resumed owner can remove its Deny. A subscriber that reads until then skips the salary.
            let skips = changes.contains(.denySalaries) && changes.isDisjoint(with: [.withdraw, .disableKey])
            scene.wait(skips ? 40 : 1)
            if skips, !isKeyDenied { after.formIntersection(granted([Self.menu])) }
        }
        try setPolicy(of: bus, grants: true, deniesSalaries: false)
        if hasKey { try scene.must("kms:EnableKey", "'KeyId':'\(try scene.key(of: .owner))'") }
        if isKeyDenied { _ = resume(arn) }
        scene.wait(40)
        #expect(marks() == after, comment)
        #expect(Party.allCases.flatMap(scene.keptQueues) == [], comment)
        guard subscriber == .other, let limit else { return }
        let views = [
            ("TailRetainedBus", "'bus':'\(bus)','from':1"), ("ExplainSubscriber", "'subscriber':'s'"),
            ("GetSubscriberStatus", "'subscriber':'s'"), ("ListEvents", ""), ("ListTargetHealth", ""),
        ]
        let seen = views.map { scene.text("inspect:\($0)", $1, by: admin) }.joined()
        // An explanation quotes the subscriber's own filter.
        let rest = seen.replacing("must be \\\"\(Self.secret)", with: "")
        #expect(
            rest.contains(Self.menu) && !rest.contains(limit == .onlyMenus ? Self.salary : Self.secret),
            "\(seen); \(comment)"
        )
    }

    private var admin: Reader { Reader(party: subscriber, kind: .admin) }

    private func resume(_ arn: String) -> String {
        scene.text("eventbridgev2:UpdateSubscriber", "'SubscriberArn':'\(arn)','State':'RUNNING'", by: admin)
    }

    private func subscription(_ name: String, to bus: String) -> String {
        let ends =
            "'TargetArn':'\(scene.arn("sqs", "inbox", of: subscriber))','RoleArn':'\(scene.role(of: subscriber))'"
        let start = "'StartingPosition':'POINT_IN_TIME','PointInTimeConfiguration':{'PointType':'HORIZON'}"
        return "'Name':'\(name)','EventBusArn':'\(bus)','State':'STOPPED','InvokeConfiguration':{\(ends)}"
            + (joinsLate ? ",\(start)" : "") + (probe.map { GrantScene.filter("{'detail':{'secret':[\($0)]}}") } ?? "")
    }

    private func publish(to bus: String) throws {
        let entries = [("salary", Self.salary), ("menu", Self.menu)].map { type, mark in
            "{'Source':'hr','DetailType':'\(type)','Detail':\(PipeScene.quoted("{'mark':'\(mark)','secret':'\(Self.secret)'}"))}"
        }
        let result = try scene.must(
            "eventbridgev2:PutEvents",
            "'EventBusArn':'\(bus)','Entries':[\(entries.joined(separator: ","))]"
        )
        try #require(result["FailedEntryCount"]?.integer == 0, "\(result)")
    }

    private func setPolicy(of bus: String, grants: Bool, deniesSalaries: Bool) throws {
        let scope = "'Principal':{'AWS':'\(AccessScene.id(subscriber))'},'Resource':'\(bus)'"
        var statements = ["{'Effect':'Allow',\(scope),'Action':'events:\(grants ? "CreateSubscriber" : "PutEvents")'}"]
        statements.append("{'Effect':'Allow',\(scope),'Action':'busbar:TailEvents'}")
        if let limit {
            let condition =
                switch limit {
                case .hide: GrantScene.hiding("'detail.secret'")
                case .show: GrantScene.showing("'detail.mark'")
                case .onlyMenus: GrantScene.only("{'detail':{'mark':['\(Self.menu)']}}")
                }
            statements.append(
                "{'Effect':'Deny',\(scope),'Action':'events:CreateSubscriber','Condition':{\(condition)}}"
            )
        }
        if deniesSalaries {
            let condition = "'Condition':{'StringEquals':{'events:detail-type':'salary'}}"
            statements.append("{'Effect':'Deny',\(scope),'Action':'events:CreateSubscriber',\(condition)}")
        }
        let policy = PlacementScene.quoted(statements.joined(separator: ","))
        try scene.must("eventbridgev2:PutResourcePolicy", "'ResourceArn':'\(bus)','PolicyDocument':\(policy)")
    }

    private func raiseBarriers(on bus: String, against arn: String) throws {
        try setPolicy(of: bus, grants: !changes.contains(.withdraw), deniesSalaries: changes.contains(.denySalaries))
        if changes.contains(.revoke) { try scene.must("eventbridgev2:RevokeResource", "'Arn':'\(arn)'") }
        if changes.contains(.disableKey) { try scene.must("kms:DisableKey", "'KeyId':'\(try scene.key(of: .owner))'") }
        let guardrails = try barriers.enumerated().map { try AccessRun.guardrail($1, named: "g\($0)", in: scene) }
        for (barrier, guardrail) in zip(barriers, guardrails) where !changes.contains(.revoke) {
            let stops =
                subscriber == .other && [.perimeter, .noSalaries(.owner), .noEventsFrom(.owner)].contains(barrier)
            #expect(isFound(arn, byDryRunOf: guardrail) == stops, "\(barrier); \(comment)")
        }
        scene.enforce(guardrails)
        if changes.contains(.suspendOwner) { scene.suspend(.owner) }
    }

    private func isFound(_ arn: String, byDryRunOf guardrail: Guardrail) -> Bool {
        // The registry tells the organizations.
        scene.enforce([])
        var targets: [String] = []
        for party in Party.allCases {
            GuardrailSurvey(of: guardrail, in: scene.cell(of: party).parts).run {
                targets += (try? $0.get())?.findings.map(\.target) ?? []
            }
        }
        scene.wait(1)
        return targets.contains(arn)
    }

    private func marks() -> Set<String> {
        let fields = "'QueueUrl':'inbox','MaxNumberOfMessages':10,'VisibilityTimeout':0"
        let text = scene.text("sqs:ReceiveMessage", fields, by: admin)
        return Set([Self.salary, Self.menu, Self.secret].filter { text.contains($0) })
    }
}
