import Accounting
import EventModel
import MemoryPorts
import SansIO
import Scheduler
import Testing

@testable import Arrivals
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Occurrences on their way through the router, without the schedule driver.
@Suite struct OccurrenceTests {
    private let scene = RouterScene()

    private func occurrence(_ target: JSONObject, id: String = "0123456789abcdef") -> Occurrence {
        let now = scene.shard.now
        let schedule = Schedule(expression: "rate(1 day)", created: now, members: ["Target": .object(target)])
        return Occurrence(address: scene.schedule("s"), schedule: schedule, time: now, id: id)
    }

    @Test(arguments: ["0123456789abcdef", "zzzzzzzzzzzzzzzz", "0000000000000000", "a0b1c2d3e4f5g6h7"])
    func theEventsIDLeadsBackToTheOccurrence(id: String) {
        let event = OccurrenceID.eventID(of: id)
        #expect(OccurrenceID.occurrence(ofEvent: Array(event.utf8)) == id)
        let parts = event.split(separator: "-")
        #expect(parts.map(\.count) == [8, 4, 4, 4, 12])
        #expect(parts[2].first == "4" && "89ab".contains(parts[3].prefix(1)))
    }

    @Test func otherEventsBelongToNoOccurrence() {
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<1_000 {
            let id = EventID.make(using: &generator)
            #expect(OccurrenceID.occurrence(ofEvent: Array(id.utf8)) == nil)
        }
        #expect(OccurrenceID.occurrence(ofEvent: Array("x".utf8)) == nil)
    }

    @Test func deliveriesBeginWithTheRelease() {
        let queue = scene.createQueue("q")
        var begin: () -> Void = {}
        var outcomes: [OccurrenceOutcome] = []
        scene.router.run([occurrence(RouterScene.target(queue)), occurrence([:])]) { found, release in
            (outcomes, begin) = (found, release)
        }
        scene.shard.advance(by: .seconds(400))
        #expect(outcomes.first == .taken)
        #expect(outcomes.last == .refused("the schedule has no target"))
        #expect(scene.bodies("q").isEmpty)
        #expect(scene.router.isWriting)
        // Nobody forgets the target meanwhile.
        #expect(scene.router.catalog.state.schedules.revisions.count == 1)
        begin()
        scene.shard.run()
        #expect(scene.bodies("q").count == 1)
        #expect(scene.router.isWriting == false)
        #expect(scene.router.ledger[RouterScene.a].unwrittenBytes == 0)
    }

    @Test func aCrashBeforeTheReleaseLosesNothing() {
        let queue = scene.createQueue("q")
        scene.router.run([occurrence(RouterScene.target(queue))]) { _, _ in }
        scene.shard.run()
        scene.restart()
        #expect(scene.bodies("q").count == 1)
        #expect(scene.book(scene.bus()).recovered == 1)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func withoutADiskItHappensLater() {
        let queue = scene.createQueue("q")
        scene.store.faults.isFull = true
        var outcomes: [OccurrenceOutcome] = []
        scene.router.run([occurrence(RouterScene.target(queue))]) { found, release in
            outcomes = found
            release()
        }
        scene.shard.run()
        #expect(outcomes == [.later("The store of the node is full.")])
        #expect(scene.router.isWriting == false)
    }

    @Test func attributesAreReplacedAsText() {
        let stored = StoredOccurrence(occurrence([:]))
        let text = "<<aws.scheduler.attempt-number>><aws.scheduler.attempt-numbe<aws.scheduler.execution-id>"
        let filled = stored.fill(Array(text.utf8)[...], attempt: 12)
        #expect(String(decoding: filled, as: UTF8.self) == "<12><aws.scheduler.attempt-numbe0123456789abcdef")
        let plain = Array("a < b".utf8)[...]
        #expect(stored.fill(plain, attempt: 1) == plain)
    }

    @Test func whatIsStoredCanBeRead() throws {
        var late = occurrence([:])
        late.delay = .seconds(90)
        let stored = StoredOccurrence(late)
        let head = try #require(StoredEvent.Head(of: stored.encoded(payload: Array("{}".utf8))))
        #expect(StoredOccurrence(head) == stored)
        #expect(stored.delay == 90)
        let document = try JSONValue(parsing: late.payload(input: nil)).object
        #expect(document?["detail"]?.string == #"{"late-by-seconds":90}"#)
        #expect(String(decoding: late.event(after: []), as: UTF8.self).hasSuffix(#""detail":{"late-by-seconds":90}}"#))
    }
}
