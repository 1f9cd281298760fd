import Consensus
import SansIO
import StorePorts
import Testing

@testable import Replication
@testable import Simulation

/// Unfit members and wrong clocks in a simulated cell of three.
@Suite final class FitnessTests {
    private let world = World(seed: 1)
    private let workload = CellWorkload(faults: [])
    private let first: CellSite
    private let second: CellSite
    private let third: CellSite

    init() throws {
        workload.prepare(world, nodes: 3)
        world.run(for: .seconds(7))
        let found = workload.sites.first(where: \.mayAnswer)
        let others = workload.sites.filter { $0 !== found }
        (first, second, third) = (try #require(found), others[0], others[1])
        workload.request { $0.sendMessage() }
        run(1)
    }

    deinit { world.end() }

    private func run(_ seconds: Int) { world.run(for: .seconds(seconds)) }

    private var takeovers: Int { workload.checker.figures["takeovers", default: 0] }

    private func causes(of site: CellSite) -> [UnfitCause]? { site.process?.board.status.problems.map(\.cause) }

    private func leaderClock() throws -> SteadyClock {
        let leader = workload.sites.first(where: \.mayAnswer)
        return try #require(leader?.process?.service?.clock)
    }

    /// How far a time is ahead of the true one, in whole seconds.
    private func lead(_ time: Timestamp) -> Int64 { (time - first.machine.now).components.seconds }

    @Test(arguments: [UnfitCause.certificate, .certificateCoverage, .disk, .drained, .version, .clock])
    func anUnfitLeaderHandsOverToTheFitMember(cause: UnfitCause) {
        for site in [first, second] { site.process?.driver.report(cause, problem: "broken") }
        run(6)
        #expect(third.mayAnswer && takeovers == 2)
        let status = third.process?.board.status.members.first { $0.member.id == second.id }
        #expect(status?.problems == [MemberProblem(cause: cause, text: "broken")])
    }

    @Test(arguments: [false, true]) func anUnfitMemberVotesButDoesNotServe(isSwapped: Bool) {
        let (unfit, fit) = isSwapped ? (second, third) : (third, second)
        unfit.hasWrongKey = true
        run(1)
        first.machine.crash()
        run(4)
        #expect(fit.mayAnswer && takeovers == 2)
    }

    private func restart(_ site: CellSite, format: UInt8?) {
        site.format = format
        site.machine.crash()
        site.machine.start()
        run(8)
    }

    @Test func aMemberOfAnOldVersionIsRefusedUntilItIsUpgraded() throws {
        let refusal = "\(third.name) \(StoreMark.outdatedMember)"
        restart(third, format: StoreMark.oldestMemberFormat - 1)
        #expect(first.mayAnswer && first.process?.board.status.summary.contains(refusal) == true)
        let told = third.process?.board.status.members.first { $0.member.id == first.id }
        #expect(told?.problems?.map(\.text) == [refusal])
        // It gives no vote.
        first.machine.pause()
        run(8)
        #expect(!second.mayAnswer && !third.mayAnswer)
        #expect(second.process?.board.status.summary.contains(refusal) == true)
        restart(third, format: nil)
        #expect(second.mayAnswer || third.mayAnswer)
    }

    @Test func withoutAFitMemberTheLeastUnfitServesAndStays() {
        for site in workload.sites { site.hasWrongKey = true }
        run(20)
        #expect(first.mayAnswer && takeovers == 1)
        (second.hasWrongKey, second.clock.skew) = (false, .seconds(7200))
        run(40)
        #expect(second.mayAnswer && takeovers == 2)
    }

    @Test func anIntermittentProblemDoesNotMoveTheLeadership() {
        for site in workload.sites { site.hasWrongKey = true }
        for _ in 0..<8 {
            run(4)
            second.hasWrongKey.toggle()
        }
        #expect(takeovers == 1)
    }

    @Test func aMemberIsOutdatedWhenMostReadANewerFormat() throws {
        let fitness = try #require(first.process?.driver.fitness)
        for (site, expected) in [(second, []), (third, [UnfitCause.version])] {
            fitness.receive(MemberReport(askedAt: 0, wall: 0, format: .max), from: site.id)
            fitness.examine()
            #expect(causes(of: first) == expected)
        }
    }

    @Test(arguments: [false, true]) func aProbeNoticesAStandbyThatJustStopped(isSilent: Bool) {
        if isSilent { second.machine.pause() } else { second.machine.crash() }
        var spare: Int?
        first.process?.driver.probeMembers { [first] in spare = first.process?.board.status.spareMembers }
        run(2)
        #expect(spare == 0)
    }

    @Test(arguments: [7200, -7200], [false, true]) func aSkewedLeaderKeepsTheTime(skew: Int, restarts: Bool) throws {
        (second.clock.skew, third.hasWrongKey) = (.seconds(skew), true)
        run(2)
        first.machine.crash()
        // They forget the clock of the failed member.
        if restarts { for site in [second, third] { workload.restart(site, after: .seconds(5)) } }
        run(15)
        #expect(second.mayAnswer && causes(of: second) == [.clock] && causes(of: third) == [.sealingKey])
        let clock = try leaderClock()
        #expect(lead(clock.now) == 0 && lead(clock.wall) == 0)
    }

    @Test func theCheckerNoticesAgesThatFollowTheMachine() {
        workload.usesMachineClocks = true
        (second.clock.skew, third.hasWrongKey) = (.seconds(7200), true)
        first.machine.crash()
        run(10)
        second.process?.read()
        #expect(workload.checker.violations(at: world).contains { $0.contains("a message is") })
    }

    @Test(arguments: [7200, -7200]) func aClockThatIsWrongAfterAPowerFailureAgesNothing(skew: Int) throws {
        first.machine.crash()
        for site in [second, third] { workload.restart(site, after: .seconds(100), losingCache: true) }
        (second.clock.skew, third.hasWrongKey) = (.seconds(skew), true)
        run(115)
        #expect(second.mayAnswer)
        #expect((skew > 0 ? 0...0 : -115...0).contains(lead(try leaderClock().now)))
    }

    @Test func settingAllClocksAgesNothing() throws {
        for site in workload.sites { site.clock.skew = .seconds(7200) }
        run(10)
        #expect(takeovers == 1 && causes(of: first) == [])
        first.machine.crash()
        run(5)
        let clock = try leaderClock()
        #expect(lead(clock.now) == 0 && lead(clock.wall + .seconds(-7200)) == 0)
    }
}
