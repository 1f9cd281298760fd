import EventModel
import Queues
import StorePorts
import TestSupport
import Testing

@testable import Delivery
@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// architecture §12: the real drivers under storms of faults. A checker that shares no code with them checks the promises of §2.
@Suite struct ForwardingSimulationTests {
    private func run(
        _ seed: UInt64,
        hours: Double,
        faults: [FaultKind],
        isGossiping: Bool = false
    ) -> SimulationReport {
        var options = SimulationOptions(
            seed: seed,
            nodes: 4,
            duration: .milliseconds(Int64(hours * 3_600_000)),
            faults: faults
        )
        options.storm = .seconds(600)
        return SimulationRun(options) { world in
            Scenario.forwarding(in: world, cells: 4, interval: .seconds(5), isGossiping: isGossiping)
        }.run()
    }

    @Test(arguments: TestScale.seeds(1, long: 3)) func stormsLoseNothingAndLetNothingCross(seed: UInt64) {
        let report = run(seed, hours: 0.25, faults: FaultKind.ofEveryWorkload)
        #expect(report.violations.isEmpty, "seed \(seed): \(report.violations)")
        #expect(report.settlings > 1 && report.figures["kept letters", default: 0] > 0)
        #expect(report.figures["bytes shared by running nodes", default: 0] > 0)
    }

    /// Gossip then leads to accounts and nodes that moved, and to edges.
    @Test(arguments: TestScale.seeds(1, long: 2)) func stormsLoseNothingWhereGossipTellsTheWay(seed: UInt64) {
        let report = run(seed, hours: 0.25, faults: FaultKind.ofEveryWorkload, isGossiping: true)
        #expect(report.violations.isEmpty, "seed \(seed): \(report.violations)")
        #expect(report.figures["taken in by another cell", default: 0] > 0)
        #expect(report.network.sent > 0)
    }

    @Test(arguments: [false, true]) func oneSeedGivesOneWorld(isGossiping: Bool) {
        let hours = TestScale.isLong ? 0.1 : 0.04
        let first = run(9, hours: hours, faults: FaultKind.ofEveryWorkload, isGossiping: isGossiping)
        let second = run(9, hours: hours, faults: FaultKind.ofEveryWorkload, isGossiping: isGossiping)
        #expect(first == second)
    }

    /// Runs a world with a planted fault.
    private func violations(planted fault: @escaping (ForwardingWorkload) -> Void) -> [Violation] {
        let options = SimulationOptions(seed: 3, nodes: 4, duration: .seconds(150), faults: [])
        return SimulationRun(options) { world in
            let workload = ForwardingWorkload(world, cells: 4)
            world.after(.seconds(8)) { fault(workload) }
            return Scenario(workload: workload, checkers: [ForwardingChecker(workload)])
        }.run().violations
    }

    @Test func theCheckerSeesWhatCrossesWithoutAPolicy() {
        let found = violations { workload in
            let stranger = PermissionStatement(sid: "planted", principal: CellPlan.account(0).description)
            for site in workload.sites(of: 2) {
                workload.node(site)?.router.putStatement(stranger, on: CellPlan.bus(2)) { _ in }
            }
        }
        #expect(found.contains { $0.text.contains("of cell 0 crossed to \(CellPlan.bus(2).arn)") }, "\(found)")
    }

    @Test func theCheckerSeesARefusalThatNoPolicyWants() {
        let found = violations { workload in
            for site in workload.sites(of: 0) {
                workload.node(site)?.router.removePolicy(of: CellPlan.bus(0)) { _ in }
            }
        }
        #expect(found.contains { $0.text.contains("of cell 3 by way of next was refused") }, "\(found)")
    }

    /// Sets wrong counters for the queues of the last cell's first rule.
    private func miscount(_ size: BacklogSize, in workload: ForwardingWorkload) {
        for site in workload.sites(of: 3) {
            guard let router = workload.node(site)?.router else { continue }
            for (key, revision) in router.catalog.state.revisions where revision.ruleARN.hasSuffix("/next") {
                router.targets.delivery.queue(key).backlog.send(size)
            }
        }
    }

    @Test func theCheckerSeesAQueueThatCountsTooMuch() {
        let found = violations { miscount(BacklogSize(count: 100, bytes: 10_000), in: $0) }
        #expect(found.contains { $0.text.hasPrefix("node c3n0 counts 10000 bytes ") }, "\(found)")
    }

    @Test func theCheckerSeesAQueueThatPushesOutTooEarly() {
        let found = violations { miscount(BacklogSize(count: 100, bytes: 0), in: $0) }
        #expect(found.contains { $0.text.hasPrefix("c3n0 evicted ") }, "\(found)")
    }

    @Test func theCheckerSeesWhatIsLost() {
        let found = violations { workload in
            let event = workload.record.put(on: 3, routes: [.next], at: workload.world.time)
            workload.record.acknowledge(event)
        }
        #expect(found.contains { $0.text.contains("of cell 3 was acknowledged and has not come out by way of next") })
    }

    @Test func theCheckerSeesWhatANodeGivesUp() {
        let found = violations { workload in
            for site in workload.sites(of: 3) {
                let key = ForwardingWorkload.Queue.received.key(3, in: workload.plan)
                workload.node(site)?.router.queues.remove(key) { _ in }
            }
        }
        #expect(found.contains { $0.text.contains("unexpected letter") && $0.text.contains("NO_RESOURCE") }, "\(found)")
    }

    @Test func theCheckerSeesWhatANodeDoesNotKeep() {
        let found = violations { $0.node(1)?.router.keptLetters.setOptOut(true, of: CellPlan.account(1)) { _ in } }
        #expect(found.contains { $0.text.hasPrefix("node c1n0 dropped") }, "\(found)")
    }

    @Test func theCheckerSeesWhatANodeForgets() {
        let found = violations { workload in
            let event = workload.record.put(on: 0, routes: [.next], at: workload.world.time)
            for time in [0, 10_000_000, 200_000_000] as [Int64] {
                let now = ForwardingRecord.NodeTime(time: time)
                workload.record.takeIn(event, .next, at: 1, now, window: 150_000_000) { _ in false }
            }
        }
        #expect(found.map(\.text) == ["event 0 of cell 0 was taken in by way of next again after 10 s"], "\(found)")
    }

    /// Cells 0 and 1 host the wanderer by turns; each one only knows the events that it took in itself.
    @Test func theCheckerLetsAnotherCellRepeatOnlyWhatMoved() {
        let found = violations { workload in
            for hasMoved in [true, false] {
                let event = workload.record.put(on: 3, routes: [.wanderer], at: 0)
                for site in 0...1 {
                    let now = ForwardingRecord.NodeTime(time: 0)
                    workload.record.takeIn(event, .wanderer, at: site, now, window: 1_000_000) { $0 == 0 && hasMoved }
                }
            }
        }
        let expected = "event 1 of cell 3 was taken in by way of wanderer by another cell after 0 s"
        #expect(found.map(\.text) == [expected], "\(found)")
    }
}
