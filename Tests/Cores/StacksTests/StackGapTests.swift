import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// No order of a template lets a write open access before its Deny, or feed a bus before its rules.
@Suite struct StackGapTests {
    private static let user = "U IAM::User 'UserName':'u'"
    private static let queue = "Q SQS::Queue 'QueueName':'q'"
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private static func document(_ statements: [String], principal: String = "") -> String {
        let all = statements.map { (statement: String) -> String in
            let words = statement.split(separator: " ")
            return
                "{'Sid':'\(words[0] + words[1])','Effect':'\(words[0])',\(principal)'Action':'sqs:\(words[1])','Resource':'*'}"
        }
        return "'PolicyDocument':{'Version':'2012-10-17','Statement':[\(all.joined(separator: ","))]}"
    }

    private func policy(_ id: String, of holders: String = "'Users':[@U]", _ statements: String...) -> String {
        "\n\(id) IAM::Policy \(holders),'PolicyName':'\(id)',\(Self.document(statements))"
    }

    private func queuePolicy(_ id: String, of queues: String = "@Q", _ statements: String...) -> String {
        "\n\(id) SQS::QueuePolicy 'Queues':[\(queues)],\(Self.document(statements, principal: "'Principal':'*',"))"
    }

    private func function(role: String = "@R.Arn", _ more: String = "") -> String {
        "\nF Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':\(role)\(more)"
    }

    /// A rule that fails when it is created, which is after the rules that it names and all policies.
    private func failing(after needs: String = "") -> String {
        "\nBad Events::Rule 'EventBusName':'none','EventPattern':{'source':['x']}|'DependsOn':[\(needs)]"
    }

    private func risks(_ resources: String) throws -> [String] {
        try bench.engine().plan(try bench.request(resources)).risks
    }

    private func warnings(_ resources: String) throws -> [String] {
        let plan = try bench.engine().plan(try bench.request(resources))
        return plan.notes + plan.risks
    }

    /// What a deployment, with its rollback, does to these resources.
    private func history(of ids: String..., in resources: String) -> [String] {
        bench.progress = []
        _ = bench.failure { try bench.deploy(resources) }
        return bench.progress.compactMap { (event: StackProgress) -> String? in
            switch event {
            case .done(let action, let id, _) where ids.contains(id): "\(action.rawValue) \(id)"
            case .note(let text): ids.first { text.hasPrefix("Restored \($0) ") }.map { "restore \($0)" }
            default: nil
            }
        }
    }

    @Test func aDenyComesBeforeTheAllowThatItLimitsAndGoesAfterIt() throws {
        try bench.deploy(Self.queue)
        let both = Self.queue + queuePolicy("A", "Allow SendMessage") + queuePolicy("D", "Deny PurgeQueue")
        #expect(try warnings(both).map { $0.hasPrefix("The changes of A, D both restrict and widen") } == [true])
        #expect(history(of: "A", "D", in: both + failing()) == ["create D", "create A", "delete A", "delete D"])

        try bench.deploy(Self.queue + queuePolicy("Z", "Allow SendMessage") + queuePolicy("D", "Deny PurgeQueue"))
        #expect(history(of: "Z", "D", in: Self.queue) == ["delete Z", "delete D"])
    }

    @Test(arguments: [("A", "D"), ("Z", "D")])
    func updatesAndTheirRollbackKeepThatOrder(allow: String, deny: String) throws {
        let narrow = Self.user + policy(deny, "Deny PurgeQueue") + policy(allow, "Allow ListQueues")
        let wide = Self.user + policy(allow, "Allow ListQueues", "Allow SendMessage")
        let limited = wide + policy(deny, "Deny PurgeQueue", "Deny SendMessage")
        try bench.deploy(narrow)
        let expected = ["update \(deny)", "update \(allow)", "restore \(allow)", "restore \(deny)"]
        #expect(history(of: allow, deny, in: limited + failing()) == expected)
        try bench.deploy(limited)
        #expect(history(of: allow, deny, in: narrow) == ["update \(allow)", "update \(deny)"])
    }

    @Test func aRollbackDeletesANewAllowBeforeItRemovesADeny() throws {
        try bench.deploy(Self.user + policy("D", "Deny PurgeQueue"))
        let limited = Self.user + policy("A", "Allow SendMessage") + policy("D", "Deny PurgeQueue", "Deny SendMessage")
        #expect(history(of: "A", "D", in: limited + failing()) == ["update D", "create A", "delete A", "restore D"])
    }

