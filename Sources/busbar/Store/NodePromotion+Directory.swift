import Backups
import CellMember
import Consensus
import EmbeddedStore
import Encryption
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts

/// The first part of the promotion of a store that was restored from a backup in a directory, and may have served since.
extension NodePromotion {
    /// Turns such a store into an unpromoted copy, unless `check` throws. After an interruption, it can run again.
    func prepare(_ restored: RestoredBackup, for backup: OffsiteBackup, id: UInt64, check: () throws -> Void) throws {
        guard let row = try ReadOnlyRows.configuration(EncryptedStore.stateKey, in: data),
            backup.reader.open(row.value, at: .configuration(row.key)) != nil
        else {
            throw PromotionFailure("\(backup.url) has the backup of another store than \(data): use another prefix")
        }
        let marker: Unpromoted = try restored.marker(url: "\(backup.url)", in: backup.repository, now: .system, id: id)
        try holdingDirectory {
            // Another promotion may have come first.
            guard try Unpromoted(in: data) == nil, RestoredBackup(in: data) == restored else { return }
            try leaveFormerCell(check: check)
            try withExtendedLifetime(lockStore()) { try marker.write(in: data) }
        }
    }

    /// The promotion changes the store outside the log, so a cell must begin again from this store, as after the restore.
    func leaveFormerCell(check: () throws -> Void) throws {
        if node.cellMembers == nil { try RestoreCommand.requireNoCell(in: data) }
        _ = try lockStore()
        try check()
        guard CellDirectory.exists(in: data) else { return }
        let hasFormed = try BackupCommand.attempt { () throws(StoreError) in try CellHistory(at: data).base.index > 0 }
        guard hasFormed || CellDirectory.damagedLog(in: data) != nil || CellDirectory.checkpointIndex(in: data) > 0
        else {
            try CellDirectory.move(in: data, to: "cell.former")
            return
        }
        _ = try GoAloneCommand.leaveCell(node.store) { _ in
            // The files may lag behind the log.
            let store: StandbyStore = try StandbyStore.open(configuration: node.store)
            defer { store.close() }
            let warn = { (text: String) in StandardStreams.say("warning: \(text)") }
            try store.overwrite(NodeAdaptation(node, wrapped: nil, opens: { _ in true }, warn: warn).settle(store))
            try store.persist()
            return []
        }
        print(
            "The cell begins again from this member. Run `busbar restore --empty` on any other one before you start it."
        )
    }

    private func lockStore() throws -> PromotionLock {
        guard let lock = try PromotionLock.store(in: data) else {
            throw PromotionFailure("\(data) belongs to a node that runs: stop the node first")
        }
        return lock
    }
}
