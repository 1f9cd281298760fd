import Assembly
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Archiving
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What a replay brings to which rules, and how it ends (spec: patterns §7.6).
@Suite struct ReplayTests {
    let scene = ReplayScene()

    @Test func anEventComesAgainWithANewIDAndTheNameOfTheReplay() throws {
        scene.scene.put("shop", detail: #"{"n":1}"#)
        let first = try #require(try scene.received().first)
        let replay = try scene.replay("again-1")
        #expect(replay.state == .completed && replay.reason == nil && replay.counts.events == 1)
        let second = try #require(try scene.received().first)
        #expect(
            second.members.map(\.key) == [
                "version", "id", "detail-type", "source", "account", "time", "region", "replay-name", "resources",
                "detail",
            ]
        )
        #expect(second["replay-name"]?.string == "again-1" && second["id"] != first["id"])
        for member in first.members where member.key != "id" { #expect(second[member.key] == member.value) }
    }

    @Test func replayedEventsAreNotArchivedAgain() throws {
        scene.fill(seconds: [1, 2])
        try scene.replay()
        scene.scene.shard.advance(by: .seconds(60))
        #expect(try scene.replay("again-2").counts.events == 2)
    }

    @Test func thePeriodEndsBeforeItsLastSecond() throws {
        scene.fill(seconds: [59, 60, 119, 120, 121])
        try scene.replay("again", 60..<120)
        #expect(try scene.numbers() == [60, 119])
    }

    /// The last minute that was read counts, even if none of its events belongs to the period.
    @Test func theLastReplayedTimeIsThatOfAMinute() throws {
        #expect(try scene.replay("empty").lastReplayed == nil)
        scene.fill(seconds: [10, 130])
        let replay = try scene.replay("none", 20..<50)
        #expect(replay.state == .completed && replay.counts.events == 0 && replay.lastReplayed == ReplayScene.noon)
        #expect(try scene.replay().lastReplayed == ReplayScene.noon + .seconds(120))
    }

    @Test func onlyTheChosenRulesGetTheEvents() throws {
        scene.scene.createQueue("other")
        scene.putRule("s", to: "other")
        scene.fill(seconds: [1])
        try scene.replay { $0.rules = [$0.bus.ruleARN("s")] }
        #expect(try scene.numbers().isEmpty && scene.numbers("other") == [1])
        try scene.replay("foreign") { $0.rules = ["arn:aws:events:us-east-1:\(RouterScene.a):rule/elsewhere/s"] }
        #expect(try scene.numbers().isEmpty && scene.numbers("other").isEmpty)
    }

    @Test func aDeletedArchiveEndsItsReplays() throws {
        scene.fill(seconds: [1, 2, 3])
        scene.start { $0.rate = 1 }
        scene.scene.shard.run()
        scene.scene.parts.archives.deleteArchive(ReplayScene.archive) { _ in }
        scene.scene.shard.advance(by: .seconds(10))
        let replay = try #require(scene.replays[scene.address("again")])
        #expect(replay.state == .failed && replay.reason == "Archive resource not found." && replay.ended != nil)
        #expect(try scene.numbers() == [1])
    }

    @Test func aCancelledReplayEnds() throws {
        scene.fill(seconds: [1, 2, 3])
        scene.start { $0.rate = 1 }
        scene.scene.shard.run()
        var answer: Replay?
        scene.replays.cancel(scene.address("again")) { answer = try? $0.get() }
        scene.scene.shard.run()
        #expect(answer?.state == .cancelling)
        #expect(scene.replays[scene.address("again")]?.state == .cancelled)
        scene.scene.restart()
        scene.scene.shard.advance(by: .seconds(10))
        #expect(scene.replays[scene.address("again")]?.state == .cancelled)
        #expect(try scene.numbers() == [1])
    }

    @Test func aFullDiskDelaysAReplay() throws {
        scene.fill(seconds: [1, 2])
        scene.start()
        while scene.replays[scene.address("again")]?.state == .starting, scene.scene.shard.step() {}
        scene.scene.store.faults.isFull = true
        scene.scene.shard.advance(by: .seconds(5))
        let waiting = try #require(scene.replays[scene.address("again")])
        #expect(waiting.state == .running && waiting.reason?.hasPrefix("The replay waits.") == true)
        scene.scene.store.faults.isFull = false
        scene.scene.shard.advance(by: .seconds(60))
        #expect(scene.replays[scene.address("again")]?.state == .completed)
        #expect(try scene.numbers() == [1, 2])
    }

    /// As while the nodes of a cell are upgraded: archives can be read, and take no events yet.
    @Test func aReplayWaitsForItsArchiveHoweverLongThatTakes() throws {
        scene.scene.put("shop", detail: #"{"n":1}"#)
        #expect(try scene.numbers() == [1])
        scene.start()
        scene.scene.store.faults.isUnreserved = true
        scene.scene.shard.advance(by: .seconds(120))
        let waiting = try #require(scene.replays[scene.address("again")])
        #expect(waiting.state == .running)
        #expect(waiting.reason?.contains("does not have all events yet") == true)
        scene.scene.store.faults.isUnreserved = false
        scene.scene.shard.advance(by: .seconds(60))
        let over = try #require(scene.replays[scene.address("again")])
        #expect(over.state == .completed && over.reason == nil)
        #expect(try scene.numbers() == [1])
    }

    @Test func aFailedReplayKeepsItsReasonWhileEventsAreWritten() {
        scene.fill((0..<60).map { ReplayScene.event($0, second: $0, padding: 5_000) })
        scene.scene.put("live")
        scene.start()
        let address = scene.address("again")
        for _ in 0..<1_000 where scene.replays[address]?.counts.events == 0 {
            scene.scene.shard.advance(by: .milliseconds(1))
        }
        // The next part waits for a write of live events.
        scene.scene.shard.advance(by: .milliseconds(10))
        scene.scene.parts.archives.deleteArchive(ReplayScene.archive) { _ in }
        scene.scene.shard.run()
        let written = scene.replays[address]?.counts.events
        scene.scene.shard.advance(by: .seconds(1))
        #expect(scene.replays[address]?.counts.events != written, "a part was written after the end")
        #expect(scene.replays[address]?.state == .failed)
        #expect(scene.replays[address]?.reason == "Archive resource not found.")
    }

    @Test func replaysPauseBesideLiveEvents() {
        var pace = ReplayPace(ReplaySettings())
        pace.note(isBusy: false, hasLiveEvents: false)
        #expect(pace.pause == .zero)
        pace.note(isBusy: false, hasLiveEvents: true)
        #expect(pace.pause == .milliseconds(5))
        for _ in 0..<9 { pace.note(isBusy: true, hasLiveEvents: true) }
        #expect(pace.pause == .milliseconds(64))
        for _ in 0..<9 { pace.note(isBusy: false, hasLiveEvents: false) }
        #expect(pace.pause == .zero)
    }

    /// Beside live events, a few events share the write of each. Soon after the last one, the rest comes at full speed.
    @Test func aReplayIsSlowOnlyBesideLiveEvents() throws {
        scene.fill((0..<1_000).map { ReplayScene.event($0, second: $0, padding: 1_000) })
        scene.scene.put("live")
        scene.start("again", 0..<1_000)
        let address = scene.address("again")
        var largest = 0
        for _ in 0..<30 {
            let before = scene.replays[address]?.counts.events ?? 0
            scene.scene.shard.advance(by: .milliseconds(10))
            #expect(scene.replays[address]?.counts.events == before, "the replay did not wait for a live event")
            scene.scene.put("live")
            largest = max(largest, (scene.replays[address]?.counts.events ?? 0) - before)
        }
        #expect((1...20).contains(largest), "\(largest) events came with a live event")
        scene.scene.shard.advance(by: .seconds(1))
        #expect(scene.replays[address]?.state == .completed)
        #expect(try scene.numbers() == Array(0..<1_000))
    }

    @Test func aReplayIsKeptForNinetyDaysAfterItsEnd() throws {
        try scene.replay()
        scene.scene.shard.setClock(forwardBy: .seconds(89 * 86_400))
        #expect(scene.start() == .failure(.exists("Replay again already exists.")))
        scene.scene.shard.setClock(forwardBy: .seconds(2 * 86_400))
        scene.scene.restart()
        #expect(scene.replays.names(of: RouterScene.a, region: "us-east-1").isEmpty)
        #expect(try scene.replay().state == .completed)
    }
}
