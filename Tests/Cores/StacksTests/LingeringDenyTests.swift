import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// A Deny that names a replaced resource holds for as long as that resource exists.
@Suite struct LingeringDenyTests {
    private static let withoutData = StackConsent(deletes: true, destroysData: false, acceptsRisks: true)
    private static let failing = "\nBad Events::Rule 'EventBusName':'none','EventPattern':{'source':['x']}"

    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private func deniedQueue(_ name: String, _ attributes: String = "") -> String {
        "U IAM::User 'UserName':'u'\nQ SQS::Queue 'QueueName':'\(name)'\(attributes)"
            + "\nD IAM::Policy 'Users':[@U],'PolicyName':'d','PolicyDocument':{'Version':'2012-10-17','Statement':"
            + "[{'Sid':'s','Effect':'Deny','Action':'sqs:ReceiveMessage','Resource':@Q.Arn}]}"
    }

    private func deniedUser(_ name: String) -> String {
        "U IAM::User 'UserName':'\(name)'\nQ SQS::Queue 'QueueName':'q'"
            + "\nD SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':"
            + "[{'Sid':'s','Effect':'Deny','Principal':{'AWS':@U.Arn},'Action':'sqs:ReceiveMessage','Resource':'*'}]}"
    }

    /// Which of the queues `qa` and `qb` the user's policy names.
    private func deniedQueues() throws -> [String] {
        let policy = try bench.call(.iam, "GetUserPolicy", "'UserName':'u','PolicyName':'d'")["PolicyDocument"]?.string
        return ["qa", "qb"].filter { policy?.contains($0) == true }
    }

