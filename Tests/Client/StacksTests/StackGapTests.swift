import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// Additions come before removals, however a template orders its resources.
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
        #expect(try risks(both) == [])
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

    @Test func anArchiveIsNarrowedAfterTheOneThatTakesOver() throws {
        func archive(_ id: String, _ sources: String) -> String {
            "\n\(id) Events::Archive 'SourceArn':@B.Arn,'EventPattern':{'source':[\(sources)]}"
        }
        let bus = "B Events::EventBus 'Name':'b'"
        try bench.deploy(bus + archive("All", "'x','y'"))
        let split = bus + archive("All", "'x'") + archive("Part", "'y'")
        // The rollback keeps the new archive, whose count may lag.
        #expect(
            history(of: "All", "Part", in: split + failing(after: "'All'")) == [
                "create Part", "update All", "restore All",
            ]
        )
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

    @Test func aRollbackDeletesARoleBeforeItsManagedPolicy() throws {
        try bench.deploy(Self.user + policy("D", "Deny PurgeQueue"))
        let more =
            "\nM IAM::ManagedPolicy \(Self.document(["Allow SendMessage"]))\nR IAM::Role 'ManagedPolicyArns':[@M],\(Self.trust)"
        let resources = Self.user + policy("D", "Deny PurgeQueue", "Deny SendMessage") + more + failing()
        #expect(bench.failure { try bench.deploy(resources) }.hasPrefix("rolledBack"))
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

    @Test func aPolicyWaitsForTheNewARNOfAUser() throws {
        try bench.deploy(Self.user + "\n" + Self.queue)
        let moved =
            "\(Self.user),'Path':'/team/','Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]\n"
            + Self.queue
            + queuePolicy("D", "Deny SendMessage").replacing("'Principal':'*'", with: "'Principal':{'AWS':@U.Arn}")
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

    @Test func anInvalidFilterOfAMappingIsRefusedByThePlan() throws {
        let mapping =
            "\nM Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn,"
            + "'FilterCriteria':{'Filters':[{'Pattern':'[]'}]}"
        let resources = Self.queue + "\nR IAM::Role \(Self.trust)" + function() + mapping
        #expect(bench.failure { _ = try risks(resources) }.contains("M: "))
    }

    @Test func anAllowThatMovesIsAddedBeforeItIsRemoved() throws {
        let inline = "\(Self.user),'Policies':[{'PolicyName':'a',\(Self.document(["Allow SendMessage"]))}]"
        try bench.deploy(inline)
        #expect(history(of: "U", "P", in: Self.user + policy("P", "Allow SendMessage")) == ["create P", "update U"])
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
}
