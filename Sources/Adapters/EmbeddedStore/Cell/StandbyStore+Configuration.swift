import SansIO
import StorePorts

extension StandbyStore {
    /// Writes configuration entries that no log has, all or none, as a restore does after the last change. Values are stored as they
    /// are, and ``persist()`` puts them on disk.
    package func overwrite(_ changes: [ConfigurationChange]) throws(StoreError) {
        guard !changes.isEmpty else { return }
        let format: UInt8 = changes.map(\.minimumFormat).max() ?? 0
        if format > 0 { try apply(StoreMark(time: .zero, format: format).entry) }
        var rows = RowChanges()
        for change in changes {
            let key = Array(change.key.utf8)
            guard let value = change.value else {
                key.withUnsafeBytes { rows.remove(.configuration, $0) }
                continue
            }
            let present = try configuration(prefix: change.key).first { $0.key == change.key }?.revision ?? 0
            let row = withUnsafeBytes(of: (present + 1).littleEndian) { Array($0) } + value
            key.withUnsafeBytes { key in row.withUnsafeBytes { rows.put(.configuration, key, $0) } }
        }
        try apply(rows.bytes)
    }
}
