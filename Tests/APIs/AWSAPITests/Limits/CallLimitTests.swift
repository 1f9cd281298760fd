import Accounting
import EventModel
import MemoryPorts
import Router
import SansIO
import SigV4
import Testing

@testable import AWSWire

/// The pipeline limits the calls of every operation.
@Suite struct CallLimitTests {
    /// The calls that have reached their handler, and the results of those that have ended.
    private final class Calls {
        var open: [Respond] = []
        var begun: [String] = []
        var errors: [AWSError?] = []

        func hold(_ call: APICall, _ respond: @escaping Respond) {
            begun.append(call.requestID)
            open.append(respond)
        }

        func end(_ result: APIResult) {
            if case .failure(let error) = result { errors.append(error) } else { errors.append(nil) }
        }

        func finishFirst() {
            let respond = open.removeFirst()
            respond(.success([:]))
        }
    }

    private final class Service: APIService {
        let model: ServiceModel
        init(_ model: ServiceModel) { self.model = model }
    }

    private let api = APIScene()
    private let calls = Calls()
    private var memory: MemoryLedger { api.front.ledger.memory }
    private var reserved: Int { memory.bytes(for: .calls) + memory.bytes(for: .responses) }

    private func call(_ id: String = "", of account: Int = 0) -> APICall {
        APICall(
            caller: .root(of: api.accounts[account]),
            region: api.region,
            requestID: id,
            now: api.shard.now,
            input: [:],
            endpoint: "",
            work: WorkBudget()
        )
    }

    private func settle() { api.shard.advance(by: .milliseconds(5)) }

    private func finishAll() {
        while !calls.open.isEmpty {
            for _ in calls.open { calls.finishFirst() }
            settle()
        }
    }

    /// Serves the operation `Hold`, whose calls stay open.
    @discardableResult
    private func serveHold(calls count: Int, bytes: Int = 1, at front: APIFront? = nil) throws -> APIOperation {
        let hold = AWSOperation<AccountID, Void>("Hold", on: .account, audit: .read).limited(calls: count, bytes: bytes)
            .run { [calls] request, respond in calls.hold(request.call, respond) }
        let outline = ServiceModel(name: "test", protocols: [.json(version: "1.1", targetPrefix: "Test")])
        let front = front ?? api.front
        front.serve(Service(outline.serving([hold], decider: api.router.decider)))
        return try #require(front.services["test"]?.model.operations["Hold"]).run
    }

