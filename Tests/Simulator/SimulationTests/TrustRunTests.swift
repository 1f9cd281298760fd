import Simulation
import TestSupport
import Testing
import Trust

@testable import TrustSimulation

@Suite struct TrustRunTests {
    /// Each action, after those that it needs.
    private static let tour: [TrustAction] = [
        .backUpToDirectory, .restartCell, .restoreDirectory, .addCell, .addTenant, .grantTenant, .moveTenant,
        .addForeignTenant, .changeSetting, .setGateway, .addName, .addMember, .changeAddress, .joinAgain,
        .revokeAndJoinAgain, .removeMember, .retireCell, .labelEdge, .revokeEdge, .enrollEdgeAgain,
        .inviteEdgeForForeignAccount, .rotateAdminToken, .rotateRootKey, .rotateNodeAuthority, .rotateEdgeAuthority,
        .rotateRootAuthority, .writeKit, .backUpToDirectory, .recoverFromDirectory, .enableBackup, .recoverUntil,
        .replaceKit, .rehearse, .recover, .switchSites, .switchBack, .addEdge, .putGuardrail, .removeGuardrail,
        .changeRetention, .holdEvents, .growGroup, .commandGroup, .recoverGroup, .shrinkGroup,
    ]
    /// A machine can only join a further cell that it lacks, and the tour leaves no such machine.
    private static let lateJoin: [TrustAction] = [.growGroup, .addMember, .addMember, .joinGroup, .commandGroup]

    private func options(_ seed: UInt64, days: Int = 730) -> SimulationOptions {
        SimulationOptions(seed: seed, nodes: 0, duration: .seconds(days * 86_400), faults: TrustRun.faults)
    }

    @Test func aSeedReplays() {
        let report = TrustRun(options(1, days: 365)).run()
        #expect(report.violations == [])
        #expect(TrustRun(options(1, days: 365)).run() == report)
        #expect(TrustRun(options(2, days: 365)).run().unseed != report.unseed)
    }

    /// The leaps of this seed are shorter than a bucket's retention, so there is always an earlier time to go back to.
    @Test func everyActionSucceedsAmidFaults() {
        let report = TrustRun(options(14)).run(script: Self.tour)
        #expect(report.violations == [])
        let joined = TrustRun(options(1)).run(script: Self.lateJoin)
        #expect(joined.violations == [])
        let done = Set(report.figures.keys).union(joined.figures.keys)
        #expect(TrustAction.allCases.filter { !done.contains($0.rawValue) } == [])
        #expect(report.faults.count >= 5)
        #expect(report.figures["refusals of revoked certificates", default: 0] > 0)
    }

    @Test func orderedEventsArriveAfterRestores() {
        #expect(TrustRun.hasRouters(seed: 25))
        let report = TrustRun(options(25)).run(script: [.backUpToDirectory, .restoreDirectory, .enableBackup, .recover])
        #expect(report.violations == [])
        #expect(report.figures["restoreDirectory"] == 1 && report.figures["recover"] == 1)
        #expect(report.figures["ordered events"] == 4 * report.settlings)
    }

