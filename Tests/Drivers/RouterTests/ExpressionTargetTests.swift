import Accounting
import Delivery
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Letters
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Targets of rules whose `InputTemplate` is an expression.
@Suite struct ExpressionTargetTests {
    /// Work beside the shard that ends when the test says so.
    private final class HeldWork: SidePort {
        var held: [() -> Void] = []

        func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
            held.append { then(work()) }
        }
    }

    private let scene = RouterScene()
    private let side = HeldWork()
    private let a = RouterScene.a
    private let b = RouterScene.b
    private let open = #"{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}}"#
    /// Needs more than the small budget if `n` is 10,000.
    private let counting = "$count([1..$events.Data.detail.n].($ + 1))"

    init() { scene.use { [side] in $0.side = side } }

    private func route(_ text: String, of account: AccountID = RouterScene.a, _ more: JSONObject = [:]) {
        if scene.router.queues.size(of: scene.queueKey("work", of: account)) == nil {
            scene.createQueue("work", of: account, policy: open)
        }
        var fields = more
        fields["InputTransformer"] = .object(["InputTemplate": .string("{% \(text) %}")])
        let queue = scene.queueKey("work", of: account).description
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(of: account), targets: [(queue, fields)])
    }

    private func put(_ numbers: Int..., by account: AccountID = RouterScene.a) {
        for number in numbers { scene.put("shop", detail: #"{"n":\#(number)}"#, by: account) }
    }

    private func finishSideWork() {
        while !side.held.isEmpty {
            side.held.removeFirst()()
            scene.shard.advance(by: .milliseconds(10))
        }
    }

    private func redrive(_ queue: String) throws -> Int {
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(LetterRequest(.redrive, of: scene.queueKey(queue))) { result = $0 }
        scene.shard.advance(by: .seconds(1))
        return try #require(result).get().done
    }

    @Test func theEventHasTheThreePartsOfARetainedBus() {
        route(
            """
            $events.[Data.detail.n * 2, Metadata, SystemMetadata.[ContentType, `aws:Source`, `aws:DeliveryType`,
            `aws:EventId` = $events.Data.id, `aws:IngestionTime` = $now()]]
            """
        )
        put(21)
        #expect(scene.bodies("work") == [#"[42,{},"application/eventbridge+json","shop","LIVE",true,true]"#])
        #expect(side.held.isEmpty)
    }

    @Test(arguments: ["$events.Data.detail.missing", "1 + $events.Data.source", "''", "$pad('', 2000000)"])
    func aFailureMakesALetterWithTheEventThatARedriveEvaluatesAgain(text: String) throws {
        let letters = scene.createQueue("letters", policy: open)
        let fields: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(letters)])]
        route(text, fields)
        put(1, 2)
        finishSideWork()
        route("'order ' & $events.Data.detail.n", fields)
        #expect(try redrive("letters") == 2)
        #expect(scene.bodies("work").sorted() == ["order 1", "order 2"])

        route(text, fields)
        put(3)
        finishSideWork()
        let letter = try #require(scene.drain("letters").first)
        #expect(try JSONValue(parsing: letter.content.body).object?["detail"]?.text == #"{"n":3}"#)
        #expect(letter.attribute("ERROR_CODE") == "INVALID_PARAMETER")
        #expect(letter.attribute("ERROR_MESSAGE")?.hasPrefix("The expression ") == true)
    }

    @Test func timeAndChanceAreTheSameAtEachAttemptOfAnEvent() throws {
        // The message of the error shows what an attempt has computed.
        let computed = "$uuid() & ' ' & $now() & ' ' & $random()"
        route("$error(\(computed))")
        put(1, 2)
        var kept: Result<[QueuedMessage], QueueFault>?
        scene.router.queues.look(into: scene.queueKey("kept:bus/default"), after: nil, limit: 10, bytes: 1 << 20) {
            kept = $0
        }
        scene.shard.advance(by: .seconds(90))
        let messages = try #require(kept).get().map { "\($0.content?.attributes ?? [])" }
        scene.restart()
        route(computed)
        #expect(try redrive("kept:bus/default") == 2)
        let bodies = scene.bodies("work")
        #expect(Set(bodies.map { $0.prefix(36) }).count == 2)
        #expect(bodies.allSatisfy { body in messages.contains { $0.contains(body) } })
    }

    @Test func aCostlyExpressionGoesOnOffTheShardAndHoldsUpNoOtherAccount() {
        route(counting)
        route(counting, of: b)
        let before = scene.router.ledger[a].work.steps
        put(10_000, 2, 3)
        put(4, by: b)
        #expect(side.held.count == 1 && scene.bodies("work").isEmpty)
        #expect(scene.bodies("work", of: b) == ["4"])
        finishSideWork()
        #expect(scene.bodies("work") == ["10000", "2", "3"])
        #expect(scene.router.ledger[a].work.steps - before > 30_000 * 16)
    }

    @Test func accountsTakeTurnsOffTheShard() {
        route(counting, of: b)
        let queue = scene.createQueue("work", policy: open)
        let fields: JSONObject = ["InputTransformer": .object(["InputTemplate": .string("{% \(counting) %}")])]
        scene.putRule(
            "r",
            pattern: #"{"source":["shop"]}"#,
            on: scene.bus(),
            targets: Array(repeating: (queue, fields), count: 3)
        )
        put(10_000)
        put(10_000, by: b)
        for _ in 0..<2 {
            #expect(side.held.count == 1)
            side.held.removeFirst()()
            scene.shard.run()
        }
        #expect(scene.bodies("work").count == 1 && scene.bodies("work", of: b).count == 1)
    }

    @Test func aCrashDuringAnEvaluationLosesNothing() {
        route(counting)
        put(10_000)
        side.held = []
        scene.restart()
        scene.shard.advance(by: .seconds(5))
        finishSideWork()
        #expect(scene.bodies("work") == ["10000"])
    }

    @Test func aBatchThatHasUsedItsMemoryLeavesItsLastEventsForLater() {
        route("$events.Data.detail.n & $pad('', 900000, $pad('', 1000))")
        let revision = scene.router.catalog.state.revisions.first { $0.value.hasExpression }
        let attempts = (1...14).map { number in
            let event = StoredEvent(envelope: Array(#"{"detail":{"n":\#(number)}}"#.utf8)).encoded
            return DeliveryAttempt(
                unstored: event,
                ref: DeliveryRef(event: UInt64(1_000 + number), target: revision?.key ?? 0),
                at: scene.shard.now
            )
        }
        var postponed: [Int] = []
        scene.router.targets.dispatch(attempts, target: revision?.key ?? 0) { results in
            postponed += results.filter { $0.outcome == .failed(ExpressionRunner.postponed) }.map(\.index)
        }
        finishSideWork()
        #expect(postponed == [10, 11, 12, 13])
        #expect(scene.bodies("work").compactMap { Int($0.prefix { $0 != " " }) } == Array(1...10))
        #expect(scene.router.targets.growth(of: revision?.key ?? 0).constant > 900_000)
    }

    @Test func aForecastHasTheResultOrTheError() throws {
        route("$events.Data.detail.n + 1")
        let revision = try #require(scene.router.catalog.state.revisions.values.first { $0.hasExpression })
        let lines = ["1", "true"].map { value in
            let event = ForeseenEvent(envelope: Array(#"{"detail":{"n":\#(value)}}"#.utf8), hops: [])
            let forecast = scene.router.targets.kinds.prepare(revision).foresee(event)
            guard case .failed(let failure, _) = forecast else { return "\(forecast)" }
            return failure.message.exposed(for: .sender)
        }
        #expect(lines[0].contains("the expression gives 2") && lines[1].contains("at position 26 (T2001)"))
    }
}
