import EventModel
import StackCalls
import StackResources
import Stacks
import Testing

/// Only a plan with one direction passes without `--accept-risks`, in one stack or in several.
@Suite struct SafeChangeTests {
    private static let queue = "Q SQS::Queue 'QueueName':'q'"
    private static let user = "U IAM::User 'UserName':'u'"
    private static let role = "\nR IAM::Role 'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"
    private static let function =
        role + "\nF Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@R.Arn"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func plan(_ resources: String, name: String = "app") throws -> StackPlan {
        try bench.engine().plan(try bench.request(resources, name: name))
    }

    private func rule(_ id: String, _ sources: String, to targets: String...) -> String {
        let list = targets.map { "{'Id':'\($0)','Arn':@\($0).Arn}" }.joined(separator: ",")
        return "\n\(id) Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[\(list)]"
    }

    private func document(_ statements: [String], principal: String = "") -> String {
        let all = statements.map { (statement: String) -> String in
            let words = statement.split(separator: " ")
            return "{'Effect':'\(words[0])',\(principal)'Action':'sqs:\(words[1])','Resource':'*'}"
        }
        return "'PolicyDocument':{'Version':'2012-10-17','Statement':[\(all.joined(separator: ","))]}"
    }

    private func policy(_ id: String, of user: String = "@U", _ statements: [String]) -> String {
        "\n\(id) IAM::Policy 'Users':[\(user)],'PolicyName':'\(id)',\(document(["Allow ListQueues"] + statements))"
    }

    @Test func newCodeMaySendToAnyRule() throws {
        try bench.deploy(Self.queue + Self.function + rule("A", "'x','y'", to: "Q", "F"))
        let narrowed = [rule("A", "'x'", to: "Q", "F"), rule("A", "'x','y'", to: "F")]
        for change in narrowed { #expect(try plan(Self.queue + Self.function + change).risks == []) }
        bench.scene.code.files["src"] = "two"
        for change in narrowed {
            let risks = try plan(Self.queue + Self.function + change).risks
            #expect(
                risks.contains { $0.hasPrefix("A stops matching some events while its possible senders change: F.") }
            )
        }
        #expect(try plan(Self.queue + Self.function + rule("A", "'x','y','z'", to: "Q", "F")).risks == [])
    }

    @Test func aRuleIsDeletedOnlyAfterTheInvocationsOfFormerCode() throws {
        let function = Self.function + ",'Timeout':60"
        try bench.deploy(Self.queue + function + rule("A", "'x'", to: "Q"))
        bench.scene.advance(by: .seconds(100))
        bench.scene.code.files["src"] = "two"
        let start = bench.scene.site().clock.elapsed
        try bench.deploy(Self.queue + function, consent: StackConsent(deletes: true))
        #expect(bench.scene.site().clock.elapsed - start > .seconds(60))
    }

    @Test func aRuleIsNotNarrowedWhileOneThatFeedsItIsNarrowedOrDeleted() throws {
        let common = Self.queue + Self.function + ",'Environment':{'Variables':{'BUS':'default'}}"
        try bench.deploy(common + rule("In", "'a','b'", to: "F") + rule("Out", "'x','y'", to: "Q"))
        for first in [rule("In", "'a'", to: "F"), ""] {
            #expect(try plan(common + first + rule("Out", "'x'", to: "Q")).risks.contains { $0.hasPrefix("Out stops") })
            #expect(try plan(common + first + rule("Out", "'x','y'", to: "Q")).risks == [])
        }
        #expect(try plan(common + rule("In", "'a','b','c'", to: "F", "Q") + rule("Out", "'x'", to: "Q")).risks == [])
    }

    private static let changes = ["+Allow", "+Deny", "-Allow", "-Deny"]

