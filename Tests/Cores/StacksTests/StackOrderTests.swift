import Stacks
import Testing

/// `DependsOn` overrides only that part of the safe order with which it conflicts, and the plan warns of it.
@Suite struct StackOrderTests {
    private static let queue = "Q SQS::Queue 'QueueName':'q'"

    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private func rule(_ id: String, _ sources: String, after needs: String = "") -> String {
        "\n\(id) Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@Q.Arn}]"
            + "|'DependsOn':[\(needs)]"
    }

    private func policy(_ id: String, of queue: String = "Q", for rule: String, after needs: String = "") -> String {
        let grant =
            "{'Sid':'\(id)','Effect':'Allow','Principal':'*','Action':'sqs:SendMessage','Resource':'*',"
            + "'Condition':{'ArnEquals':{'aws:SourceArn':@\(rule).Arn}}}"
        return "\n\(id) SQS::QueuePolicy 'Queues':[@\(queue)],'PolicyDocument':{'Statement':[\(grant)]}"
            + "|'DependsOn':[\(needs)]"
    }

    private func warnings(_ resources: String) throws -> [String] {
        let plan = try bench.engine().plan(try bench.request(resources))
        return (plan.notes + plan.risks).filter { $0.hasPrefix("Because of") }
    }

    private func order(ofDeploying resources: String) throws -> [String] {
        bench.progress = []
        try bench.deploy(resources)
        return bench.progress.compactMap { (event: StackProgress) -> String? in
            if case .done(let action, let id, _) = event { "\(action.rawValue) \(id)" } else { nil }
        }
    }

    @Test func aRuleIsSplitBeforeAGrantThatWaitsForBothParts() throws {
        try bench.deploy(Self.queue + rule("Old", "'x','y'"))
        let split =
            Self.queue + rule("Old", "'x'") + rule("New", "'y'") + policy("P", for: "New", after: "'Old','New'")
        let found = try warnings(split)
        #expect(found.count == 1 && found.allSatisfy { $0.contains("P takes effect only after New, Old.") })
        #expect(try order(ofDeploying: split) == ["create New", "update New", "update Old", "create P"])
    }

    @Test func aRuleMovesAfterTheGrantsThatDoNotWaitForIt() throws {
        let rest =
            "\nOther SQS::Queue" + rule("R", "'x'") + policy("Waiting", of: "Other", for: "R", after: "'R'")
            + policy("P", for: "R")
        try bench.deploy("Q SQS::Queue 'QueueName':'former'" + rest)
        #expect(try warnings(Self.queue + rest) == [])
        #expect(try order(ofDeploying: Self.queue + rest) == ["replace Q", "update P", "update R", "delete Q"])
    }

    @Test func thePlanWarnsIfANewRuleWaitsForAChangedOne() throws {
        try bench.deploy(Self.queue + rule("Old", "'x','y'"))
        let split = Self.queue + rule("Old", "'x'") + rule("New", "'y'", after: "'Old'") + policy("P", for: "New")
        #expect(try warnings(split).contains { $0.contains("New starts only after the change of Old.") })
        #expect(try order(ofDeploying: split) == ["update Old", "create New", "create P", "update New"])
    }

    private func route(_ id: String, on bus: String, to target: String) -> String {
        "\n\(id) Events::Rule 'EventBusName':\(bus),'EventPattern':{'source':['x']},"
            + "'Targets':[{'Id':'t','Arn':@\(target).Arn}]"
    }

    /// Both the template and the alphabet have the sender on the wrong side of the rule.
    private func fedBus(_ name: String) -> String {
        Self.queue + "\nB Events::EventBus 'Name':'\(name)'" + route("Sender", on: "'default'", to: "B")
            + route("In", on: "@B", to: "Q")
    }

    /// What has happened to the two rules of `fedBus`.
    private func history(of command: () throws -> Void) -> [String] {
        bench.progress = []
        _ = bench.failure(command)
        return bench.progress.compactMap { (event: StackProgress) -> String? in
            switch event {
            case .done(let action, let id, _) where id == "In" || id == "Sender": "\(action.rawValue) \(id)"
            case .note(let text) where text.hasPrefix("Restored Sender"): "restore Sender"
            default: nil
            }
        }
    }

    @Test func theRulesOfABusOutlastItsSenders() throws {
        let resources = fedBus("b") + policy("P", for: "In")
        #expect(try warnings(resources) == [])
        #expect(history { try bench.deploy(resources) } == ["create In", "update In", "create Sender"])
        #expect(history { try bench.delete() } == ["delete Sender", "delete In"])
    }

    @Test func aSenderMovesToANewBusAfterItsRulesAndBackBeforeThem() throws {
        try bench.deploy(fedBus("a"))
        bench.scene.fault = { $0.operation == "CreateQueue" ? .refused : nil }
        let failing = fedBus("b") + "\nLast SQS::Queue 'QueueName':'last'|'DependsOn':['Sender']"
        let found = history { try bench.deploy(failing) }
        #expect(found == ["replace In", "update Sender", "restore Sender", "delete In"])
    }

    @Test func aRuleStaysWithASenderThatCannotBeDeleted() throws {
        try bench.deploy(fedBus("b"))
        bench.scene.fault = { $0.operation == "DeleteRule" ? .refused : nil }
        #expect(bench.failure { try bench.delete() }.contains("a resource that stays sends to its bus"))
        bench.scene.clearFaults()
        try bench.delete()
        #expect(try bench.inventory() == [])
    }

    @Test func busesThatFeedEachOtherAreDeployedWithAWarning() throws {
        let resources = fedBus("b") + "\nC Events::EventBus 'Name':'c'"
        let cycle = resources + route("There", on: "@B", to: "C") + route("Back", on: "@C", to: "B")
        let found = try warnings(cycle)
        #expect(found.count == 1 && found.allSatisfy { $0.contains("There is ready only after") })
        let expected = ["create In", "create Back", "create There", "create Sender"]
        #expect(try Array(order(ofDeploying: cycle).suffix(4)) == expected)
        try bench.delete()
        #expect(try bench.inventory() == [])
    }
}
