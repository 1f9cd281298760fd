import Stacks
import Testing

/// `DependsOn` overrides only that part of the order with which it conflicts.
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
        #expect(try order(ofDeploying: split) == ["create New", "update New", "update Old", "create P"])
    }

    @Test func aRuleMovesAfterTheGrantsThatDoNotWaitForIt() throws {
        let rest =
            "\nOther SQS::Queue" + rule("R", "'x'") + policy("Waiting", of: "Other", for: "R", after: "'R'")
            + policy("P", for: "R")
        try bench.deploy("Q SQS::Queue 'QueueName':'former'" + rest)
        #expect(try order(ofDeploying: Self.queue + rest) == ["replace Q", "update P", "update R", "delete Q"])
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

    @Test func aSenderMovesToANewBusAfterItsRulesAndBackBeforeThem() throws {
        try bench.deploy(fedBus("a"))
        bench.scene.fault = { $0.operation == "CreateQueue" ? .refused : nil }
        let failing = fedBus("b") + "\nLast SQS::Queue 'QueueName':'last'|'DependsOn':['Sender']"
        let found = history { try bench.deploy(failing) }
        #expect(found == ["replace In", "update Sender", "restore Sender", "delete In"])
    }
}
