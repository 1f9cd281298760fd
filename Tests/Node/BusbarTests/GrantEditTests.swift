import AccessPolicy
import AccessReview
import ArgumentParser
import BusFeeds
import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import TestSupport
import Testing

@testable import busbar

/// The policy of a bus under `subscription allow` and `disallow`, judged by the node's own evaluator and views.
private struct GrantScene {
    static let (b, c, d, organization) = ("222222222222", "333333333333", "444444444444", "o-team")
    /// Each value is the name by which tests know its field.
    private static let detail = """
        {"region":"R","email":"R:email","token":"R:token","user":{"name":"R:name","token":"R:inner"},
        "items":[{"sku":"R:sku","card":"R:card"}]}
        """
    static let fields = ["email", "token", "name", "inner", "sku", "card"]

    let bus: any GrantingBus
    var policy = EditedPolicy([])

    init(isRetained: Bool = true) throws {
        let start = "arn:aws:events:us-east-1:111111111111:"
        let retained = try #require(RetainedBusARN("\(start)event-busv2/orders/\(String(repeating: "a", count: 25))"))
        let classic = try #require(BusAddress(arn: "\(start)event-bus/orders"))
        bus = isRetained ? retained : classic
    }

    /// Adds an Allow to subscribe, with further members.
    mutating func write(_ members: String) throws {
        let own: JSONObject = ["Effect": "Allow", "Action": "events:*", "Resource": "*"]
        policy.statements.append(.object(own.adding(try #require(JSONValue(parsing: members).object))))
    }

    /// Stores the result, whatever the verdict.
    @discardableResult
    mutating func run(_ verb: String, _ id: String, _ options: String = "") throws -> AccessChange.Verdict {
        let holders = [GrantHolder(kind: id.hasPrefix("o-") ? .organization : .account, id: id)]
        let request = try GrantLimitOptions.parse(options.split(separator: " ").map(String.init)).request()
        let edit =
            verb == "allow"
            ? try GrantEdit(allowing: holders, with: request, on: bus, in: policy)
            : try GrantEdit(disallowing: holders, excludes: true, on: bus, in: policy)
        policy = try EditedPolicy(parsing: edit.after.text)
        return try edit.change().verdict
    }

    private func request(by id: String) throws -> AuthorizationRequest {
        let account = try #require(AccountID(id))
        var context = RequestContext()
        context.add(ConditionKey("events:creatorAccount"), id)
        return AuthorizationRequest(
            principal: .root(of: account, attributes: .init(organizationID: id == Self.d ? nil : Self.organization)),
            action: PolicyAction(bus.subscribingAction),
            resource: (bus as? BusAddress)?.ruleARN("own") ?? bus.identifier,
            context: context
        )
    }

    private func compiled() throws -> CompiledPolicy? {
        policy.statements.isEmpty ? nil : try CompiledPolicy(parsing: policy.text)
    }

    func admits(_ id: String) throws -> Bool {
        let owner = try #require(AccountID("111111111111"))
        return PolicyEvaluator.decide(
            try request(by: id),
            resourcePolicy: try compiled(),
            identityPolicies: .none,
            resourceAccount: owner
        ).isAllowed
    }

    /// What the limits leave to an account of an event from each region, such as `eu:email`.
    func visible(to id: String) throws -> Set<String> {
        let limits = try compiled()?.limits(on: request(by: id)) ?? []
        var entitlement = try Entitlement(work: .unlimited) { _, _ in nil }
        try entitlement.limit(with: GrantViews()) { _, _ in limits }
        var found: Set<String> = []
        for (sequence, region) in ["eu", "us"].enumerated() {
            let data = Array(#"{"detail":\#(Self.detail.replacing("R", with: region))}"#.utf8)
            let event = RetainedEvent(
                PublishedEntry(data: data[...], contentType: "application/json"),
                id: "",
                publisher: try #require(AccountID(Self.d)),
                sequence: UInt64(sequence + 1),
                time: .zero
            )
            let text = String(decoding: try entitlement.view(of: event).event?.stored ?? [], as: UTF8.self)
            found.formUnion(Self.fields.map { "\(region):\($0)" }.filter { text.contains($0) })
        }
        return found
    }

    func fields(of id: String) throws -> Set<String> { Set(try visible(to: id).map { String($0.dropFirst(3)) }) }
}

@Suite struct GrantEditTests {
    private let b = GrantScene.b
    private let c = GrantScene.c
    private let d = GrantScene.d
    private let organization = GrantScene.organization
    /// Names as people write them, with the fields that they mean.
    private static let meanings: [(name: String, fields: Set<String>)] = [
        ("email", ["email"]), ("$.detail.email", ["email"]), ("detail.token", ["token"]),
        ("detail.**.token", ["token", "inner"]), ("detail.*.token", ["inner"]), ("detail.user", ["name", "inner"]),
        ("detail.user.name", ["name"]), ("detail.items.*.card", ["card"]), ("detail.items[].sku", ["sku"]),
        ("items.*", ["sku", "card"]), ("**.token", ["token", "inner"]),
    ]
    private static let patterns = [#"["eu"]"#, #"["us"]"#, #"["eu","us"]"#].map { #"{"detail":{"region":\#($0)}}"# }

    @Test(arguments: meanings.indices) func aNameHidesWhatItMeansUntilItIsUnhidden(index: Int) throws {
        let (name, meant) = Self.meanings[index]
        var scene = try GrantScene()
        #expect(try scene.run("allow", b, "--hide \(name)") == .apply)
        #expect(try scene.fields(of: b) == Set(GrantScene.fields).subtracting(meant))
        #expect(try scene.run("allow", b, "--unhide \(name)") == .apply)
        #expect(scene.policy.statements.count == 1)
    }

    @Test(arguments: [
        ("--hide detail.email", "--hide detail.token", "name inner sku card", ""),
        ("--show detail.user", "--hide detail.user.token", "name", ""),
        ("--hide detail.user.token", "--show detail.user", "name", ""),
        ("--show detail.user", "--show detail.user.name", "name", ""),
        ("--show detail.user.name", "--show detail.user", "name inner", "gets the field detail.user"),
        ("--show detail.use?", "--show detail.use*", "name inner", "gets the field detail.use*"),
        ("--hide detail.user", "--show detail.user.name", "name", "is no longer subject to the hiding of detail.user"),
        (
            "--hide detail.items.*.card", "--unhide detail.items.card", "email token name inner sku card",
            "is no longer subject to the hiding of detail.items.*.card"
        ),
        ("--hide detail.**.token", "--unhide detail.token", "email token name sku card", ""),
        ("--hide detail.email --show detail", "--everything", "email token name inner sku card", ""),
    ])
    func aSecondAllowAsksOnlyForAGain(first: String, second: String, fields: String, gain: String) throws {
        var scene = try GrantScene()
        try scene.run("allow", b, first)
        #expect(
            try scene.run("allow", b, second)
                == (gain.isEmpty ? .apply : .needsConsent(gains: ["account \(b) \(gain)"]))
        )
        #expect(try scene.fields(of: b) == Set(fields.split(separator: " ").map(String.init)))
    }

    @Test(arguments: [
        (#"{"a":[1,2]}"#, #"{"a":[2]}"#, true), (#"{"a":[1]}"#, #"{"b":[1],"a":[1]}"#, true),
        (#"{"$or":[{"a":[1]},{"b":[1]}]}"#, #"{"b":[1]}"#, true), (#"{"a":[1]}"#, #"{"a":[1,2]}"#, false),
        (#"{"a":[1],"b":[1]}"#, #"{"a":[1]}"#, false), (#"{"a":[1]}"#, #"{"$or":[{"a":[1]},{"b":[1]}]}"#, false),
        (#"{"a":[{"anything-but":[1,2]}]}"#, #"{"a":[{"anything-but":[1]}]}"#, false),
    ])
    func onlyAPlainlyNarrowerPatternNeedsNoConsent(first: String, second: String, isNarrower: Bool) throws {
        var scene = try GrantScene()
        try scene.run("allow", b, "--pattern \(first)")
        #expect(try (scene.run("allow", b, "--pattern \(second)") == .apply) == isNarrower)
    }

    @Test(arguments: ["--hide detail.user", "--show detail.email"]) func anUnhideWithoutEffectFails(first: String)
        throws
    {
        var scene = try GrantScene()
        try scene.run("allow", b, first)
        #expect(throws: AdvisedFailure.self) { try scene.run("allow", b, "--unhide detail.user.name") }
    }

    @Test(arguments: [GrantScene.b, GrantScene.organization], [true, false])
    func overridingTheConditionsOfAnotherStatementNeedsConsent(id: String, namesAccount: Bool) throws {
        var scene = try GrantScene()
        let (principal, more) = namesAccount ? (b, "") : ("*", #","aws:PrincipalOrgID":"\#(organization)""#)
        try scene.write(
            #"{"Sid":"shop","Principal":{"AWS":"\#(principal)"},"Condition":{"StringEquals":{"events:source":"shop"\#(more)}}}"#
        )
        guard case .needsConsent(let gains) = try scene.run("allow", id, "--hide detail.email") else {
            Issue.record("the grant has all sources")
            return
        }
        #expect(gains.count == 1 && gains[0].hasSuffix("the conditions of the statement shop"))
        #expect(try scene.run("allow", id, "--hide detail.token") == .apply)
    }

    @Test(
        arguments: [
            (#""Principal":"*","Condition":{"StringEquals":{"aws:PrincipalOrgID":"o-team"}}"#, true),
            (
                #""Principal":"*","Condition":{"StringLike":{"aws:principalorgid":"o-t*"},"Bool":{"aws:SecureTransport":"true"}}"#,
                true
            ),
            (#""Principal":"*","Condition":{"ForAnyValue:StringLike":{"aws:PrincipalOrgPaths":"o-team/*"}}"#, true),
            (#""Principal":"*","Condition":{"ForAnyValue:StringLike":{"aws:PrincipalOrgPaths":"o-other/*"}}"#, false),
            (#""Principal":"*","Condition":{"StringEquals":{"aws:PrincipalOrgID":"o-other"}}"#, false),
            (
                #""Principal":"*","Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::444444444444:role/*"}}"#,
                false
            ),
            (#""Principal":"*","Action":"events:PutEvents""#, false), (#""Principal":{"AWS":"222222222222"}"#, false),
        ],
        [true, false]
    )
    func disallowingAnOrganizationFailsWhileAStatementMayAdmitIt(written: (String, Bool), isRetained: Bool) throws {
        var scene = try GrantScene(isRetained: isRetained)
        try scene.write("{\(written.0)}")
        try scene.run("allow", organization)
        let refusal = AccessChange.Verdict.refuse(reasons: ["organization o-team still has the permission to subscribe"]
        )
        #expect(try scene.run("disallow", organization) == (written.1 ? refusal : .apply))
        #expect(scene.policy.statements.count == 1)
    }

    @Test(arguments: [
        ("email", true, false), ("detail.email", true, true), ("detail.emial", false, true), ("mail", false, false),
        ("detail.items.*.card", true, true), ("detail.items.0.card", false, false), ("detail.*.email", false, true),
        ("detail.prices.123", true, false), ("detail.prices.net", false, true), ("Metadata.tenant", true, true),
        ("@metadata.tennant", false, true), ("@group", true, true), ("detail.e*", true, true),
    ])
    func aSampleConfirmsOnlyFieldsThatWouldBeHidden(name: String, isKnown: Bool, isWellFormed: Bool) throws {
        let list = { (paths: [JSONValue]) in JSONValue.array(paths.map { .object(["path": $0]) }) }
        let type: JSONObject = [
            "fields": list(["detail", "detail.email", "detail.items[].card", "detail.prices.*"]),
            "metadata": list(["tenant"]),
        ]
        let field = try #require(FieldPath.all(in: [name]).first)
        let samples = [[.object(type)], []].map { FieldSample(catalog: ["types": .array($0)]) }
        #expect(samples.map { $0.doubt(about: field, values: field.hiddenValues) == nil } == [isKnown, isWellFormed])
    }

    /// One drawn command, with the fields that it names.
    private struct Step {
        var verb = "allow"
        let id: String
        var options = ""
        var hides: Set<String> = []
        var lifts: Set<String> = []

        init(hasLimits: Bool, using generator: inout SeededGenerator) {
            func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &generator)] }
            id = pick([GrantScene.b, GrantScene.b, GrantScene.d, GrantScene.organization])
            if pick([true, false, false, !hasLimits]) { verb = "disallow" }
            guard verb == "allow", hasLimits else { return }
            let (name, meant) = pick(meanings)
            let shown = pick([
                "detail", "detail.user", "detail.user.name,detail.email", "detail.items.sku", "detail.*.token",
            ])
            switch pick([0, 1, 1, 1, 2, 2, 3, 3, 4]) {
            case 0: break
            case 1: (options, hides) = ("--hide \(name)", meant)
            case 2: (options, lifts) = ("--unhide \(name)", meant)
            case 3: options = "--show \(shown)"
            default: (options, lifts) = ("--everything", Set(GrantScene.fields))
            }
            if options != "--everything", pick([true, false, false]) { options += " --pattern \(pick(patterns))" }
        }
    }

    @Test(arguments: 0..<TestScale.count(12, long: 300)) func sequencesOfCommandsObeyTheRules(seed: Int) throws {
        var generator = SeededGenerator(seed: UInt64(seed))
        var scene = try GrantScene(isRetained: seed % 4 != 0)
        let hasOwnStatement = seed % 3 == 0
        if hasOwnStatement { try scene.write(#"{"Principal":{"AWS":"arn:aws:iam::\#(d):root"}}"#) }
        var allowed: Set<String> = hasOwnStatement ? [d] : []
        var excluded: Set<String> = []
        for number in 0..<25 {
            let step = Step(hasLimits: seed % 4 != 0, using: &generator)
            let place: Comment = "step \(number): \(step.verb) \(step.id) \(step.options) on \(scene.policy.text)"
            let before = scene
            let verdict: AccessChange.Verdict
            do { verdict = try scene.run(step.verb, step.id, step.options) } catch is AdvisedFailure {
                #expect(step.options.contains("--unhide"), place)
                continue
            }
            if case .refuse = verdict { Issue.record(place) }
            if step.verb == "allow" {
                allowed.insert(step.id)
                excluded.remove(step.id)
            } else {
                allowed.remove(step.id)
                if step.id == b, allowed.contains(organization) { excluded.insert(b) }
            }
            for id in [b, c, d] {
                let isAllowed = allowed.contains(id) || id != d && allowed.contains(organization)
                #expect(try scene.admits(id) == (isAllowed && !excluded.contains(id)), place)
                let (former, later) = (try before.visible(to: id), try scene.visible(to: id))
                guard id == step.id || id != d && step.id == organization, !step.options.isEmpty else {
                    #expect(former == later, place)
                    continue
                }
                #expect(try scene.fields(of: id).isDisjoint(with: step.hides), place)
                let gained = Set(later.subtracting(former).map { String($0.dropFirst(3)) })
                #expect(verdict != .apply || gained.isSubset(of: step.lifts), place)
                let replaces = step.options.contains("--show") || step.options.contains("--pattern")
                #expect(replaces || verdict == .apply, place)
            }
        }
    }
}