    @Test func anIdentityGetsItsInlineAllowAfterADenyThatNamesIt() throws {
        try bench.deploy(Self.user)
        let inline = "\(Self.user),'Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]"
        #expect(history(of: "U", "D", in: inline + policy("D", "Deny SendMessage")) == ["create D", "update U"])
    }

    @Test func thePlanWarnsIfNoOrderIsSafe() throws {
        try bench.deploy(Self.user)
        let crossed =
            policy("A", "Allow SendMessage", "Deny PurgeQueue") + policy("B", "Allow PurgeQueue", "Deny SendMessage")
        #expect(try risks(Self.user + crossed).contains { $0.contains("The changes of A, B both restrict and widen") })

        try bench.deploy(
            Self.user + policy("A", "Allow SendMessage") + policy("D", "Allow ListQueues", "Deny SendMessage")
        )
        let found = try risks(Self.user + policy("D", "Allow ListQueues"))
        #expect(found.contains { $0.contains("The changes of A, D both restrict and widen") })
    }

    @Test func aReplacementIsUsedOnlyWithItsDenies() throws {
        func resources(_ name: String) -> String {
            "Dead SQS::Queue 'QueueName':'\(name)'\nR IAM::Role 'RoleName':'\(name)',\(Self.trust)" + function()
                + "\nQ SQS::Queue 'RedrivePolicy':{'deadLetterTargetArn':@Dead.Arn,'maxReceiveCount':1}"
                + queuePolicy("OfQueues", of: "@Dead,@Q", "Deny PurgeQueue")
                + policy("OfRole", of: "'Roles':[@R]", "Deny SendMessage")
        }
        try bench.deploy(resources("a"))
        #expect(try warnings(resources("b")).contains { $0.contains("are replaced or removed: Dead, R.") })
        let found = history(of: "Q", "F", "OfQueues", "OfRole", in: resources("b"))
        #expect(Set(found.prefix(2)) == ["update OfQueues", "update OfRole"])
        #expect(Set(found.dropFirst(2)) == ["update Q", "update F"])
    }

    /// The function both receives from the bus and sends to it.
    private func sender(to bus: String, through target: String = "@F.Arn", _ more: String = "") -> String {
        "B Events::EventBus 'Name':'\(bus)'\nR IAM::Role \(Self.trust)"
            + function(",'Environment':{'Variables':{'BUS':@B}}\(more)")
            + "\nIn Events::Rule 'EventBusName':@B,'EventPattern':{'source':['x']},'Targets':[{'Id':'t','Arn':\(target)}]"
            + "\nP Lambda::Permission 'FunctionName':\(target),'Action':'lambda:InvokeFunction',"
            + "'Principal':'events.amazonaws.com','SourceArn':@In.Arn"
    }

    @Test func aFunctionMovesToANewBusAfterItsRulesAndBackBeforeThem() throws {
        try bench.deploy(sender(to: "a"))
        #expect(try !risks(sender(to: "b")).contains { $0.hasPrefix("Because of") })
        let found = history(of: "F", "In", in: sender(to: "b") + failing(after: "'F'"))
        #expect(found == ["replace In", "update In", "update F", "restore F", "delete In"])
    }

    @Test func soDoesItsAlias() throws {
        func resources(_ bus: String) -> String {
            sender(to: bus, through: "@L") + "\nV\(bus) Lambda::Version 'FunctionName':@F"
                + "\nL Lambda::Alias 'Name':'live','FunctionName':@F,'FunctionVersion':@V\(bus).Version"
        }
        try bench.deploy(resources("a"))
        let found = history(of: "L", "In", in: resources("b") + failing(after: "'L'"))
        #expect(found == ["replace In", "update In", "update L", "restore L", "delete In"])
    }

    @Test func newCodeAloneStillPrecedesTheRulesThatInvokeIt() throws {
        try bench.deploy(sender(to: "a"))
        bench.scene.code.files["src"] = "two"
        let more =
            "\nMore Events::Rule 'EventBusName':@B,'EventPattern':{'source':['y']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        #expect(history(of: "F", "More", in: sender(to: "a") + more) == ["update F", "create More"])
    }

