import Rollouts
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

    @Test(arguments: UInt64(1)...3) func aMachineJoinsANewCellLate(_ seed: UInt64) {
        let report = run(seed, [.growGroup, .joinGroup])
        #expect(report.violations == [])
        #expect(report.figures["commands on outdated machines"] == 1)
    }

    @Test func aRecoveryFailsIfAStartedNodeHasStopped() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.growGroup(by: "hub-b")
        var stopped: Host?
        var failures: [String] = []
        installation.narrate = { [unowned installation] line in
            if stopped == nil, line.contains("Promoted cell hub-b") {
                stopped = installation.site("hub")?.hosts[0]
                stopped?.stop()
            } else if line.contains("has failed: ") {
                failures.append(line)
                if stopped?.process == nil { stopped?.start() }
            }
        }
        try user.prepareGroupRecovery()?()
        #expect(failures.contains { $0.contains("the node of hub has stopped") }, "\(failures)")
    }

    @Test func aRemovedMemberStaysOutAlthoughItsInvitationCouldNotBeClosedAtOnce() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        let first = user.hub.hosts[0]
        var hasFailed = false
        installation.narrate = { line in
            if line.contains("join, until it votes") { first.isDiskFailing = true }
            if line.contains("an invitation cannot be closed") { hasFailed = true }
        }
        try user.addMember(to: user.hub)
        installation.run(for: .seconds(2))
        #expect(hasFailed)
        first.isDiskFailing = false
        installation.run(for: .seconds(1))
        user.hub.seats.removeAll { $0.host !== first }
        first.restart()
        installation.run(for: .seconds(10))
        #expect(user.hub.leader != nil && user.hub.seats.count == 1)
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

    @Test func aLabelIsPublishedAfterAFailedWrite() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.addEdge()
        try user.settle()
        try user.backUpToDirectory(user.hub)
        let backup = try #require(user.directories["hub"])
        let leader = try user.leader(of: user.hub)
        let edge = user.edges[0].name
        let change = FleetChange.edit(edge: edge, labels: ["site": "berlin"], variables: [:], isInvited: false)
        leader.rollouts?.make(change) { [unowned user] _ in user.hub.hosts[0].isDiskFailing = true }
        installation.run(for: .seconds(1))
        #expect(leader.plane.group.publishingProblem != nil)
        user.hub.hosts[0].isDiskFailing = false
        try user.settle()
        try user.restoreInPlace(user.hub, from: backup)
        try user.settle()
        #expect(try user.leader(of: user.hub).labels(ofEdge: edge) == ["site": "berlin"])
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