    @Test func everyOperationRunsAsManyCallsAsItDeclares() throws {
        var gates = 0
        for var model in api.front.services.all.map(\.model) {
            #expect(model.isGated, "\(model.name)")
            model.isGated = false
            for name in model.operations.keys { model.operations[name]?.run = calls.hold }
            for (name, operation) in api.front.gated(model).operations {
                guard case .gated(let allowance) = operation.limits else { continue }
                gates += 1
                (calls.begun, calls.errors) = ([], [])
                let ids = (0..<allowance.calls + 2).map(String.init)
                for id in ids { operation.run(call(id), calls.end) }
                #expect(calls.open.count == allowance.calls && reserved == allowance.calls * allowance.bytes, "\(name)")
                operation.run(call("other", of: 1), calls.end)
                #expect(calls.begun.popLast() == "other", "\(name)")
                finishAll()
                #expect(
                    calls.begun == ids && calls.errors.count { $0 == nil } == ids.count + 1 && reserved == 0,
                    "\(name)"
                )
            }
        }
        #expect(gates > 150)
    }

    @Test func withoutMemoryEveryLargeReadWaitsAndIsThrottled() {
        let taken = memory[api.accounts[1]].charge(memory.limits[.responses], for: .responses)
        var expected: [String] = []
        for model in api.front.services.all.map(\.model) {
            for operation in model.operations.values {
                guard case .gated(let allowance) = operation.limits, allowance.isLarge else { continue }
                expected.append(model.throttling.code)
                operation.run(call(), calls.end)
            }
        }
        api.shard.advance(by: CallLine.longestWait - .seconds(1))
        #expect(calls.errors.isEmpty && api.events("CreateEventBus", #"{"Name":"b"}"#).status == 200)
        api.shard.advance(by: .seconds(2))
        #expect(expected.count > 10 && calls.errors.compactMap { $0?.kind.code }.sorted() == expected.sorted())
        taken.resize(to: 0)
        api.shard.advance(by: .seconds(1))
        #expect(reserved == 0 && memory.waitingCount == 0)
    }

    @Test func accountsTakeTurnsAtScarceMemory() throws {
        memory.limits[.responses] = 1 << 20
        let run = try serveHold(calls: 8, bytes: 1 << 20)
        for _ in 0..<6 { run(call("a"), calls.end) }
        for _ in 0..<2 { run(call("b", of: 1), calls.end) }
        #expect(calls.open.count == 1)
        finishAll()
        #expect(calls.begun.joined() == "aababaaa")
    }

    @Test func callsThatMakeCallsEndWithoutAnyMemory() {
        let scene = PipeScene()
        scene.base.router.ledger.memory.limits[.calls] = 0
        for index in 0..<3 { scene.create("'Name':'p\(index)'") }
        for index in 0..<40 {
            scene.base.begin("sqs:CreateQueue", "'QueueName':'n\(index)'", asRoot: true, then: calls.end)
        }
        scene.base.api.shard.advance(by: .seconds(1))
        #expect(calls.errors.count { $0 == nil } == 40)
    }

    @Test func aWaitingCallEndsWithItsClientAndARunningOneGoesOn() throws {
        try serveHold(calls: 1)
        let replies = (0..<3).map { _ in CapturedReply() }
        for reply in replies { api.front.handle(api.request("Test.Hold", "{}", service: "test"), reply) }
        settle()
        replies[1].onCancel?()
        settle()
        #expect(api.front.ledger[api.accounts[0]].callsUnderWay == 2)
        calls.finishFirst()
        settle()
        #expect(calls.open.count == 1 && replies[2].onCancel == nil)
        finishAll()
        #expect(replies.map(\.response?.status) == [200, 400, 200] && calls.begun.count == 2)
        #expect(api.front.ledger[api.accounts[0]].callsUnderWay == 0)
    }

    @Test func aCallThatItsHandlerDropsFreesItsPlace() throws {
        let run = try serveHold(calls: 1)
        for id in ["1", "2"] { run(call(id), calls.end) }
        calls.open = []
        settle()
        #expect(calls.begun == ["1", "2"] && reserved == 1)
    }

    @Test func aWaitingCallDoesNotBeginWhileItsAccountMoves() throws {
        var isPaused = false
        let front = APIFront(
            clock: api.shard,
            digest: api.front.digest,
            seed: 1,
            verifier: SigV4Verifier(),
            ledger: api.front.ledger,
            bodies: api.front.bodies
        ) { _ in isPaused }
        let run = try serveHold(calls: 1, at: front)
        for id in ["1", "2"] { run(call(id), calls.end) }
        isPaused = true
        finishAll()
        #expect(calls.begun == ["1"] && calls.errors.map { $0?.kind } == [nil, .throttling] && reserved == 0)
    }

    @Test func aPageOfLargeItemsEndsEarlyAndSkipsNothing() throws {
        let names = ["a", "b", "c", "d", "e", "f"]
        let item: JSONObject = ["Text": .string(String(repeating: "x", count: 1 << 20))]
        let forms: [(Page) -> JSONObject] = [
            { $0.output("Items", names) { _ in item } },
            { page in page.output("Items", names, by: { $0 }, show: { _ in .object(item) }) },
        ]
        for form in forms {
            let first = form(try Page(limit: nil, token: nil, PageDialect()))
            let second = form(try Page(limit: nil, token: first["NextToken"]?.string, PageDialect()))
            #expect([first, second].map { $0["Items"]?.array?.count } == [4, 2] && second["NextToken"] == nil)
        }
    }

    @Test func longNamesOfStreamsCountForAPageOfLogEvents() {
        let scene = LogScene()
        let stream = "'logStreamName':'\(String(repeating: "語", count: 512))'"
        let lines = (0..<1_200).map(String.init)
        scene.call("CreateLogStream", stream)
        scene.call("PutLogEvents", "\(stream),\(LogScene.events(lines.map { (scene.now, $0) }))")
        #expect((700..<800).contains(LogScene.values("message", in: scene.call("FilterLogEvents")).count))
        #expect(scene.messages() == lines)
        #expect(LogScene.values("message", in: scene.call("GetLogEvents", stream)) == lines)
    }

    @Test func aCostlyFilterContinuesInLaterTurns() {
        let scene = LogScene()
        let lines = (0..<12).map { "abcdefghij\($0)" + String(repeating: "x", count: 20_000) }
        scene.call("CreateLogStream")
        scene.call("PutLogEvents", LogScene.events(lines.map { (scene.now, $0) }))
        #expect(scene.messages("'filterPattern':'a b c d e f g h i j'") == lines)
    }
}