    @Test func whatInvokesANewFunctionWaitsForTheRulesOfItsBus() throws {
        let tick = "\nTick Events::Rule 'ScheduleExpression':'rate(1 minute)','Targets':[{'Id':'t','Arn':@F.Arn}]"
        #expect(history(of: "In", "Tick", in: sender(to: "a") + tick) == ["create In", "update In", "create Tick"])
    }

    @Test func eventsThatWaitForAFunctionAreMentioned() throws {
        try bench.deploy(sender(to: "a", ",'FunctionName':'f'"))
        let renamed = sender(to: "a", ",'FunctionName':'g'")
        #expect(try warnings(renamed).contains { $0.hasSuffix("are deleted or replaced: F, P.") })
        #expect(history(of: "F", in: renamed + failing(after: "'In'")) == ["replace F", "delete F"])
        #expect(bench.progress.contains { "\($0)".contains("waiting for the deleted function g.") })
    }

    @Test func anArchiveIsNarrowedAfterTheOneThatTakesOver() throws {
        func archive(_ id: String, _ sources: String) -> String {
            "\n\(id) Events::Archive 'SourceArn':@B.Arn,'EventPattern':{'source':[\(sources)]}"
        }
        let bus = "B Events::EventBus 'Name':'b'"
        try bench.deploy(bus + archive("All", "'x','y'"))
        let split = bus + archive("All", "'x'") + archive("Part", "'y'")
        // The rollback keeps the new archive, whose count may lag.
        #expect(history(of: "All", "Part", in: split + failing()) == ["create Part", "update All", "restore All"])
    }

    @Test func anAliasDoesNotLeaveItsUsersOnAFormerKey() throws {
        func resources(key: String, alias: String) -> String {
            "\(key) KMS::Key\nA KMS::Alias 'AliasName':'alias/\(alias)','TargetKeyId':@\(key)"
                + "\n\(Self.queue),'KmsMasterKeyId':@A"
        }
        try bench.deploy(resources(key: "First", alias: "a"))
        let refusal = bench.failure { try bench.deploy(resources(key: "Second", alias: "a")) }
        #expect(refusal.contains("A: it cannot point to another key, because these would keep the former one: Q."))
        try bench.deploy(resources(key: "Second", alias: "b"))
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'m'")
    }

    @Test func aRollbackMovesASenderBackBeforeItDeletesItsGrant() throws {
        func rule(to queue: String) -> String {
            "\nR Events::Rule 'EventPattern':{'source':['x']},'Targets':[{'Id':'t','Arn':@\(queue).Arn}]"
        }
        let both = Self.user + "\n" + Self.queue
        try bench.deploy(both + rule(to: "Q") + policy("D", "Deny PurgeQueue"))
        let moved =
            both + "\nNew SQS::Queue" + rule(to: "New") + queuePolicy("A", of: "@New", "Allow SendMessage")
            + policy("D", "Deny PurgeQueue", "Deny SendMessage")
        let found = history(of: "A", "D", "R", in: moved + failing(after: "'R'"))
        #expect(Array(found.suffix(3)) == ["restore R", "delete A", "restore D"])
    }

    @Test func aRollbackDeletesARoleBeforeItsManagedPolicy() throws {
        try bench.deploy(Self.user + policy("D", "Deny PurgeQueue"))
        let more =
            "\nM IAM::ManagedPolicy \(Self.document(["Allow SendMessage"]))\nR IAM::Role 'ManagedPolicyArns':[@M],\(Self.trust)"
        let resources = Self.user + policy("D", "Deny PurgeQueue", "Deny SendMessage") + more + failing()
        #expect(bench.failure { try bench.deploy(resources) }.hasPrefix("rolledBack"))
    }

    @Test func otherSendersStillWaitForAFunctionThatMoves() throws {
        try bench.deploy(sender(to: "a"))
        let more =
            "\nMore Events::Rule 'EventPattern':{'source':['y']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        #expect(history(of: "F", "More", in: sender(to: "b") + more) == ["update F", "create More"])
    }

    /// The calls of a deployment that have one of these operations.
    private func calls(_ operations: String..., in resources: String) -> [StackScene.Call] {
        let start = bench.scene.callCount
        _ = bench.failure { try bench.deploy(resources) }
        return bench.scene.calls[start...].filter { call in operations.contains { call.operation.hasPrefix($0) } }
    }