    /// By the clock of the original, the member has enrolled while the switch was waiting for it.
    @Test func aSwitchRevokesAMemberThatHasEnrolledAfterItsStart() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.writeKit(of: user.hub, isReplacing: false)
        try user.enableBackup(of: user.hub)
        let first = user.hub.hosts[0]
        first.machine.clockOffset = .seconds(20)
        try user.addMember(to: user.hub)
        first.machine.clockOffset = .zero
        let member = user.hub.hosts[1].name
        var isRevoked = false
        installation.narrate = { isRevoked = isRevoked || $0.contains("revoked=hub/\(member)") }
        try user.switchSites(user.hub)
        #expect(isRevoked)
    }

    /// A sequence that once found a fault of a driver. A seed's meaning changes with the drivers, so the trace must show the situation.
    struct KeptSequence: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let seed: UInt64
        let script: [TrustAction]
        let sign: String
    }

    static let kept: [KeptSequence] = [
        KeptSequence(
            testDescription: "a member of an issuing cell of two joins again",
            seed: 5,
            script: [.addMember, .joinAgain],
            sign: "in a cell of two"
        ),
        KeptSequence(
            testDescription: "a restored issuer does not know a cell's later name",
            seed: 3,
            script: [.backUpToDirectory, .addName, .recoverFromDirectory],
            sign: "set-address east"
        ),
        KeptSequence(
            testDescription: "a restored issuer signs a list that lacks a revocation",
            seed: 1,
            script: [.backUpToDirectory, .revokeAndJoinAgain, .recoverFromDirectory],
            sign: "another machine is enrolled"
        ),
        KeptSequence(
            testDescription: "the root CA was replaced after a cell's backup",
            seed: 27,
            script: [.writeKit, .backUpToDirectory, .rotateRootAuthority, .recoverFromDirectory],
            sign: "the recovery follows a change of the root CA"
        ),
        KeptSequence(
            testDescription: "the key in a backup is revoked, and the issuer is away",
            seed: 40,
            script: [.writeKit, .backUpToDirectory, .revokeAndJoinAgain, .recoverFromDirectory],
            sign: "in the backup is revoked"
        ),
    ]

    @Test(arguments: kept) func aKeptSequenceIsClean(_ sequence: KeptSequence) {
        var hasSign = false
        let run = TrustRun(options(sequence.seed)) { hasSign = hasSign || $0.contains(sequence.sign) }
        #expect(run.run(script: sequence.script).violations == [])
        #expect(hasSign)
    }

    @Test func theRenewalOfAnEdgeOutlastsItsLeadership() throws {
        let installation = Installation(seed: 1)
        defer { installation.end() }
        let user = Operator(installation, faults: [])
        try user.initialize()
        try user.addEdge()
        try user.settle()
        let renewal = try #require(user.edges[0].hosts[0].process).control.renewal
        let before = renewal.renewals
        // The report after the leap begins a renewal.
        installation.leap(by: installation.lifetime / 2)
        #expect(renewal.renewals == before)
        user.edges[0].depose()
        try user.settle()
        #expect(renewal.renewals == before + 1)
    }

    struct Sample: Sendable, CustomTestStringConvertible {
        let fault: PlantedFault
        let actions: [TrustAction]
        let checker: String
        let text: String

        var testDescription: String { "\(fault)" }
    }

    static let samples: [Sample] = [
        Sample(
            fault: .forgottenOrganization,
            actions: [.addEdge, .revokeEdge, .enrollEdgeAgain],
            checker: "traffic returns",
            text: "lacks the organization"
        ),
        Sample(
            fault: .unusedAddresses,
            actions: [.addCell],
            checker: "traffic returns",
            text: "does not find its address"
        ),
        Sample(
            fault: .overlookedGrants,
            actions: [.inviteEdgeForForeignAccount],
            checker: "one host",
            text: "both east and shop"
        ),
        Sample(
            fault: .reusedOrigin,
            actions: [.backUpToDirectory, .restartCell, .restoreDirectory],
            checker: "traffic returns",
            text: "of the ordered events"
        ),
        Sample(
            fault: .unreadRecord,
            actions: [.addMember, .growGroup, .commandGroup],
            checker: "one installation",
            text: "acts on"
        ),
    ]

    /// The default run draws only the actions that matter, and `--long` draws from all.
    @Test(arguments: samples) func aPlantedFaultIsFound(_ sample: Sample) throws {
        let actions = TestScale.isLong ? TrustAction.allCases : sample.actions
        let seeds = (1...UInt64(2_000)).filter { TrustRun.hasRouters(seed: $0) == (sample.fault == .reusedOrigin) }
        var found: SimulationReport?
        for seed in seeds.prefix(TestScale.count(20, long: 300)) where found == nil {
            let report = TrustRun(options(seed), actions: actions, planted: sample.fault).run()
            if report.violations.contains(where: { $0.checker == sample.checker && $0.text.contains(sample.text) }) {
                found = report
            }
        }
        let report = try #require(found)
        #expect(TrustRun(report.options, actions: actions).run().violations == [])
    }

    @Test(.enabled(if: TestScale.isLong, "2,000 seeds need --long"), arguments: UInt64(0)..<10)
    func twoHundredSeedsAreClean(_ block: UInt64) {
        var figures: [String: Int] = [:]
        var faults: [FaultKind: Int] = [:]
        for seed in block * 200 + 1...block * 200 + 200 {
            let report = TrustRun(options(seed)).run()
            #expect(report.violations == [], "busbar simulate --workload trust --seed \(seed) --trace")
            figures.merge(report.figures, uniquingKeysWith: +)
            faults.merge(report.faults, uniquingKeysWith: +)
        }
        let outcomes = [
            "kits locked out", "ordered events", "recoveries with a repointed name", "recoveries without the issuer",
            "refusals of revoked certificates", "repeated commands", "commands on outdated machines",
        ]
        #expect((TrustAction.allCases.map(\.rawValue) + outcomes).filter { figures[$0, default: 0] < 5 } == [])
        #expect(TrustRun.faults.filter { faults[$0, default: 0] < 50 } == [])
    }
}
