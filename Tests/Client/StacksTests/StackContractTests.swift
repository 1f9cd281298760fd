import EventModel
import SansIO
import StackCalls
import Stacks
import TestSupport
import Testing

/// Checks the contract of docs/reference/stack-export.md after every call, for generated pairs of templates.
@Suite struct StackContractTests {
    private static let prefix = "arn:aws:sqs:us-east-1:\(StackScene.first):"

    /// The choices of one template.
    private struct Design {
        enum Place: CaseIterable { case nowhere, user, first, second }
        enum Scope: CaseIterable { case everything, queue, tag }

        var queue = "main0"
        var commit: String?
        var hasSpare = false
        /// For each source, the index of the rule that matches it.
        var routes: [Int?] = [nil, nil, nil]
        var ruleNames = ["a0", "b0"]
        var allows = false
        var deny = Place.nowhere
        var scope = Scope.everything

        /// Makes each choice anew with a chance of one in `odds`.
        mutating func vary(odds: Int, using random: inout SeededGenerator) {
            func pick<Value>(_ value: inout Value, _ options: [Value]) {
                guard Int.random(in: 0..<odds, using: &random) == 0 else { return }
                value = options[Int.random(in: options.indices, using: &random)]
            }
            pick(&queue, ["main0", "main1"])
            pick(&commit, [nil, "one", "two"])
            pick(&hasSpare, [false, true])
            for index in routes.indices { pick(&routes[index], [nil, 0, 0, 1, 1]) }
            pick(&ruleNames[0], ["a0", "a1"])
            pick(&ruleNames[1], ["b0", "b1"])
            pick(&allows, [false, true])
            pick(&deny, Place.allCases)
            pick(&scope, [.everything, .everything, .queue, .tag])
        }

        func sources(of rule: Int) -> Set<Int> { Set(routes.indices.filter { routes[$0] == rule }) }

        var resources: String {
            let tags = commit.map { ",'Tags':[{'Key':'commit','Value':'\($0)'}]" } ?? ""
            let grant = "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sqs:SendMessage'"
            let condition = scope == .tag ? ",'Condition':{'StringEquals':{'aws:ResourceTag/commit':'one'}}" : ""
            func policy(_ name: String, _ effect: String) -> String {
                let rest = effect == "Deny" ? (scope == .queue ? "@Main.Arn" : "'*'") + condition : "'*'"
                return "'PolicyName':'\(name)','PolicyDocument':{'Version':'2012-10-17','Statement':"
                    + "[{'Effect':'\(effect)','Action':'sqs:ReceiveMessage','Resource':\(rest)}]}"
            }
            var lines = [
                "Main SQS::Queue 'QueueName':'\(queue)'",
                "Shared SQS::Queue 'QueueName':'shared'\(tags)",
                "Grant SQS::QueuePolicy 'Queues':[@Main,@Shared],'PolicyDocument':{'Statement':[{'Sid':'own',\(grant),'Resource':'*'}]}",
                "User IAM::User 'UserName':'u'" + (deny == .user ? ",'Policies':[{\(policy("deny0", "Deny"))}]" : ""),
            ]
            if hasSpare { lines.append("Spare SQS::Queue 'QueueName':'spare'") }
            if allows { lines.append("Allow IAM::Policy 'Users':[@User],\(policy("allow", "Allow"))") }
            if deny == .first { lines.append("First IAM::Policy 'Users':[@User],\(policy("deny1", "Deny"))") }
            if deny == .second { lines.append("Second IAM::Policy 'Users':[@User],\(policy("deny2", "Deny"))") }
            for (index, name) in ruleNames.enumerated() where !sources(of: index).isEmpty {
                let list = sources(of: index).sorted().map { "'s\($0)'" }.joined(separator: ",")
                lines.append(
                    "R\(index) Events::Rule 'Name':'\(name)','EventPattern':{'source':[\(list)]},'Targets':[{'Id':'t','Arn':@Main.Arn}]"
                )
            }
            return lines.joined(separator: "\n")
        }
    }

    private struct Pair {
        var former = Design()
        var wanted = Design()
        var hasMessage = false

        /// What a refusal must name. There is no other reason for one.
        var evidence: [String] {
            var words: [String] = []
            if hasMessage, !wanted.hasSpare { words.append("Spare holds 1 message") }
            if lastingSources.contains(where: movesBetweenExchangingRules) { words.append("could reach neither") }
            guard former.deny != .nowhere else { return words }
            if former.scope == .tag, former.commit != wanted.commit { words.append("The tag commit of Shared changes") }
            // A policy that is deleted outlasts the queue.
            let isDeleted = former.deny != .user && former.deny != wanted.deny
            if former.scope == .queue, former.queue != wanted.queue, !isDeleted {
                words.append("Main gets another name")
            }
            return words
        }

        /// Those of both templates.
        var lastingSources: [Int] {
            former.routes.indices.filter { former.routes[$0] != nil && wanted.routes[$0] != nil }
        }

