import Assembly
import BusFeeds
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import RetainedBuses

@Suite struct FeedReadingTests {
    @Test(arguments: [FeedScene.owner, FeedScene.team, FeedScene.remote])
    func aSubscriberGoesFromThePastToThePresent(account: AccountID) throws {
        let scene = try FeedScene()
        for start in stride(from: 1, to: 3_000, by: 100) { try scene.publish(start..<start + 100) }
        try scene.restart()
        try scene.publish(3_001...3_050)
        let client = try scene.attach(
            scene.client(of: account, data: "{'n':[{'numeric':['>',10]}]}"),
            at: .point(.horizon)
        )
        client.events = 170
        #expect(scene.drain(client) == Array(11...3_050))
        try scene.publish([3_051])
        #expect(client.page?.events.map(\.sequence) == [3_051])
    }

    @Test func anEventWakesOnlyTheReadsThatMatch() throws {
        let scene = try FeedScene()
        let clients = try (0..<50).map { try scene.attach(scene.client(data: "{'n':[\($0 % 25)]}")) }
        let all = try scene.attach(scene.client())
        for client in clients + [all] { scene.read(client) }
        try scene.publish([100, 7, 101])
        #expect(clients.indices.filter { clients[$0].result != nil } == [7, 32])
        #expect(clients[7].page?.events.map(\.sequence) == [2])
        #expect(all.page?.events.count == 3)

        scene.clock.advance(by: .seconds(6))
        #expect(clients[0].page?.events == [] && clients[0].position.next == 4)
        scene.read(clients[0])
        scene.clock.advance(by: .seconds(120))
        #expect(clients[0].result == nil, "a quiet bus has nothing to tell")
        try scene.publish([0])
        #expect(clients[0].page?.events.map(\.sequence) == [4])
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>) func eachGetsExactlyItsEvents(seed: UInt64) throws {
        let scene = try FeedScene()
        var dice = SeededGenerator(seed: seed)
        func roll(_ count: Int) -> Int { Int.random(in: 0..<count, using: &dice) }
        let clients = try (0..<12).map { try scene.attach(scene.client(data: $0 < 2 ? nil : "{'n':[\($0 % 6)]}")) }
        var received = clients.map { _ in [UInt64]() }
        var isReading = clients.map { _ in false }
        var published: [Int] = []
        func collect(_ index: Int) {
            guard isReading[index], let page = clients[index].page else { return }
            #expect(page.gap == nil)
            received[index] += page.events.map(\.sequence)
            isReading[index] = false
        }
        for _ in 0..<400 {
            let index = roll(clients.count)
            collect(index)
            switch roll(20) {
            case 0: scene.clock.advance(by: .seconds(roll(40)))
            case 1: scene.readers.cancelRead(on: clients[index].link)
            case 2 where roll(5) == 0: try scene.restart()
            case 3...7:
                let numbers = (0...roll(30)).map { _ in roll(40) }
                published += numbers
                try scene.publish(numbers)
            default:
                clients[index].events = 1 + roll(20)
                isReading[index] = true
                scene.read(clients[index])
            }
        }
        for index in clients.indices {
            collect(index)
            let expected = published.indices.filter { index < 2 || published[$0] == index % 6 }.map { UInt64($0 + 1) }
            #expect(received[index] + scene.drain(clients[index]) == expected, "subscriber \(index)")
        }
    }

