import Synchronization

/// What an admin command acts on. For a single node, all are the same. Outside of a cell group, only node and cell differ.
enum CommandScope: Sendable {
    /// One node. In a group, the operator selects it.
    case node
    /// One cell. In a group, the operator selects it.
    case cell
    /// In a group, each node of this machine.
    case machine
    /// In a group, each cell.
    case group
    /// In a group, the issuing cell.
    case firstCell
    /// In a group, the cell that has what the command names.
    case account

    private static let isAnnounced: Atomic<Bool> = Atomic(false)

    /// The discussion in a command's help, followed by its scope.
    func help(_ discussion: String = "") -> String {
        let node: String = "Scope: node. It acts on one node, not on the other members of its cell."
        let cell: String = "Scope: cell. It acts on the whole cell, through any member."
        let scope: String =
            switch self {
            case .node: node
            case .cell: cell
            case .machine: "\(node) In a cell group, it acts on each node of this machine."
            case .group: "\(cell) In a cell group, it acts on all cells."
            case .firstCell: "\(cell) In a cell group, that is the first cell."
            case .account: "\(cell) In a cell group, it finds that cell."
            }
        return discussion.isEmpty ? scope : "\(discussion)\n\n\(scope)"
    }

    /// Names the scope once, on standard error, because scripts parse standard output.
    ///
    /// - Parameter member: the member that has responded, as `CELL/NODE`.
    func announce(member: String) {
        let names = member.split(separator: "/")
        guard names.count == 2 else { return }
        switch self {
        case .node, .machine: Self.announce("node \(names[1]) of cell \(names[0])")
        case .cell, .group, .firstCell, .account: Self.announce("cell \(names[0]), through node \(names[1])")
        }
    }

    /// Names a scope, unless the command has named one.
    static func announce(_ scope: String) {
        if !isAnnounced.exchange(true, ordering: .relaxed) { StandardStreams.say("Scope: \(scope).") }
    }
}
