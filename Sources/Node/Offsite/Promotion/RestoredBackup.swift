import Backups
import EmbeddedStore
import StorePorts

extension RestoredBackup {
    /// Nil unless the directory has a store with the row that this user can read.
    package init?(in data: String) {
        guard let row = try? ReadOnlyRows.configuration(Self.key, in: data) else { return nil }
        self.init(row: row.value)
    }
}
