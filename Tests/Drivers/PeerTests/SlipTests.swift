import Assembly
import EventModel
import Router
import SansIO
import TestSupport
import Testing

@testable import Simulation

/// Once the causes are mended and the kept letters are redriven, every acknowledged event has arrived.
@Suite struct SlipTests {
    /// `BUSBAR_SLIP_WORLDS=500` runs that many seeds, and `BUSBAR_SLIP_SEED=7` only that one.
    private static var seeds: [UInt64] {
        let count = TestScale.count(1, long: 20, variable: "BUSBAR_SLIP_WORLDS")
        return (TestScale.variable("BUSBAR_SLIP_SEED").map { [$0] } ?? Array(1...count)).map { UInt64($0) }
    }

    private func runStorm(seed: UInt64, keepsLetters: Bool) throws -> SlipTraffic {
        let traffic = SlipTraffic(seed: seed)
        let storm = StormScene(seed: seed) { scene in
            scene.router.keptLetters.isEnabled = keepsLetters
            // Shorter than the outage of the edge's link.
            scene.peers.retention = .seconds(30)
            // Otherwise, events would wait for the policy of an account that has just moved.
            scene.peers.newAccountTime = .zero
            scene.use { traffic.connect(&$1) }
            scene.onBoot = { [boot = scene.onBoot] index, cell in
                boot(index, cell)
                cell.router.sealer = SlipTraffic.Sealer()
            }
        }
        defer { storm.scene.world.end() }
        try traffic.configure(in: storm.scene.world, locate: storm.locate)
        storm.run(seconds: 180, begin: traffic.begin, end: traffic.stopProducing)
        try traffic.mendAndRedrive()
        storm.scene.run(.seconds(60))
        #expect(storm.moves > 0)
        for cell in storm.scene.machines.indices { #expect(storm.scene.cell(cell).router.filledKeptQueues.isEmpty) }
        return traffic
    }

    private func expectArrival(_ traffic: SlipTraffic, seed: UInt64) {
        #expect(traffic.missing == [:])
        #expect(traffic.misplaced == [])
        // With some seeds, a sender is down whenever one of its targets fails.
        #expect(seed == 1 ? traffic.redriven == SlipTraffic.rules : !traffic.redriven.isEmpty, "\(traffic.redriven)")
    }

    @Test(arguments: seeds) func faultsAndMovesLoseNothing(seed: UInt64) throws {
        expectArrival(try runStorm(seed: seed, keepsLetters: true), seed: seed)
    }

    @Test func withoutKeptLettersEveryRuleLosesEvents() throws {
        #expect(Set(try runStorm(seed: 1, keepsLetters: false).missing.keys) == SlipTraffic.rules)
    }

    @Test(arguments: seeds) func failoversLoseNothing(seed: UInt64) throws {
        let (world, cell, traffic) = (World(seed: seed), CellWorkload(faults: []), SlipTraffic(seed: seed))
        defer { world.end() }
        cell.assemble = {
            var environment = $0
            traffic.connect(&environment)
            let node = AssembledNode(hosting: Set(SlipTraffic.accounts), AssemblySettings(), in: environment)
            node.router.sealer = SlipTraffic.Sealer()
            return node
        }
        cell.prepare(world, nodes: 3)
        let leader = { cell.sites.first { $0.mayAnswer && $0.process?.service?.isStarted == true } }
        let kept = { leader()?.process?.service?.node.router.keptLetters.statistics.kept }
        world.run(for: .seconds(15))
        try traffic.configure(in: world) { _ in
            leader().flatMap { site in site.process?.service.map { (site.machine, $0.node) } }
        }
        traffic.begin()
        for _ in 0..<5 {
            world.run(for: .seconds(15))
            // The leader fails just after it has kept a letter.
            let before = kept()
            for _ in 0..<30_000 where kept() == before { world.run(for: .milliseconds(1)) }
            if let site = leader() { cell.restart(site, after: .seconds(5), losingCache: true) }
        }
        try traffic.mendAndRedrive()
        expectArrival(traffic, seed: seed)
        #expect(cell.checker.figures["takeovers", default: 0] >= 5)
    }
}