    @Test func anIdentityGetsItsAttachmentsBeforeAnInlineAllow() throws {
        let managed = "\nM IAM::ManagedPolicy \(Self.document(["Deny SendMessage"]))"
        let rights = ",'ManagedPolicyArns':[@M],'Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]"
        try bench.deploy(Self.user + managed)
        let resources = Self.user + rights + managed + "\nR IAM::Role \(Self.trust)" + rights
        let found = calls("Attach", "PutUser", "PutRole", in: resources).map(\.operation)
        #expect(found.filter { $0.contains("User") } == ["AttachUserPolicy", "PutUserPolicy"])
        #expect(found.filter { $0.contains("Role") } == ["AttachRolePolicy", "PutRolePolicy"])
    }

    @Test func aQueueGetsItsKeyAfterItsSendersGetThePermission() throws {
        func user(_ resources: String) -> String {
            "\n\(Self.user),'Policies':[{'PolicyName':'a','PolicyDocument':{'Version':'2012-10-17','Statement':"
                + "[{'Effect':'Allow','Action':'*','Resource':[\(resources)]}]}}]"
        }
        try bench.deploy(Self.queue + user("@Q.Arn"))
        let keyed = Self.queue + ",'KmsMasterKeyId':@K.Arn\nK KMS::Key" + user("@Q.Arn,@K.Arn")
        #expect(history(of: "Q", "U", in: keyed) == ["update U", "update Q"])
    }

