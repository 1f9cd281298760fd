import Accounting
import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport

@Suite struct LogAppendTests {
    private let scene: LogScene

    init() throws { scene = try LogScene() }

    @Test func anEventIsTheSameInMemoryAndInTheStore() throws {
        var entry = LogScene.entry(7, id: "d", group: "g\"")
        (entry.metadata, entry.hops, entry.kind) = (["k": .string("v")], ["arn:aws:events:r:1:event-bus/b"], ("s", "t"))
        let receipts = try scene.publish([entry, LogScene.entry(8)], by: RouterScene.b)
        let events = try scene.events()
        #expect(try scene.log.recent(from: 1).map(Array.init) == events)
        let document = try #require(events.first?.document)
        #expect(throws: Never.self) { try JSONValue(parsing: Array(document.bytes)) }
        #expect(document[.eventID] == receipts[0].id && document[.sequenceNumber] == "00000000000000000001")
        #expect(document[.publisher] == "\(RouterScene.b)" && document[.group] == "g\"" && document[.source] == "s")
        #expect(document[.ingestionTime] == "2026-01-15T12:34:56.000Z")
        scene.restart()
        #expect(try scene.log.recent(from: 1) == nil)
        #expect(try scene.events() == events)
    }

    @Test(arguments: ["}", "},", #"},"Metadata":"#, #"},"Data":"#, #"\"#, #"\"},"#, #","ContentType":"x""#])
    func noTextOfAPublisherMovesThePartsOfItsDocument(text: String) throws {
        var entry = LogScene.entry(7, id: text, group: text)
        entry.metadata = ["a\(text)": .string(text), "Data": .string(text)]
        try scene.publish([entry])
        let document = try #require(try scene.events().first?.document)
        #expect(try JSONValue(parsing: Array(document.metadata)) == .object(entry.metadata))
        #expect(Array(document.data) == Array("7".utf8) && document[.contentType] == "application/json")
        #expect(document[.group] == text && document[.deduplicationID] == text && document[.source] == nil)
    }

    @Test func eachEventOfAWriteHasItsOwnSourceAndDetailType() throws {
        let kinds = [["a", "x"], ["a", "x"], ["a", "y"], ["\u{E9}", "y"], ["e\u{301}", "y"], [], ["\"", "\\"]]
        let entries = kinds.map { kind in
            var entry = LogScene.entry(1)
            if !kind.isEmpty { entry.kind = (kind[0], kind[1]) }
            return entry
        }
        try scene.publish(entries)
        let documents = try scene.events().compactMap { $0.replayed.document }
        let found = documents.map { [$0[.source], $0[.detailType]].compactMap { $0.map { Array($0.utf8) } } }
        #expect(found == kinds.map { $0.map { Array($0.utf8) } })
        #expect(documents.allSatisfy { $0.isReplay && Array($0.data) == Array("1".utf8) })
    }

    @Test func callsShareAWriteAndReadersHearOfItAfterTheResponses() throws {
        var writes = 0
        scene.store.replicate = { _, completion in
            writes += 1
            completion()
        }
        let outcomes = (1...50).map { scene.begin([LogScene.entry($0)]) }
        var heard: [UInt64] = []
        scene.buses.onAppend = { _, events in
            #expect(outcomes.allSatisfy { $0() != nil })
            heard += events.map(\.sequence)
        }
        scene.node.shard.run()
        #expect(writes == 1)
        #expect(heard == Array(1...50))
        #expect(try scene.numbers() == Array(1...50))
        #expect(scene.usage.unwrittenBytes == 0)
    }

    @Test func nobodyReadsWhatIsNotDurable() throws {
        try scene.publish(1...2)
        scene.store.faults.isStalled = true
        let outcome = scene.begin([LogScene.entry(3)])
        scene.node.shard.run()
        #expect(outcome() == nil)
        #expect(try scene.numbers() == [1, 2])
        scene.store.crash()
        scene.store.faults.isStalled = false
        scene.restart()
        #expect(try scene.publish(4...4) == [3])
        #expect(try scene.numbers() == [1, 2, 4])
    }

    @Test(arguments: [255, 256, 257, 1_000])
    func theHeadIsFoundAgain(count: Int) throws {
        for start in stride(from: 1, through: count, by: 100) { try scene.publish(start...min(count, start + 99)) }
        let head = try scene.log.head
        scene.restart()
        #expect(try scene.log.head == head)
        #expect(try scene.numbers(bytes: 1) == Array(1...count))
        #expect(try scene.numbers(from: 250, bytes: 30_000) == Array(250...count))
    }

    @Test func aFullDiskLeavesNoHole() throws {
        try scene.publish(1...1)
        scene.store.faults.isFull = true
        #expect(try scene.refusal(of: [LogScene.entry(2, id: "a")]) == "The store of the node is full.")
        scene.store.faults.isFull = false
        let receipts = try scene.publish([LogScene.entry(2, id: "a")])
        #expect(receipts.map(\.sequence) == [2] && !receipts[0].isDuplicate)
        #expect(scene.usage.takeBillable().events == 2)
    }

    @Test(arguments: [true, false])
    func aWriteInDoubtIsLookedUp(hasLanded: Bool) throws {
        try scene.publish([LogScene.entry(1, id: "z")])
        (scene.store.faults.isArchiveUncertain, scene.store.faults.isFailing) = (hasLanded, !hasLanded)
        #expect(try scene.refusal(of: [LogScene.entry(2, id: "a")]) == "The store of the node failed.")
        scene.store.faults = MemoryStoreFaults()
        let receipts = try scene.publish([LogScene.entry(2, id: "a"), LogScene.entry(3)])
        #expect(receipts.map(\.sequence) == [2, 3] && receipts[0].isDuplicate == hasLanded)
        scene.restart()
        #expect(try scene.numbers() == [1, 2, 3] && scene.storedEvents == 3)
    }

    @Test func publishersAreRefusedWhileTheDiskIsBehind() throws {
        scene.node.router.ledger.apply([RouterScene.a: [.unwrittenMegabytes: 1]])
        let large = PublishedEntry(data: [UInt8](repeating: 49, count: 600_000)[...], contentType: "application/json")
        scene.store.faults.isStalled = true
        let first = scene.begin([large])
        #expect(try scene.refusal(of: [large])?.contains("unwrittenMegabytes") == true)
        scene.store.faults.isStalled = false
        #expect(try scene.refusal() == nil)
        #expect(try first()?.get().map(\.sequence) == [1])
    }

    @Test func timesNeverDecreaseAndAreFound() throws {
        let start = scene.node.shard.now
        for second in 0..<30 {
            try scene.publish(second * 40 + 1...second * 40 + 40)
            scene.advance(by: .seconds(1))
        }
        scene.node.shard.setClock(forwardBy: .seconds(-3_600))
        scene.restart()
        try scene.publish(0...0)
        #expect(try scene.wait { try scene.log.time(of: 1_201, completion: $0) }.get() == start + .seconds(29))
        #expect(try scene.wait { try scene.log.time(of: 1_202, completion: $0) }.get() == nil)
        for half in -1...60 {
            let time = start + .milliseconds(half * 500)
            let expected = half > 58 ? 1_202 : UInt64((half + 1) / 2 * 40 + 1)
            #expect(try scene.wait { try scene.log.sequence(at: time, completion: $0) }.get() == expected)
        }
    }

    @Test func theMemoryOfTheHeadIsBoundedAndFreed() throws {
        scene.node.router.ledger.memory.limits[.parsed] = 800_000
        for round in 0..<50 { try scene.publish(round * 50 + 1...round * 50 + 50) }
        #expect(try scene.log.host.recentBytes <= 120_000 && scene.log.recent(from: 2_451)?.count == 50)
        #expect(try scene.node.router.ledger.memory.bytes(for: .parsed) == scene.log.host.recentBytes)
        #expect(try scene.numbers() == Array(1...2_500))
        scene.advance(by: .seconds(11))
        #expect(try scene.log.host.recentBytes == 0 && scene.node.router.ledger.memory.bytes(for: .parsed) == 0)
    }

    /// Each acknowledged event is there once, at its sequence, and readers have seen nothing that is gone.
    @Test(arguments: UInt64(1)...8)
    func faultsLoseAndRepeatNothing(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var outcomes: [(number: Int, outcome: () -> LogScene.Outcome?)] = []
        var seen: [RetainedEvent] = []
        for _ in 0..<400 {
            scene.buses.onAppend = { seen += $1 }
            var faults = MemoryStoreFaults()
            switch Int.random(in: 0..<20, using: &generator) {
            case 0: faults.isFull = true
            case 1: faults.isFailing = true
            case 2: faults.isArchiveUncertain = true
            case 3: faults.isStalled = true
            case 4:
                scene.store.crash()
                scene.store.faults = faults
                scene.restart()
            default: break
            }
            scene.store.faults = faults
            let number = Int.random(in: 1...300, using: &generator)
            outcomes.append((number, scene.begin([LogScene.entry(number, id: "\(number)")])))
            for _ in 0..<Int.random(in: 0..<8, using: &generator) { _ = scene.node.shard.step() }
        }
        scene.store.faults = MemoryStoreFaults()
        scene.advance(by: .seconds(2))
        scene.restart()
        let (events, numbers) = (try scene.events(), try scene.numbers())
        #expect(numbers.count > 50 && Set(numbers).count == numbers.count && scene.storedEvents == numbers.count)
        try #require(events.map(\.sequence) == Array(1...UInt64(events.count)))
        #expect(seen.allSatisfy(events.contains))
        for (number, outcome) in outcomes {
            guard case .success(let receipts)? = outcome() else { continue }
            let index = try #require(numbers.firstIndex(of: number))
            #expect(
                receipts[0].sequence == events[index].sequence && receipts[0].id == events[index].document?[.eventID]
            )
        }
    }
}
