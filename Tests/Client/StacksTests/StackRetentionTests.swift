import EventModel
import MemoryPorts
import SansIO
import StackCalls
import Stacks
import Testing

/// A shorter retention destroys data, as a deletion does.
@Suite struct StackRetentionTests {
    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    private func resources(queue: Int? = nil, archive: Int? = nil, logs: Int? = nil) -> String {
        func property(_ name: String, _ value: Int?) -> String { value.map { ",'\(name)':\($0)" } ?? "" }
        return """
            Q SQS::Queue 'QueueName':'q'\(property("MessageRetentionPeriod", queue))
            Empty SQS::Queue 'QueueName':'empty'\(property("MessageRetentionPeriod", queue))
            B Events::EventBus 'Name':'b'
            A Events::Archive 'ArchiveName':'a','SourceArn':@B.Arn\(property("RetentionDays", archive))
            L Logs::LogGroup 'LogGroupName':'l'\(property("RetentionInDays", logs))
            """
    }

    private func deployWithData(_ resources: String) throws {
        try bench.deploy(resources)
        try bench.call(.sqs, "SendMessage", "\(EngineBench.url("q")),'MessageBody':'m'")
        let stream = "'logGroupName':'l','logStreamName':'s'"
        try bench.call(.logs, "CreateLogStream", stream)
        let now = bench.scene.shard.now.milliseconds
        try bench.call(.logs, "PutLogEvents", "\(stream),'logEvents':[{'timestamp':\(now),'message':'m'}]")
    }

    private func losers(_ resources: String) throws -> [String] {
        let plan = try bench.engine().plan(try bench.request(resources))
        return plan.changes.filter { $0.contents != nil }.map(\.logicalID).sorted()
    }

    private func setQueueRetention(_ seconds: Int) throws {
        let input = "\(EngineBench.url("q")),'Attributes':{'MessageRetentionPeriod':'\(seconds)'}"
        try bench.call(.sqs, "SetQueueAttributes", input)
    }

    @Test func shorteningNeedsTheConsentOfADeletion() throws {
        try deployWithData(resources(queue: 400_000))
        #expect(try losers(resources(queue: 500_000, archive: 0)) == [])
        #expect(try losers(resources()) == ["Q"], "the default is shorter")
        let limited = resources(queue: 600, archive: 7, logs: 7)
        #expect(try losers(limited) == ["A", "L", "Q"])
        for consent in [StackConsent(deletes: true), StackConsent(destroysData: true)] {
            #expect(bench.failure { try bench.deploy(limited, consent: consent) }.hasPrefix("needsConsent"))
        }
        #expect(try bench.attribute("MessageRetentionPeriod", of: "q") == "400000")

        try bench.deploy(limited)
        #expect(try losers(resources(queue: 600, archive: 3, logs: 3)) == ["A", "L"])
        #expect(try losers(resources()) == [])
        try setQueueRetention(900)
        #expect(try losers(limited) == ["Q"], "the repair of drift shortens it")
    }

    @Test func aRetentionThatIsRaisedAfterThePlanStays() throws {
        try deployWithData(resources(queue: 600))
        let engine = bench.engine()
        let plan = try engine.plan(try bench.request(resources(queue: 700)))
        try setQueueRetention(900)
        let failure = bench.failure { _ = try engine.apply(plan, consent: EngineBench.all) }
        #expect(failure.hasPrefix("rolledBack") && failure.contains("a longer retention"), "\(failure)")
        #expect(try bench.attribute("MessageRetentionPeriod", of: "q") == "900")
        try bench.deploy(resources(queue: 700))
        #expect(try bench.attribute("MessageRetentionPeriod", of: "q") == "700")
    }

    @Test func aRollbackKeepsTheRetentionThatThePlanHasFound() throws {
        try deployWithData(resources(queue: 600))
        try setQueueRetention(900)
        let failing = resources(queue: 1_200) + "\nBad Logs::LogStream 'LogGroupName':'none'|'DependsOn':['Q','Empty']"
        let failure = bench.failure { try bench.deploy(failing, consent: StackConsent()) }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(try ["q", "empty"].map { try bench.attribute("MessageRetentionPeriod", of: $0) } == ["900", "600"])
        #expect(try losers(resources(queue: 600)) == ["Q"])
    }
}
