import SansIO
import StorePorts

/// The row of a store that was restored from a backup in a directory. The store serves, but it would displace the original's backup,
/// so it writes nothing to a bucket that has one. A row, unlike the marker of an unpromoted copy, reaches every member that may lead.
package struct RestoredBackup: Equatable, Sendable {
    /// The state that the store was given.
    package let time: Timestamp
    let restoredAt: Timestamp

    /// Rows below `leader/` are not encrypted, in any format.
    package static let key: String = "leader/restored-backup"

    package init(of time: Timestamp, restoredAt: Timestamp) {
        self.time = time
        self.restoredAt = restoredAt
    }

    /// Nil if the row is malformed.
    package init?(row: [UInt8]) {
        let fields: [Int64] = String(decoding: row, as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        guard fields.count == 2 else { return nil }
        self.init(of: Timestamp(milliseconds: fields[0]), restoredAt: Timestamp(milliseconds: fields[1]))
    }

    package var change: ConfigurationChange {
        ConfigurationChange(key: Self.key, value: Array("\(time.milliseconds) \(restoredAt.milliseconds)".utf8))
    }

    package static var removal: ConfigurationChange { ConfigurationChange(key: key, value: nil) }
}
