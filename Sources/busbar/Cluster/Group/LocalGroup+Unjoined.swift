import AdminAPI
import NodeSupport

extension LocalGroup {
    /// The cells that may get accounts. A cell that the other machines have not joined yet would have their only copy.
    func takingAccounts() -> LocalGroup {
        let staying: LocalGroup = without(leaving)
        // The caller names the cells that do not respond.
        let sizes: GroupAnswers<Int> = staying.ask { try $0.client().call(\.members).members.count }
        guard sizes.found.contains(where: { $0.value > 1 }) else { return staying }
        let alone: [String] = sizes.found.filter { $0.value == 1 }.map(\.cell.name)
        for name in alone {
            StandardStreams.say(
                "Warning: no account goes to \(name), which has only one member. "
                    + "`busbar cell invite NODE` prints the token for another machine of the group."
            )
        }
        return staying.without(alone)
    }
}
