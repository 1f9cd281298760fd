import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// The stack of a subscriber whom the bus's policy allows neither ListTargetsByRule nor the actions on tags.
@Suite struct SubscriberStackTests {
    private static let central = "arn:aws:events:us-east-1:\(StackScene.second):event-bus/central"
    private static let key = "'Rule':'r','EventBusName':'central'"
    private static let note = "The targets of R cannot be read, because events:ListTargetsByRule is denied"
    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        let actions = [
            "PutRule", "DeleteRule", "DescribeRule", "DisableRule", "EnableRule", "PutTargets", "RemoveTargets",
        ]
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Sid":"s","Effect":"Allow","Principal":{"AWS":"\(StackScene.first)"},
             "Action":\(actions.map { "events:" + $0 }),"Resource":"arn:aws:events:us-east-1:\(StackScene.second):rule/central/*",
             "Condition":{"StringEqualsIfExists":{"events:creatorAccount":"${aws:PrincipalAccount}"}}}]}
            """
        try asOwner("CreateEventBus", "'Name':'central'")
        let input: JSONObject = ["EventBusName": "central", "Policy": .string(policy)]
        try bench.scene.call(.events, "PutPermission", input, as: StackScene.second)
    }

    @discardableResult
    private func asOwner(_ operation: String, _ members: String) throws -> JSONObject {
        try bench.scene.call(.events, operation, try EngineBench.json(members), as: StackScene.second)
    }

    private func resources(_ ids: String..., source: String = "a", arn: String = "@B.Arn", rule: String = "") -> String
    {
        let targets = ids.map { "{'Id':'\($0)','Arn':\(arn),'RoleArn':@Role.Arn}" }.joined(separator: ",")
        return """
            B Events::EventBus 'Name':'inbox'
            Role IAM::Role 'AssumeRolePolicyDocument':{'Statement':[{'Effect':'Allow','Action':'sts:AssumeRole',\
            'Principal':{'Service':'events.amazonaws.com'}}]}
            R Events::Rule 'Name':'r','EventBusName':'\(Self.central)','EventPattern':{'source':['\(source)']},\
            'Targets':[\(targets)]\(rule)
            """
    }

    private func targets(_ field: String = "Id") throws -> [String] {
        (try asOwner("ListTargetsByRule", Self.key)["Targets"]?.array ?? []).compactMap { $0.object?[field]?.string }
    }

    private func expectNothingLeft() throws {
        #expect(try asOwner("ListRules", "'EventBusName':'central'")["Rules"]?.array == [])
        #expect(try bench.inventory(isComplete: true) == [])
    }

    /// Fails the first such call.
    private func inject(_ fault: StackScene.Fault, at operation: String) {
        var isDue = true
        bench.scene.fault = { call in
            guard isDue, call.operation == operation else { return nil }
            isDue = false
            return fault
        }
    }

    @Test func itIsComparedUpdatedAndDeletedAndThePlansSayWhatIsUnread() throws {
        try bench.deploy(resources("x"), consent: StackConsent())
        let plan = try bench.engine().plan(try bench.request(resources("x")))
        #expect(plan.isEmpty && plan.notes.count { $0.hasPrefix(Self.note) } == 1)
        try bench.deploy(resources("y", "z", source: "b"))
        #expect(try targets() == ["y", "z"] && bench.changes(resources("y", "z", source: "b")) == nil)
        #expect(try bench.engine().planDeletion(of: "app").notes.contains { $0.hasPrefix(Self.note) })
        try bench.delete(consent: StackConsent(deletes: true))
        try expectNothingLeft()
    }

    @Test(arguments: ["PutTargets", "PutRule", "RemoveTargets"])
    func aFailedUpdateIsRolledBack(operation: String) throws {
        try bench.deploy(resources("x"))
        inject(.refused, at: operation)
        let failure = bench.failure { try bench.deploy(resources("y", source: "b")) }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(try targets() == ["x"] && bench.changes(resources("x")) == [])
    }

    @Test func aFailedCreationIsRolledBack() throws {
        inject(.refused, at: "PutTargets")
        #expect(bench.failure { try bench.deploy(resources("x")) }.hasPrefix("rolledBack"))
        try expectNothingLeft()
    }

    @Test(arguments: [false, true])
    func theTargetsOfAnInterruptedUpdateAreRemoved(deletes: Bool) throws {
        try bench.deploy(resources("x"))
        inject(.diesAfter, at: "PutTargets")
        #expect(bench.failure { try bench.deploy(resources("y")) } != "")
        #expect(try targets() == ["x", "y"])
        bench.scene.advance(by: EngineBench.lease * 2)
        if !deletes {
            try bench.deploy(resources("z"))
            #expect(try targets() == ["z"])
        }
        try bench.delete()
        try expectNothingLeft()
    }

    @Test func theTargetOfAnotherStaysAndKeepsTheRule() throws {
        try bench.deploy(resources("x"))
        let queue = "arn:aws:sqs:us-east-1:\(StackScene.second):q"
        try asOwner("PutTargets", "\(Self.key),'Targets':[{'Id':'other','Arn':'\(queue)'}]")
        try bench.deploy(resources("y"))
        #expect(try targets() == ["other", "y"])
        #expect(bench.failure { try bench.delete() }.contains("since it has targets"))
        #expect(try targets() == ["other"])
        try asOwner("RemoveTargets", "\(Self.key),'Ids':['other']")
        try bench.delete()
        try expectNothingLeft()
    }

    @Test func aSecretInATargetIsNoDriftAndOutlastsARollback() throws {
        let inbox = "arn:aws:events:us-east-1:\(StackScene.first):event-bus/inbox"
        func request(_ source: String, _ more: String = "") throws -> StackRequest {
            try bench.request(
                resources("x", source: source, arn: "@Secret") + more,
                "'Parameters':{'Secret':{'Type':'String','NoEcho':true}}",
                parameters: ["Secret": inbox]
            )
        }
        try bench.deploy(try request("a"))
        try bench.deploy(try request("b"))
        bench.scene.fault = { $0.operation == "CreateQueue" ? .refused : nil }
        let failure = bench.failure { try bench.deploy(try request("c", "\nQ SQS::Queue |'DependsOn':'R'")) }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(try targets("Arn") == [inbox] && bench.changes(try request("b")) == [])
        try bench.delete()
        try expectNothingLeft()
    }

    @Test func tagsAreRefusedAndLeaveNothingBehind() throws {
        let tags = ",'Tags':[{'Key':'k','Value':'v'}]"
        let creation = bench.failure { try bench.deploy(resources("x", rule: tags)) }
        #expect(creation.hasPrefix("rolledBack") && creation.contains("events:TagResource"), "\(creation)")
        try expectNothingLeft()
        try bench.deploy(resources("x"))
        let update = bench.failure { try bench.deploy(resources("y", rule: tags)) }
        #expect(update.contains("Nothing has changed") && update.contains("events:ListTagsForResource"), "\(update)")
        #expect(try targets() == ["x"] && bench.changes(resources("x")) == nil)
    }

    @Test func aRuleThatCannotBeDescribedIsNotTakenForAbsent() throws {
        try bench.deploy(resources("x"))
        try asOwner("RemovePermission", "'EventBusName':'central','StatementId':'s'")
        #expect(bench.failure { try bench.delete() }.contains("Nothing has changed, because R cannot be read"))
    }

    @Test func theTargetsOnAnOwnBusMustBeRead() throws {
        let own = "R Events::Rule 'Name':'r','EventPattern':{'source':['a']}"
        try bench.deploy(own)
        let site = bench.scene.site(denying: "ListTargetsByRule")
        let failure = bench.failure { _ = try bench.engine(at: site).plan(try bench.request(own)) }
        #expect(failure.contains("Nothing has changed, because R cannot be read"), "\(failure)")
    }
}