    @Test(arguments: changes, changes) func accessChangesInOneDirection(first: String, second: String) throws {
        func statements(_ change: String, _ action: String, isAfter: Bool) -> [String] {
            change.hasPrefix("+") == isAfter ? ["\(change.dropFirst()) \(action)"] : []
        }
        func resources(isAfter: Bool, isSplit: Bool) -> String {
            let one = statements(first, "SendMessage", isAfter: isAfter)
            let other = statements(second, "PurgeQueue", isAfter: isAfter)
            return Self.user + (isSplit ? policy("A", one) + policy("B", other) : policy("A", one + other))
        }
        let widening = [first, second].filter(["+Allow", "-Deny"].contains)
        let isRisk = widening.count == 1 && (first + second).contains("Deny")
        try bench.deploy(resources(isAfter: false, isSplit: true))
        #expect(try plan(resources(isAfter: true, isSplit: true)).risks.isEmpty != isRisk)
        try bench.deploy(resources(isAfter: false, isSplit: false))
        #expect(try plan(resources(isAfter: true, isSplit: false)).risks == [])
    }

    @Test func aPolicyComesAndGoesWithItsQueue() throws {
        func resources(_ id: String, granting action: String) -> String {
            Self.user + policy("A", ["Allow \(action)"])
                + "\n\(id) SQS::Queue\n\(id)Policy SQS::QueuePolicy 'Queues':[@\(id)],"
                + document(["Allow SendMessage", "Deny PurgeQueue"], principal: "'Principal':'*',")
        }
        try bench.deploy(resources("Q", granting: "SendMessage"), consent: StackConsent())
        try bench.deploy(resources("Next", granting: "ReceiveMessage"), consent: StackConsent(deletes: true))
        #expect(try bench.changes(resources("Next", granting: "ReceiveMessage")) == nil)
    }

    @Test(arguments: ["Allow", "Deny"]) func aManagedPolicyCountsAsADenyIfItMayHaveOne(effect: String) throws {
        let managed = "\nM IAM::ManagedPolicy \(document(["\(effect) PurgeQueue"]))"
        try bench.deploy(Self.user + managed + policy("A", []))
        let attached = Self.user + ",'ManagedPolicyArns':[@M]" + managed
        #expect(try plan(attached + policy("A", ["Allow SendMessage"])).risks.isEmpty == (effect == "Allow"))
        #expect(try plan(attached + policy("A", [])).risks == [])
    }

    @Test func aReplacedFunctionMayStillSendToAnyRule() throws {
        try bench.deploy(Self.queue + Self.function + ",'FunctionName':'f'" + rule("A", "'x'", to: "Q", "F"))
        let renamed = Self.queue + Self.function + ",'FunctionName':'g'"
        #expect(try plan(renamed + rule("A", "'x'", to: "Q", "F")).risks == [])
        #expect(try plan(renamed + rule("A", "'y'", to: "Q", "F")).risks.contains { $0.hasPrefix("A stops") })
    }

    @Test func aTargetIsExchangedOnlyWithoutNewCodeAndAfterTheFormerInvocations() throws {
        let common = Self.queue + "\nOther SQS::Queue" + Self.function + ",'Timeout':60"
        try bench.deploy(common + rule("A", "'x'", to: "Q"))
        bench.scene.code.files["src"] = "two"
        #expect(try plan(common + rule("A", "'x'", to: "Other")).risks.contains { $0.hasPrefix("A stops") })
        try bench.deploy(common + rule("A", "'x'", to: "Q", "Other"), consent: StackConsent())
        let start = bench.scene.site().clock.elapsed
        try bench.deploy(common + rule("A", "'x'", to: "Other"), consent: StackConsent())
        #expect(bench.scene.site().clock.elapsed - start > .seconds(55))
    }

    private func interrupt(after operation: String, _ command: () throws -> Void) {
        bench.scene.fault = { $0.operation == operation ? .diesAfter : nil }
        #expect(bench.failure(command) != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
    }

    @Test func whatAnInterruptedDeploymentHasCreatedIsInUse() throws {
        let common = Self.queue + Self.function
        interrupt(after: "PutTargets") { try bench.deploy(common + rule("A", "'x'", to: "Q", "F")) }
        #expect(try plan(common + rule("A", "'x'", to: "Q", "F")).risks == [])
        bench.scene.code.files["src"] = "two"
        #expect(try plan(common + rule("A", "'y'", to: "Q", "F")).risks.contains { $0.hasPrefix("A stops") })
    }

