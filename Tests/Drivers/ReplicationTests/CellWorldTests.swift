import TestSupport
import Testing

@testable import Replication
@testable import Simulation

/// Goal: a cell loses nothing that it has acknowledged, and serves again after faults. Method: the real driver, log and replicas in
/// simulated worlds; each failure names its seed.
@Suite struct CellWorldTests {
    /// A leader offers one checkpoint at a time, and keeps it for longer than a calm lasts. A corrupt store that needs a later one
    /// gets the rest of that time, and a few seconds for its copy.
    private final class CheckpointWait: Checker {
        let name = "checkpoint wait"
        private(set) var figures: [String: Int] = [:]
        private let workload: CellWorkload
        private let extra: Duration

        init(_ workload: CellWorkload, settling: Duration) {
            self.workload = workload
            extra = CheckpointSource.patience - settling + .seconds(10)
        }

        func violations(at world: World) -> [String] { [] }

        func violationsOnceSettled(at world: World) -> [String] {
            let sites = workload.sites.filter { !$0.isGone }
            if sites.contains(where: \.isCorrupt),
                sites.contains(where: { $0.process?.driver.isGivingCheckpoint == true })
            {
                figures["waits for a checkpoint", default: 0] += 1
                world.run(for: extra)
            }
            return []
        }
    }

    private func run(_ seed: UInt64, disksLie: Bool = false) -> SimulationReport {
        let options = SimulationOptions.cell(seed: seed, duration: .seconds(90))
        let workload = CellWorkload(faults: options.faults)
        workload.disksLie = disksLie
        let wait = CheckpointWait(workload, settling: options.settling)
        return SimulationRun(options) { _ in Scenario(workload: workload, checkers: [wait, workload.checker]) }.run()
    }

    @Test(arguments: TestScale.isLong ? [1198, 1306, 1718, 1988] : [UInt64(1198)])
    func aCorruptStoreIsReplacedWhenAnEarlierCheckpointHasExpired(seed: UInt64) {
        let report = run(seed)
        #expect(report.violations == [])
        #expect(report.figures["waits for a checkpoint"] == 1)
    }

    /// `BUSBAR_CELL_WORLDS=10000` runs that many worlds. Each is a case of its own, so that the runner sees the progress.
    @Test(arguments: 1...max(1, UInt64(TestScale.count(4, long: 2000, variable: "BUSBAR_CELL_WORLDS"))))
    func cellsKeepTheirPromises(seed: UInt64) {
        #expect(run(seed).violations == [], "seed \(seed)")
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
