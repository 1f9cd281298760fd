import Replication
import StorePorts

/// A restored cell accepts edits only of the identities in its store, so a restore must leave a file with exactly those.
extension IdentityFile {
    /// The version of a cell's identities that a file continues; nil if it names none, or cannot be read.
    package static func cellVersion(ofFile path: String) -> String? { (try? load(path))?.cellVersion }

    /// Replaces a file that does not continue the identities in the rows of a cell state.
    ///
    /// - Returns: whether it was replaced.
    package static func restore(_ path: String, from rows: [ConfigurationEntry], keeping former: String) throws -> Bool
    {
        let entries = try CellState(rows: rows).entries
        guard let version = entries[EntryKind.identityVersionKey], version != cellVersion(ofFile: path) else {
            return false
        }
        var file = try IdentityFile(entries: entries)
        file.cellVersion = version
        try replace(path, with: file, keeping: former)
        return true
    }
}