    @Test func soIsWhatAnInterruptedDeletionHasLeft() throws {
        let common = Self.queue + "\n" + Self.user
        let former = common + policy("A", ["Deny SendMessage"]) + policy("B", [])
        let rules = rule("First", "'x'", to: "Q")
        try bench.deploy(former + rules)
        interrupt(after: "RemoveTargets") { try bench.delete() }
        #expect(try plan(former + rules).risks == [])
        let moved = common + policy("A", []) + policy("B", ["Deny SendMessage"])
        #expect(try plan(moved + rules).risks.contains { $0.hasPrefix("The changes of A, B both restrict and widen") })
    }

    @Test func aFunctionLeavesARoleBeforeThatLosesADeny() throws {
        func resources(role: String, _ effect: String) -> String {
            Self.role.replacing("\nR ", with: "Next ") + Self.function.replacing("@R.Arn", with: "@\(role).Arn")
                + "\nD IAM::Policy 'Roles':[@R],'PolicyName':'d',\(document(["\(effect) SendMessage"]))"
        }
        try bench.deploy(resources(role: "R", "Deny"))
        #expect(try plan(resources(role: "Next", "Deny")).risks == [])
        #expect(try plan(resources(role: "Next", "Allow")).risks.contains { $0.contains("both restrict and widen") })
    }

    @Test func aBoundaryDeniesWhatItDoesNotAllow() throws {
        func resources(boundary: [String], granted: [String]) -> String {
            Self.user + ",'PermissionsBoundary':@M\nM IAM::ManagedPolicy \(document(["Allow ListQueues"] + boundary))"
                + policy("A", granted)
        }
        try bench.deploy(resources(boundary: [], granted: ["Allow SendMessage"]))
        #expect(try plan(resources(boundary: ["Allow SendMessage"], granted: [])).risks.count == 1)
    }

    @Test func aRenamedQueueTakesItsPolicyAlong() throws {
        func resources(_ name: String) -> String {
            "Q SQS::Queue 'QueueName':'\(name)'\nP SQS::QueuePolicy 'Queues':[@Q],"
                + document(["Allow SendMessage", "Deny PurgeQueue"], principal: "'Principal':'*',")
        }
        try bench.deploy(resources("a"))
        try bench.deploy(resources("b"), consent: StackConsent(deletes: true))
        #expect(try bench.attribute("Policy", of: "b")?.contains("Deny") == true)
    }

