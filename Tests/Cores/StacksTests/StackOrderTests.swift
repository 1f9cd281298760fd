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
        try bench.engine().plan(try bench.request(resources)).notes.filter { $0.hasPrefix("Because of") }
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
}
