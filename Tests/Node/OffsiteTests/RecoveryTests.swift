import Backups
import SansIO
import Testing

/// The decisions of `busbar recover` and of its rehearsal.
@Suite struct RecoveryTests {
    static func make(
        _ purpose: Recovery.Purpose = .disaster,
        _ issuer: Recovery.Issuer,
        cell: String = "east",
        hasCredential: Bool = true,
        isRegistered: Bool = true,
        isExpired: Bool = false
    ) -> Recovery {
        let subject = Recovery.Subject(
            cell: cell,
            node: "east-2",
            issuer: issuer,
            hasCredential: hasCredential,
            isRegistered: hasCredential && isRegistered,
            isCertificateExpired: isExpired
        )
        return Recovery(purpose, of: subject, now: Timestamp(milliseconds: 5_000), random: 0x1234_ABCDEF)
    }

    @Test func aDisasterLeavesTheOperatorWhatNobodyRemembers() {
        let issuing = Self.make(.disaster, .own).leftToOperator(since: "noon").joined()
        #expect(["after noon", "kit replace", "edge revoke", "rotate node-ca"].allSatisfy { issuing.contains($0) })
        let other = Self.make(.disaster, .nodeAuthority).leftToOperator(since: "noon").joined()
        #expect(other.contains("kit replace") && !other.contains("node-ca"))
        #expect([issuing, other].allSatisfy { $0.contains("tenant suspend") && $0.contains("busbar network") })
        #expect(Self.make(.plannedSwitch, .own).leftToOperator(since: "noon") == [])
    }

    /// Returns the steps that it has finished.
    @discardableResult
    private func run(_ recovery: inout Recovery, before end: Recovery.Step? = nil, enrollment: Recovery.Outcome = .done)
        throws -> [Recovery.Step]
    {
        var taken: [Recovery.Step] = []
        while let step = recovery.next, step != end {
            try recovery.finish(step == .enroll ? enrollment : .done)
            recovery = try #require(Recovery(json: recovery.jsonBytes))
            taken.append(step)
        }
        return taken
    }

    @Test(arguments: [Recovery.Issuer.outside, .own, .nodeAuthority, .edgeAuthority], [false, true])
    func theOriginalIsTouchedOnlyAfterACheckOfTheFinalIdentity(issuer: Recovery.Issuer, hasCredential: Bool) throws {
        for purpose in [Recovery.Purpose.disaster, .plannedSwitch] {
            var recovery = Self.make(purpose, issuer, hasCredential: hasCredential)
            let end: [Recovery.Step] =
                [.check] + (purpose == .plannedSwitch ? [.stopOriginal] : []) + [.promote, .serve]
            #expect(try Array(run(&recovery).suffix(end.count)) == end)
            let isFresh = issuer == .own || issuer == .nodeAuthority && hasCredential
            #expect(recovery.node == (isFresh ? "east-abcdef" : "east-2"))
            #expect(recovery.hasLostNodes == (issuer == .own || issuer == .nodeAuthority))
        }
    }

    @Test(arguments: [Recovery.Issuer.outside, .own, .nodeAuthority, .edgeAuthority], [false, true])
    func aRehearsalAsksNobodyAndRevokesNobody(issuer: Recovery.Issuer, hasCredential: Bool) throws {
        var recovery = Self.make(.rehearsal, issuer, hasCredential: hasCredential)
        let taken = try run(&recovery)
        #expect(!taken.contains(.enroll) && !taken.contains(.stopOriginal) && !recovery.hasLostNodes)
        #expect(taken.suffix(3) == [.check, .promote, .serve])
    }

    @Test func aStandInHidesNoFaultOfTheCertificateThatARecoveryWouldUse() throws {
        var unregistered = Self.make(.rehearsal, .nodeAuthority, isRegistered: false, isExpired: true)
        #expect(try run(&unregistered, before: .standIn).last == .check)
        var registered = Self.make(.rehearsal, .nodeAuthority, isExpired: true)
        #expect(try run(&registered).count { $0 == .check } == 1)
        #expect(registered.warnings.count == 1 && registered.warnings[0].contains("needs the issuing cell"))
    }

    @Test func anAbsentIssuerLeavesTheCertificateAndARefusalEndsTheRecovery() throws {
        var away = Self.make(.disaster, .nodeAuthority)
        try run(&away, enrollment: .issuerAway("no route"))
        #expect(away.node == "east-2" && away.warnings.count == 1 && away.hasLostNodes)
        var refused = Self.make(.disaster, .edgeAuthority)
        #expect(throws: RecoveryFailure.self) { try run(&refused, enrollment: .issuerRefused("revoked")) }
        #expect(refused.next == .enroll)
        var unknown = Self.make(.disaster, .edgeAuthority, isRegistered: false)
        #expect(try run(&unknown, enrollment: .issuerRefused("unknown")).last == .serve)
    }

    @Test func aLaterRunCatchesUpAndEnrollsOnlyOnce() throws {
        var recovery = Self.make(.plannedSwitch, .nodeAuthority)
        try run(&recovery, before: .check, enrollment: .issuerAway("no route"))
        recovery.resume(isCommitted: false, random: 7)
        #expect(try run(&recovery, before: .promote) == [.restore, .enroll, .check, .stopOriginal])
        #expect(recovery.warnings.isEmpty && recovery.incarnationID == 7)
        recovery.resume(isCommitted: false, random: 0)
        #expect(try run(&recovery, before: .promote) == [.restore, .check, .stopOriginal])
        recovery.resume(isCommitted: true, random: 9)
        #expect(try run(&recovery) == [.promote, .serve])
        #expect(recovery.incarnationID == 1 && recovery.node == "east-abcdef")
    }

    @Test func theLongestCellLeavesAValidName() {
        #expect(Self.make(.disaster, .own, cell: String(repeating: "c", count: 64)).freshName.count == 64)
    }
}
