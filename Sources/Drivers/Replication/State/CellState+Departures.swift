/// An identity file can still have an account that has moved to another cell. Its edits reach only this cell, so they must not pass
/// for applied.
extension CellState {
    /// `departed/ACCOUNT`.
    private static let departedPrefix: String = "departed/"

    /// Marks the accounts that a command removes because they have moved, and clears the marks of those that it adds.
    func departureMarks(for command: IdentityCommand) -> [StateEdit] {
        command.changes.compactMap { change in
            guard let path: IdentityKey = IdentityKey(change.key), path.isAccount, !path.isDeclared else { return nil }
            let isMarked: Bool = command.departed.contains(path.account) && declaration(of: change.key).applied != nil
            return StateEdit(key: Self.departedPrefix + path.account, value: isMarked ? "" : nil)
        }
    }

    /// Whether a file changes or removes something that files have declared in an account which is now in another cell.
    func editsDepartedAccount(_ key: String, to value: String?) -> Bool {
        guard let path: IdentityKey = IdentityKey(key), entries[Self.departedPrefix + path.account] != nil,
            entries[path.root] == nil, let applied: String = declaration(of: key).applied
        else { return false }
        return value != applied
    }
}
