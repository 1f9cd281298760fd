import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// A bus with rules of others cannot be deleted, so its stack must not remove its policy.
@Suite struct BlockingRuleTests {
    private static let arn = "arn:aws:events:us-east-1:\(StackScene.first):event-bus/b"
    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        try bench.deploy(Self.resources(bus: "b"))
    }

    private static func resources(bus: String) -> String {
        """
        B Events::EventBus 'Name':'\(bus)'
        P Events::EventBusPolicy 'EventBusName':@B,'StatementId':'s','Statement':{'Effect':'Allow',\
        'Principal':{'AWS':'\(StackScene.second)'},'Action':['events:PutRule','events:DeleteRule'],'Resource':'*'}
        Own Events::Rule 'EventBusName':@B,'EventPattern':{'source':['a']}
        A Events::Archive 'SourceArn':@B.Arn
        """
    }

    private func call(_ operation: String, rule: String, as account: String) throws {
        var input = try EngineBench.json("'Name':'\(rule)','EventBusName':'\(Self.arn)'")
        if operation == "PutRule" { input["EventPattern"] = #"{"source":["a"]}"# }
        try bench.scene.call(.events, operation, input, as: account)
    }

    @Test(arguments: ["deletion", "removal", "replacement"])
    func thePlanNamesThemAndNothingChanges(change: String) throws {
        func command() throws {
            if change == "deletion" { return try bench.delete() }
            try bench.deploy(change == "removal" ? "Q SQS::Queue" : Self.resources(bus: "next"))
        }
        try call("PutRule", rule: "billing", as: StackScene.second)
        try call("PutRule", rule: "manual", as: StackScene.first)
        let start = bench.scene.callCount
        let failure = bench.failure(command)
        #expect(failure.hasPrefix("refused") && failure.contains("does not delete: billing, manual. "), "\(failure)")
        #expect(bench.scene.calls[start...].allSatisfy { $0.isRead })
        try call("DeleteRule", rule: "billing", as: StackScene.second)
        try call("DeleteRule", rule: "manual", as: StackScene.first)
        try command()
        #expect(try !bench.inventory().contains("b"))
    }

    @Test func anAbandonedRuleAndAnOutsideArchiveBlockToo() throws {
        try bench.call(.events, "CreateArchive", "'ArchiveName':'x','EventSourceArn':'\(Self.arn)'")
        let failure = bench.failure { try bench.delete(abandoning: ["Own"]) }
        #expect(failure.contains("does not delete: Events-Archive-x, app-Own-"), "\(failure)")
    }

    @Test func aBusThatStaysIsNotBlocked() throws {
        try call("PutRule", rule: "billing", as: StackScene.second)
        try bench.delete(abandoning: ["B", "P"])
        #expect(try bench.inventory() == ["b", "billing"])
        try call("DeleteRule", rule: "billing", as: StackScene.second)
    }

    @Test func rulesThatCannotBeListedAreARisk() throws {
        #expect(try bench.engine().planDeletion(of: "app").risks == [])
        let risks = try bench.engine(at: bench.scene.site(denying: "ListRules")).planDeletion(of: "app").risks
        #expect(risks.count == 1 && risks.allSatisfy { $0.hasPrefix("The rules of B cannot be listed") }, "\(risks)")
    }
}
