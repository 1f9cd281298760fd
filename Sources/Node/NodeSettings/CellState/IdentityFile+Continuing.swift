import Replication
import StorePorts

/// Relates an identity file to the rows of a cell state.
extension IdentityFile {
    package init(cellRows rows: [ConfigurationEntry]) throws { try self.init(entries: CellState(rows: rows).entries) }

    /// The same identities as a later version of those in the rows of a cell state. A member takes the difference as edits.
    package func continuing(_ rows: [ConfigurationEntry]) throws -> IdentityFile {
        var file: IdentityFile = self
        file.cellVersion = try CellState(rows: rows).entries[EntryKind.identityVersionKey] ?? cellVersion
        return file
    }
}
