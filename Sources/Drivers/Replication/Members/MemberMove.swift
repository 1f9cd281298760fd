import Consensus
import SansIO

/// A member's new host. Its port stays.
package struct MemberMove: Codable, Equatable, Sendable {
    package var name: String
    package var host: String
    /// The move is void once the log has neither this host nor the new one. Nil if the member itself has told it.
    package var former: String?

    package init(name: String, host: String, former: String? = nil) {
        self.name = name
        self.host = host
        self.former = former
    }
}

/// The changes of address that the log does not have yet. A cell needs them to form the quorum that records them.
struct MemberMoves {
    private var moves: [MemberMove] = []

    var isEmpty: Bool { moves.isEmpty }

    mutating func note(_ move: MemberMove) { moves = moves.filter { $0.name != move.name } + [move] }

    /// The member at its new host.
    func relocate(_ member: CellMember) -> CellMember {
        guard let move = moves.first(where: { $0.name == member.name }),
            move.former ?? member.endpoint.host == member.endpoint.host
        else { return member }
        var moved: CellMember = member
        moved.endpoint.host = move.host
        return moved
    }

    /// Keeps only the moves that change one of the committed members.
    mutating func settle(with members: [CellMember]) {
        let pending: [String] = members.filter { relocate($0) != $0 }.map(\.name)
        moves.removeAll { !pending.contains($0.name) }
    }
}
