import EventModel
import MemoryPorts
import SansIO
import TestSupport
import Testing

@testable import Archiving
@testable import RouterTestSupport

/// A replay that is interrupted at random places brings every event at least once.
@Suite struct ReplayCrashTests {
    @Test(arguments: 0..<UInt64(TestScale.count(4, long: 24)))
    func everyEventComesAtLeastOnce(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let scene = ReplayScene()
        let count = 300
        scene.fill(
            (0..<count).map { number in
                ReplayScene.event(number, second: Int.random(in: 0..<1_800, using: &generator), padding: 5_000)
            }
        )
        let rate = Bool.random(using: &generator) ? Int.random(in: 50...500, using: &generator) : nil
        scene.start { $0.rate = rate }
        for _ in 0..<Int.random(in: 1...4, using: &generator) {
            if rate != nil {
                scene.scene.shard.advance(by: .milliseconds(Int.random(in: 0...1_500, using: &generator)))
            }
            for _ in 0..<Int.random(in: 0...120, using: &generator) where !scene.scene.shard.step() { break }
            scene.scene.restart()
        }
        // A crash before the first answer forgets the replay, and its caller starts it again.
        if scene.replays[scene.address("again")] == nil { scene.start() }
        scene.scene.shard.advance(by: .seconds(60))
        #expect(scene.replays[scene.address("again")]?.state == .completed)
        var ids: [Int: Set<String>] = [:]
        for event in try scene.received() {
            let number = try #require(event["detail"]?.object?["n"]?.integer)
            ids[number, default: []].insert(event["id"]?.string ?? "")
        }
        #expect(ids.count == count)
        // Whoever gets an event twice can tell by its id.
        #expect(ids.values.allSatisfy { $0.count == 1 })
    }

    /// The archive has not written the events when the node ends, so they come to it only after the start.
    @Test func eventsThatWereNotArchivedYetAreReplayed() throws {
        let scene = ReplayScene()
        scene.fill(seconds: [1, 2, 3])
        for number in 4...6 { scene.scene.put("shop", detail: #"{"n":\#(number)}"#) }
        scene.start { $0.rate = 1 }
        scene.scene.shard.run()
        scene.scene.restart()
        scene.scene.shard.advance(by: .seconds(60))
        #expect(scene.replays[scene.address("again")]?.state == .completed)
        let replayed = try scene.received().filter { $0["replay-name"] != nil }
        #expect(Set(replayed.compactMap { $0["detail"]?.object?["n"]?.integer }) == Set(1...6))
    }
}
