import Consensus
import EventModel
import Replication
import SansIO
import StorePorts
import TLS

extension MemberProblem {
    /// What the operator does about it.
    var remedy: String {
        guard text == CellStatus.ungrantedGateway else { return cause.remedy }
        return "Run `busbar cell gateway CELL` in the issuing cell, or install such a certificate from your own CA. "
            + "A cell outside of a group can instead run `busbar config set gateway.enabled false`."
    }
}

extension CellStatus {
    /// The text of a member's problem, which has a remedy of its own.
    package static let ungrantedGateway: String =
        "the cell is a gateway, but its certificate lacks the name gateway.role"

    package var view: CellView {
        var view = CellView(
            node: node,
            role: isActive ? .active : .standby,
            active: active,
            members: members.map(describe),
            commitIndex: Int(commitIndex),
            appliedIndex: Int(appliedIndex),
            firstIndex: Int(firstIndex),
            takeovers: Int(takeovers),
            changesOfActive: Int(changesOfActive),
            summary: summary
        )
        if case .active(let term) = role { view.term = Int(term) }
        (view.obstacle, view.upgrade, view.spareMembers) = (obstacle, upgrade, spareMembers)
        view.leadingSeconds = activeSince.map { Int(max(0, Uptime.system().milliseconds - $0) / 1_000) }
        view.logSince = logSince.map { CivilTime($0).iso8601 }
        return view
    }

    private func describe(_ status: MemberStatus) -> CellView.Member {
        let (member, role): (CellMember, CellView.Role) = (status.member, status.isActive ? .active : .standby)
        var view = CellView.Member(name: member.name, address: "\(member.endpoint)", votes: member.votes, role: role)
        view.lastIndex = status.lastIndex.map { Int(clamping: $0) }
        view.missingEntries = missingEntries(of: status).map { Int(clamping: $0) }
        view.preferred = status.isPreferred ? true : nil
        view.format = status.format.map { Int($0) }
        view.silentSeconds = status.silence.map { Int($0.components.seconds) }
        view.trouble = isActive ? trouble(of: status) : nil
        view.unfit = status.problems?.map { .init(cause: $0.cause.rawValue, problem: $0.text, remedy: $0.remedy) }
        view.catchUp = status.catchUp.map { progress in
            CellView.CatchUp(
                stage: progress.stage.rawValue,
                doneBytes: Int(clamping: progress.doneBytes),
                remainingBytes: Int(clamping: progress.remainingBytes),
                text: progress.text
            )
        }
        view.clockAheadMilliseconds = status.clockLead.map { Int($0.milliseconds) }
        return view
    }
}
