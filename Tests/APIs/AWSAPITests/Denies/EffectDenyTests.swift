import Assembly
import Authorization
import EventModel
import Explain
import Foundation
import MemoryPorts
import Router
import SansIO
import TestSupport
import Testing

/// Every way to cause an effect obeys the same Deny, for every condition key.
@Suite struct EffectDenyTests {
    /// The rows of the manual's tables of keys: each key, and the text of its column "present for".
    private static let documented: [String: String] = {
        let root = ProjectRoot.url
        let page = try? String(contentsOf: root.appending(path: "docs/reference/condition-keys.md"), encoding: .utf8)
        var rows: [String: String] = [:]
        for line in (page ?? "").split(separator: "\n") where line.hasPrefix("| `") {
            let cells = line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            for key in cells[0].split(separator: ", ") { rows[key.filter { $0 != "`" }] = cells.last }
        }
        return rows
    }()

    private static let times: Set = ["aws:CurrentTime", "aws:EpochTime", "aws:TokenIssueTime"]

    @Test(arguments: EffectRoute.all) func aDenyHoldsForEveryKey(route: EffectRoute) throws {
        let scene = EffectScene(route)
        func expect(_ occurs: Bool, despite conditions: [String]) throws {
            #expect(scene.occurs(despite: conditions) == occurs, "\(conditions)")
            if let isAllowed = try scene.explanation() { #expect(isAllowed == occurs, "explain: \(conditions)") }
        }
        try #require(scene.occurs(despite: []))
        var absent: [String] = []
        for (key, value) in scene.keys {
            #expect(try Self.isDocumented(key, for: route.way) == (value != nil), "the manual on \(key)")
            guard let value else {
                absent.append("'Null':{'\(key)':'false'}")
                continue
            }
            // One function supplies the keys of the owner, so `aws:ResourceOrgID` stands for the others on most routes.
            let isLikeAnother = ["aws:ResourceAccount", "aws:ResourceOrgPaths"].contains(key)
            if isLikeAnother, route.cause != .call, !TestScale.isLong { continue }
            let (matching, other, guardrail) = Self.conditions(on: key, value)
            // Alternating shows that the route still works, so that only the Deny can have stopped it.
            try expect(false, despite: [matching])
            try expect(true, despite: [other, guardrail])
        }
        try expect(true, despite: absent)
    }

    @Test func theManualListsNoOtherKeys() {
        let routes = [EffectRoute.Destination.key, .bus].map {
            EffectRoute(cause: .call, destination: $0, isResourcePolicy: false)
        }
        #expect(Set(routes.flatMap { EffectScene($0).keys.map(\.name) }) == Set(Self.documented.keys))
    }

    @Test(arguments: ["aws:RequestTag/", "aws:ResourceTag/", "iam:ResourceTag/", "kms:EncryptionContext:"])
    func keysThatDifferInCaseDoNotHideEachOther(prefix: String) {
        let scene = DenyScene()
        let account = scene.api.accounts[0]
        scene.deny("'Action':'*','Resource':'*','Condition':{'StringEquals':{'\(prefix)env':'prod'}}")
        for (first, second) in [("prod", "test"), ("test", "prod"), ("test", "dev")] {
            let request = AccessRequest(
                subject: .principal(arn: scene.alice, account: account),
                action: "sqs:TagQueue",
                resource: .all(of: account, in: scene.region),
                origin: .node(in: scene.region),
                keys: [(prefix + "env", [first]), (prefix + "ENV", [second])]
            )
            #expect(scene.router.decider.decide(request, work: WorkBudget()).isAllowed == (second == "dev"))
        }
    }

    private static func isDocumented(_ key: String, for way: EffectRoute.Way) throws -> Bool {
        let cell = try #require(documented[key], "the manual lacks \(key)")
        let names = cell.split { !$0.isLetter }.map(String.init)
        #expect(names.allSatisfy { EffectRoute.Way(rawValue: $0) != nil || ["all", "except", "none"].contains($0) })
        return names.contains(way.rawValue) != (names.first == "all")
    }

    /// A condition on the true value, one on another value, and the negation of the first, which also matches an absent key.
    private static func conditions(on key: String, _ value: String) -> (String, String, String) {
        func test(_ comparison: String, _ value: String) -> String { "'\(comparison)':{'\(key)':'\(value)'}" }
        guard times.contains(key) else {
            return (test("StringEquals", value), test("StringEquals", "other"), test("StringNotEquals", value))
        }
        let type = key == "aws:EpochTime" ? "Numeric" : "Date"
        return (
            test(type + "GreaterThanEquals", value), test(type + "LessThan", value),
            test(type + "LessThanIfExists", value)
        )
    }
}

/// What the route should look like to a policy.
extension EffectScene {
    /// The service, the resource for which it acts, and the name of the role's session.
    private var actor: (service: String, source: String, session: String) {
        switch route.cause {
        case .schedule, .universalTarget: ("scheduler", base.arn("scheduler", "schedule-group/default"), "default")
        case .pipeSource, .pipeEnrichment, .pipeTarget: ("pipes", base.arn("pipes", "pipe/x"), "x")
        case .mapping: ("lambda", base.arn("lambda", "function:deployed"), "deployed")
        default: ("events", base.arn("events", "rule/r"), "r")
        }
    }

