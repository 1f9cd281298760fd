import EventModel
import MemoryPorts
import SansIO
import Scheduler
import Schedules
import Testing

/// When schedules happen, also after restarts and changes of clocks.
@Suite struct OccurrenceTests {
    @Test func happensOnTime() {
        let scene = ScheduleScene()
        scene.create("rate", "rate(2 minutes)")
        scene.create("cron", "cron(5 * * * ? *)")
        scene.create("at", "at(2026-01-01T00:03:00)")
        scene.create("disabled", "rate(1 minute)") { $0.isEnabled = false }
        scene.advance(minutes: 10)
        #expect(scene.minutes(of: "rate") == [0, 2, 4, 6, 8, 10])
        #expect(scene.minutes(of: "cron") == [5])
        #expect(scene.minutes(of: "at") == [3])
        #expect(scene.records.count == 8)
        let ids = Set(scene.records.map(\.id))
        #expect(ids.count == 8)
        #expect(ids.allSatisfy { $0.count == 16 && $0.allSatisfy { $0.isNumber || $0.isLowercase } })
        #expect(scene.records.allSatisfy { $0.delay == nil })
        #expect(scene.released == 8)
        #expect(scene.driver.statistics.taken == 8)
        #expect(scene.driver.count(of: scene.account) == 4)
    }

    /// A one-time schedule of the past happens at once. A completed schedule goes if its owner wants that.
    @Test func deletesCompletedSchedules() {
        let scene = ScheduleScene()
        scene.create("past", "at(2025-12-31T00:00:00)")
        scene.create("gone", "at(2025-12-31T00:00:00)") { $0.isTemporary = true }
        scene.create("short", "rate(1 minute)") {
            $0.end = ScheduleScene.beginning + .seconds(180)
            $0.isTemporary = true
        }
        #expect(scene.records.map(\.minute) == [-1_440, -1_440, 0])
        #expect(scene.records.map(\.delay) == [86_400, 86_400, nil])
        #expect(scene.read("past") != nil)
        #expect(scene.read("gone") == nil)
        #expect(scene.read("short") != nil)
        scene.advance(minutes: 10)
        #expect(scene.minutes(of: "short") == [0, 1, 2, 3])
        #expect(scene.read("short") == nil)
        #expect(scene.driver.count(of: scene.account) == 1)
        // A change of anything but the time does not repeat it.
        scene.update("past", "at(2025-12-31T00:00:00)") { $0.members = ["Description": "new"] }
        #expect(scene.minutes(of: "past") == [-1_440])
        scene.update("past", "at(2026-01-01T00:05:00)")
        #expect(scene.minutes(of: "past") == [-1_440, 5])
    }

    @Test func anchorsRates() {
        let scene = ScheduleScene()
        scene.create("start", "rate(4 minutes)") { $0.start = ScheduleScene.beginning + .seconds(600) }
        scene.create("now", "rate(1 hour)") { $0.start = ScheduleScene.beginning + .seconds(-60) }
        scene.create("early", "rate(10 minutes)") { $0.isEnabled = false }
        scene.create("kept", "rate(10 minutes)")
        scene.advance(minutes: 5)
        scene.update("early", "rate(10 minutes)")
        scene.advance(minutes: 8)
        scene.update("kept", "rate(10 minutes)")
        scene.advance(minutes: 9)
        #expect(scene.minutes(of: "start") == [10, 14, 18, 22])
        #expect(scene.minutes(of: "now") == [-1])
        #expect(scene.minutes(of: "early") == [5, 15])
        #expect(scene.minutes(of: "kept") == [0, 10, 20])
        scene.advance(minutes: 38)
        #expect(scene.minutes(of: "now") == [-1, 59])
    }

    @Test func spreadsOccurrencesOverTheirWindow() {
        func moments(restarts: Bool) -> [Int64] {
            let scene = ScheduleScene()
            var moments: [Int64] = []
            scene.outcome = { [unowned scene] occurrence in
                moments.append((scene.shard.now - occurrence.time).milliseconds)
                return .taken
            }
            scene.create("w", "cron(0 * * * ? *)") { $0.window = 30 }
            for _ in 0..<12 {
                scene.advance(minutes: 61)
                if restarts { scene.restart() }
            }
            #expect(scene.records.allSatisfy { $0.delay == nil })
            return moments
        }
        let plain = moments(restarts: false)
        #expect(plain.count >= 11)
        #expect(plain.allSatisfy { $0 >= 0 && $0 < 1_800_000 })
        #expect(Set(plain).count == plain.count)
        #expect(moments(restarts: true) == plain)
    }

    /// A time that has come still happens, although the owner changes the schedule before its window ends.
    @Test func keepsATimeThroughAChange() {
        let scene = ScheduleScene()
        scene.create("w", "cron(0 * * * ? *)") { $0.window = 1_440 }
        scene.advance(minutes: 60)
        #expect(scene.records.isEmpty)
        scene.update("w", "cron(0 * * * ? *)")
        #expect(scene.minutes(of: "w") == [60])
        scene.advance(minutes: 60)
        #expect(scene.minutes(of: "w") == [60, 120])
    }

