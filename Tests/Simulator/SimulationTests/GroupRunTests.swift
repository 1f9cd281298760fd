import Simulation
import Testing
import Trust

@testable import TrustSimulation

@Suite struct GroupRunTests {
    private func run(_ seed: UInt64, _ script: [TrustAction]) -> SimulationReport {
        let options = SimulationOptions(seed: seed, nodes: 0, duration: .seconds(730 * 86_400), faults: TrustRun.faults)
        return TrustRun(options).run(script: script)
    }

    @Test(arguments: UInt64(1)...3) func aGroupGrowsAndShrinks(_ seed: UInt64) {
        let report = run(seed, [.growGroup, .addTenant, .growGroup, .moveTenant, .shrinkGroup, .commandGroup])
        #expect(report.violations == [])
        #expect(report.figures["growGroup"] == 2 && report.figures["shrinkGroup"] == 1)
    }

    @Test(arguments: UInt64(1)...3) func otherCellsKnowTheEdges(_ seed: UInt64) {
        let report = run(seed, [.changeRetention, .growGroup, .addTenant, .holdEvents, .changeRetention])
        #expect(report.violations == [])
        #expect(report.figures["holdEvents"] == 1 && report.figures["changeRetention"] == 2)
    }

    @Test func aRestoredIssuerRollsNothingBack() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.backUpToDirectory(user.hub)
        let backup = try #require(user.directories["hub"])
        try user.growGroup(by: "hub-b")
        try user.addEdge()
        try user.label(user.edges[0])
        try user.restoreInPlace(user.hub, from: backup)
        try user.settle()
        let leader = try user.leader(of: user.hub)
        #expect(leader.plane.group.record?.names == ["hub", "hub-b"])
        #expect(leader.labels(ofEdge: user.edges[0].name)["site"] != nil)
    }

    @Test func anEdgeAloneBringsItsLabelsBack() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.backUpToDirectory(user.hub)
        let backup = try #require(user.directories["hub"])
        try user.addEdge()
        try user.label(user.edges[0])
        try user.restoreInPlace(user.hub, from: backup)
        try user.settle()
        #expect(try user.leader(of: user.hub).labels(ofEdge: user.edges[0].name)["site"] != nil)
    }
}
