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

    /// The accounts that the identity file has let go since `former`, and that keep their keys.
    package func disownedAccounts(since former: CellState) -> [String] {
        let rows: [String] = former.entries.keysDiffering(from: entries).filter { $0.hasPrefix(Declaration.prefix) }
        return rows.compactMap { row in
            guard let before = former.entries[row].flatMap(Declaration.init), let path = IdentityKey(before.key),
                path.isAccount, !path.isDeclared, before.applied != nil, declaration(of: before.key).applied == nil,
                entries[before.key] != nil || hasDeparted(path.account)
            else { return nil }
            return path.account
        }
    }

    /// Whether a file changes or removes something that files have declared in an account which is now in another cell.
    func editsDepartedAccount(_ key: String, to value: String?) -> Bool {
        guard let path = IdentityKey(key), !path.isDeclared, entries[path.root] == nil,
            let applied: String = declaration(of: key).applied
        else { return false }
        return value != applied && hasDeparted(path.account)
    }

    /// A move by 0.6.0 has marked only the keys.
    private func hasDeparted(_ account: String) -> Bool {
        entries[Self.departedPrefix + account] != nil || hasMovedKeys(of: account)
    }
}
