import Consensus
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import AdminAPI
@testable import CellMember
@testable import NodeSupport
@testable import Replication
@testable import busbar

@Suite struct CellPagesTests {
    private let shard = VirtualShard()

    private func pages(_ control: ScriptedControl, isServing: Bool? = nil) -> CellPages {
        CellPages(control, clock: shard) { isServing ?? control.status.isActive }
    }

    private func ask(_ pages: CellPages, _ method: String, _ target: String, _ body: String = "") -> KeptReply? {
        let reply = KeptReply()
        return pages.routes.answer(.admin(method, target, body), reply) ? reply : nil
    }

    private var standby: CellStatus {
        var status = CellStatus(node: "west-2", role: .standby(active: .west(1)))
        status.members = CellStatus.active(3).members.map { .init(member: $0.member, isActive: $0.isActive) }
        return status
    }

    @Test func aMemberTellsWhatItKnows() throws {
        let view = try #require(ask(pages(ScriptedControl(.active(3))), "GET", "/cell")?.object)
        #expect(view["role"]?.string == "active" && view["term"]?.integer == 7)
        #expect(view["spareMembers"]?.integer == 1)
        #expect(view["members"]?.array?.count == 3)
        let other = try #require(ask(pages(ScriptedControl(standby)), "GET", "/cell")?.object)
        #expect(other["role"]?.string == "standby" && other["active"]?.string == "west-1")
        #expect(other["spareMembers"] == nil, "only the active member can tell")
    }

    @Test func aStandbyLeavesTheRestToTheActiveMember() {
        let pages = pages(ScriptedControl(standby))
        #expect(ask(pages, "GET", "/cell/members") == nil)
        #expect(ask(pages, "POST", "/cell/members", #"{"remove": "west-3"}"#) == nil)
        #expect(ask(pages, "POST", "/cell/hand-over", "{}") == nil)
        #expect(ask(pages, "GET", "/map") == nil)
    }

    @Test func aStandbyTellsOfItsOwnHealth() {
        let control = ScriptedControl(standby)
        let pages = pages(control)
        #expect(ask(pages, "GET", "/livez")?.response?.status == 200)
        #expect(ask(pages, "GET", "/readyz")?.response?.status == 200)
        let metrics = ask(pages, "GET", "/metrics")?.text ?? ""
        #expect(metrics.contains("\nbusbar_cell_active 0\n") && metrics.contains("\nbusbar_cell_has_active 1\n"))
        #expect(!metrics.contains("busbar_cell_spare_members"))
        control.status.members.removeAll { $0.member.name == "west-2" }
        #expect(ask(pages, "GET", "/readyz")?.text == "this node was removed from the cell\n")
        control.status = standby
        control.status.role = .standby(active: nil)
        #expect(ask(pages, "GET", "/readyz")?.response?.status == 503)
        control.status.obstacle = "waiting for west-3"
        #expect(ask(pages, "GET", "/readyz")?.text == "waiting for west-3\n")
        #expect(ask(pages, "GET", "/livez")?.response?.status == 200)
    }

    @Test func anActiveMemberIsReadyWhenItsNodeIs() {
        #expect(ask(pages(ScriptedControl(.active(3))), "GET", "/readyz") == nil)
        let reply = ask(pages(ScriptedControl(.active(3)), isServing: false), "GET", "/readyz")
        #expect(reply?.response?.status == 503 && reply?.text == "taking over\n")
    }

