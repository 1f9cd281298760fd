import TestSupport
import Testing

@testable import Simulation

/// No event is lost without a link; the benchmark runs a whole week with five million events.
@Suite struct EdgeWeekTests {
    @Test(arguments: TestScale.seeds(1, long: 2)) func everythingArrivesOnceAndAtTheConfiguredRate(seed: UInt64) {
        var options = EdgeWeekOptions()
        options.seed = seed
        options.events = TestScale.count(2000, long: 20_000)
        options.drainRate = Double(options.events) / 200
        options.offline = .seconds(TestScale.count(2, long: 48) * 3600)
        let report = EdgeWeek(options).run()
        #expect(report.violations.isEmpty, "seed \(seed): \(report.lines)")
        #expect(report.acknowledged >= options.events && report.faults >= 12)
    }
}
