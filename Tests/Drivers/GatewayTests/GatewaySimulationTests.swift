import Simulation
import TestSupport
import Testing

@Suite struct GatewaySimulationTests {
    private func run(seed: Int, minutes: Int) -> SimulationReport {
        var options = SimulationOptions(
            seed: UInt64(seed),
            nodes: 7,
            duration: .seconds(60 * minutes),
            faults: FaultKind.ofEveryWorkload
        )
        (options.storm, options.faultInterval, options.longestFault) = (.seconds(400), .seconds(8), .seconds(30))
        return SimulationRun(options, scenario: Scenario.gateways).run()
    }

    @Test(arguments: 1...TestScale.count(2, long: 20))
    func callsRunAtMostOnceAndNeverAtTheLiar(seed: Int) {
        let report = run(seed: seed, minutes: 10)
        #expect(report.violations.isEmpty)
        for figure in ["relayed", "moves", "elections", "uncovered", "outcomeUnknown", "calls of the liar"] {
            #expect(report.figures[figure, default: 0] > 0, "\(figure)")
        }
    }

    @Test func aRunFollowsFromItsSeed() { #expect(run(seed: 3, minutes: 3) == run(seed: 3, minutes: 3)) }
}