    @Test(arguments: [
        ("rate(1 minute)", 1, 1), ("cron(* * * * ? *)", 1, 1), ("cron(0/15 * * * ? *)", 15, 15),
        ("cron(0 * * * ? *)", 60, 60),
    ])
    func countsALongGapExactly(expression: String, first: Int, step: Int) {
        let scene = ScheduleScene()
        scene.create("s", expression)
        scene.shard.advance(by: .seconds(1))
        let end = 20 * 1_440 + 37
        scene.restart(after: .seconds(60 * end))
        let times = stride(from: first, through: end, by: step).dropLast().map {
            ScheduleScene.beginning + .seconds(60 * $0)
        }
        #expect(scene.gaps.map { [$0.first, $0.last] } == [[times[0], times[times.count - 1]]])
        #expect(scene.gaps.map(\.count) == [times.count] && scene.gaps.allSatisfy { !$0.isCut })
    }

    @Test func aGapIsRecordedOnceAndBeforeTheTimeBehindIt() {
        let scene = ScheduleScene()
        scene.create("hourly", "cron(0 * * * ? *)")
        scene.keepsGaps = false
        scene.restart(after: .seconds(5 * 3_600 + 60))
        scene.advance(minutes: 1)
        #expect(scene.records.isEmpty)
        scene.keepsGaps = true
        scene.outcome = { _ in .later("no room") }
        scene.advance(minutes: 5)
        scene.restart()
        scene.outcome = { _ in .taken }
        scene.advance(minutes: 5)
        #expect(scene.gaps.map(\.count) == [4] && scene.minutes(of: "hourly") == [300])
    }

    @Test(arguments: ScheduleSettings.Missed.allCases)
    func treatsMissedTimesAsConfigured(missed: ScheduleSettings.Missed) {
        var settings = ScheduleSettings()
        settings.missed = missed
        let scene = ScheduleScene(settings)
        scene.create("hourly", "cron(0 * * * ? *)")
        scene.create("once", "at(2026-01-01T02:00:00)")
        scene.advance(minutes: 30)
        scene.restart(after: .seconds(5 * 3_600))
        let statistics = scene.driver.statistics
        switch missed {
        case .latest:
            #expect(scene.minutes(of: "hourly") == [300])
            #expect(statistics.skipped == 4)
        case .all:
            #expect(scene.minutes(of: "hourly") == [60, 120, 180, 240, 300])
            #expect(statistics.skipped == 0)
        case .skip:
            #expect(scene.minutes(of: "hourly").isEmpty)
            #expect(statistics.skipped == 5)
        }
        #expect(scene.gaps.map { UInt64($0.count) } == (missed == .all ? [] : [statistics.skipped]))
        #expect(scene.minutes(of: "once") == [120])
        #expect(statistics.late == UInt64(scene.records.count))
        #expect(scene.records.allSatisfy { $0.delay == (330 - $0.minute) * 60 })
        scene.advance(minutes: 60)
        #expect(scene.minutes(of: "hourly").last == 360)
        #expect(scene.records.last?.delay == nil)
    }

    @Test func repeatsNothingWhenTheClockIsSetBack() {
        let scene = ScheduleScene()
        scene.create("often", "rate(10 minutes)")
        scene.advance(minutes: 65)
        scene.setClock(forwardBy: .seconds(-3_600))
        scene.advance(minutes: 70)
        #expect(scene.minutes(of: "often") == [0, 10, 20, 30, 40, 50, 60, 70])
    }

    /// The latest time of the wrong year happens once, and everything goes on when the clock is right again.
    @Test func survivesAClockThatIsAYearAhead() {
        let scene = ScheduleScene()
        let year = Duration.seconds(365 * 86_400)
        scene.create("hourly", "cron(0 * * * ? *)")
        scene.create("short", "cron(0 * * * ? *)") {
            $0.end = ScheduleScene.beginning + .seconds(5 * 3_600)
            $0.isTemporary = true
        }
        scene.advance(minutes: 90)
        scene.setClock(forwardBy: year)
        scene.create("new", "rate(30 minutes)")
        scene.advance(minutes: 1)
        scene.setClock(forwardBy: .zero - year)
        scene.advance(minutes: 109)
        #expect(scene.minutes(of: "hourly") == [60, 525_660, 120, 180])
        #expect(scene.minutes(of: "short") == [60, 300, 120, 180])
        #expect(scene.minutes(of: "new") == [525_690, 120, 150, 180])
        scene.advance(minutes: 200)
        #expect(scene.minutes(of: "short") == [60, 300, 120, 180, 240])
        #expect(scene.read("short") == nil)
    }

