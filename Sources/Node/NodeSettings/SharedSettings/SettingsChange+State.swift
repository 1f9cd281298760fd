import EventModel
import Replication

extension SettingsChange {
    /// Nil if no setting changes and no declared account goes. `own` is the configuration of the serving node's file.
    package init?(from former: CellState, to next: CellState, own: NodeConfiguration) throws {
        let names: [String] = former.settings.edits(to: next.settings).map(\.name)
        let removed: [AccountID] = EntryKind.declared.entries(in: former.entries).keys.compactMap { key in
            let path = EntryPath(key)
            guard path.kind == "account", next.entries[key] == nil,
                next.entries[EntryKind.identity.key(path.account)] == nil
            else { return nil }
            return AccountID(path.account)
        }
        guard !names.isEmpty || !removed.isEmpty else { return nil }
        self.init(
            before: try Self.configuration(former, own),
            after: try Self.configuration(next, own),
            removedAccounts: removed,
            names: names
        )
    }

    /// Invalid values are refused elsewhere, and count as their defaults here.
    private static func configuration(_ state: CellState, _ own: NodeConfiguration) throws -> NodeConfiguration {
        var node: NodeConfiguration = own
        _ = try SharedSettings.apply(state.entries, to: &node)
        return node
    }

    package func harms(in use: CellUse) -> [Harm] { SettingDeclaration.all.flatMap { $0.harm?(self, use) ?? [] } }
}
