import Simulation
import TestSupport
import Testing

/// Goal: a run depends only on its seed, has the requested faults, and finds a bug that was added. Method: a small
/// separate protocol, so that a failure here is one of the world and not of membership.
@Suite struct SimulationRunTests {
    private func options(_ seed: UInt64, minutes: Int = 40) -> SimulationOptions {
        SimulationOptions(seed: seed, nodes: 6, duration: .seconds(60 * minutes))
    }

    @Test(arguments: TestScale.seeds(1, long: 3)) func runOfOneSeedDoneTwiceEndsWithTheSameNumber(seed: UInt64) {
        let first = HeartbeatScenario.run(options(seed))
        let second = HeartbeatScenario.run(options(seed))
        #expect(first == second)
        #expect(first.violations == [])
        #expect(first.settlings > 2)
        #expect(first.events > 50_000)
    }

    @Test func runsOfDifferentSeedsEndWithDifferentNumbers() {
        #expect(
            HeartbeatScenario.run(options(1, minutes: 3)).unseed != HeartbeatScenario.run(options(2, minutes: 3)).unseed
        )
    }

    @Test func plantedBugIsCaught() {
        let report = HeartbeatScenario.run(options(4), plantsBug: true)
        #expect(report.violations.contains { $0.checker == "heartbeats" })
    }

    @Test func everyKindOfFaultHappensInALongRun() {
        let report = HeartbeatScenario.run(options(5, minutes: 240))
        #expect(FaultKind.allCases.filter { report.faults[$0, default: 0] == 0 } == [])
        let network = report.network
        #expect(network.lost > 0 && network.duplicated > 0 && network.reordered > 0 && network.blocked > 0)
    }

    /// Nodes hold their machine as their clock, and closures hold the world: a run that ends must release everything.
    @Test func runThatHasEndedLetsGoOfItsWorld() {
        weak var world: World?
        weak var node: MembershipNode?
        let options = SimulationOptions(seed: 5, nodes: 4, duration: .seconds(300), faults: [.crash, .loss, .forge])
        let report = SimulationRun(options) { made in
            world = made
            return Scenario.membership(in: made, faults: options.faults) { node = $0 }
        }.run()
        #expect(report.settlings > 1)
        #expect(world == nil)
        #expect(node == nil)
    }

    @Test(KeptSeeds.longOnly, arguments: KeptSeeds.forwarding.filter { $0.isLarge })
    func largeKeptRunOfForwardingIsClean(kept: KeptSeeds.Kept) { keptRunOfForwardingIsClean(kept: kept) }

    @Test(arguments: KeptSeeds.forwarding.filter { !$0.isLarge })
    func keptRunOfForwardingIsClean(kept: KeptSeeds.Kept) {
        let report = SimulationRun(kept.options) { Scenario.forwarding(in: $0, cells: kept.nodes) }.run()
        #expect(report.violations == [], "\(kept)")
    }

    @Test func runWithoutFaultsLosesNothing() {
        var calm = options(6, minutes: TestScale.count(5, long: 40))
        calm.faults = []
        let report = HeartbeatScenario.run(calm)
        #expect(report.network.lost == 0 && report.network.blocked == 0)
        #expect(report.faults == [:])
    }
}