    private func filtered(_ sources: String...) -> String {
        let filters = sources.map { #"{'Pattern':'{\"body\":{\"source\":[\"\#($0)\"]}}'}"# }.joined(separator: ",")
        return Self.queue + "\nOut SQS::Queue\nR IAM::Role \(Self.trust.replacing("lambda.", with: "pipes."))"
            + ",'Policies':[{'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("sqs:*"))}]"
            + "\nA Events::Rule 'EventPattern':{'source':['\(sources[0])']},'Targets':[{'Id':'t','Arn':@Q.Arn}]"
            + "\nP Pipes::Pipe 'Name':'p','RoleArn':@R.Arn,'Source':@Q.Arn,'Target':@Out.Arn,"
            + "'SourceParameters':{'FilterCriteria':{'Filters':[\(filters)]}}"
    }

    @Test func aPipeHasBothFiltersWhileItsSendersChange() throws {
        func writes(_ resources: String) -> [String] {
            calls("PUT /v1/pipes", "PutRule", in: resources).map { (call: StackScene.Call) -> String in
                let body = String(decoding: call.request.content, as: UTF8.self)
                let sources = ["former", "later"].filter(body.contains).joined(separator: "+")
                return (call.service == .pipes ? "pipe " : "rule ") + sources
            }
        }
        try bench.deploy(filtered("former"))
        let failed = writes(filtered("later") + failing(after: "'A','P'"))
        #expect(failed == ["pipe former+later", "rule later", "rule ", "rule former", "pipe former"])
        #expect(writes(filtered("later")) == ["pipe former+later", "rule later", "pipe later"])
        #expect(try bench.changes(filtered("later")) == nil)
        #expect(try risks(filtered("a", "b", "c", "d", "e")).contains { $0.hasPrefix("P cannot have both") })
    }

    @Test func thePlanWarnsOfDeniesThatTestWhatChanges() throws {
        func resources(path: String, bus: String) -> String {
            "\(Self.user),'Path':'\(path)'\nB Events::EventBus 'Name':'\(bus)'"
                + "\nD IAM::Policy 'Users':[@U],'PolicyName':'d','PolicyDocument':{'Version':'2012-10-17','Statement':"
                + "[{'Effect':'Deny','Action':'events:PutRule','Resource':{'Fn::Sub':'arn:aws:events:*:*:rule/${B}/*'}}]}"
        }
        try bench.deploy(resources(path: "/", bus: "a"))
        bench.accepts = []
        #expect(try risks(resources(path: "/team/", bus: "a")).contains { $0.contains("the present Path of U") })
        #expect(try risks(resources(path: "/", bus: "b")).contains { $0.contains("are replaced or removed: B.") })
    }

    @Test func aPolicyWaitsForTheNewARNOfAUser() throws {
        try bench.deploy(Self.user + "\n" + Self.queue)
        let moved =
            "\(Self.user),'Path':'/team/','Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]\n"
            + Self.queue
            + queuePolicy("D", "Deny SendMessage").replacing("'Principal':'*'", with: "'Principal':{'AWS':@U.Arn}")
        #expect(try risks(moved).contains { $0.contains("The changes of D, U both restrict and widen") })
        try bench.deploy(moved)
        #expect(try bench.attribute("Policy", of: "q")?.contains("user/team/u") == true)
    }

    @Test func anInlineDenyIsLiftedAfterTheOtherInlinePoliciesChange() throws {
        func user(_ limits: [String], _ grants: [String]) -> String {
            "\(Self.user),'Policies':[{'PolicyName':'limits',\(Self.document(limits))},{'PolicyName':'grants',\(Self.document(grants))}]"
        }
        func order(_ resources: String) -> [Bool] {
            calls("PutUserPolicy", in: resources).map {
                String(decoding: $0.request.content, as: UTF8.self).contains("limits")
            }
        }
        let wide = user(["Deny PurgeQueue", "Deny DeleteQueue"], ["Allow SendMessage", "Allow PurgeQueue"])
        try bench.deploy(wide)
        #expect(order(user(["Deny DeleteQueue"], ["Allow SendMessage"])) == [false, true])
        #expect(order(wide) == [true, false])
    }

    @Test func formerFiltersDoNotSelectForNewParameters() throws {
        try bench.deploy(filtered("former"))
        let reshaped = filtered("later") + ",'TargetParameters':{'InputTemplate':'later'}"
        #expect(try risks(reshaped).contains { $0.hasPrefix("P cannot have both") })
    }

    @Test func anInvalidFilterOfAMappingIsRefusedByThePlan() throws {
        let mapping =
            "\nM Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn,"
            + "'FilterCriteria':{'Filters':[{'Pattern':'[]'}]}"
        let resources = Self.queue + "\nR IAM::Role \(Self.trust)" + function() + mapping
        #expect(bench.failure { _ = try warnings(resources) }.contains("M: "))
    }

    @Test func anAllowThatMovesIsAddedBeforeItIsRemoved() throws {
        let inline = "\(Self.user),'Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]"
        try bench.deploy(inline)
        #expect(history(of: "U", "P", in: Self.user + policy("P", "Allow SendMessage")) == ["create P", "update U"])
    }

    @Test func thePlanWarnsOfAReplacedPipeWithOtherFilters() throws {
        func renamed(_ source: String) -> String { filtered(source).replacing("'Name':'p'", with: "'Name':'other'") }
        try bench.deploy(filtered("former"))
        #expect(try warnings(renamed("former")) == [])
        #expect(try risks(renamed("later")).contains { $0.hasPrefix("The new P and the former P read one queue") })
    }

    @Test(arguments: ["Allow", "Deny"])
    func aRollbackRestoresThePatternThenTheCodeAndThenItsRole(effect: String) throws {
        func resources(_ statements: [String], sources: String) -> String {
            "R IAM::Role \(Self.trust),'Policies':[{'PolicyName':'a',\(Self.document(statements))}]" + function()
                + "\nIn Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        }
        try bench.deploy(resources(["Allow ListQueues"], sources: "'a'"))
        bench.scene.code.files["src"] = "two"
        let last = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':'In'"
        let changed = resources(["Allow ListQueues", "\(effect) SendMessage"], sources: "'a','b'") + last
        let expected = ["update R", "update F", "update In", "restore In", "restore F", "restore R"]
        #expect(history(of: "R", "F", "In", in: changed) == expected)
    }

    @Test func aRollbackDeletesNewDestinationsAfterTheRulesLeave() throws {
        func resources(through target: String) -> String {
            Self.queue
                + "\nR IAM::Role \(Self.trust),'Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]"
                + function() + "\nV Lambda::Version 'FunctionName':@F"
                + "\nIn Events::Rule 'EventPattern':{'source':['x']},'Targets':[{'Id':'t','Arn':\(target)}]"
        }
        try bench.deploy(resources(through: "@F.Arn"))
        let config =
            "\nC Lambda::EventInvokeConfig 'FunctionName':@F,'Qualifier':@V.Version,"
            + "'DestinationConfig':{'OnSuccess':{'Destination':@Q.Arn}}"
        let found = history(of: "C", "In", in: resources(through: "@V") + config + failing(after: "'In'"))
        #expect(found == ["create C", "update In", "restore In", "delete C"])
    }

    @Test func thePlanWarnsIfCodeChangesWithTheResponseTypeOfItsMapping() throws {
        let resources =
            Self.queue
            + "\nR IAM::Role \(Self.trust),'Policies':[{'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("sqs:*"))}]"
            + function() + "\nM Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn"
        try bench.deploy(resources)
        let reporting = resources + ",'FunctionResponseTypes':['ReportBatchItemFailures']"
        #expect(try warnings(reporting) == [])
        bench.scene.code.files["src"] = "two"
        #expect(try risks(reporting).contains { $0.hasPrefix("M and a function do not change at the same moment.") })
        let moved = "Other SQS::Queue\n" + reporting.replacing("@Q.Arn", with: "@Other.Arn")
        #expect(try risks(moved).contains { $0.hasPrefix("M and a function do not change at the same moment.") })
    }

    @Test func aRuleReturnsAfterItsGrantsAndItsProducerAndWithoutANewDeny() throws {
        func resources(_ policy: String, sources: String) -> String {
            Self.queue + "\nR IAM::Role \(Self.trust)" + function() + policy
                + "\nIn Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@Q.Arn}]"
        }
        let last = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':'In'"
        try bench.deploy(resources(queuePolicy("P", "Allow SendMessage", "Allow ListQueueTags"), sources: "'a'"))
        bench.scene.code.files["src"] = "two"
        let denying = queuePolicy("P", "Allow SendMessage", "Allow ListQueueTags", "Deny SendMessage")
        for policy in [queuePolicy("P", "Allow ListQueueTags"), denying] {
            let found = history(of: "P", "F", "In", in: resources(policy, sources: "'a','b'") + last)
            #expect(found.count == 6 && found.last == "restore In", "\(found)")
        }
    }

    @Test func consumersThatNameTheirNewBusGetNoWarning() throws {
        let more =
            "\nMore Events::Rule 'EventBusName':@B,'EventPattern':{'source':['y']},'Targets':[{'Id':'t','Arn':@F.Arn}]"
        #expect(try warnings(sender(to: "a") + more) == [])
    }

    /// Kills a deployment after its last write of this kind.
    private func kill(_ resources: String, after operation: String, count: Int = 1) {
        var seen = 0
        bench.scene.fault = { call in
            if call.operation == operation { seen += 1 }
            return seen == count ? .diesAfter : nil
        }
        #expect(bench.failure { try bench.deploy(resources) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
    }

    @Test func theFormerTemplateKeepsTheOrderAfterAnInterruption() throws {
        let wide =
            Self.user + policy("A", "Allow ListQueues", "Allow SendMessage")
            + policy("D", "Deny PurgeQueue", "Deny SendMessage")
        try bench.deploy(wide)
        kill(
            Self.user + policy("A", "Allow ListQueues") + policy("D", "Deny PurgeQueue"),
            after: "PutUserPolicy",
            count: 2
        )
        #expect(history(of: "A", "D", in: wide) == ["update D", "update A"])
        try bench.delete()

        try bench.deploy(filtered("former"))
        kill(filtered("later"), after: "PutRule")
        #expect(history(of: "A", "P", in: filtered("former")) == ["update A", "update P"])
        #expect(try bench.changes(filtered("former")) == nil)
    }

    @Test(arguments: ["@Guard,@Work", "@Work,@Guard"])
    func aPolicyWithADenyIsAttachedFirstAndDetachedLast(list: String) throws {
        let policies =
            "Guard IAM::ManagedPolicy 'ManagedPolicyName':'guard',\(Self.document(["Deny SendMessage"]))"
            + "\nWork IAM::ManagedPolicy \(Self.document(["Allow SendMessage"]))"
        func order(_ role: String) -> [Bool] {
            calls("Attach", "Detach", in: policies + role).map {
                String(decoding: $0.request.content, as: UTF8.self).contains("guard")
            }
        }
        let role = "\nR IAM::Role \(Self.trust)"
        let attached = role + ",'ManagedPolicyArns':[\(list)]"
        #expect(
            [attached, role, attached, ""].map(order) == [
                [true, false], [false, true], [true, false], [false, true],
            ]
        )
    }

    @Test func aRollbackDeletesANewAllowBeforeItDetachesAPolicy() throws {
        let managed = "\nM IAM::ManagedPolicy \(Self.document(["Deny SendMessage"]))"
        try bench.deploy(Self.user + managed)
        let limited = Self.user + ",'ManagedPolicyArns':[@M]" + managed + policy("A", "Allow SendMessage")
        #expect(history(of: "A", "U", in: limited + failing()) == ["update U", "create A", "delete A", "restore U"])
    }
}
