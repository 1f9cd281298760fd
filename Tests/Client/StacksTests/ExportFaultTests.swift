import EventModel
import SansIO
import StackCalls
import StackExport
import StackResources
import Testing

/// Exports whose calls fail in ways that look like something else.
@Suite struct ExportFaultTests {
    private let bench: ExportBench

    init() throws {
        bench = try ExportBench()
        try bench.run(
            """
            sqs CreateQueue 'QueueName':'hidden'
            events PutRule 'Name':'r','~EventPattern':{'source':['s']}
            events PutTargets 'Rule':'r','Targets':[{'Id':'a','Arn':'arn:aws:sqs:#:hidden'}]
            """
        )
    }

    private func export(alsoDenying denied: String = "") throws -> AccountExport {
        try bench.export(
            from: bench.site { operation, input, send in
                if operation == denied { throw CallFailure(.denied, code: "AccessDenied", "no") }
                if operation == "GetQueueUrl" { throw CallFailure(.missing, code: "QueueDoesNotExist", "no") }
                return try send(input)
            }
        )
    }

    @Test(arguments: [[], ["default"]]) func aQueueThatIsHiddenLeavesTheExportIncomplete(buses: [String]) throws {
        bench.request.buses = buses
        for export in [try export(), try export(alsoDenying: "ListQueues")] {
            #expect(!export.isComplete && export.report.contains("unread queue hidden | sqs:GetQueueUrl was denied"))
            #expect(!export.report.contains("does not exist in the source") && export.body.contains(":hidden"))
        }
        try bench.run("sqs DeleteQueue 'QueueUrl':'/#1/hidden'")
        let deleted = try export()
        #expect(deleted.isComplete && deleted.report.contains("does not exist in the source"))
    }

    @Test func brokenConnectionsChangeNothingUntilTheyAreAnOutage() throws {
        let expected = try bench.export().text
        let process = bench.scene.process()
        var site = bench.scene.site()
        let caller = WireCaller(transport: process, clock: process, resendsReads: true)
        site.caller = caller
        var count = 0
        bench.scene.fault = { _ in
            count += 1
            return [nil, .losesResponse, .refused, .losesResponse][count % 4]
        }
        #expect(try bench.export(from: site).text == expected)

        bench.scene.fault = { _ in .refused }
        let before = bench.scene.callCount
        #expect(bench.stacks.failure { _ = try bench.export(from: site) }.hasPrefix("events:ListEventBuses failed"))
        #expect(bench.scene.callCount == before + 4)
        #expect(throws: CallFailure.self) { try caller.call(.sqs, "CreateQueue", ["QueueName": "q"]) }
        #expect(bench.scene.callCount == before + 5)
    }
}
