import Simulation
import TestSupport
import Testing
import TrustSimulation

@Suite struct TrustRunTests {
    private func run(
        _ seed: UInt64,
        actions: [TrustAction] = TrustAction.allCases,
        days: Int = 730,
        faults: [FaultKind] = TrustRun.faults,
        planted: PlantedFault? = nil
    ) -> SimulationReport {
        let options = SimulationOptions(seed: seed, nodes: 0, duration: .seconds(days * 86_400), faults: faults)
        return TrustRun(options, actions: actions, planted: planted).run()
    }

    @Test func aSeedReplays() {
        let report = run(1, days: 365)
        #expect(report.violations == [])
        #expect(run(1, days: 365) == report)
        #expect(run(2, days: 365).unseed != report.unseed)
    }
}
