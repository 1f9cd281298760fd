import AWSWire
import Accounting
import Assembly
import EventModel
import Router
import SansIO
import StackCalls
import Stacks
import Testing

/// Deployments beside other commands, and with too few rights or too little quota.
@Suite struct StackLeaseTests {
    private let bench: EngineBench
    private static let queues = "A SQS::Queue 'QueueName':'a'\nB SQS::Queue 'QueueName':'b'"

    init() throws { bench = try EngineBench() }

    /// Runs a colleague's command before the first call of an operation.
    private func before(_ operation: String, _ command: @escaping () -> Void) {
        bench.scene.fault = { [unowned scene = bench.scene] call in
            guard call.operation == operation else { return nil }
            scene.clearFaults()
            command()
            return nil
        }
    }

    @Test func ofTwoDeployersOneIsRefused() throws {
        let rival = bench.engine()
        let stale = try rival.plan(try bench.request("C SQS::Queue 'QueueName':'c'"))
        var failures: [String] = []
        before("CreateQueue") { failures.append(bench.failure { try bench.deploy("C SQS::Queue") }) }
        try bench.deploy(Self.queues)
        failures.append(bench.failure { _ = try rival.apply(stale, consent: EngineBench.all) })
        #expect(try failures.map { $0.prefix(4) } == ["busy", "busy"] && bench.inventory() == ["a", "app", "b"])
    }

    @Test func aSlowDeploymentKeepsItsLease() throws {
        var holders: Set<String?> = []
        bench.scene.fault = { [bench] call in
            guard call.service == .sqs, bench.record() != nil else { return nil }
            bench.scene.advance(by: .milliseconds(1_500))
            holders.insert(bench.record()?["Lease"]?.object?["Holder"]?.string)
            return nil
        }
        defer { bench.scene.clearFaults() }
        try bench.deploy(Self.queues)
        #expect(holders == ["process 1"] && bench.record()?["Lease"] == nil)
    }

    @Test func aDeployerWhoseLeaseWasTakenMakesNoFurtherCall() throws {
        var end = 0
        before("ListQueueTags") {
            bench.scene.advance(by: EngineBench.lease)
            #expect(bench.failure { try bench.deploy("C SQS::Queue 'QueueName':'c'") } == "")
            end = bench.scene.callCount
        }
        #expect(bench.failure { try bench.deploy(Self.queues) }.contains("lost its lease"))
        #expect(try bench.scene.calls[end...].map(\.operation) == ["PutStack"] && bench.inventory() == ["app", "c"])
    }

    @Test func aRepeatedCommandWaitsForTheLeaseOfADeadOne() throws {
        bench.scene.fault = { $0.operation == "CreateQueue" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(Self.queues) }.hasPrefix("incomplete"))
        bench.scene.clearFaults()
        #expect(try bench.engine().list().map(\.holder) == ["process 1"])
        try bench.scene.restart()
        try bench.engine().waitForLease(of: "app")
        #expect(bench.progress.contains { $0.description.contains("lease of process 1") })
        try bench.deploy(Self.queues)

        var version = bench.record()?["Version"]
        func renew() throws {
            var input = try EngineBench.json("'Name':'app','LeaseToken':'t','LeaseSeconds':9")
            input["ExpectedVersion"] = version
            version = try bench.scene.call(.stacks, "PutStack", input)["Version"]
        }
        bench.scene.fault = { _ in (try? renew()) == nil ? .refused : nil }
        defer { bench.scene.clearFaults() }
        #expect(bench.failure { try bench.engine().waitForLease(of: "app") }.hasPrefix("busy"))
    }

    @Test func anInterruptionReleasesTheLeaseAndRollsNothingBack() throws {
        before("CreateQueue") { bench.isInterrupted = true }
        #expect(bench.failure { try bench.deploy(Self.queues) }.contains("interrupted"))
        bench.isInterrupted = false
        #expect(try bench.engine().show("app").resources.map(\.state) == ["created"])
        try bench.deploy(Self.queues)
        #expect(try bench.inventory() == ["a", "app", "b"])
    }

    @Test func aDenyRollsBackAndIsNoDeadEnd() throws {
        func resources(_ delay: Int) -> String {
            "A SQS::Queue 'QueueName':'a','DelaySeconds':\(delay)\nB SQS::Queue 'QueueName':'b','DelaySeconds':\(delay)"
        }
        try bench.deploy(resources(1))
        let user = try bench.call(.iam, "CreateUser", "'UserName':'ci'")["User"]?.object
        let policy = """
            'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'*','Resource':'*'},
            {'Effect':'Deny','Action':['sqs:SetQueueAttributes','sqs:DeleteQueue'],'Resource':'arn:aws:sqs:*:*:b'}]
            """
        var input = try EngineBench.json("'UserName':'ci','PolicyName':'p'")
        input["PolicyDocument"] = .string(JSONValue.object(try EngineBench.json(policy)).text)
        try bench.scene.call(.iam, "PutUserPolicy", input)
        let caller = Caller.user(
            user?["Arn"]?.string ?? "",
            name: user?["UserId"]?.string ?? "",
            of: StackScene.id(StackScene.first)
        )
        let engine = bench.engine(at: bench.scene.site(as: caller))

        let plan = try engine.plan(try bench.request(resources(2) + "\nC SQS::Queue"))
        let update = bench.failure { _ = try engine.apply(plan, consent: EngineBench.all) }
        #expect(update.hasPrefix("rolledBack") && update.contains("B: AccessDenied"), "\(update)")
        #expect(try bench.changes(resources(1)) == [] && engine.show("app").failure?.hasPrefix("B has failed") == true)
        let deletion = bench.failure {
            _ = try engine.apply(try engine.planDeletion(of: "app"), consent: EngineBench.all)
        }
        #expect(
            deletion.hasPrefix("incomplete") && deletion.contains("B (b) is not deleted: AccessDenied"),
            "\(deletion)"
        )
        _ = try engine.apply(try engine.planDeletion(of: "app", abandoning: ["B"]), consent: EngineBench.all)
        #expect(try bench.inventory() == ["b"])
    }

    @Test func aQuotaRollsBack() throws {
        bench.scene.node.router.ledger.apply([StackScene.id(StackScene.first): [.queues: 1]])
        let failure = bench.failure { try bench.deploy(Self.queues) }
        #expect(
            try failure.hasPrefix("rolledBack") && failure.contains("  B: ") && bench.inventory() == [],
            "\(failure)"
        )
    }
}