    /// The node learns of a clock that was set back while it was down.
    @Test func comparesTheClockAtTheStart() {
        let scene = ScheduleScene()
        let year = Duration.seconds(365 * 86_400)
        scene.create("hourly", "cron(0 * * * ? *)")
        scene.advance(minutes: 90)
        scene.setClock(forwardBy: year)
        scene.crash()
        scene.shard.setClock(forwardBy: .zero - year)
        scene.start()
        scene.advance(minutes: 100)
        #expect(scene.minutes(of: "hourly") == [60, 525_660, 120, 180])
    }

    /// By new rules of a zone, several times of a schedule have passed at once.
    @Test func runsAllTimesThatNewRulesBring() {
        var settings = ScheduleSettings()
        settings.missed = .all
        let old = ZoneTransitions(initialOffset: 3_600, transitions: [])
        let scene = ScheduleScene(settings, zones: TableZones(["Test/Land": old]))
        scene.create("often", "cron(0/10 * * * ? *)") { $0.zone = "Test/Land" }
        scene.advance(minutes: 5)
        scene.zones.zones["Test/Land"] = ZoneTransitions(initialOffset: 7_200, transitions: [])
        scene.zones.edition = "2026b"
        scene.driver.recheck()
        scene.shard.run()
        #expect(scene.minutes(of: "often") == [-50, -40, -30, -20, -10, 0])
    }

    /// The clocks of a country change by new rules after or before nine o'clock.
    @Test(arguments: [false, true]) func followsNewRulesOfAZone(isDown: Bool) {
        let zone = "Test/Land"
        func scene(until minute: Int, _ rules: ZoneTransitions) -> ScheduleScene {
            let old = ZoneTransitions(initialOffset: 3_600, transitions: [])
            let scene = ScheduleScene(zones: TableZones([zone: old]))
            scene.create("nine", "cron(0 9 * * ? *)") { $0.zone = zone }
            scene.advance(minutes: minute)
            if isDown { scene.crash() }
            scene.zones.zones[zone] = rules
            scene.zones.edition = "2026b"
            if isDown { scene.start() }
            scene.advance(minutes: 2_000 - minute)
            return scene
        }
        // Ten minutes before nine o'clock, the clocks were set back by an hour. They show nine twice.
        let second = Int(ScheduleScene.beginning.seconds) + 470 * 60
        let back = ZoneTransitions(initialOffset: 3_600, transitions: [.init(seconds: second, offset: 0)])
        #expect(scene(until: 485, back).minutes(of: "nine") == [480, 1_980])
        // The country had been two hours ahead all the time, so nine o'clock has passed.
        let ahead = scene(until: 475, ZoneTransitions(initialOffset: 7_200, transitions: []))
        #expect(ahead.minutes(of: "nine") == [420, 1_860])
        #expect(ahead.records.first?.delay ?? 0 >= 55 * 60)
    }

    @Test func namesTheSchedulesWhoseZoneIsMissing() throws {
        let rules = ZoneTransitions(initialOffset: 0, transitions: [])
        let scene = ScheduleScene(zones: TableZones(["Test/Land": rules, "Test/Gone": rules]))
        for (name, zone) in [("a", "UTC"), ("b", "Test/Land"), ("c", "Test/Gone"), ("d", "Test/Gone")] {
            scene.create(name, "cron(0 9 * * ? *)") {
                $0.zone = zone
                $0.isEnabled = name != "d"
            }
        }
        var missing: [String] = []
        scene.driver.onMissingZone = { missing.append($0) }
        scene.zones.zones["Test/Gone"] = nil
        scene.advance(minutes: 600)
        #expect(missing == ["Test/Gone"] && scene.minutes(of: "c").isEmpty)
        var found: [(arn: String, zone: String)] = []
        scene.driver.waitingForZones(limit: 9) { found = (try? $0.get()) ?? [] }
        scene.advance(minutes: 1)
        #expect(found.map(\.zone) == ["Test/Gone"] && found.allSatisfy { $0.arn.hasSuffix("/c") })
    }

    @Test func onlyANewScheduleRunsItsRateAtOnce() {
        let scene = ScheduleScene()
        scene.create("s", "rate(6 hours)")
        scene.setRule("r", "rate(6 hours)")
        scene.advance(minutes: 1)
        scene.restart()
        scene.update("s", "rate(6 hours)") { $0.isEnabled = false }
        scene.update("s", "rate(6 hours)")
        scene.advance(minutes: 360)
        #expect(scene.minutes(of: "s") == [0, 360])
        #expect(scene.minutes(of: "r") == [360])
    }

    @Test func namesAreStoredInUpperCaseAndReadBackAsGiven() {
        let (scene, expression) = (ScheduleScene(), "cron(5 0 ? jan Thu *)")
        scene.create("s", expression)
        scene.restart()
        scene.advance(minutes: 6)
        #expect(scene.minutes(of: "s") == [5] && scene.read("s")?.expression == expression)
        var record = JSONObject()
        record[expression: "e"] = expression
        #expect(record["e"] == "cron(5 0 ? JAN THU *)")
    }
}
