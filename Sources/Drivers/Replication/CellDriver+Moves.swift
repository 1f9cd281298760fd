import Consensus
import SansIO

extension CellDriver {
    /// On the leader, writes the new address of a member to the log, once that member has responded there.
    func recordMoves(in replica: Replica) {
        guard !channels.moves.isEmpty, !replica.members.isEmpty, !replica.isChangingMembers else { return }
        channels.moves.settle(with: replica.members)
        guard case .active = replica.role else { return }
        for member in replica.members where member.id == setup.own.id || channels.isConnected(to: member) {
            let moved: CellMember = channels.moves.relocate(member)
            // A refusal is temporary, and the next tick tries again.
            guard moved != member, replica.move(member.id, to: moved.endpoint) == nil else { continue }
            return setup.log.notice(
                "a member has a new address",
                metadata: ["member": member.name, "address": "\(moved.endpoint)"]
            )
        }
    }
}
