import EmbeddedStore
import SansIO
import StorePorts
import TLS

/// The row of a store that was restored from a backup in a directory. The store serves, but it would displace the original's backup,
/// so it writes nothing to a bucket that has one. A row, unlike ``Unpromoted``, reaches every member that may lead.
package struct RestoredBackup: Equatable, Sendable {
    /// The state that the store was given.
    private let time: Timestamp
    private let restoredAt: Timestamp

    /// Rows below `leader/` are not encrypted, also in version 0.2.0.
    package static let key: String = "leader/restored-backup"

    package init(of time: Timestamp, restoredAt: Timestamp) { (self.time, self.restoredAt) = (time, restoredAt) }

    /// Nil unless the directory has a store with the row that this user can read.
    package init?(in data: String) {
        guard let row = try? ReadOnlyRows.configuration(Self.key, in: data) else { return nil }
        let fields = String(decoding: row.value, as: UTF8.self).split(separator: " ").compactMap { Int64($0) }
        guard fields.count == 2 else { return nil }
        self.init(of: Timestamp(milliseconds: fields[0]), restoredAt: Timestamp(milliseconds: fields[1]))
    }

    package var change: ConfigurationChange {
        ConfigurationChange(key: Self.key, value: Array("\(time.milliseconds) \(restoredAt.milliseconds)".utf8))
    }

    package static var removal: ConfigurationChange { ConfigurationChange(key: key, value: nil) }

    /// The marker with which ``Promotion`` goes on. It has an incarnation already, so no restore replaces the store by the bucket's.
    package func marker(url: String, in repository: Repository, now: Timestamp, id: UInt64 = .random(in: 1 ... .max))
        throws -> Unpromoted
    {
        let newest = try repository.highestIncarnation()
        if let rival = try repository.incarnations(above: .first).last, rival.time > restoredAt {
            throw Promotion.failure(rival: rival.incarnation)
        }
        // No stream leads to this store. Until its first checkpoint, a restore gives what it would have given before.
        let branch = RecoveryPoint(incarnation: newest, stream: 0, index: 0, time: now)
        var marker = Unpromoted(url: url, newest: newest, point: branch)
        marker.promotingTo = Incarnation(epoch: newest.epoch + 1, id: id)
        marker.backupMilliseconds = time.milliseconds
        return marker
    }
}
