import Consensus
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import AdminAPI
@testable import CellMember
@testable import Replication
@testable import busbar

/// What operators and probes learn of a member that is catching up.
struct CellCatchUpTests {
    private static let copy = CatchUpProgress(.copy, doneBytes: 80 << 20, remainingBytes: 120 << 20)

    private func ask(_ control: ScriptedControl, _ method: String, _ target: String) -> KeptReply {
        let reply = KeptReply()
        let pages = CellPages(control, clock: VirtualShard()) { control.status.isActive }
        #expect(pages.routes.answer(.admin(method, target, method == "POST" ? "{}" : ""), reply))
        return reply
    }

    @Test func aMemberIsReadyOnlyWhenItVotesAndHasCaughtUp() {
        var status = CellStatus.active(3)
        status.node = "west-2"
        status.role = .standby(active: .west(1))
        #expect(ask(ScriptedControl(status), "GET", "/readyz").response?.status == 200)
        status.members[1].member.votes = false
        #expect(ask(ScriptedControl(status), "GET", "/readyz").response?.status == 503)
        status.members[1].catchUp = Self.copy
        let reply = ask(ScriptedControl(status), "GET", "/readyz")
        #expect(reply.text == "this node is fetching a copy of the store, and has 80 of 200 MB\n")
    }

    @Test func theCellCannotSpareAnotherMemberMeanwhile() throws {
        var status = CellStatus.active(3)
        status.members[2].catchUp = Self.copy
        #expect(status.spareMembers == 0)
        #expect(
            CellCommand.lines(status.view).count { $0.contains("has 80 of 200 MB") } == 2,
            "its row and the summary"
        )
        let progress = try #require(status.view.members[2].catchUp)
        #expect(progress.stage == "copy" && progress.doneBytes == 80 << 20 && progress.remainingBytes == 120 << 20)
    }

    @Test func theDoctorNamesTheMemberThatAnElectedOneWaitsFor() throws {
        var status = CellStatus.active(3)
        status.role = .standby(active: nil)
        status.awaitsQuorum = true
        status.members[2].catchUp = CatchUpProgress(.space, remainingBytes: 7 << 20)
        let findings = CellChecks(status: status, cell: "west").findings
        try #require(findings.count == 1)
        #expect(findings[0].problem.hasSuffix("west-3 needs 7 MB more free disk space for a copy of the store"))
        #expect(findings[0].remedy.hasPrefix("Free that much space in the data directory of west-3"))
    }

    @Test(arguments: [false, true]) func theDoctorNamesTheUpgradeOfAnOutdatedMember(votes: Bool) throws {
        var status = CellStatus.active(3)
        status.members[2].member.votes = votes
        status.members[2].isOutdated = true
        let checks = CellChecks(status: status, cell: "west")
        let finding = try #require(checks.outdatedFinding(of: "west-3"))
        #expect(finding.problem.hasPrefix("it runs a version before 0.6.0: upgrade"))
        #expect(checks.findings.filter { $0.subject == "west-3" } == [finding])
        #expect(checks.outdatedFinding(of: "west-2") == nil)
    }

    @Test(arguments: [false, true]) func forcingSaysWhetherThereWasAPurge(isPurging: Bool) {
        let control = ScriptedControl(.active(3))
        control.isPurging = isPurging
        #expect(ask(control, "POST", "/cell/force-purge").object["done"]?.bool == isPurging)
        #expect(control.calls == ["force the purge"])
    }
}