        private func movesBetweenExchangingRules(_ source: Int) -> Bool {
            func gainsAndLoses(_ rule: Int) -> Bool {
                let (before, after) = (former.sources(of: rule), wanted.sources(of: rule))
                guard former.ruleNames[rule] == wanted.ruleNames[rule], !before.isEmpty, !after.isEmpty else {
                    return false
                }
                return former.queue != wanted.queue || (!before.isSubset(of: after) && !after.isSubset(of: before))
            }
            guard let giver = former.routes[source], let taker = wanted.routes[source] else { return false }
            return giver != taker && gainsAndLoses(giver) && gainsAndLoses(taker)
        }
    }

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.accepts = []
        bench.repairsDrift = false
    }

    @Test(arguments: 0..<UInt64(TestScale.count(24, long: 600, variable: "STACK_TEST_SEEDS")))
    func theContractHoldsAfterEveryCall(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var pair = Pair()
        pair.former.vary(odds: 1, using: &random)
        pair.wanted = pair.former
        pair.wanted.vary(odds: 2, using: &random)
        pair.hasMessage = pair.former.hasSpare && Bool.random(using: &random)
        try bench.deploy(pair.former.resources, consent: StackConsent())
        try changeByHand(pair)

        var breaches: Set<String> = []
        var writes = 0
        let faults: [StackScene.Fault?] = [nil, .refused, .refused, .diesAfter, .diesBefore, .losesResponse]
        let fault = faults[Int.random(in: faults.indices, using: &random)]
        let faultyWrite = Int.random(in: 2...12, using: &random)
        var mayHaveChanged = false
        bench.scene.fault = { [self] call in
            if mayHaveChanged { #expect(throws: Never.self) { breaches.formUnion(try self.breaches(of: pair)) } }
            mayHaveChanged = !call.isRead
            writes += call.isRead ? 0 : 1
            return !call.isRead && writes == faultyWrite ? fault : nil
        }
        defer { bench.scene.clearFaults() }

        let failure = bench.failure { try bench.deploy(pair.wanted.resources, consent: EngineBench.yes) }
        guard pair.evidence.isEmpty else {
            #expect(
                failure.hasPrefix("needsConsent") && pair.evidence.allSatisfy { failure.contains($0) },
                "\(failure)"
            )
            #expect(writes == 0)
            return
        }
        #expect(failure.isEmpty || (fault != nil && writes >= faultyWrite), "\(failure)")
        if failure.hasPrefix("rolledBack") { #expect(try bench.changes(pair.former.resources) ?? [] == []) }
        writes = faultyWrite
        bench.scene.advance(by: EngineBench.lease * 2)
        if !failure.isEmpty { try bench.deploy(pair.wanted.resources, consent: EngineBench.yes) }
        let plan = try bench.engine().plan(try bench.request(pair.wanted.resources))
        #expect(plan.isEmpty && plan.leftDrift.map(\.properties) == [["VisibilityTimeout"]])
        breaches.formUnion(try self.breaches(of: pair))
        #expect(breaches.isEmpty, "\(breaches) from\n\(pair.former.resources)\nto\n\(pair.wanted.resources)")
        #expect(try bench.inventory() == expectedNames(of: pair.wanted))
    }

    private func expectedNames(of design: Design) -> [String] {
        let rules = design.ruleNames.indices.filter { !design.sources(of: $0).isEmpty }.map { design.ruleNames[$0] }
        return (["app", "shared", design.queue] + (design.hasSpare ? ["spare"] : []) + rules).sorted()
    }

    private func changeByHand(_ pair: Pair) throws {
        let url = EngineBench.url("shared")
        let statement =
            #"{"Sid":"theirs","Effect":"Deny","Principal":{"AWS":"444455556666"},"Action":"sqs:*","Resource":"*"},"#
        let policy = try #require(try bench.attribute("Policy", of: "shared"))
            .replacing(#""Statement":["#, with: #""Statement":["# + statement)
        var input = try EngineBench.json(url)
        input["Attributes"] = .object(["Policy": .string(policy), "VisibilityTimeout": "77"])
        try bench.scene.call(.sqs, "SetQueueAttributes", input)
        try bench.call(.sqs, "TagQueue", "\(url),'Tags':{'theirs':'x'}")
        if pair.hasMessage { try bench.call(.sqs, "SendMessage", "\(EngineBench.url("spare")),'MessageBody':'m'") }
    }

    private func breaches(of pair: Pair) throws -> [String] {
        var found: [String] = []
        if pair.hasMessage, try bench.attribute("ApproximateNumberOfMessages", of: "spare") != "1" {
            found.append("data is deleted")
        }
        if try bench.attribute("VisibilityTimeout", of: "shared") != "77" { found.append("drift is undone") }
        let tags = try bench.call(.sqs, "ListQueueTags", EngineBench.url("shared"))["Tags"]?.object
        if try tags?["theirs"] == nil || bench.attribute("Policy", of: "shared")?.contains("theirs") != true {
            found.append("a part of somebody else is removed")
        }
        let patterns = try deliveringPatterns()
        found += pair.lastingSources.filter { !patterns.contains("s\($0)") }.map { "no rule delivers s\($0)" }

        let policies = try bench.call(.iam, "ListUserPolicies", "'UserName':'u'")["PolicyNames"]?.array ?? []
        let denies = policies.contains { $0.string?.hasPrefix("deny") == true }
        if pair.wanted.deny != .nowhere, !denies {
            if pair.former.deny != .nowhere { found.append("the Deny of both templates is missing") }
            if !pair.former.allows, policies.contains("allow") { found.append("a new Allow lacks its Deny") }
        }
        return found
    }

    /// The patterns of the enabled rules whose queue exists.
    private func deliveringPatterns() throws -> String {
        let queues = (try bench.call(.sqs, "ListQueues")["QueueUrls"]?.array ?? []).compactMap(\.string).map {
            Self.prefix + ($0.split(separator: "/").last ?? "")
        }
        var patterns = ""
        for rule in (try bench.call(.events, "ListRules")["Rules"]?.array ?? []).compactMap(\.object) {
            let targets = try bench.call(.events, "ListTargetsByRule", "'Rule':'\(rule["Name"]?.string ?? "")'")[
                "Targets"
            ]
            let arns = (targets?.array ?? []).compactMap { $0.object?["Arn"]?.string }
            if rule["State"] == "ENABLED", arns.contains(where: queues.contains) {
                patterns += rule["EventPattern"]?.string ?? ""
            }
        }
        return patterns
    }
}
