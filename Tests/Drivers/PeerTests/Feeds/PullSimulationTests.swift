import EventModel
import Queues
import SansIO
import TestSupport
import Testing

@testable import Simulation

struct PullSimulationTests {
    private static var seeds: [UInt64] {
        let first = TestScale.variable("BUSBAR_PULL_SEED")
        let count = TestScale.count(first == nil ? 2 : 1, long: 2_000, variable: "BUSBAR_PULL_WORLDS")
        return (0..<count).map { UInt64($0 + (first ?? 1)) }
    }

    @Test(arguments: seeds)
    func pullQueuesKeepTheRulesOfQueues(seed: UInt64) {
        let options = SimulationOptions.pullQueues(
            seed: seed,
            nodes: 3,
            duration: .seconds(900),
            faults: FaultKind.ofEveryWorkload
        )
        let report = SimulationRun(options) { Scenario.pullQueues(in: $0, nodes: 3) }.run()
        #expect(report.violations.isEmpty, "seed \(seed): \(report.violations)")
        #expect(report.figures["pulled", default: 0] > 20 && report.figures["subscribers", default: 0] >= 5)
    }
}