    private func send(to queue: String, before operation: String) {
        bench.scene.fault = { [bench] call in
            guard call.operation == operation else { return nil }
            #expect(throws: Never.self) {
                try bench.call(.sqs, "SendMessage", "\(EngineBench.url(queue)),'MessageBody':'m'")
            }
            return nil
        }
    }

    @Test func aFormerQueueThatCannotBeDeletedStaysDenied() throws {
        try bench.deploy(deniedQueue("qa"))
        send(to: "qa", before: "CreateQueue")
        #expect(
            bench.failure { try bench.deploy(deniedQueue("qb"), consent: Self.withoutData) }.hasPrefix("incomplete")
        )
        #expect(try deniedQueues() == ["qa", "qb"])
        try bench.deploy(deniedQueue("qb"))
        #expect(try deniedQueues() == ["qb"])
        #expect(try bench.changes(deniedQueue("qb")) == nil)
    }

    @Test func soDoesANewQueueThatARollbackKeeps() throws {
        try bench.deploy(deniedQueue("qa"))
        send(to: "qb", before: "PutRule")
        #expect(bench.failure { try bench.deploy(deniedQueue("qb") + Self.failing) }.hasPrefix("incomplete"))
        #expect(try deniedQueues() == ["qa", "qb"])
        bench.scene.fault = { $0.operation == "DeleteQueue" ? .refused : nil }
        #expect(bench.failure { try bench.deploy(deniedQueue("qa")) }.hasPrefix("incomplete"))
        #expect(try deniedQueues() == ["qa", "qb"])
        bench.scene.clearFaults()
        try bench.deploy(deniedQueue("qa"))
        #expect(try deniedQueues() == ["qa"])
        #expect(try bench.changes(deniedQueue("qa")) == nil)
    }

    @Test func aFormerUserThatCannotBeDeletedStaysDenied() throws {
        try bench.deploy(deniedUser("ua"))
        bench.scene.fault = { $0.operation == "DeleteUser" ? .refused : nil }
        #expect(bench.failure { try bench.deploy(deniedUser("ub")) }.hasPrefix("incomplete"))
        let policy = try bench.attribute("Policy", of: "q") ?? ""
        #expect(policy.contains("user/ua") && policy.contains("user/ub"))
        bench.scene.clearFaults()
        try bench.deploy(deniedUser("ub"))
        #expect(try bench.attribute("Policy", of: "q")?.ranges(of: "Deny").count == 1)
        #expect(try bench.changes(deniedUser("ub")) == nil)
    }

    @Test func thePlanNamesTheDenyThatARetainedQueueLoses() throws {
        let retain = "|'UpdateReplacePolicy':'Retain'"
        try bench.deploy(deniedQueue("qa", retain))
        let risks = try bench.engine().plan(try bench.request(deniedQueue("qb", retain))).risks
        #expect(risks.contains { $0.hasPrefix("A Deny of D changes or goes while these are replaced or removed: Q.") })
    }

    /// Each write in turn fails or is the last. The next deployment must leave exactly the Deny of its template.
    @Test(arguments: [StackScene.Fault.refused, .diesAfter], [false, true])
    func noFailureLeavesAStatementBehind(fault: StackScene.Fault, rollsBack: Bool) throws {
        try bench.deploy(deniedUser("ua"))
        var number = 0
        var writes = 0
        while writes >= number {
            number += 1
            writes = 0
            bench.scene.fault = { call in
                guard !call.isRead else { return nil }
                writes += 1
                return writes == number ? fault : nil
            }
            _ = bench.failure { try bench.deploy(deniedUser("ub") + (rollsBack ? Self.failing : "")) }
            bench.scene.clearFaults()
            bench.scene.advance(by: EngineBench.lease + .seconds(1))
            try bench.deploy(deniedUser("ua"))
            #expect(try bench.attribute("Policy", of: "q")?.ranges(of: "Deny").count == 1, "write \(number)")
            #expect(try bench.changes(deniedUser("ua")) == nil, "write \(number)")
        }
        #expect(number > 5)
    }

    @Test func aDenyOfTheDeletionDoesNotLinger() throws {
        func resources(_ name: String) -> String { deniedQueue(name).replacing("ReceiveMessage", with: "DeleteQueue") }
        try bench.deploy(resources("qa"))
        bench.scene.fault = { $0.operation == "DeleteQueue" ? .refused : nil }
        #expect(bench.failure { try bench.deploy(resources("qb")) }.hasPrefix("incomplete"))
        #expect(try deniedQueues() == ["qb"])
    }

    @Test func aPolicyOfAnOutsideUserStaysTheStacksAfterAKill() throws {
        func resources(_ name: String) -> String {
            deniedQueue(name).replacing("U IAM::User 'UserName':'u'", with: "").replacing("@U", with: "'u'")
        }
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        try bench.deploy(resources("qa"))
        var writes = 0
        bench.scene.fault = { call in
            if call.operation == "PutUserPolicy" { writes += 1 }
            return writes == 2 ? .diesAfter : nil
        }
        #expect(bench.failure { try bench.deploy(resources("qb")) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        try bench.deploy(resources("qb"))
        #expect(try deniedQueues() == ["qb"])
    }

    @Test func thePlanWarnsIfBothSidesOfADenyAreReplaced() throws {
        func warns(_ resources: String) throws -> Bool {
            try bench.engine().plan(try bench.request(resources)).risks.contains {
                $0.hasPrefix("A Deny of D involves")
            }
        }
        try bench.deploy(deniedUser("ua"))
        #expect(try !warns(deniedUser("ub")))
        #expect(try warns(deniedUser("ub").replacing("'QueueName':'q'", with: "'QueueName':'other'")))
        try bench.delete()

        func managed(_ name: String, _ description: String) -> String {
            deniedQueue(name).replacing(
                "IAM::Policy 'Users':[@U],'PolicyName':'d'",
                with: "IAM::ManagedPolicy 'Description':'\(description)'"
            )
            .replacing("'UserName':'u'", with: "'UserName':'u','ManagedPolicyArns':[@D]")
        }
        try bench.deploy(managed("qa", "one"))
        #expect(try !warns(managed("qb", "one")))
        #expect(try warns(managed("qb", "two")))
    }

    @Test func thePlanNamesTheDenyThatAnAbandonedQueueLoses() throws {
        try bench.deploy(deniedUser("ua"))
        let renamed = deniedUser("ua").replacing("'QueueName':'q'", with: "'QueueName':'other'")
        let risks = try bench.engine().plan(try bench.request(renamed, abandons: ["Q"])).risks
        #expect(risks.contains { $0.hasPrefix("A Deny of D changes or goes while these are replaced or removed: Q.") })
    }

    @Test func aDenyWithWildcardsForItsPlaceLingersToo() throws {
        func resources(_ name: String) -> String {
            deniedQueue(name).replacing("@Q.Arn", with: "'arn:aws:sqs:*:*:\(name)'")
        }
        try bench.deploy(resources("qa"))
        send(to: "qb", before: "PutRule")
        #expect(bench.failure { try bench.deploy(resources("qb") + Self.failing) }.hasPrefix("incomplete"))
        #expect(try deniedQueues() == ["qa", "qb"])
        #expect(bench.progress.contains { "\($0)".contains("stays in force for Q only if it names its ARN") })
    }
}