    @Test func membersAreAddedAndRemoved() {
        let control = ScriptedControl(.active(3))
        let pages = pages(control)
        let add = #"{"add": {"name": "west-4", "address": "10.0.0.4:7401"}}"#
        let added = ask(pages, "POST", "/cell/members", add)
        #expect(added?.response == nil, "the answer waits for the change")
        control.completions[0](nil)
        #expect(added?.object["done"]?.bool == true)
        let removed = ask(pages, "POST", "/cell/members", #"{"remove": "west-3"}"#)
        control.completions[1]("another change is under way")
        #expect(removed?.response?.status == 409)
        #expect(removed?.object["error"]?.string == "another change is under way")
        let slow = ask(pages, "POST", "/cell/members", #"{"remove": "west-2"}"#)
        shard.advance(by: .seconds(25))
        #expect(slow?.object["done"]?.bool == false)
        control.completions[2](nil)
        #expect(control.calls == ["add west-4 10.0.0.4:7401", "remove west-3", "remove west-2"])
    }

    @Test func aHandOverIsOnlyDoneWhenTheSuccessorServes() throws {
        let control = ScriptedControl(.active(3))
        let reply = ask(pages(control), "POST", "/cell/hand-over", "{}")
        control.completions[0](nil)
        #expect(reply?.object["done"]?.bool == false && control.calls == ["hand over to anyone"])
        let watch = HandOverWatch(before: control.status.view, wanted: "west-2")
        func view(_ leader: String, serving: Bool = true) throws -> CellView {
            try CellView(json: ["role": "active", "active": .string(leader), "term": 8, "serving": .bool(serving)])
        }
        #expect(try watch.successor(in: control.status.view) == nil)
        #expect(try watch.successor(in: view("west-2", serving: false)) == nil)
        #expect(try watch.successor(in: view("west-2")) == "west-2")
        #expect(throws: AdminClient.Failure.self) { try watch.successor(in: view("west-3")) }
    }

    @Test(arguments: [UnfitCause.sealingKey, .version]) func anUnfitMemberIsNamedAndGetsNoHandOver(cause: UnfitCause) {
        let control = ScriptedControl(.active(3))
        control.status.members[2].problems = [MemberProblem(cause: cause, text: "it differs")]
        let reply = ask(pages(control), "POST", "/cell/hand-over", #"{"to": "west-3"}"#)
        #expect(reply?.object["error"]?.string == "west-3 is unfit to lead: it differs")
        let view = control.status.view
        #expect(CellCommand.lines(view)[4] == "west-3 is unfit to lead (\(cause)): it differs. \(cause.remedy)")
        #expect(CellCommand.isFit(view) == (cause == .version), "an upgrade goes on")
    }

    @Test(arguments: [
        ("members", "", 400, "the body must be"),
        ("members", #"{"remove": "west-2", "add": {}}"#, 400, "the body must be"),
        ("members", #"{"add": {"name": "a/b", "address": "10.0.0.4:1"}}"#, 400, "is no name of a node"),
        ("members", #"{"add": {"name": "west-4", "address": "10.0.0.4"}}"#, 400, "is no address of a peer listener"),
        (
            "members", #"{"add": {"name": "west-3", "address": "10.0.0.4:1"}}"#, 409,
            "west-3 at 10.0.0.3:7401 is a member"
        ),
        ("members", #"{"add": {"name": "x", "address": "10.0.0.3:7401"}}"#, 409, "west-3 at 10.0.0.3:7401 is a member"),
        ("members", #"{"remove": "west-9"}"#, 404, "its members are west-1, west-2, west-3"),
        ("members", #"{"remove": "west-1"}"#, 409, "hand over first"),
        (
            "members", #"{"remove": "west-2"}"#, 409,
            "without west-2, the cell would stop: west-3 has not responded for 42 s"
        ),
        ("hand-over", #"{"to": 1}"#, 400, "the body must be"),
        ("hand-over", #"{"to": "west-1"}"#, 409, "west-1 is already the leader"),
        ("hand-over", #"{"to": "west-3"}"#, 409, "west-3 has not responded for 42 s"),
    ])
    func whatCannotBeIsRefused(path: String, body: String, status: Int, reason: String) {
        let control = ScriptedControl(.active(3))
        control.status.members[2].silence = .seconds(42)
        let reply = ask(pages(control), "POST", "/cell/\(path)", body)
        #expect(reply?.response?.status == status)
        #expect(reply?.object["error"]?.string?.contains(reason) == true, "\(reply?.text ?? "")")
        #expect(control.calls.isEmpty)
    }

    @Test func theCommandShowsATable() {
        var status = CellStatus.active(3)
        #expect(
            CellCommand.lines(status.view) == [
                "MEMBER  ROLE     ADDRESS        LAST ENTRY  BEHIND",
                "west-1  active   10.0.0.1:7401  12,345      -",
                "west-2  standby  10.0.0.2:7401  12,345      0",
                "west-3  standby  10.0.0.3:7401  12,345      0",
                "The cell goes on when any one node fails.",
            ]
        )
        #expect(CellCommand.standsLoss(status.view))
        status.members[2].silence = .seconds(42)
        status.members[2].lastIndex = 12_000
        let lines = CellCommand.lines(status.view)
        #expect(lines[3] == "west-3  standby  10.0.0.3:7401  12,000      345, has not responded for 42 s")
        #expect(lines[4] == "The cell stops when one more node fails: west-3 has not responded for 42 s.")
        #expect(!CellCommand.standsLoss(status.view))
        #expect(!CellCommand.standsLoss(standby.view))
        for (place, format) in ([2, 1, 2] as [UInt8]).enumerated() { status.members[place].format = format }
        status.logSince = Timestamp(milliseconds: 1_000_000)
        #expect(
            CellCommand.lines(status.view)[4...5] == [
                "The log of west-1 reaches back to 1970-01-01T00:16:40Z.",
                "An upgrade is in progress: west-2 has an earlier version than the others.",
            ]
        )
    }

    @Test func aCellKnowsHowManyMembersItCanLose() {
        #expect(CellStatus.active(5).summary == "The cell goes on when any 2 nodes fail.")
        #expect(CellStatus.active(2).spareMembers == 0)
        #expect(CellStatus.active(2).summary.hasPrefix("The cell stops when a node fails: it has 2"))
        var status = CellStatus.active(3)
        status.members[1].member.votes = false
        #expect(status.spareMembers == 0, "a member that does not vote yet is no help")
        status = .active(3)
        status.members[1].lastIndex = 500
        #expect(status.trouble(of: status.members[1]) == "needs a checkpoint")
        status.members[1].lastIndex = nil
        #expect(status.trouble(of: status.members[1]) == "has not responded yet")
        status.members[1].lastIndex = 12_345
        status.members[1].isFull = true
        #expect(
            status.summary == "The cell stops when one more node fails: west-2 has too little free space on its disk."
        )
        status.members[0].isFull = true
        #expect(status.spareMembers == -1)
        #expect(status.needFor("west-3") == nil, "both still take what makes room")
        status.role = .standby(active: nil)
        #expect(status.summary.hasPrefix("There is no leader"))
    }

    @Test func theMetricsTellOfEachMember() {
        var status = CellStatus.active(3)
        status.members[2].lastIndex = 12_000
        status.members[2].silence = .seconds(42)
        var page = MetricsPage()
        page.add(status)
        for line in [
            "busbar_cell_term 7", "busbar_cell_spare_members 0", #"busbar_cell_member_up{member="west-2"} 1"#,
            #"busbar_cell_member_up{member="west-3"} 0"#,
            #"busbar_cell_member_missing_entries{member="west-3"} 345"#, "busbar_cell_log_entries 11346",
        ] {
            #expect(page.text.contains("\n\(line)\n"), "\(line)")
        }
    }
}
