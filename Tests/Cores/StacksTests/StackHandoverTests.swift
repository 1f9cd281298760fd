import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// A Deny that two templates have in different places is in force after every call of a deployment from one to the other.
@Suite struct StackHandoverTests {
    struct Move: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let templates: [String]

        init(_ name: String, _ first: String, _ second: String) {
            testDescription = name
            templates = [first, second]
        }
    }

    private static let action = "events:DeleteRule"
    private static let deny = "{'Effect':'Deny','Action':'\(action)','Resource':'*'}"
    private static let allow = "{'Effect':'Allow','Action':'events:ListRules','Resource':'*'}"
    private static let grant = "{'Effect':'Allow','Action':'events:PutRule','Resource':'*'}"
    private static let user = "U IAM::User 'UserName':'u'"
    private static let queue = "Q SQS::Queue 'QueueName':'q'"
    private static let bus = "B Events::EventBus 'Name':'b'"

    private static func document(_ statements: [String]) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.joined(separator: ","))]}"
    }

    private static func inline(_ name: String, _ statements: String...) -> String {
        "'PolicyName':'\(name)','PolicyDocument':\(document(statements))"
    }

    private static func managed(_ id: String, _ holders: String, _ statements: String...) -> String {
        "\n\(id) IAM::ManagedPolicy 'Users':[\(holders)],'PolicyDocument':\(document(statements))"
    }

    private static func statement(_ sid: String, _ effect: String, _ action: String) -> String {
        "{'Sid':'\(sid)','Effect':'\(effect)','Principal':'*','Action':'\(action)','Resource':'*'}"
    }

    /// With a Deny of this `Sid`, if there is one.
    private static func queuePolicy(_ id: String, _ sid: String? = nil) -> String {
        let denies = sid.map { [statement($0, "Deny", "sqs:PurgeQueue")] } ?? []
        let policy = document([statement(id, "Allow", "sqs:SendMessage")] + denies)
        return "\n\(id) SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':\(policy)"
    }

    static let moves: [Move] = [
        Move(
            "an attachment",
            "\(user),'ManagedPolicyArns':[@M]" + managed("M", "", deny),
            user + managed("M", "@U", deny)
        ),
        Move(
            "an attachment, with a new grant",
            "\(user),'ManagedPolicyArns':[@M]" + managed("M", "", deny, grant),
            user + managed("M", "@U", deny, allow)
        ),
        Move("from inline to managed", "\(user),'Policies':[{\(inline("d", deny))}]", user + managed("M", "@U", deny)),
        Move(
            "within a user",
            "\(user),'Policies':[{\(inline("a", allow, deny))},{\(inline("b", allow))}]",
            "\(user),'Policies':[{\(inline("a", allow))},{\(inline("b", allow, deny))}]"
        ),
        Move(
            "between documents",
            user + managed("M", "@U", allow, deny) + "\nP IAM::Policy 'Users':[@U],\(inline("p", allow))",
            user + managed("M", "@U", allow) + "\nP IAM::Policy 'Users':[@U],\(inline("p", allow, deny))"
        ),
        Move(
            "to a group",
            "\(user),'Policies':[{\(inline("d", deny))}]\nG IAM::Group 'GroupName':'g'",
            "\(user),'Groups':[@G]\nG IAM::Group 'GroupName':'g','Policies':[{\(inline("d", deny))}]"
        ),
        Move(
            "a statement",
            queue + queuePolicy("A", "s") + queuePolicy("B"),
            queue + queuePolicy("A") + queuePolicy("B", "s")
        ),
        Move("to a new resource", queue + queuePolicy("A", "s"), queue + queuePolicy("A") + queuePolicy("B", "t")),
        Move(
            "on a bus",
            "\(bus),'Policy':\(document([statement("s", "Deny", action)]))",
            "\(bus)\nP Events::EventBusPolicy 'EventBusName':@B,'StatementId':'t','Statement':\(statement("t", "Deny", action))"
        ),
    ]

    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    /// How many of the policies of the queue, the bus or the user have a Deny.
    private func denyCount(under resources: String) throws -> Int {
        var documents: [String?] = []
        if resources.hasPrefix(Self.queue) {
            documents = [try bench.attribute("Policy", of: "q")]
        } else if resources.hasPrefix(Self.bus) {
            documents = [try bench.call(.events, "DescribeEventBus", "'Name':'b'")["Policy"]?.string]
        } else {
            let groups = try bench.call(.iam, "ListGroupsForUser", "'UserName':'u'")["Groups"]?.array ?? []
            documents = try policies(of: "User", "u") + (groups.isEmpty ? [] : policies(of: "Group", "g"))
        }
        return documents.reduce(0) { $0 + ($1 ?? "").ranges(of: "Deny").count }
    }

    private func policies(of kind: String, _ name: String) throws -> [String?] {
        let holder = "'\(kind)Name':'\(name)'"
        var documents: [String?] = []
        for policy in try bench.call(.iam, "List\(kind)Policies", holder)["PolicyNames"]?.array ?? [] {
            let input = "\(holder),'PolicyName':'\(policy.string ?? "")'"
            documents.append(try bench.call(.iam, "Get\(kind)Policy", input)["PolicyDocument"]?.string)
        }
        for policy in try bench.call(.iam, "ListAttached\(kind)Policies", holder)["AttachedPolicies"]?.array ?? [] {
            let key = "'PolicyArn':'\(policy.object?["PolicyArn"]?.string ?? "")'"
            let id = try bench.call(.iam, "GetPolicy", key)["Policy"]?.object?["DefaultVersionId"]?.string ?? ""
            let version = try bench.call(.iam, "GetPolicyVersion", "\(key),'VersionId':'\(id)'")["PolicyVersion"]
            documents.append(version?.object?["Document"]?.string)
        }
        return documents
    }

    /// Returns the failure, and checks the Deny after each call that changes anything. `fault` gets the number of such a call.
    private func deploy(_ resources: String, fault: @escaping (Int) -> StackScene.Fault? = { _ in nil }) -> String {
        var writes: [String] = []
        var isChecked = true
        func check() {
            do {
                if try denyCount(under: resources) == 0 { Issue.record("No Deny is in force after \(writes)") }
            } catch {
                Issue.record(error)
            }
        }
        bench.scene.fault = { call in
            if !isChecked { check() }
            isChecked = call.isRead
            guard !call.isRead else { return nil }
            writes.append(call.operation)
            return fault(writes.count)
        }
        defer { bench.scene.clearFaults() }
        let failure = bench.failure { try bench.deploy(resources) }
        check()
        return failure
    }

    private var done: [String] {
        bench.progress.compactMap { (event: StackProgress) -> String? in
            if case .done(let action, let id, _) = event { "\(action.rawValue) \(id)" } else { nil }
        }
    }

    private func settle(on resources: String) throws {
        #expect(deploy(resources) == "")
        #expect(try bench.changes(resources) == nil)
        #expect(try denyCount(under: resources) == 1)
    }

    @Test(arguments: moves) func aDenyMovesWithoutALapse(_ move: Move) throws {
        try bench.deploy(move.templates[0])
        for resources in move.templates.reversed() { try settle(on: resources) }
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test(arguments: moves, [StackScene.Fault.refused, .diesAfter])
    func noFailureLiftsAMovingDeny(_ move: Move, fault: StackScene.Fault) throws {
        try bench.deploy(move.templates[0])
        var number = 0
        var isReached = true
        while isReached {
            number += 1
            isReached = false
            for resources in move.templates.reversed() {
                _ = deploy(resources) { (count: Int) -> StackScene.Fault? in
                    isReached = isReached || count == number
                    return count == number ? fault : nil
                }
                bench.scene.advance(by: EngineBench.lease + .seconds(1))
                try settle(on: resources)
            }
        }
    }

    @Test func whatAnotherResourceStillHasStays() throws {
        let ofUser = "\(Self.user),'Policies':[{\(Self.inline("d", Self.deny))}]"
        let separate = "\(Self.user)\nP IAM::UserPolicy 'UserName':@U,\(Self.inline("d", Self.deny))"
        try bench.deploy(separate)
        try settle(on: ofUser)
        let refusal = deploy(separate)
        #expect(refusal.contains("P: U has this policy already. To move it without a lapse"), "\(refusal)")

        try bench.deploy(Self.queue + Self.queuePolicy("A", "s") + Self.queuePolicy("B"))
        try settle(on: Self.queue + Self.queuePolicy("B", "s"))
    }

    @Test func aReplacementGetsItsGrantsBeforeTheCommit() throws {
        func resources(_ name: String) -> String {
            let grant = "{'Sid':'g','Effect':'Allow','Principal':'*','Action':'sqs:SendMessage','Resource':@Q.Arn}"
            let policy = Self.document([grant, Self.statement("t", "Deny", "sqs:TagQueue")])
            return "Q SQS::Queue 'QueueName':'\(name)'|'UpdateReplacePolicy':'Retain'" + Self.queuePolicy("A", "s")
                + "\nB SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':\(policy)"
        }
        try bench.deploy(resources("former"))
        bench.progress = []
        try bench.deploy(resources("q"))
        #expect(done == ["replace Q", "update A", "update B", "retain Q"])
    }

    @Test func aNewRuleStartsBeforeAnExistingOneChanges() throws {
        func rule(_ id: String, _ sources: String) -> String {
            "\n\(id) Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@Q.Arn}]"
        }
        try bench.deploy(Self.queue + rule("Old", "'x','y'"))
        bench.progress = []
        let policy = Self.queuePolicy("P") + "|'DependsOn':['Braked']"
        try bench.deploy(Self.queue + rule("Old", "'x'") + rule("New", "'y'") + rule("Braked", "'y'") + policy)
        #expect(done == ["create Braked", "create P", "create New", "update Braked", "update Old"])

        let failing = rule("Old", "'w'") + rule("New", "'y'") + rule("Next", "'x'") + rule("Bad", "'z'")
        let start = bench.scene.callCount
        var puts = 0
        bench.scene.fault = { call in
            if call.operation == "PutRule" { puts += 1 }
            return call.operation == "PutRule" && puts == 3 ? .refused : nil
        }
        let failure = bench.failure { try bench.deploy(Self.queue + failing + "|'DependsOn':['Old']") }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        let operations: [String] = bench.scene.calls[start...].map(\.operation)
        #expect(operations.last { $0 == "PutRule" || $0 == "DeleteRule" } == "DeleteRule")
    }

    @Test func aNewRuleIsAlsoCompletedFirst() throws {
        let target = "'Targets':[{'Id':'t','Arn':@Q.Arn}]"
        let whole = "\(Self.queue)\nOld Events::Rule 'EventPattern':{'source':['x','y']},\(target)"
        let split =
            whole.replacing(",'y'", with: "") + "\nSplit Events::Rule 'EventPattern':{'source':['y']},\(target)"
        try bench.deploy(whole)
        bench.scene.fault = { $0.operation == "PutRule" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(split) } != "")
        bench.scene.clearFaults()
        #expect(try bench.changes(split) == ["create Split", "update Old"])
    }

    @Test func aHolderThatLeavesGetsNoNewGrant() throws {
        try bench.deploy(Self.user + Self.managed("M", "@U", Self.deny))
        var isGranted = false
        bench.scene.fault = { _ in
            do {
                for policy in try policies(of: "User", "u") where policy?.contains("PutRule") == true {
                    isGranted = true
                }
            } catch {
                Issue.record(error)
            }
            return nil
        }
        defer { bench.scene.clearFaults() }
        try bench.deploy(Self.user + Self.managed("M", "", Self.deny, Self.grant) + Self.managed("N", "@U", Self.deny))
        #expect(!isGranted)
    }
}
