import Cluster
import Membership
import Simulation
import TestSupport
import Testing

/// Goal: membership keeps its promises under faults, and the checker notices if it does not. Method: the state machine
/// in simulated worlds; each run names its seed.
@Suite struct MembershipRunTests {
    private func run(
        _ options: SimulationOptions,
        adjust: @escaping (MembershipNode) -> Void = { _ in }
    ) -> SimulationReport {
        SimulationRun(options) { world in
            Scenario.membership(in: world, faults: options.faults, edges: options.edges, adjust: adjust)
        }.run()
    }

    @Test(KeptSeeds.longOnly, arguments: KeptSeeds.membership.filter { $0.isLarge })
    func largeKeptRunIsClean(kept: KeptSeeds.Kept) { keptRunIsClean(kept: kept) }

    @Test(arguments: KeptSeeds.membership.filter { !$0.isLarge }) func keptRunIsClean(kept: KeptSeeds.Kept) {
        let report = run(kept.options)
        #expect(report.violations == [], "\(kept)")
        #expect(report.settlings > 1)
    }

    @Test func runOfOneSeedDoneTwiceEndsWithTheSameNumber() {
        let options = SimulationOptions(seed: 77, nodes: 7, duration: .seconds(TestScale.count(400, long: 1200)))
        let first = run(options)
        #expect(first == run(options))
    }

    @Test(arguments: TestScale.isLong ? [21, 29] : [UInt64(21)]) func harmlessFaultsKillNobody(seed: UInt64) {
        let faults = FaultKind.allCases.filter { MembershipChecker.harmless.contains($0) }
        let options = SimulationOptions(
            seed: seed,
            nodes: 8,
            duration: .seconds(TestScale.count(400, long: 1800)),
            faults: faults
        )
        #expect(run(options).violations == [], "\(options.summary)")
    }

    /// The seed that a node finds first is random; the groups around all seeds must still become one.
    @Test(arguments: TestScale.seeds(3, long: 12)) func nodesThatBeginTogetherFindEachOther(seed: UInt64) {
        let options = SimulationOptions(seed: seed, nodes: 8, duration: .seconds(1), faults: [])
        #expect(run(options).violations == [], "\(options.summary)")
    }

    /// Found by seed 162: the deadline of a suspicion depends on the number of nodes, and must not move past its timer.
    @Test func suspicionIsDecidedThoughTheClusterGrows() {
        let world = World(seed: 41)
        let workload = MembershipWorkload()
        workload.prepare(world, nodes: 6)
        world.run(for: .seconds(20))
        let late = (0..<40).map { _ in workload.add(to: world) }
        let victim = world.machines[5]
        victim.crash()
        for (number, machine) in late.enumerated() {
            world.after(.milliseconds(500 + 100 * number)) { machine.start() }
        }
        world.run(for: .seconds(60))
        for machine in world.machines.prefix(5) {
            let state = victim.nodeIdentity.flatMap { machine.membership?.driver.member($0) }?.state
            #expect(state == .dead, "\(machine.name) after \(world.elapsed), seed \(world.seed)")
        }
    }

    @Test func deafNodeIsCaught() {
        var options = SimulationOptions(seed: 31, nodes: 6, duration: .seconds(600), faults: [])
        options.storm = .seconds(60)
        let report = run(options) { node in
            if node.machine.index == 4 { node.isDeaf = { _, _ in true } }
        }
        #expect(!report.violations.isEmpty)
    }

    @Test func statementAboutAClosedUplinkIsCaught() {
        let report = runWithEdges(seed: 36) { change in if case .down = change { true } else { false } }
        #expect(report.violations.contains { $0.text.contains("which is down") }, "\(report.violations)")
    }

    /// One of the two nodes that an edge names does not announce its uplink; the edge is still attached through the
    /// other one.
    @Test func sponsorThatSaysNothingOfItsEdgeIsCaught() {
        let report = runWithEdges(seed: 37) { change in if case .presented = change { true } else { false } }
        #expect(report.violations.contains { $0.text.contains("for the sponsors of") }, "\(report.violations)")
    }

    /// There are no faults except the crash of an edge in some calms. One of the nodes that edges dial ignores some
    /// changes of uplinks.
    private func runWithEdges(seed: UInt64, deafTo: @escaping (UplinkRegistry.Change) -> Bool) -> SimulationReport {
        var options = SimulationOptions(
            seed: seed,
            nodes: 5,
            duration: .seconds(TestScale.count(400, long: 1200)),
            faults: []
        )
        options.storm = .seconds(60)
        options.edges = 4
        return run(options) { node in
            if node.machine.index == 1 { node.isDeafToUplinks = deafTo }
        }
    }

    /// Plain SWIM accepts the death of a node from any other node.
    @Test func beliefInLiesIsCaught() {
        let options = SimulationOptions(
            seed: 33,
            nodes: 6,
            duration: .seconds(TestScale.count(400, long: 1200)),
            faults: [.lie]
        )
        let report = SimulationRun(options) { world in
            Scenario.membership(in: world, faults: options.faults, configuration: .lan.withoutLifeguard)
        }.run()
        #expect(!report.violations.isEmpty)
        #expect(run(options).violations == [], "\(options.summary)")
    }

    /// One node continues with the first key.
    @Test func nodeThatMissesANewKeyIsCaught() {
        let options = SimulationOptions(
            seed: 34,
            nodes: 6,
            duration: .seconds(TestScale.count(400, long: 1200)),
            faults: [.keys]
        )
        let report = run(options) { node in
            // The number of the key comes after the message, and before nonce and tag.
            if node.machine.index == 4 { node.isDeaf = { bytes, _ in bytes[bytes.count - 29] > 1 } }
        }
        #expect(!report.violations.isEmpty)
    }

    @Test(arguments: [[.leap], [.rush], [.roots], [.keys, .lie, .renew]] as [[FaultKind]])
    func runOfOneKindIsClean(faults: [FaultKind]) {
        var options = SimulationOptions(
            seed: 35,
            nodes: 6,
            duration: .seconds(TestScale.count(400, long: 1200)),
            faults: faults
        )
        options.edges = 1
        let report = run(options)
        #expect(report.violations == [], "\(options.summary)")
        #expect(report.faults.values.allSatisfy { $0 > 0 })
    }

    /// The state machine requires signatures; the bug is in the code that verifies them.
    @Test func beliefInForgedMessagesIsCaught() {
        let options = SimulationOptions(
            seed: 32,
            nodes: 6,
            duration: .seconds(TestScale.count(600, long: 3600)),
            faults: [.forge]
        )
        let report = run(options) { $0.crypto.believesEverything = true }
        #expect(!report.violations.isEmpty)
    }
}
