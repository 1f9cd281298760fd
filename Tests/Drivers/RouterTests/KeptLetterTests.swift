import Accounting
import Assembly
import EventModel
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Letters
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What becomes of the deliveries that no dead-letter queue takes.
@Suite struct KeptLetterTests {
    private let scene = RouterScene()
    private let a = RouterScene.a
    private let b = RouterScene.b
    private var statistics: KeptLetterStatistics { scene.router.keptLetters.statistics }

    private func route(bus: String = "default", of account: AccountID = RouterScene.a, _ fields: JSONObject = [:]) {
        let address = scene.bus(bus, of: account)
        if bus != "default" { scene.createBus(address) }
        let target = scene.queueKey("work", of: account).description
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: address, targets: [(target, fields)])
    }

    private func kept(_ bus: String = "default", of account: AccountID = RouterScene.a) -> QueueKey {
        scene.queueKey("kept:bus/\(bus)", of: account)
    }

    private func count(_ queue: QueueKey) -> UInt64 { scene.router.queues.size(of: queue)?.count ?? 0 }

    private func put(_ number: Int, kilobytes: Int = 0, bus: String? = nil, by account: AccountID = RouterScene.a) {
        let accepted = scene.book(scene.bus(bus ?? "default", of: account)).accepted
        let padding = String(repeating: "x", count: kilobytes * 1_000)
        scene.put("shop", detail: #"{"n":\#(number),"p":"\#(padding)"}"#, bus: bus, by: account)
        #expect(scene.book(scene.bus(bus ?? "default", of: account)).accepted == accepted + 1)
        scene.shard.advance(by: .milliseconds(100))
    }

    private func numbers(in queue: QueueKey) throws -> [Int] {
        var result: Result<[QueuedMessage], QueueFault>?
        scene.router.queues.look(into: queue, after: nil, limit: 100, bytes: 64 << 20) { result = $0 }
        scene.shard.run()
        return try #require(result).get().compactMap {
            try JSONValue(parsing: $0.content?.body ?? []).object?["detail"]?.object?["n"]?.integer
        }
    }

    private func redrive(_ queue: QueueKey) throws -> Int {
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(LetterRequest(.redrive, of: queue)) { result = $0 }
        scene.shard.advance(by: .seconds(1))
        return try #require(result).get().done
    }

    private func hasLogged(_ text: String) -> Bool { scene.notices.contains { "\($0)".contains(text) } }

    @Test(arguments: ["none", "missing", "denying", "small"])
    func anEventSurvivesALateQueueAndACrash(deadLetterQueue: String) throws {
        let deny = #"{"Statement":[{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":"*"}]}"#
        scene.createQueue("denying", policy: deny)
        scene.createQueue("small")
        scene.router.queues.update(scene.queueKey("small"), attributes: [("MaximumMessageSize", "1024")]) { _ in }
        let arn = scene.queueKey(deadLetterQueue).description
        route(deadLetterQueue == "none" ? [:] : ["DeadLetterConfig": .object(["Arn": .string(arn)])])
        for number in 0..<3 { put(number, kilobytes: 2) }
        let book = scene.book(scene.bus())
        #expect([book.kept, book.dropped, book.deadLettered, book.waiting] == [3, 3, 0, 0])
        scene.restart()
        #expect(try numbers(in: kept()) == [0, 1, 2])
        scene.createQueue("work")
        #expect(try redrive(kept()) == 3)
        #expect(scene.drain("work").count == 3)
        #expect(scene.router.ledger[a].keptBytes == 0)
    }

    @Test func aLetterHasTheLargestEventOnceAndIsTransformedAtItsRedrive() throws {
        route(["InputPath": "$.detail.p"])
        put(1, kilobytes: 1_040)
        #expect((1_040_000..<1_042_000).contains(scene.router.ledger[a].keptBytes))
        scene.createQueue("work")
        #expect(try redrive(kept()) == 1)
        #expect(scene.bodies("work").map(\.utf8.count) == [1_040_002])
    }

    @Test func theLetterOfAScheduleIsKeptForItsGroup() throws {
        scene.createSchedule("s", scene.queueKey("work").description, ["Input": "hello"])
        scene.shard.advance(by: RouterScene.untilOne)
        scene.createQueue("work")
        #expect(try redrive(scene.queueKey("kept:schedule-group/default")) == 1)
        #expect(scene.bodies("work") == ["hello"])
    }

    @Test(arguments: [true, false]) func aMistypedPathThatEmptiesTheInputLosesNoEvent(isStrict: Bool) {
        scene.settings.router.strictCompatibility = isStrict
        scene.restart()
        scene.createQueue(
            "work",
            policy: #"{"Statement":{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}}"#
        )
        route(["InputTransformer": .object(["InputPathsMap": .object(["d": "$.detial"]), "InputTemplate": "<d>"])])
        put(1)
        #expect(count(kept()) == (isStrict ? 0 : 1))
        #expect(scene.book(scene.bus()).delivered == (isStrict ? 1 : 0))
    }

    @Test func aKeptQueueIsNoQueueOfSQS() {
        route()
        put(1)
        let queues = scene.router.queues
        queues.remove(kept()) { _ in }
        queues.purge(kept()) { _ in }
        #expect(scene.drain(kept().name).isEmpty)
        #expect(count(kept()) == 1)
        #expect(queues.queue(kept()) == nil)
        #expect(queues.list(region: "us-east-1", account: a, limit: 10).isEmpty)
        #expect(queues.figures.isEmpty && queues.statistics.sent == 0)
        #expect(scene.router.ledger[a].queues == 0)
    }

    @Test func lettersExpireAndTheirQueueComesBack() throws {
        scene.settings.router.keptLetters.retention = .seconds(3_600)
        scene.restart()
        route()
        put(1)
        scene.shard.advance(by: .seconds(3_500))
        #expect(count(kept()) == 1)
        scene.shard.advance(by: .seconds(200))
        #expect(count(kept()) == 0 && statistics.expired == 1 && hasLogged("end of their retention"))
        scene.shard.advance(by: .seconds(3_800))
        #expect(scene.router.queues.keptQueues(of: a).isEmpty)
        put(2)
        #expect(try numbers(in: kept()) == [2])
    }

    @Test func aLetterThatComesWhileItsQueueIsRemovedIsKept() throws {
        route()
        put(1)
        scene.store.faults.stalledConfiguration = QueueKey.keptPrefix
        scene.router.keptLetters.remove(kept()) { _ in }
        put(2)
        scene.store.faults.stalledConfiguration = nil
        scene.shard.advance(by: .seconds(1))
        #expect(try numbers(in: kept()) == [2])
    }

    @Test func theOperatorsLimitEvictsTheOldestLettersOfAnAccount() throws {
        scene.settings.router.keptLetters.accountBytes = 1 << 20
        scene.restart()
        route()
        route(bus: "other")
        route(of: b)
        put(0, by: b)
        for number in 1...9 { put(number, kilobytes: 200, bus: number.isMultiple(of: 2) ? "other" : nil) }
        #expect(try numbers(in: kept()) == [5, 7, 9])
        #expect(try numbers(in: kept("other")) == [6, 8])
        #expect(count(kept(of: b)) == 1)
        #expect(statistics.evicted == 4 && hasLogged("were evicted"))
    }

    @Test func neitherAQuotaNorAFullDiskEvictsLetters() {
        route()
        for number in 1...20 { put(number, kilobytes: 1_000) }
        scene.router.ledger.apply([a: [.storedMegabytes: 1]])
        scene.store.faults.freeBytes = 0
        scene.shard.advance(by: .seconds(180))
        #expect(count(kept()) == 20 && statistics.evicted == 0)
    }

    @Test func onlyTheLettersOfAnEndedSubscriptionExpireByThemselves() {
        route()
        put(1)
        let partition = kept().partition(for: b)
        let letter = QueueDelivery(
            ref: DeliveryRef(event: 1, target: 1),
            payload: [120],
            attributes: [],
            acceptedAt: .zero
        )
        scene.router.keptLetters.keep([letter], in: partition) { _ in }
        scene.shard.advance(by: .seconds(13 * 86_400))
        scene.restart()
        #expect(count(partition) == 1)
        scene.shard.advance(by: .seconds(86_400 + 300))
        #expect(count(partition) == 0 && count(kept()) == 1 && statistics.expired == 1)
    }

    @Test func aTenantsRetentionHoldsOnlyForItsOwnLetters() {
        scene.settings.router.keptLetters.retention = .seconds(7_200)
        scene.restart()
        for account in [a, b] {
            route(of: account)
            put(1, by: account)
        }
        scene.router.keptLetters.setRetention(seconds: 600, of: a) { _ in }
        scene.shard.run()
        scene.restart()
        scene.shard.advance(by: .seconds(700))
        #expect([count(kept()), count(kept(of: b))] == [0, 1])
    }

    @Test func aTenantOptsOutAndInAgain() throws {
        route()
        route(of: b)
        put(1)
        scene.router.keptLetters.setOptOut(true, of: a) { _ in }
        scene.shard.run()
        scene.restart()
        put(2)
        put(2, by: b)
        scene.router.keptLetters.setOptOut(false, of: a) { _ in }
        scene.shard.run()
        put(3)
        #expect(try numbers(in: kept()) == [1, 3])
        #expect(try numbers(in: kept(of: b)) == [2])
    }

    @Test(arguments: [true, false]) func anOperatorTurnsKeepingOff(isStrict: Bool) {
        scene.settings.router.strictCompatibility = isStrict
        scene.settings.router.keptLetters.isEnabled = isStrict
        scene.restart()
        route()
        put(1)
        #expect(scene.book(scene.bus()).dropped == 1)
        #expect(scene.router.queues.keptQueues(of: a).isEmpty)
    }

    @Test func namesAndOriginsAgree() {
        let origins: [KeptOrigin] = [
            .bus("aws.partner/example.com/1"), .function("f"), .scheduleGroup("g", keyID: nil),
            .scheduleGroup("g", keyID: "k"),
        ]
        #expect(origins.map { KeptOrigin(queueName: $0.queueName) } == origins)
        #expect(["kept", "kept:", "kept:bus/", "kept:pipe/p", "bus/b"].compactMap(KeptOrigin.init).isEmpty)
    }
}
