import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// What deployments and deletions do to resources, also to those that others have changed.
@Suite struct StackDeploymentTests {
    private let bench: EngineBench
    private static let pattern = "'EventPattern':{'source':['s']}"
    private static let grant =
        "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sqs:SendMessage'"

    init() throws { bench = try EngineBench() }

    private static func routing(to queues: [String], policy: String = "Policy") -> String {
        let targets = queues.map { "{'Id':'\($0)','Arn':@\($0).Arn}" }.joined(separator: ",")
        let condition = "'Condition':{'ArnEquals':{'aws:SourceArn':@Rule.Arn}}"
        let lines = queues.flatMap {
            [
                "\($0) SQS::Queue 'QueueName':'\($0)'",
                "\(policy)\($0) SQS::QueuePolicy 'Queues':[@\($0)],"
                    + "'PolicyDocument':{'Statement':[{\(grant),'Resource':@\($0).Arn,\(condition)}]}",
            ]
        }
        return (["Rule Events::Rule \(pattern),'Name':'r','Targets':[\(targets)]"] + lines).joined(separator: "\n")
    }

    private func send(to queue: String) throws {
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url(queue)),'MessageBody':'m'")
    }

    @Test func aRuleDeliversNothingBeforeItsPoliciesExist() throws {
        var early: [String] = []
        bench.scene.fault = { [bench] _ in
            let isEnabled = (try? bench.call(.events, "DescribeRule", "'Name':'r'"))?["State"] == "ENABLED"
            let targets = (try? bench.call(.events, "ListTargetsByRule", "'Rule':'r'"))?["Targets"]?.array ?? []
            let queues = isEnabled ? targets.compactMap { $0.object?["Id"]?.string } : []
            early += queues.filter { ((try? bench.attribute("Policy", of: $0)) ?? "").isEmpty }
            return nil
        }
        defer { bench.scene.clearFaults() }
        try bench.deploy(Self.routing(to: ["A"]))
        try bench.deploy(Self.routing(to: ["A", "B"]))
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'s','DetailType':'t','Detail':'{}'}]")
        bench.scene.advance(by: .seconds(1))
        #expect(try ["A", "B"].map { try bench.attribute("ApproximateNumberOfMessages", of: $0) } == ["1", "1"])
        try bench.delete()
        #expect(try early == [] && bench.inventory() == [])
    }

    @Test func driftIsRepairedAndWhatWasDeletedIsCreatedAgain() throws {
        var request = try bench.request(Self.routing(to: ["A"]))
        request.tags = [StackTag(key: "team", value: "x")]
        try bench.deploy(request)
        request.tags = nil
        try bench.call(.events, "DisableRule", "'Name':'r'")
        try bench.call(.sqs, "DeleteQueue", EngineBench.url("A"))
        let plan = try bench.engine().plan(request)
        #expect(
            plan.changes.map { "\($0.action) \($0.logicalID) \($0.drift)" } == [
                "create A []", "create PolicyA []", #"update Rule ["State"]"#,
            ]
        )
        try bench.deploy(request, consent: StackConsent())
        #expect(try bench.call(.events, "DescribeRule", "'Name':'r'")["State"] == "DISABLED")
        try bench.deploy(request, consent: StackConsent(acceptsRisks: true))
        #expect(try bench.call(.sqs, "ListQueueTags", EngineBench.url("A"))["Tags"]?.object?["team"] == "x")
        let start = bench.scene.callCount
        try bench.deploy(request)
        #expect(bench.scene.calls[start...].allSatisfy { $0.isRead })
        #expect(try bench.engine().show("app").resources.map(\.state) == ["deployed", "deployed", "deployed"])
    }

    @Test func whatSomebodyHasRecreatedIsNeitherChangedNorDeleted() throws {
        let source = "'SourceArn':'arn:aws:events:us-east-1:111122223333:event-bus/default'"
        let resources = Self.routing(to: ["A"]) + "\nArchive Events::Archive 'ArchiveName':'x',\(source)"
        try bench.deploy(resources)
        let policy = try #require(try bench.attribute("Policy", of: "A"))
        try bench.call(.sqs, "DeleteQueue", EngineBench.url("A"))
        try bench.call(.events, "DeleteArchive", "'ArchiveName':'x'")
        bench.scene.advance(by: .seconds(2))
        try bench.scene.call(
            .sqs,
            "CreateQueue",
            ["QueueName": "A", "Attributes": .object(["Policy": .string(policy)])]
        )
        try bench.call(.events, "CreateArchive", "'ArchiveName':'x','Event\(source.dropFirst())")
        let refusal = bench.failure { try bench.deploy(resources) }
        #expect(
            refusal.contains("Queue A exists already") && refusal.contains("Archive x exists already"),
            "\(refusal)"
        )
        try bench.delete()
        #expect(try bench.inventory() == ["A", "x"] && bench.attribute("Policy", of: "A") == policy)
    }

    @Test func aPolicyOutsideTheStackIsItsOwnOnlyWhileUnchanged() throws {
        func document(_ effect: String, _ more: String) -> String {
            "'Version':'2012-10-17','Statement':[{'Sid':'s','Effect':'\(effect)',\(more)}]"
        }
        func put(_ service: StackService, _ operation: String, _ input: String, _ field: String, _ text: String) throws
        {
            var fields = try EngineBench.json(input)
            fields[field] = .string(JSONValue.object(try EngineBench.json(text)).text)
            try bench.scene.call(service, operation, fields)
        }
        let principal = "'Principal':{'Service':'events.amazonaws.com'}"
        let trust = document("Allow", "\(principal),'Action':'sts:AssumeRole'")
        let inline = "'Action':'sqs:*','Resource':'*'"
        let logs = "\(principal),'Action':'logs:*','Resource':'*'"
        let bus = "'Principal':'*','Action':'events:PutEvents','Resource':'*'"
        try put(.iam, "CreateRole", "'RoleName':'outside'", "AssumeRolePolicyDocument", trust)
        let resources = """
            Role IAM::Role 'RoleName':'own','AssumeRolePolicyDocument':{\(trust)}
            Own IAM::Policy 'PolicyName':'p','Roles':[@Role],'PolicyDocument':{\(document("Allow", inline))}
            Outside IAM::Policy 'PolicyName':'p','Roles':['outside'],'PolicyDocument':{\(document("Allow", inline))}
            Logs Logs::ResourcePolicy 'PolicyName':'p','PolicyDocument':{\(document("Allow", logs))}
            Bus Events::EventBusPolicy 'StatementId':'s','Action':'events:PutEvents','Principal':'444455556666'
            """
        try bench.deploy(resources)
        try put(.iam, "PutRolePolicy", "'RoleName':'own','PolicyName':'p'", "PolicyDocument", document("Deny", inline))
        #expect(try bench.changes(resources) == ["update Own"])
        try put(
            .iam,
            "PutRolePolicy",
            "'RoleName':'outside','PolicyName':'p'",
            "PolicyDocument",
            document("Deny", inline)
        )
        try put(.logs, "PutResourcePolicy", "'policyName':'p'", "policyDocument", document("Deny", logs))
        try put(.events, "PutPermission", "", "Policy", document("Deny", bus))
        let refusal = bench.failure { try bench.deploy(resources) }
        #expect(refusal.ranges(of: "cannot be recognized").count == 3, "\(refusal)")
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == ["outside", "p", "the policy of the default bus"])
        #expect(try bench.call(.iam, "ListRolePolicies", "'RoleName':'outside'")["PolicyNames"]?.array == ["p"])
    }

    @Test func aDenyWithTheSameSidIsNotOverwritten() throws {
        let resources = """
            Q SQS::Queue 'QueueName':'q'
            P SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[{'Sid':'s',\(Self.grant),'Resource':'*'}]}
            """
        try bench.deploy(resources)
        let rival =
            "P SQS::QueuePolicy 'Queues':['q'],'PolicyDocument':{'Statement':[{'Sid':'s',\(Self.grant),'Resource':'*'}]}"
        let refusal = bench.failure { try bench.deploy(try bench.request(rival, name: "rival")) }
        #expect(refusal.contains("queue q has one of these statements already: s."), "\(refusal)")
        let deny = try #require(try bench.attribute("Policy", of: "q")).replacing("Allow", with: "Deny")
        var input = try EngineBench.json(EngineBench.url("q"))
        input["Attributes"] = .object(["Policy": .string(deny)])
        try bench.scene.call(.sqs, "SetQueueAttributes", input)
        #expect(bench.failure { try bench.deploy(resources) }.contains("has not added"))
        #expect(try bench.attribute("Policy", of: "q") == deny)
    }

    @Test func thePlanSaysWhatARetainedResourceLoses() throws {
        try bench.deploy(
            """
            Bus Events::EventBus 'Name':'b'
            Archive Events::Archive 'ArchiveName':'a','SourceArn':@Bus.Arn|'DeletionPolicy':'Retain'
            Dead SQS::Queue
            Q SQS::Queue 'QueueName':'q','RedrivePolicy':{'deadLetterTargetArn':@Dead.Arn,'maxReceiveCount':1}|'DeletionPolicy':'Retain'
            """
        )
        let failures = [bench.failure { try bench.delete() }, bench.failure { try bench.deploy("Dead SQS::Queue") }]
        #expect(failures.allSatisfy { $0.contains("Archive is retained in it (--abandon Bus)") }, "\(failures)")
        let notes = try bench.engine().planDeletion(of: "app", abandoning: ["Bus"]).notes
        #expect(notes == ["Q stays, but Dead, which it depends on, is deleted."])
        bench.scene.fault = { $0.service == .sqs ? .refused : nil }
        let blind = bench.failure { try bench.delete(abandoning: ["Bus"]) }
        #expect(blind.contains("--abandon Dead") && !blind.contains("--skip"), "\(blind)")
    }

    @Test func dependsOnWaitsForTheUpdateOfARule() throws {
        let rule = "Rule Events::Rule \(Self.pattern),'Description':"
        try bench.deploy(rule + "'1'")
        bench.progress = []
        bench.scene.fault = { $0.operation == "SetQueueAttributes" ? .refused : nil }
        let resources = """
            \(rule)'2'
            Archive Events::Archive 'SourceArn':'arn:aws:events:us-east-1:111122223333:event-bus/default'|'DependsOn':'Rule'
            Q SQS::Queue |'DependsOn':['Archive']
            P SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[{\(Self.grant),'Resource':'*'}]}
            """
        #expect(bench.failure { try bench.deploy(resources) }.hasPrefix("rolledBack"))
        let done = bench.progress.compactMap {
            if case .done(let action, let id, _) = $0 { "\(action) \(id)" } else { nil }
        }
        // The policy was never made, so no deletion of it is reported.
        #expect(done == ["update Rule", "create Archive", "create Q", "delete Q", "delete Archive"])
    }

    @Test func aNameThatIsTakenAfterThePlanFailsTheDeployment() throws {
        let engine = bench.engine()
        let plan = try engine.plan(try bench.request(Self.routing(to: ["A"])))
        try bench.call(.events, "PutRule", "'Name':'r','ScheduleExpression':'rate(1 day)'")
        #expect(bench.failure { _ = try engine.apply(plan, consent: EngineBench.all) }.hasPrefix("rolledBack"))
        #expect(
            try bench.inventory() == ["r"] && bench.call(.events, "DescribeRule", "'Name':'r'")["EventPattern"] == nil
        )
    }

    @Test func dataNeedsItsOwnConsentUntilTheLastMoment() throws {
        let deletes = StackConsent(deletes: true)
        try bench.deploy("Dead SQS::Queue 'QueueName':'d'\nQ SQS::Queue 'QueueName':'q'|'DependsOn':'Dead'")
        let engine = bench.engine()
        let plan = try engine.planDeletion(of: "app")
        try send(to: "q")
        let late = bench.failure { _ = try engine.apply(plan, consent: deletes) }
        #expect(late.hasPrefix("incomplete") && late.contains("Q (q) is not deleted: it holds 1 message"), "\(late)")
        #expect(bench.failure { try bench.delete(consent: deletes) }.hasPrefix("needsConsent"))
        #expect(try bench.inventory() == ["app", "d", "q"])

        bench.scene.fault = { [bench] call in
            guard call.operation == "PutRule" else { return nil }
            _ = try? bench.call(.sqs, "SendMessage", "\(EngineBench.url("new")),'MessageBody':'m'")
            return .refused
        }
        let resources =
            "Q SQS::Queue 'QueueName':'q'\nNew SQS::Queue 'QueueName':'new'\nR Events::Rule 'Name':'r',\(Self.pattern)"
        let rollback = bench.failure { try bench.deploy(resources, consent: EngineBench.all) }
        #expect(rollback.hasPrefix("incomplete") && rollback.contains("New (new) is not deleted"), "\(rollback)")
        bench.scene.clearFaults()
        try bench.deploy(resources, consent: deletes)
        #expect(try ["q", "new"].map { try bench.attribute("ApproximateNumberOfMessages", of: $0) } == ["1", "1"])
        try bench.delete(abandoning: ["New"])
        #expect(try bench.inventory() == ["new"])
    }

    @Test func policiesRetainResources() throws {
        let retained = """
            Kept SQS::Queue 'QueueName':'kept'|'DeletionPolicy':'Retain'
            Later SQS::Queue 'QueueName':'later'|'DeletionPolicy':'RetainExceptOnCreate'
            """
        bench.scene.fault = { $0.operation == "PutRule" ? .refused : nil }
        #expect(
            bench.failure { try bench.deploy(retained + "\nR Events::Rule \(Self.pattern)") }.hasPrefix("rolledBack")
        )
        #expect(try bench.inventory() == ["app", "kept"])
        try bench.deploy(retained + "\nQ SQS::Queue 'QueueName':'q1'")
        try bench.deploy("Q SQS::Queue 'QueueName':'q2'|'UpdateReplacePolicy':'Retain'")
        #expect(try bench.inventory() == ["app", "kept", "later", "q1", "q2"])
        #expect(try bench.changes(retained) == ["update Kept", "update Later", "delete Q"])
        try bench.deploy(retained)
        try bench.delete()
        #expect(try bench.inventory() == ["kept", "later", "q1"])
        #expect(
            bench.failure { try bench.deploy(retained) }.contains("exists already"),
            "a new stack has not made them"
        )
    }

    @Test func aNewLogicalIDKeepsTheResourceOfTheSameName() throws {
        try bench.deploy(Self.routing(to: ["A"]) + "\nOld SQS::Queue 'QueueName':'q'")
        try send(to: "q")
        let renamed = Self.routing(to: ["A"], policy: "Grant") + "\nNew SQS::Queue 'QueueName':'q'"
        #expect(try bench.changes(renamed) == ["update New", "update GrantA"])
        try bench.deploy(renamed, consent: StackConsent())
        #expect(try bench.attribute("ApproximateNumberOfMessages", of: "q") == "1" && bench.changes(renamed) == nil)
        try bench.delete()
        #expect(try bench.inventory() == [])
    }

    @Test func aStatementCanMoveBetweenThePoliciesOfAQueue() throws {
        func resources(_ policies: [String]...) -> String {
            let lines = policies.enumerated().map { index, sids in
                let statements = sids.map { "{'Sid':'\($0)',\(Self.grant),'Resource':@\($0).Arn}" }
                return
                    "P\(index) SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[\(statements.joined(separator: ","))]}"
            }
            return (lines + (["Q"] + policies.joined()).map { "\($0) SQS::Queue" }).joined(separator: "\n")
        }
        let versions = [
            resources(["A"]), resources(["A"], ["B", "C"]), resources(["A", "B"], ["C"]), resources(["A", "B", "C"]),
        ]
        for version in versions {
            try bench.deploy(version)
            #expect(try bench.changes(version) == nil)
        }
    }

    @Test func aRecordFromABackupFindsNewerResources() throws {
        try bench.deploy("A SQS::Queue")
        let backup = try #require(bench.record()?["Body"]?.string)
        let newer = "A SQS::Queue 'FifoQueue':true\nB SQS::Queue\nC SQS::Queue 'QueueName':'c'"
        try bench.deploy(newer)
        let inventory = try bench.inventory()
        try bench.store(body: backup)
        bench.scene.fault = { $0.operation == "PutRule" ? .refused : nil }
        #expect(bench.failure { try bench.deploy(newer + "\nR Events::Rule \(Self.pattern)") }.hasPrefix("rolledBack"))
        try bench.deploy(newer, consent: StackConsent())
        #expect(try bench.inventory() == inventory && bench.changes(newer) == nil)
        try bench.delete()
        #expect(try bench.inventory() == [])
    }

    @Test func aLeftoverWithAnotherFixedPropertyIsDeletedFirst() throws {
        func resources(_ bus: String) -> String {
            "A Events::EventBus 'Name':'a'\nB Events::EventBus 'Name':'b'\nX Events::Archive 'ArchiveName':'x','SourceArn':@\(bus).Arn"
        }
        bench.scene.fault = { $0.operation == "CreateArchive" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(resources("A")) }.hasPrefix("incomplete"))
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease)
        #expect(try bench.changes(resources("B")) == ["delete X", "create A", "create B", "create X"])
        try bench.deploy(resources("B"))
        #expect(try bench.changes(resources("B")) == nil)
    }

    @Test func theRecordIsWrittenOnceForEachWave() throws {
        let resources = (0..<12).flatMap {
            [
                "Q\($0) SQS::Queue " + ($0 == 0 ? "" : "|'DependsOn':'Q\($0 - 1)'"),
                "R\($0) Events::Rule \(Self.pattern),'Targets':[{'Id':'a','Arn':@Q\($0).Arn}]",
            ]
        }
        try bench.deploy(resources.joined(separator: "\n"))
        let writes = bench.scene.calls.filter { $0.operation == "PutStack" && $0.request.content.count > 200 }
        #expect(writes.count == 4, "the lease, the queues, the rules and the commit")
    }
}
