import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

@Suite struct PastEventsTests {
    private let scene = RouterScene()
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
    private let shop = #"{"source":["shop"],"detail":{"n":[{"exists":true}]}}"#

    init() { scene.use { [memory] in $0.history = memory } }

    private func arn(_ queue: String) -> String { "arn:aws:sqs:us-east-1:\(RouterScene.a):\(queue)" }

    private func route(_ rule: String, to queues: String..., on bus: BusAddress? = nil) {
        scene.putRule(rule, pattern: shop, on: bus ?? scene.bus(), targets: queues.map { (arn($0), [:]) })
    }

    @discardableResult
    private func put(_ number: Int, source: String = "shop", bus: String? = nil, by account: AccountID = RouterScene.a)
        throws -> String
    {
        let result = try scene.put(source, detail: #"{"n":\#(number),"card":"secret"}"#, bus: bus, by: account)?.get()
        guard case .accepted(let id)? = result?.first else { throw CancellationError() }
        return id
    }

    /// All pages. `hiding` has the ARNs of the buses, rules and queues that the reader may not see.
    private func pages(
        hiding: [String] = [],
        arriving: Bool = false,
        _ choose: (inout EventQuery) -> Void = { _ in }
    )
        throws -> [EventPage]
    {
        var query = EventQuery(region: "us-east-1")
        choose(&query)
        let reader = StoryReader(account: RouterScene.a, principal: "", viewer: scene.router.operatorViewer) {
            !hiding.contains($0)
        }
        var pages: [EventPage] = []
        var next: EventCursor? = EventCursor()
        while let cursor = next {
            var page: EventPage?
            let work = scene.router.context.work(of: RouterScene.a)
            scene.parts.explainer.events(query, after: cursor, for: reader, work: work) { rule in
                !hiding.contains(rule)
            } completion: {
                page = $0
            }
            scene.shard.run()
            pages.append(try #require(page))
            try #require(pages.count < 100)
            next = try page?.cursor.map { try #require(EventCursor(token: $0.token(for: 7), for: 7)) }
            if arriving { try put(99) }
        }
        return pages
    }

    private func events(hiding: [String] = [], _ choose: (inout EventQuery) -> Void = { _ in }) throws -> [ListedEvent]
    {
        try pages(hiding: hiding, choose).flatMap(\.events)
    }

    private func numbers(_ events: [ListedEvent]) -> [Int?] {
        events.map { (try? JSONValue(parsing: $0.excerpt ?? []))?.object?["detail"]?.object?["n"]?.integer }
    }

    private func letters(_ action: LetterRequest.Action, limit: Int = 100) throws {
        let queue = try #require(scene.router.deadLetters.keptQueues(of: RouterScene.a).first).key
        scene.shard.advance(by: .seconds(1))
        scene.router.deadLetters.page(LetterRequest(action, of: queue, limit: limit)) { _ in }
        scene.shard.run()
    }

    @Test func aRowHasTheEventAndItsDeliveries() throws {
        scene.createQueue("q")
        route("r", to: "q", "typo")
        let id = try put(1)
        let row = try #require(try events().first).json
        #expect(row["id"]?.string == id && row["bus"]?.string == scene.bus().arn)
        #expect(row["source"]?.string == "shop" && row["detailType"]?.string == "T")
        let deliveries = try #require(row["deliveries"]?.array).compactMap(\.object)
        #expect(deliveries.map { $0["outcome"]?.string } == ["delivered", "deadLettered"])
        #expect(deliveries.map { $0["target"]?.string } == [arn("q"), arn("typo")])
        #expect(deliveries.allSatisfy { $0["rule"]?.string == scene.bus().ruleARN("r") })
        #expect(deliveries[1]["failure"]?.object?["code"]?.string == "NO_RESOURCE")
        #expect(deliveries[1]["letter"]?.object?["queue"]?.string == arn("kept:bus/default"))
        #expect(deliveries[1]["letter"]?.object?["isGone"]?.bool == false)
        #expect(!JSONValue.object(row).text.contains("secret"))
    }

    @Test func aReferenceLeadsToTheStory() throws {
        scene.createQueue("q")
        route("r", to: "q")
        try put(1)
        let row = try #require(try events().first).json
        let reference = try #require(row["reference"]?.string)
        #expect(row["id"] == nil && EventStory.namesEvent(reference))
        var story: EventStory?
        scene.parts.explainer.story(of: reference) { story = $0 }
        scene.shard.run()
        #expect(story?.cause.kind == .inQueue)
        #expect(HistoryKey.fingerprint(ofReference: HistoryKey.reference(1)) == 1)
        for text in ["ref-", "ref-1", "ref-+000000000000001", reference + "0"] { #expect(!EventStory.namesEvent(text)) }
    }

    @Test(arguments: [1, 3, 7, 100]) func pagesHaveEachEventOnceWhileFurtherOnesArrive(limit: Int) throws {
        scene.createQueue("q")
        route("r", to: "q")
        for number in 0..<20 {
            try put(number)
            if number % 7 == 6 { scene.shard.advance(by: .seconds(2)) }
        }
        let found = try pages(arriving: true) { $0.limit = limit }
        #expect(numbers(found.flatMap(\.events)) == (0..<20).reversed().map { $0 })
        #expect(found.allSatisfy { $0.events.count <= limit })
    }

    @Test func aCursorBelongsToItsSearch() {
        var cursor = EventCursor()
        cursor.positions = [3: .init(end: 1 << 40, ordinal: 5), 0: .init(end: 0)]
        let token = cursor.token(for: 1)
        #expect(EventCursor(token: token, for: 1) == cursor)
        #expect(EventCursor(token: token, for: 2) == nil)
        for text in ["", "_", "1_1", "0" + token, String(token.dropLast())] {
            #expect(EventCursor(token: text, for: 1) == nil)
        }
    }

    @Test func filtersChooseEventsAndDeliveries() throws {
        scene.createQueue("q")
        scene.createBus(scene.bus("other"))
        route("good", to: "q")
        try put(1)
        scene.shard.advance(by: .seconds(100))
        let middle = scene.router.clock.wall
        route("bad", to: "typo")
        try put(2)
        try put(3, source: "else")
        try put(4, bus: "other")
        #expect(try events().count == 4)
        #expect(try events { $0.bus = scene.bus("other") }.map(\.bus.name) == ["other"])
        #expect(try numbers(events { $0.rule = "good" }) == [2, 1])
        #expect(try events { $0.rule = "bad" }.map(\.deliveries.count) == [1])
        #expect(try numbers(events { $0.target = arn("typo") }) == [2])
        #expect(try numbers(events { $0.target = "t0" }) == [2, 1])
        #expect(try numbers(events { $0.outcome = .delivered }) == [2, 1])
        #expect(try numbers(events { $0.outcome = .deadLettered }) == [2])
        #expect(try events { $0.outcome = .unmatched }.count == 2)
        #expect(try events { $0.outcome = .waiting }.isEmpty)
        #expect(try numbers(events { $0.period = .zero..<middle }) == [1])
        #expect(try events { $0.period = middle..<Timestamp.distantFuture }.count == 3)
        // The catalog forgets a replaced target, and the history does not.
        route("good", to: "elsewhere")
        scene.shard.advance(by: .seconds(100))
        #expect(try numbers(events { $0.target = arn("q") }) == [2, 1])
    }

    @Test func aDeliveryWithoutAnAttemptWaits() throws {
        let function = "arn:aws:lambda:us-east-1:\(RouterScene.a):function:f"
        scene.putRule("r", pattern: shop, on: scene.bus(), targets: [("arn:aws:later" + function.dropFirst(14), [:])])
        try put(1)
        #expect(try events { $0.outcome = .waiting }.flatMap(\.deliveries).map(\.outcome) == [.waiting])
    }

    @Test func anEventWithTwoLettersIsListedOnce() throws {
        route("r", to: "typo", "missing")
        for number in 0..<5 { try put(number) }
        let found = try events {
            $0.outcome = .deadLettered
            $0.limit = 2
        }
        #expect(numbers(found) == [4, 3, 2, 1, 0] && found.allSatisfy { $0.deliveries.count == 2 })
    }

    @Test func theOutcomeFollowsRedrivesAndPurges() throws {
        route("r", to: "late")
        for number in 1...2 { try put(number) }
        try letters(.redrive, limit: 1)
        let again = try events { $0.outcome = .deadLettered }
        #expect(numbers(again) == [1, 2] && again.map { $0.deliveries[0].attempts } == [2, 1])
        scene.createQueue("late")
        try letters(.redrive, limit: 1)
        try letters(.purge)
        let deliveries = try events().flatMap(\.deliveries)
        #expect(deliveries.map(\.outcome) == [.delivered, .deadLettered] && deliveries.allSatisfy(\.isRedriven))
        #expect(deliveries.map { $0.letter?.isGone } == [nil, true])
        #expect(try numbers(events { $0.outcome = .deadLettered }) == [1])
    }

    @Test func lettersFillTheGapsOfTheHistory() throws {
        route("r", to: "typo")
        let first = try put(1)
        scene.shard.advance(by: .seconds(10))
        memory.forget(.troubles)
        #expect(try events().flatMap(\.deliveries).map(\.outcome) == [.deadLettered])
        let second = try put(2)
        scene.shard.advance(by: .seconds(10))
        memory.forget(.events)
        let found = try events { $0.outcome = .deadLettered }
        #expect(found.map(\.id) == [second, first] && found.map(\.isFromLetter) == [false, true])
        #expect(
            found.allSatisfy {
                $0.json["source"]?.string == "shop" && !JSONValue.object($0.json).text.contains("secret")
            }
        )
        for hidden in [scene.bus().arn, scene.bus().ruleARN("r")] {
            #expect(try events(hiding: [hidden]) { $0.outcome = .deadLettered }.isEmpty)
        }
    }

    @Test func gapsAreNamed() throws {
        #expect(try pages().flatMap(\.gaps) == [.begins(nil)])
        #expect(try pages { $0.bus = scene.bus() }.flatMap(\.gaps) == [.begins(nil)])
        #expect(try pages { $0.bus = scene.bus("typo") }.flatMap(\.gaps).contains(.busMissing("typo")))
        try put(1)
        scene.shard.advance(by: .seconds(10))
        memory.forget(.events)
        let start = scene.router.clock.wall
        try put(2)
        memory.missing = ["west-2"]
        #expect(try pages().flatMap(\.gaps) == [.unreachable(member: "west-2"), .trimmed(before: start)])
        memory.missing = []
        memory.add([], to: .events)
        #expect(try pages().flatMap(\.gaps).contains(.damaged))
        #expect(try pages { $0.fields = { _, _ in .notRecorded } }.flatMap(\.gaps).contains(.notRecorded))
        scene.use { $0.history = nil }
        #expect(try pages().flatMap(\.gaps) == [.off])
    }

    @Test func noFilterSeesEventsOfOtherAccountsOrHiddenBuses() throws {
        scene.createBus(scene.bus("hidden"))
        route("r", to: "typo", on: scene.bus("hidden"))
        route("r", to: "typo", on: scene.bus(of: RouterScene.b))
        try put(1, bus: "hidden")
        try put(2, by: RouterScene.b)
        for outcome in [nil, EventQuery.Outcome.deadLettered] {
            let found = try pages(hiding: [scene.bus("hidden").arn]) {
                $0.outcome = outcome
                $0.fields = { _, _ in
                    Issue.record("a filter has seen a hidden event")
                    return .matches
                }
            }
            #expect(found.allSatisfy { $0.events.isEmpty && $0.searched == 0 })
        }
        #expect(try numbers(events()) == [1])
        #expect(try events(hiding: [scene.bus("hidden").ruleARN("r")]).isEmpty)
    }

    @Test func aCostlySearchEndsEarlyAndGoesOn() throws {
        route("r")
        for number in 0..<10 { try put(number) }
        let found = try pages {
            $0.fields = { _, work in
                work.spend(WorkBudget.standardLimit / 6)
                return .matches
            }
        }
        #expect(found.count == 4 && found.dropLast().allSatisfy { $0.reached != nil })
        #expect(numbers(found.flatMap(\.events)) == (0..<10).reversed().map { $0 })
    }

    @Test func theFirstPageLooksOnlyAtTheNewestEvents() throws {
        for number in 0..<30 { try put(number) }
        #expect(try pages { $0.limit = 5 }.first?.searched == 5)
    }
}
