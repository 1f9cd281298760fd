import Simulation
import TestSupport
import Testing

/// Goal: a cell loses nothing that it has acknowledged, and serves again after faults. Method: the real driver, log and replicas in
/// simulated worlds; each failure names its seed.
@Suite struct CellWorldTests {
    private func run(_ seed: UInt64, disksLie: Bool = false) -> SimulationReport {
        let options = SimulationOptions.cell(seed: seed, duration: .seconds(90))
        return SimulationRun(options) { _ in .cell(faults: options.faults, disksLie: disksLie) }.run()
    }

    /// `BUSBAR_CELL_WORLDS=10000` runs that many worlds. Each is a case of its own, so that the runner sees the progress.
    @Test(arguments: 1...max(1, UInt64(TestScale.count(4, long: 2000, variable: "BUSBAR_CELL_WORLDS"))))
    func cellsKeepTheirPromises(seed: UInt64) {
        #expect(run(seed).violations == [], "seed \(seed)")
    }

    /// In this world, a member asks for a checkpoint on a connection that a partition has broken without notice.
    @Test func aDeadConnectionDelaysACheckpointOnlyBriefly() {
        #expect(run(1077).violations == [])
    }

    @Test func worldOfOneSeedDoneTwiceEndsWithTheSameNumber() {
        let first = run(7)
        #expect(first == run(7))
        #expect(first.figures["acknowledged", default: 0] > 100)
        for figure in ["messages", "revocations", "skewed clocks"] {
            #expect(first.figures[figure] != nil, "\(figure)")
        }
    }

    @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
    func disksThatLoseSynchronisedWritesAreCaught() {
        let seeds: [UInt64] = Array(1...20)
        let caught = seeds.filter { !run($0, disksLie: true).violations.isEmpty }
        #expect(caught.count >= seeds.count / 2, "\(caught)")
    }
}