    @Test func policiesThatLimitEachOtherAreNotDeletedTogether() throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        let denying = policy("A", of: "'u'", ["Deny SendMessage"])
        try bench.deploy(denying + policy("B", of: "'u'", []))
        #expect(try bench.engine().planDeletion(of: "app").risks == [])
        try bench.deploy(denying + policy("B", of: "'u'", ["Deny PurgeQueue"]))
        let risks = try bench.engine().planDeletion(of: "app").risks
        #expect(risks.map { $0.hasPrefix("Several policies of AWS::IAM::User u") } == [true])
    }

    @Test(arguments: ["Policy 'PolicyName':'d',", "ManagedPolicy "])
    func aRoleLosesItsDenyOnlyWithConsentAndRegainsItIfItStays(type: String) throws {
        func denyCount() throws -> Int {
            try (bench.call(.iam, "ListRolePolicies", "'RoleName':'r'")["PolicyNames"]?.array?.count ?? 0)
                + (bench.call(.iam, "ListAttachedRolePolicies", "'RoleName':'r'")["AttachedPolicies"]?.array?.count ?? 0)
        }
        let resources = Self.role + ",'RoleName':'r'\nD IAM::\(type)'Roles':[@R],\(document(["Deny SendMessage"]))"
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':'D'"
        let failure = bench.failure { try bench.deploy(resources + failing, consent: StackConsent()) }
        #expect(failure.contains("its sessions would be without its Deny"), "\(failure)")
        #expect(try denyCount() == 1)
        try bench.deploy(resources, consent: StackConsent())
        #expect(try bench.engine().planDeletion(of: "app").risks.map { $0.hasPrefix("The role R must lose") } == [true])
        bench.scene.fault = { $0.operation == "DeleteRole" ? .refused : nil }
        #expect(bench.failure { try bench.delete() }.hasPrefix("incomplete"))
        #expect(try denyCount() == 1)
        bench.scene.clearFaults()
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aFullRuleExchangesTargetsOnlyWithConsent() throws {
        let ids = (1...5).map { "Q\($0)" }
        func resources(_ prefix: String) -> String {
            let targets = ids.map { "{'Id':'\(prefix)\($0)','Arn':@\($0).Arn}" }.joined(separator: ",")
            return ids.map { "\n\($0) SQS::Queue" }.joined()
                + "\nA Events::Rule 'EventPattern':{'source':['x']},'Targets':[\(targets)]"
        }
        try bench.deploy(resources("a"))
        bench.scene.fault = { call in
            #expect(call.operation != "RemoveTargets")
            return nil
        }
        let failure = bench.failure { try bench.deploy(resources("b"), consent: StackConsent()) }
        #expect(failure.hasPrefix("rolledBack") && failure.contains("--accept-risks"), "\(failure)")
        bench.scene.clearFaults()
        try bench.deploy(resources("b"))
        #expect(try bench.changes(resources("b")) == nil)
    }

    private func request(_ resources: String, secrets one: String, _ other: String) throws -> StackRequest {
        let secret = "{'Type':'String','NoEcho':true}"
        return try bench.request(
            resources,
            "'Parameters':{'S':\(secret),'T':\(secret)}",
            parameters: ["S": one, "T": other]
        )
    }

    @Test func aDenyWhoseSecretChangesIsRemovedAndAdded() throws {
        let resources =
            Self.user + policy("A", ["Deny ${S}"]).replacing("'sqs:${S}'", with: "@S")
            + policy("B", ["Deny ${T}"]).replacing("'sqs:${T}'", with: "@T")
        try bench.deploy(try request(resources, secrets: "sqs:PurgeQueue", "sqs:SendMessage"))
        let swapped = try request(resources, secrets: "sqs:SendMessage", "sqs:PurgeQueue")
        #expect(try bench.engine().plan(swapped).risks.contains { $0.hasPrefix("The changes of A, B both") })
        let granting = try request(
            resources.replacing("ListQueues", with: "ListQueueTags"),
            secrets: "sqs:PurgeQueue",
            "sqs:SendMessage"
        )
        #expect(try bench.engine().plan(granting).risks == [])
    }

    @Test func rulesWithASecretAreOrderedLikeOthers() throws {
        func request(_ first: String, _ second: String) throws -> StackRequest {
            let rules = rule("A", first, to: "Q") + rule("B", second, to: "Other")
            let resources =
                Self.queue + "\nOther SQS::Queue"
                + rules.replacing("{'source'", with: "{'detail-type':[@S,@T],'source'")
            return try self.request(resources, secrets: "hush", "quiet")
        }
        try bench.deploy(try request("'a','m'", "'b'"))
        #expect(try bench.changes(try request("'a','m'", "'b'")) == nil)
        // The former pattern is secret as a whole, so nothing tells which rule gives events up.
        #expect(
            try bench.engine().plan(try request("'a'", "'b','m'")).risks.contains { $0.hasPrefix("Events may move") }
        )
        #expect(try bench.engine().plan(try request("'a','m'", "'b','m'")).risks == [])
    }

    @Test(arguments: ["sqs:PurgeQueue", "sqs:DeleteQueue"]) func anEditAtASecretIsDriftAndItsDenyNeedsConsent(
        secret: String
    ) throws {
        let resources = Self.user + policy("A", ["Deny ${S}"]).replacing("'sqs:${S}'", with: "@S")
        try bench.deploy(try request(resources, secrets: "sqs:PurgeQueue", ""))
        #expect(try bench.changes(try request(resources, secrets: "sqs:PurgeQueue", "")) == nil)
        let edited = document(["Allow ListQueues", "Deny *"]).replacing("'PolicyDocument':", with: "").replacing(
            "'",
            with: "\\'"
        )
        try bench.call(.iam, "PutUserPolicy", "'UserName':'u','PolicyName':'A','PolicyDocument':'\(edited)'")
        #expect(
            try bench.engine().plan(try request(resources, secrets: secret, "")).changes.map(\.removesDeny) == [true]
        )
    }

    @Test func aDenyIsNotHiddenInASecretText() throws {
        let text = #"{\'Statement\':[{\'Effect\':\'Deny\',\'Action\':\'${S}\',\'Resource\':\'${T}\'}]}"#
        let resources =
            Self.user + "\nD IAM::Policy 'Users':[@U],'PolicyName':'d','PolicyDocument':{'Fn::Sub':'\(text)'}"
        let failure = bench.failure { try bench.deploy(try request(resources, secrets: "sqs:*", "*")) }
        #expect(failure.contains("must be written as an object"), "\(failure)")
    }

    @Test func theRepairOfADenyAddsIt() throws {
        let denying = policy("A", ["Deny SendMessage"])
        try bench.deploy(Self.user + denying + policy("B", []))
        let edited =
            #"{\'Version\':\'2012-10-17\',\'Statement\':[{\'Effect\':\'Allow\',\'Action\':\'sqs:ListQueues\',\'Resource\':\'*\'}]}"#
        try bench.call(.iam, "PutUserPolicy", "'UserName':'u','PolicyName':'A','PolicyDocument':'\(edited)'")
        #expect(try plan(Self.user + denying + policy("B", [])).risks == [])
        #expect(try plan(Self.user + denying + policy("B", ["Allow SendMessage"])).risks.count == 1)
    }

    @Test func aSkippedPolicyDoesNotLetItsQueueBeReplaced() throws {
        let denying =
            "\nP SQS::QueuePolicy 'Queues':[@Q]," + document(["Deny PurgeQueue"], principal: "'Principal':'*',")
        try bench.deploy(Self.queue + denying)
        let renamed = try bench.request("Q SQS::Queue 'QueueName':'other'" + denying, skips: ["P"])
        #expect(try bench.engine().plan(renamed).risks.contains { $0.hasPrefix("P is skipped") })
    }

    @Test func aRuleMovesFromAFunctionToItsAliasBesideAMapping() throws {
        let common =
            Self.queue + Self.function + "\nP IAM::Policy 'Roles':[@R],'PolicyName':'p',\(document(["Allow *"]))"
        let mapping = "\nM Lambda::EventSourceMapping 'EventSourceArn':@Q.Arn,'FunctionName':"
        try bench.deploy(common + rule("A", "'x'", to: "F") + mapping + "@F")
        let alias =
            "\nV Lambda::Version 'FunctionName':@F\nL Lambda::Alias 'FunctionName':@F,'FunctionVersion':@V.Version,'Name':'l'"
        let moved = common + alias + rule("A", "'x'", to: "F").replacing("@F.Arn", with: "@L") + mapping + "@L"
        #expect(try plan(moved).risks == [])
    }

    @Test func aNewTagPrecedesTheRemovalOfTheFormerOne() throws {
        func tagged(_ keys: String...) -> String {
            let tags = ",'Tags':[\(keys.map { "{'Key':'\($0)','Value':'1'}" }.joined(separator: ","))]"
            return Self.queue + tags + "\n" + Self.user + tags
        }
        try bench.deploy(tagged("lock"))
        var calls: [String] = []
        bench.scene.fault = { call in
            if call.operation.hasPrefix("Tag") || call.operation.hasPrefix("Untag") { calls.append(call.operation) }
            return nil
        }
        try bench.deploy(tagged("Lock"), consent: StackConsent())
        bench.scene.clearFaults()
        #expect(calls == ["TagQueue", "UntagQueue", "TagUser"])
        #expect(try bench.changes(tagged("Lock")) == nil)

        let condition = "'Action':'sqs:SendMessage','Condition':{'StringEquals':{'aws:ResourceTag/Lock':'1'}}"
        let deny = policy("D", ["Deny SendMessage"]).replacing("'Action':'sqs:SendMessage'", with: condition)
        try bench.deploy(tagged("Lock") + deny)
        #expect(try plan(tagged("other") + deny).risks.contains { $0.hasPrefix("A Deny may test the tags") })
        #expect(try plan(tagged("Lock", "other") + deny).risks == [])
    }

    @Test(arguments: ["CreateQueue", "PutUserPolicy"]) func aKilledCommandDoesNotClaimWhatOthersCreateLater(
        operation: String
    ) throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        let denying = policy("A", of: "'u'", ["Deny SendMessage"])
        let isReached = operation == "PutUserPolicy"
        bench.scene.fault = { $0.operation == operation ? (isReached ? .diesBefore : .diesAfter) : nil }
        #expect(bench.failure { try bench.deploy(Self.queue + denying + "|'DependsOn':'Q'") } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        try bench.deploy(try bench.request(denying, name: "other"))
        let deletion = try bench.engine().planDeletion(of: "app")
        #expect(
            deletion.risks.map { $0.hasPrefix("A command ended while it was creating A") } == (isReached ? [true] : [])
        )
        try bench.delete(abandoning: isReached ? ["A"] : [], consent: StackConsent(deletes: true))
        #expect(try bench.changes(try bench.request(denying, name: "other")) == nil)
    }

    @Test(arguments: 0..<5) func anAcceptedPlanIsAcceptedAgainWhereverItIsKilled(change: Int) throws {
        let mixed = document(["Allow SendMessage", "Deny PurgeQueue"], principal: "'Principal':'*',")
        func resources(isAfter: Bool) -> String {
            let name = isAfter ? "b" : "a"
            switch change {
            case 0: return "Q SQS::Queue 'QueueName':'\(name)'\nP SQS::QueuePolicy 'Queues':[@Q],\(mixed)"
            case 1: return "Q\(name) SQS::Queue\nP\(name) SQS::QueuePolicy 'Queues':[@Q\(name)],\(mixed)"
            case 2: return Self.user + policy("A", isAfter ? ["Allow *", "Deny PurgeQueue"] : ["Deny SendMessage"])
            case 3: return Self.queue + Self.function + rule("R" + name, isAfter ? "'y'" : "'x'", to: "Q", "F")
            default:
                return Self.user + "\n" + Self.queue + policy("A", isAfter ? ["Deny PurgeQueue"] : ["Allow *"])
                    + rule("R", "'\(name)'", to: "Q")
                    + (isAfter ? policy("B", []).replacing("Allow", with: "Deny") : "")
            }
        }
        var number = 0
        var writes = 0
        while writes >= number {
            try bench.deploy(resources(isAfter: false))
            number += 1
            writes = 0
            bench.scene.fault = { call in
                if !call.isRead { writes += 1 }
                return !call.isRead && writes == number ? .diesAfter : nil
            }
            _ = bench.failure { try bench.deploy(resources(isAfter: true)) }
            bench.scene.clearFaults()
            bench.scene.advance(by: EngineBench.lease + .seconds(1))
            #expect(try plan(resources(isAfter: true)).risks == [], "write \(number)")
            try bench.delete()
        }
        #expect(number > 3)
    }

    @Test(arguments: [false, true]) func aNewQueueIsClosedUntilItHasItsDeny(keepsDeny: Bool) throws {
        let denying =
            Self.queue + "\nP SQS::QueuePolicy 'Queues':[@Q],"
            + document(["Deny PurgeQueue"], principal: "'Principal':'*',")
        func send() throws { try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'m'") }
        interrupt(after: "CreateQueue") { try bench.deploy(denying) }
        #expect(bench.failure(send).contains("AccessDenied"))
        try bench.deploy(keepsDeny ? denying : Self.queue, consent: StackConsent())
        try send()
        #expect(try bench.attribute("Policy", of: "q")?.ranges(of: "Deny").count == (keepsDeny ? 1 : nil))
    }

    @Test func aClosedQueueCanBeTheTargetAndTheDeadLetterQueueOfARule() throws {
        let statements = document(
            ["Deny PurgeQueue"],
            principal: "'Principal':'*','Condition':{'ArnEquals':{'aws:SourceArn':@A.Arn}},"
        )
        let target = rule("A", "'x'", to: "Q").replacing("@Q.Arn", with: "@Q.Arn,'DeadLetterConfig':{'Arn':@Q.Arn}")
        try bench.deploy(
            Self.queue + target + "\nP SQS::QueuePolicy 'Queues':[@Q]," + statements,
            consent: StackConsent()
        )
        #expect(try bench.attribute("Policy", of: "q")?.ranges(of: "Deny").count == 1)
    }

    @Test(arguments: ["@Dead.Arn", "'arn:aws:sqs:us-east-1:111122223333:dead'"])
    func aNewQueueWithADenyCanBeTheDeadLetterQueueOfAnother(arn: String) throws {
        let resources =
            "Dead SQS::Queue 'QueueName':'dead'\n" + Self.queue
            + ",'RedrivePolicy':{'deadLetterTargetArn':\(arn),'maxReceiveCount':3}"
            + "\nP SQS::QueuePolicy 'Queues':[@Dead]," + document(["Deny PurgeQueue"], principal: "'Principal':'*',")
        try bench.deploy(resources, consent: StackConsent())
        #expect(try bench.changes(resources) == nil)
    }

    /// The risks of an app whose stacks `first` and `second` change in this order.
    private func risksOfApp(from former: [String], to wanted: [String]) throws -> [String] {
        let names = ["first", "second"]
        for (name, resources) in zip(names, former) { try bench.deploy(try bench.request(resources, name: name)) }
        return try zip(names, wanted).map { try plan($1, name: $0) }.withRisksOfSequence().flatMap(\.risks)
    }

    @Test(arguments: [false, true]) func aRuleMovesOnlyToAnEarlierStack(movesToLater: Bool) throws {
        let stacks = ["Q SQS::Queue" + rule("A", "'x'", to: "Q"), "Q SQS::Queue"]
        let former = movesToLater ? stacks : stacks.reversed()
        let risks = try risksOfApp(from: former, to: former.reversed())
        #expect(
            risks.map { $0.hasPrefix("first changes senders or rules before second") } == (movesToLater ? [true] : [])
        )
    }

    @Test(arguments: [false, true]) func aDenyMovesOnlyToAnEarlierStack(movesToLater: Bool) throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        func stack(_ id: String, denies: Bool) -> String { policy(id, of: "'u'", denies ? ["Deny SendMessage"] : []) }
        let risks = try risksOfApp(
            from: [stack("A", denies: movesToLater), stack("B", denies: !movesToLater)],
            to: [stack("A", denies: !movesToLater), stack("B", denies: movesToLater)]
        )
        #expect(
            risks.map { $0.hasPrefix("first changes access or resources before second") }
                == (movesToLater ? [true] : [])
        )
    }

    @Test(arguments: [false, true]) func aSenderFollowsTheRulesOfOtherStacks(isSenderFirst: Bool) throws {
        func stacks(_ value: String, matching sources: String) -> [String] {
            let sender = Self.function + ",'Environment':{'Variables':{'KIND':'\(value)'}}"
            let both = [sender, "Q SQS::Queue" + rule("A", sources, to: "Q")]
            return isSenderFirst ? both : both.reversed()
        }
        let risks = try risksOfApp(from: stacks("x", matching: "'x'"), to: stacks("y", matching: "'x','y'"))
        #expect(risks.isEmpty != isSenderFirst)
    }
}
