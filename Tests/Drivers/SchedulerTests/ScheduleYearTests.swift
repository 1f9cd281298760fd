import EventModel
import MemoryPorts
import SansIO
import Scheduler
import TestSupport
import Testing

/// Random schedules in 20 time zones happen exactly at the times that an independent calculation gives, through restarts and
/// jumps of the clock that are drawn from the seed.
///
/// With `BUSBAR_SCHEDULE_YEAR=1`, the test runs 10,000 schedules for a year, and `BUSBAR_SCHEDULE_SEED` selects the seed.
@Suite struct ScheduleYearTests {
    private static let isYear = TestScale.variable("BUSBAR_SCHEDULE_YEAR") ?? 0 > 0
    private static let seeds = isYear ? [TestScale.variable("BUSBAR_SCHEDULE_SEED") ?? 1] : Array(1...4)
    private static let count = isYear ? 10_000 : TestScale.count(30, long: 100)
    private static let days = isYear ? 365 : 12
    /// Days shortly before clocks change: in March, April and October.
    private static let firstDays = [85, 92, 274, 295]

    @Test(arguments: seeds) func happensExactlyAtItsTimes(_ seed: Int) {
        var generator = SeededGenerator(seed: UInt64(seed))
        let first = (Self.isYear ? 0 : Self.firstDays[seed % Self.firstDays.count]) * 1_440
        let minutes = first..<(first + Self.days * 1_440)
        let zones = Dictionary(uniqueKeysWithValues: YearTable.zones.map { ($0.name, $0.transitions) })
        var settings = ScheduleSettings()
        settings.missed = ScheduleSettings.Missed.allCases[seed % 3]
        let start = ScheduleScene.beginning + .seconds(first * 60)
        let scene = ScheduleScene(settings, zones: TableZones(zones), now: start)

        let schedules = (0..<Self.count).map { number in
            DrawnSchedule("s\(number)", minutes, isDense: !Self.isYear, &generator)
        }
        for schedule in schedules {
            let fault = scene.create(schedule.name, schedule.expression) { new in
                new.zone = schedule.zone.name
                new.start = schedule.start.map { ScheduleScene.beginning + .seconds($0 * 60) }
                new.end = schedule.end.map { ScheduleScene.beginning + .seconds($0 * 60) }
            }
            #expect(fault == nil, "\(schedule.expression), seed \(seed)")
        }
        var journey = ClockJourney(scene, generator)
        journey.travel(to: minutes.upperBound)

        // The clock can be a few hours ahead at the end.
        let seen = minutes.lowerBound..<(minutes.upperBound + 2 * 1_440)
        let shown = Dictionary(
            uniqueKeysWithValues: YearTable.zones.map { ($0.name, ShownMinutes($0, seen)) }
        )
        var happened: [String: [Int]] = [:]
        for record in scene.records { happened[record.name, default: []].append(record.minute) }
        for schedule in schedules {
            guard let shown = shown[schedule.zone.name] else { continue }
            let times = schedule.times(seen, shown)
            let expected = journey.expected(times, isOneTime: schedule.isOneTime, settings.missed)
            let found = (happened[schedule.name] ?? []).sorted()
            guard found != expected else { continue }
            let missing = Set(expected).subtracting(found).sorted().prefix(5)
            let wrong = Set(found).subtracting(expected).sorted().prefix(5)
            Issue.record(
                """
                seed \(seed): \(schedule.name) \(schedule.expression) in \(schedule.zone.name), from \(schedule.start ?? 0) \
                to \(schedule.end ?? 0), happened \(found.count) times instead of \(expected.count); missing \(missing), \
                wrong \(wrong); \(journey.segments)
                """
            )
            return
        }
    }
}

/// What a node's wall clock shows in the course of a test: it runs, jumps, and stands still for those who are down.
private struct ClockJourney {
    /// A part of the way, in seconds from the beginning. The first moment does not belong to it.
    struct Segment {
        var after: Int
        var until: Int
        /// Whether the node did not see the time pass.
        var isMissed = false
    }

    private let scene: ScheduleScene
    private var generator: SeededGenerator
    private(set) var segments: [Segment] = []

    init(_ scene: ScheduleScene, _ generator: SeededGenerator) {
        self.scene = scene
        self.generator = generator
    }

    private var wall: Int { Int((scene.shard.now - ScheduleScene.beginning).milliseconds / 1_000) }

    private mutating func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &generator) }

    private mutating func see(seconds: Int) {
        let before = wall
        scene.shard.advance(by: .seconds(seconds))
        segments.append(Segment(after: before, until: wall))
    }

    /// Does something that the node does not see as the passing of time.
    private mutating func miss(_ body: () -> Void) {
        let before = wall
        body()
        if wall > before { segments.append(Segment(after: before, until: wall, isMissed: true)) }
    }

    /// Lets the time pass, and something happen every few days.
    mutating func travel(to minute: Int) {
        // A rate happens at the moment of its creation.
        segments.append(Segment(after: wall - 1, until: wall))
        // Occurrences are on full minutes, and everything else is between them.
        see(seconds: 30 + 86_400)
        while wall + 3 * 86_400 < minute * 60 {
            happen()
            see(seconds: 60 * draw(600...4_000))
        }
        see(seconds: max(0, minute * 60 - wall - 3_600))
    }

    private mutating func happen() {
        let scene = scene
        switch draw(0...5) {
        case 0:
            let duration = Duration.seconds(60 * draw(0...400))
            miss { scene.restart(after: duration) }
        case 1:
            // The machine stops in the middle of its work, and starts at once.
            scene.answersLeft = draw(0...40)
            see(seconds: 30)
            scene.restart()
            see(seconds: 30)
        case 2:
            let distance = Duration.seconds(60 * draw(1...600))
            miss { scene.setClock(forwardBy: distance) }
            see(seconds: 60 * draw(1...40))
            scene.setClock(forwardBy: .zero - distance)
        case 3: scene.setClock(forwardBy: .seconds(-60 * draw(1...180)))
        case 4:
            let distance = Duration.seconds(60 * draw(1...60))
            miss { scene.setClock(forwardBy: distance) }
        default:
            // The clock is set back while the node is down.
            let (distance, duration) = (Duration.seconds(60 * draw(10...180)), Duration.seconds(60 * draw(0...60)))
            miss {
                scene.crash()
                scene.shard.setClock(forwardBy: .zero - distance)
                scene.shard.advance(by: duration)
                scene.start()
            }
        }
    }

    /// Which of a schedule's times happen.
    func expected(_ times: [Int], isOneTime: Bool, _ policy: ScheduleSettings.Missed) -> [Int] {
        var happened: Set<Int> = []
        for segment in segments {
            let first = times.orderedIndex { $0 * 60 <= segment.after }
            var new = times[first...].prefix { $0 * 60 <= segment.until }.filter { !happened.contains($0) }
            if segment.isMissed, !isOneTime {
                switch policy {
                case .all: break
                case .latest: new = Array(new.suffix(1))
                case .skip: new = new.suffix(1).filter { segment.until - $0 * 60 <= 60 }
                }
            }
            happened.formUnion(new)
        }
        return happened.sorted()
    }
}
