import Consensus
import MemoryPorts
import StorePorts
import Testing

@testable import Replication
@testable import Simulation

/// One member is lost, and the quorum depends on one that is behind the log of the third.
struct LaggingQuorumTests {
    enum Survivor: CaseIterable {
        case runs, isKilled, losesPower, leads
    }

    @Test(arguments: Survivor.allCases, [1, 2, 3] as [UInt64])
    func twoMembersServeAgain(fate: Survivor, seed: UInt64) throws {
        let world = World(seed: seed)
        defer { world.end() }
        let workload = CellWorkload(faults: [])
        workload.prepare(world, nodes: 3)
        workload.begin()
        world.run(for: .seconds(7))
        let found = workload.sites.first(where: \.mayAnswer)
        let leader = try #require(found)
        let standbys = workload.sites.filter { $0 !== leader }
        let lagging = standbys[0]
        let survivor = fate == .leads ? leader : standbys[1]
        let lost = fate == .leads ? standbys[1] : leader
        let last = try #require(lagging.process?.driver.cellLog?.lastIndex)
        lagging.machine.crash()
        for _ in 0..<120 where survivor.process?.driver.cellLog?.firstIndex ?? 0 <= last + 1 {
            world.run(for: .seconds(1))
        }
        try #require(survivor.process?.driver.cellLog?.firstIndex ?? 0 > last + 1)

        lost.machine.crash()
        if fate == .isKilled || fate == .losesPower {
            workload.restart(survivor, after: .milliseconds(100), losingCache: fate == .losesPower)
        }
        // A leader keeps its role if the member responds in time.
        if fate == .leads { world.run(for: .milliseconds(200)) }
        lagging.machine.start()
        world.run(for: .milliseconds(50))
        #expect(lagging.isReplaying)
        let goal = lost.store.state.index
        let isRestored = { lagging.store.state.index > goal && (lagging.mayAnswer || survivor.mayAnswer) }
        for _ in 0..<60 where !isRestored() { world.run(for: .seconds(1)) }
        #expect(isRestored(), "\(workload.summary)")
        #expect(workload.checker.figures["checkpoints of standbys", default: 0] > 0)

        lost.machine.start()
        workload.rest()
        world.run(for: .seconds(20))
        #expect(workload.checker.violationsOnceSettled(at: world) == [])
        #expect(workload.sites.filter(\.isReplaying).isEmpty)
    }

    @Test func standbyThatWasNotElectedMakesNoCheckpoint() throws {
        let world = World(seed: 1)
        defer { world.end() }
        let workload = CellWorkload(faults: [])
        workload.prepare(world, nodes: 3)
        world.run(for: .seconds(7))
        let standby = try #require(workload.sites.first { !$0.mayAnswer }?.process)
        var message: String?
        standby.driver.makeStandbyCheckpoint(at: "") { if case .failure(let error) = $0 { message = error.message } }
        #expect(message == "this member is not the leader")
    }
}
