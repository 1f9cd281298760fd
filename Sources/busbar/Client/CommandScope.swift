import Synchronization

/// What an admin command acts on. For a lone node, the two are the same.
enum CommandScope: Sendable {
    case node
    case cell

    private static let isAnnounced: Atomic<Bool> = Atomic(false)

    /// The discussion in a command's help, followed by its scope.
    func help(_ discussion: String = "") -> String {
        let scope =
            switch self {
            case .node: "Scope: node. It acts on one node, not on the other members of its cell."
            case .cell: "Scope: cell. It acts on the whole cell, through any member."
            }
        return discussion.isEmpty ? scope : "\(discussion)\n\n\(scope)"
    }

    /// Names the scope once, on standard error, because scripts parse standard output.
    ///
    /// - Parameter member: the member that has responded, as `CELL/NODE`.
    func announce(member: String) {
        let names = member.split(separator: "/")
        guard names.count == 2, !Self.isAnnounced.exchange(true, ordering: .relaxed) else { return }
        switch self {
        case .node: StandardStreams.say("Scope: node \(names[1]) of cell \(names[0]).")
        case .cell: StandardStreams.say("Scope: cell \(names[0]), through node \(names[1]).")
        }
    }
}
