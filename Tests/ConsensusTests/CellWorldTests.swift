import Foundation
import Simulation
import Testing

/// Goal: a cell loses nothing that it has acknowledged, and serves again after faults. Method: the real log and replicas in
/// simulated worlds; each failure names its seed.
@Suite struct CellWorldTests {
    private func run(_ seed: UInt64, disksLie: Bool = false) -> SimulationReport {
        let options = SimulationOptions.cell(seed: seed, duration: .seconds(60))
        return SimulationRun(options) { _ in .cell(faults: options.faults, disksLie: disksLie) }.run()
    }

    /// `BUSBAR_CELL_WORLDS=10000` runs that many worlds.
    @Test func cellsKeepTheirPromises() {
        let count = ProcessInfo.processInfo.environment["BUSBAR_CELL_WORLDS"].flatMap { UInt64($0) } ?? 100
        for seed in 1...max(1, count) {
            let report = run(seed)
            #expect(report.violations == [], "seed \(seed)")
        }
    }

    @Test func worldOfOneSeedDoneTwiceEndsWithTheSameNumber() {
        let first = run(7)
        #expect(first == run(7))
        #expect(first.figures["acknowledged", default: 0] > 100)
    }

    @Test func disksThatLoseSynchronisedWritesAreCaught() {
        let caught = (1...20 as ClosedRange<UInt64>).filter { !run($0, disksLie: true).violations.isEmpty }
        #expect(caught.count >= 5, "\(caught)")
    }
}