    private var hasClient: Bool { route.isByUser || route.way == .session }
    private var hasSource: Bool { !hasClient && route.way != .poller && route.way != .replay }

    private var principal: (arn: String, type: String, id: String)? {
        if route.isByService { return nil }
        if route.isByRoot { return ("arn:aws:iam::\(DenyScene.account):root", "Account", DenyScene.account) }
        return route.isByUser ? (base.alice, "User", "alice") : (base.role, "AssumedRole", "admin:\(actor.session)")
    }

    /// The keys that apply to the destination, with their true values. For a time, that is a lower bound.
    fileprivate var keys: [(name: String, value: String?)] {
        let (account, time) = (DenyScene.account, CivilTime(start).iso8601)
        let service = route.isByService ? "\(actor.service).amazonaws.com" : nil
        var keys: [(name: String, value: String?)] = []
        func add(_ name: String, _ value: String?, if isPresent: Bool = true) {
            keys.append((name, isPresent ? value : nil))
        }
        add("aws:RequestedRegion", base.region)
        add("aws:SecureTransport", hasClient ? Self.client["aws:SecureTransport"] : "true")
        for name in ["aws:SourceIp", "aws:UserAgent", "aws:Referer"] { add(name, Self.client[name], if: hasClient) }
        add("aws:CurrentTime", time)
        add("aws:EpochTime", "\(start.seconds)")
        add("aws:ViaAWSService", "false", if: hasClient || route.isByRoot)
        add("aws:SourceArn", actor.source, if: hasSource)
        add("aws:SourceAccount", account, if: hasSource)
        add("aws:SourceOrgID", Self.organization, if: hasSource)
        add("aws:PrincipalArn", principal?.arn)
        add("aws:PrincipalType", principal?.type)
        let issued = route.way == .session ? assumeRole()["AssumedRoleUser"]?.object?["AssumedRoleId"]?.string : nil
        add("aws:userid", issued ?? principal?.id)
        add("aws:username", "alice", if: route.isByUser)
        add("aws:PrincipalAccount", account, if: principal != nil)
        add("aws:PrincipalOrgID", Self.organization, if: principal != nil)
        add("aws:PrincipalOrgPaths", Self.organizationPath, if: principal != nil)
        add("aws:PrincipalTag/team", "blue", if: principal != nil && !route.isByRoot)
        add("aws:PrincipalIsAWSService", "\(route.isByService)")
        add("aws:PrincipalServiceName", service)
        add("aws:PrincipalServiceNamesList", service)
        add("aws:TokenIssueTime", time, if: route.way == .session)
        add("aws:SourceIdentity", "me", if: route.way == .session)
        add("aws:ResourceAccount", route.destination == .external ? DenyScene.external : account)
        if route.destination != .external {
            add("aws:ResourceOrgID", Self.organization)
            add("aws:ResourceOrgPaths", Self.organizationPath)
        }
        if ![.endpoint, .broker, .external].contains(route.destination) { add("aws:ResourceTag/env", "prod") }
        if route.destination == .bus {
            add("events:source", "s")
            add("events:detail-type", "t")
            add("events:eventBusInvocation", "\([.rule, .forwarding, .redrive].contains(route.way))")
        } else if route.destination == .key {
            add("kms:ViaService", "sqs.\(base.region).amazonaws.com", if: !route.isByService)
            add("kms:CallerAccount", account)
            add("kms:EncryptionContext:aws:sqs:arn", base.arn("sqs", "out"))
            add("kms:EncryptionContextKeys", "aws:sqs:arn")
            add("kms:ResourceAliases", "alias/k")
            for name in ["kms:EncryptionAlgorithm", "kms:KeySpec"] { add(name, "SYMMETRIC_DEFAULT") }
            add("kms:KeyUsage", "ENCRYPT_DECRYPT")
            add("kms:KeyOrigin", "AWS_KMS")
            add("kms:MultiRegion", "false")
        }
        return keys
    }

    /// Whether `policy explain` allows the route, given only what it cannot derive. Nil where it would need a session's token, or
    /// the encryption context.
    fileprivate func explanation() throws -> Bool? {
        guard route.way != .session, route.destination != .key else { return nil }
        var context = hasClient ? Self.client : hasSource ? ["aws:SourceArn": actor.source] : [:]
        if route.destination == .bus { (context["events:source"], context["events:detail-type"]) = ("s", "t") }
        let session = "arn:aws:sts::\(DenyScene.account):assumed-role/admin/\(actor.session)"
        var question = AccessQuestion(
            principal: route.way == .poller ? session : principal?.arn ?? "\(actor.service).amazonaws.com",
            action: route.destination.action,
            resource: resource,
            context: context.map { ($0.key, [$0.value]) }
        )
        question.roleARN = base.role
        return try base.parts.explainer.explain(question).verdict.isAllowed
    }
}
