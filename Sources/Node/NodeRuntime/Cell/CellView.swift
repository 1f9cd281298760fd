import Consensus
import EventModel
import Replication
import SansIO

/// What a member knows of its cell.
package struct CellView: AdminView {
    package enum Role: String, Decodable, Sendable { case active, standby }

    package struct Problem: JSONFields {
        package var cause, problem, remedy: String
    }

    package struct Member: JSONFields {
        package var name, address: String
        package var votes: Bool
        package var role: Role
        package var lastIndex, missingEntries: Int?
        package var preferred: Bool?
        var format, silentSeconds: Int?
        package var trouble: String?
        package var unfit: [Problem]?
        var clockAheadMilliseconds: Int?
    }

    package var node: String
    package var role: Role
    @Nullable package var active: String?
    package var members: [Member]
    var commitIndex, appliedIndex, firstIndex, takeovers, changesOfActive: Int
    package var summary: String
    package var term: Int?
    package var obstacle, logSince, upgrade: String?
    /// Nil if the member cannot tell.
    package var spareMembers: Int?
    package var draining, serving: Bool?
}

extension CellStatus {
    var view: CellView {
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
        view.unfit = status.problems?.map { .init(cause: $0.cause.rawValue, problem: $0.text, remedy: $0.cause.remedy) }
        view.clockAheadMilliseconds = status.clockLead.map { Int($0.milliseconds) }
        return view
    }
}