    @Test func allScopesMustMatchAndDataNeverMatchesBytes() throws {
        let scene = try FeedScene()
        let scoped = scene.client(data: "{'n':[1]}", metadata: "{'a.b':['x']}", system: "{'aws:Source':['s']}")
        let absent = scene.client(data: "{'n':[{'exists':false}]}")
        for client in [scoped, absent] { try scene.attach(client) }
        try scene.publish([
            FeedScene.entry("{'n':1}", source: "s", metadata: ["a.b": "x"]),
            FeedScene.entry("{'n':2}", source: "s", metadata: ["a.b": "x"]),
            FeedScene.entry("{'n':1}", source: "t", metadata: ["a.b": "x"]),
            FeedScene.entry("{'n':1,'Metadata':{'a.b':'x'}}", source: "s"),
            PublishedEntry(data: Array(#""AAAA""#.utf8)[...], contentType: "application/octet-stream"),
            FeedScene.entry("'text'"),
        ])
        #expect(scene.drain(scoped) == [1])
        #expect(scene.drain(absent) == [6])
    }

    @Test func filtersThatDifferOnlyInTheirSpellingAreNotShared() throws {
        let scene = try FeedScene()
        let clients = try ["\u{E9}", "e\u{301}"].map { try scene.attach(scene.client(data: "{'n':['\($0)']}")) }
        for client in clients { scene.read(client) }
        try scene.publish([FeedScene.entry("{'n':'e\u{301}'}")])
        #expect(clients.map { $0.page?.events.count } == [nil, 1])
    }

    @Test func earlierEventsAreFilteredAndReturnedAsReplays() throws {
        let scene = try FeedScene()
        let clients = try [nil, "REPLAY", "LIVE"].map { type in
            try scene.attach(scene.client(system: type.map { "{'aws:DeliveryType':['\($0)']}" }))
        }
        // The head has matched them as live events.
        scene.read(try scene.attach(scene.client(system: "{'aws:DeliveryType':['LIVE']}")))
        try scene.publish(1...3)
        for client in clients {
            client.liveFrom = BusPosition(epoch: client.position.epoch, next: 3)
            scene.read(client)
        }
        #expect(clients[0].page?.events.map { $0.document?.isReplay } == [true, true, false])
        #expect(clients[1].page?.events.map(\.sequence) == [1, 2])
        #expect(clients[2].page?.events.map(\.sequence) == [3])
    }

    @Test func aChangedFilterAppliesFromThePositionOfAWaitingRead() throws {
        let scene = try FeedScene()
        let client = try scene.attach(scene.client(data: "{'n':[1]}"))
        scene.read(client)
        try scene.publish([2, 3])
        client.attachment.filter.data = FeedScene.json("{'n':[2]}")
        _ = try scene.perform(.attach(client.attachment, .position(client.position)), by: client).get()
        #expect(client.page?.events.map(\.sequence) == [1])
    }

    @Test func aPeriodBeginsAndEndsAtItsTimes() throws {
        let scene = try FeedScene()
        var times: [Timestamp] = []
        for number in 1...4 {
            scene.clock.advance(by: .seconds(10))
            times.append(scene.clock.now)
            try scene.publish([number])
        }
        let past = try scene.attach(scene.client(), at: .point(.time(times[1])))
        past.until = times[2] + .seconds(1)
        #expect(scene.drain(past) == [2, 3] && past.page?.isLast == true)
        #expect(scene.hold() == 2)
        _ = try scene.perform(.report(.finished), by: past).get()
        try scene.restart()
        #expect(scene.hold() == nil, "a subscriber at its end needs nothing")
        _ = try scene.perform(.seek(.latest), by: past).get()
        #expect(scene.hold() == 5)

        let open = try scene.attach(scene.client(), at: .point(.time(times[0] + .seconds(-86_400))))
        open.until = scene.clock.now + .seconds(30)
        #expect(scene.drain(open) == [1, 2, 3, 4] && open.result == nil)
        scene.clock.advance(by: .seconds(32))
        #expect(open.page?.isLast == true)
        #expect(try scene.perform(.seek(.time(scene.clock.now + .seconds(60))), by: open).refusal == .invalid)
    }

    @Test func aFilterThatCannotDecideGetsAGapAndStopsNobodyElse() throws {
        let scene = try FeedScene()
        let fields = (0..<12).map { "'f\($0)':[1]" }.joined(separator: ",")
        let costly = try scene.attach(scene.client(data: "{'a':{\(fields)}}"))
        let plain = try scene.attach(scene.client(data: "{'n':[1]}"))
        for client in [costly, plain] { scene.read(client) }
        let log = try scene.log
        let unreadable = RetainedEvent(
            FeedScene.entry("{'a':{'f0':"),
            id: "e",
            publisher: FeedScene.owner,
            sequence: 1,
            time: scene.clock.now
        )
        let readable = RetainedEvent(
            FeedScene.entry("{'n':1}"),
            id: "e",
            publisher: FeedScene.owner,
            sequence: 2,
            time: scene.clock.now
        )
        log.append([unreadable, readable], following: log.trailer)
        scene.clock.run()
        #expect(costly.page?.gap?.sequences == 1..<2 && costly.page?.events == [])
        #expect((plain.page?.events.map(\.sequence) ?? []) + scene.drain(plain) == [2])
    }

    @Test func aFailingStoreRefusesReadsOfThePastUntilItWorksAgain() throws {
        let scene = try FeedScene()
        let clients = try (0..<3).map { _ in try scene.attach(scene.client()) }
        try scene.publish(1...5)
        try scene.restart()
        scene.store.faults.isFailing = true
        #expect(scene.drain(clients[0]) == [] && clients[0].refusal == .unavailable)
        scene.store.faults.isFailing = false
        #expect(clients.allSatisfy { scene.drain($0) == [1, 2, 3, 4, 5] })
    }

    @Test(arguments: [
        (FeedFilter(data: "{'a':[{'wildcard':'x*'}]}"), "must not contain wildcard matchers"),
        (
            FeedFilter(systemMetadata: "{'a':[{'anything-but':{'wildcard':'x*'}}]}"),
            "must not contain wildcard matchers"
        ),
        (FeedFilter(data: "{'a':[1]},'Metadata':{'b':['c']}"), "not valid JSON"),
        (FeedFilter(data: "{'a':1}"), "must be an object or an array"),
        (FeedFilter(metadata: "{'a':[{'prefix':'x'}]}"), "exact string values"),
        (FeedFilter(metadata: "{'$or':[{'a':['x']},{'b':['y']}]}"), "exact string values"),
        (FeedFilter(metadata: "{'a':['x'],'a':['y']}"), "named twice"),
        (FeedFilter(metadata: "{'a/Matcher':['exact']}"), "must not contain '/'"),
        (FeedFilter(data: "{'a':['\(String(repeating: "x", count: 4_090))']}"), "4096 bytes"),
    ])
    func aBadFilterIsRefused(filter: FeedFilter, text: String) throws {
        let scene = try FeedScene()
        let client = scene.client(data: filter.data, metadata: filter.metadata, system: filter.systemMetadata)
        let refusal = #expect(throws: FeedRefusal.self) { try client.attachment.filter.validate(work: WorkBudget()) }
        #expect(refusal?.message.contains(text) == true, "\(String(describing: refusal))")
        #expect(try scene.refusal(toAttach: client) == .invalid)
    }
}
