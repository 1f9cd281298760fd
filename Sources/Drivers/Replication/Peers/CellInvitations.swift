import Consensus
import SansIO

/// Adds nodes to the cell while this member is active. Belongs to the event loop of the cell.
final class CellInvitations {
    private let setup: MemberSetup
    private let links: any PeerLinkPort
    private let disk: any MemberDiskPort
    /// Nodes that the first member of a cell adds by itself.
    private var names: [String]
    private var isAdding = false

    private static let timeout = Duration.seconds(5)

    init(_ setup: MemberSetup, links: any PeerLinkPort, disk: any MemberDiskPort) {
        self.setup = setup
        self.links = links
        self.disk = disk
        names = disk.invitedNames
    }

    /// Adds a node that waits for it. Completes with nil, or with why it did not work.
    func add(_ member: CellSettings.Member, to replica: Replica, completion: @escaping (String?) -> Void) {
        guard let peer = setup.identities.address(of: member.name, at: member.endpoint) else {
            return completion("\(member.name) is no name of a node")
        }
        links.exchange([], path: CellGreeting.path, with: peer, timeout: Self.timeout) { [board = setup.board] result in
            switch result {
            case .failure(let error):
                completion("\(member.name) at \(member.endpoint) does not respond: \(error.message)")
            case .success(let reply):
                guard reply.status == 200, let greeting = CellGreeting(reply.body), greeting.name == member.name else {
                    return completion("\(member.name) at \(member.endpoint) does not take part in a cell yet")
                }
                guard greeting.members.isEmpty else {
                    let what = "stop it, clear its data directory, and start it again"
                    return completion("\(member.name) still has the data of a member: \(what)")
                }
                if let former = replica.members.first(where: { $0.name == member.name && $0.id != greeting.id }) {
                    return completion("\(former.name) is a member with data that it has lost: remove it first")
                }
                let new = CellMember(id: greeting.id, name: member.name, endpoint: member.endpoint, votes: false)
                // It may ask for a checkpoint before the board learns of it from the log.
                board.update { $0.members.append(CellStatus.MemberStatus(member: new, isActive: false)) }
                replica.add(new, completion: completion)
            }
        }
    }

    /// Notes whom this member adds when it has become active.
    func invite(_ names: [String]) throws {
        try disk.writeInvited(names)
        self.names = names
    }

    /// Adds the next node that is invited, if there is one. Called from time to time on the active member.
    func goOn(_ replica: Replica) {
        guard !names.isEmpty, !replica.isChangingMembers else { return }
        // A member is not invited any more, also while it still copies the data: it may be removed again.
        let known = Set(replica.members.map(\.name))
        let left = names.filter { name in !known.contains(name) && setup.members.members.contains { $0.name == name } }
        if left != names {
            names = left
            do { try disk.writeInvited(left) } catch { setup.log.warning("\(error)") }
        }
        guard !isAdding, let next = setup.members.members.first(where: { $0.name == left.first }) else { return }
        isAdding = true
        add(next, to: replica) { [weak self, log = setup.log] problem in
            self?.isAdding = false
            if let problem {
                log.warning(
                    "a node is not added to the cell yet",
                    metadata: ["member": "\(next.name)", "reason": "\(problem)"]
                )
            } else {
                log.notice("a node was added to the cell", metadata: ["member": "\(next.name)"])
            }
        }
    }
}
